//! `jobq plugin release`: puts a quarantined version on trial again.

use jobq_daemon::api::fleet::plugins::release;
use jobq_queue::{JobType, OpenMode};

use crate::context::Context;
use crate::exit::Code;
use crate::print::{output, render};

/// Examples for `--help`.
pub(super) const HELP: &str = "\
A version whose attempts have ended badly several times in a row is quarantined: the version before serves. Release it when
the cause was elsewhere. A running daemon takes it within a second.

Examples:
  jobq plugin list                                 which versions are refused, and why
  jobq plugin release send_email";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The job type
    #[arg(value_name = "TYPE", value_parser = JobType::parse)]
    job_type: JobType,
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.settings()?;
    let store = context.open(&settings, OpenMode::Existing)?;
    let job_type = &args.job_type;
    let released = context.block_on(async { Ok(release(&*store, job_type).await?) })?;
    output::one(context.format(), &released, || {
        format!("{job_type}: version {} is on trial again", render::short_digest(&released.digest))
    })?;
    Ok(Code::Ok)
}
