//! `jobq bench`: arguments and output. The measurements are in [`crate::bench`].

mod throughput;
mod workload;

use crate::context::Context;
use crate::exit::Code;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Measure jobs per second, from enqueue to completion
    #[command(after_help = throughput::HELP)]
    Throughput(throughput::Args),
}

pub(crate) fn run(command: Command, context: &Context) -> anyhow::Result<Code> {
    let Command::Throughput(args) = command;
    throughput::run(&args, context).map_err(crate::bench::explain)?;
    Ok(Code::Ok)
}
