//! The benchmarks that `bench/run` starts, except for those in `bench/harness/`. Each has a module of its name.

mod child_process;
mod claim;
mod client;
mod daemon_dir;
mod filler;
mod idle;
mod latency;
mod limits;
mod memory;
mod process_usage;
mod report;
mod scale;
mod start;
mod types;

use std::process::ExitCode;

use clap::Parser;
use jobq::bench::Global;

/// Developer benchmarks. `bench/run` builds and starts this program.
#[derive(Debug, Parser)]
#[command(bin_name = "bench/run", max_term_width = 100)]
struct Cli {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Jobs per second of one sequential client, compared with what the disk allows
    #[command(after_help = client::HELP)]
    Client(client::Args),
    /// Throughput with a million unrelated rows in the table
    #[command(after_help = scale::HELP)]
    Scale(scale::Args),
    /// CPU time and wake-ups of an idle daemon
    #[command(after_help = idle::HELP)]
    Idle(idle::Args),
    /// Time from the start of a daemon until it is ready
    #[command(after_help = start::HELP)]
    Start(start::Args),
    /// Memory of a daemon, idle and at full load
    #[command(after_help = memory::HELP)]
    Memory(memory::Args),
    /// Time from enqueue to the start of the handler
    #[command(after_help = latency::HELP)]
    Latency(latency::Args),
    /// The second process of `latency`, which enqueues with plain SQL
    #[command(hide = true)]
    ExternalWriter(latency::ExternalWriterArgs),
    /// Cost of a claim with a million unrelated rows in the table
    #[command(after_help = claim::HELP)]
    Claim(claim::Args),
    /// Cost of concurrency limits and groups
    #[command(after_help = limits::HELP)]
    Limits(limits::Args),
    /// Slot use of one type, beside an idle type with short jobs
    #[command(after_help = types::HELP)]
    Types(types::Args),
}

fn main() -> ExitCode {
    // Some benchmarks start this executable as their daemon, which in turn starts it as its compiler.
    if std::env::args_os().nth(1).is_some_and(|first| first == "run" || first == "compile-plugin") {
        return jobq::cli::main(jobq::cli::Embedded::default());
    }
    let cli = Cli::parse();
    jobq::bench::main(cli.global, |context| match cli.command {
        Command::Client(args) => client::run(&args, context),
        Command::Scale(args) => scale::run(&args, context),
        Command::Idle(args) => idle::run(&args, context),
        Command::Start(args) => start::run(&args, context),
        Command::Memory(args) => memory::run(&args, context),
        Command::Latency(args) => latency::run(&args, context),
        Command::ExternalWriter(args) => latency::run_external_writer(&args),
        Command::Claim(args) => claim::run(&args),
        Command::Limits(args) => limits::run(&args),
        Command::Types(args) => types::run(&args, context),
    })
}
