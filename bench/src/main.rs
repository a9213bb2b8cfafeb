//! Benchmarks for the developers of jobq. Each folder is one subcommand: its flags and output, and its measurement.

mod client;
mod daemon_dir;
mod fairness;
mod held;
mod idle;
mod memory;
mod process_usage;
mod scale;
mod start;
mod types;

use std::process::ExitCode;

use clap::Parser;
use jobq::bench::command::{self, Global};

/// Developer benchmarks. For throughput and latency, see `jobq bench`.
#[derive(Debug, Parser)]
#[command(max_term_width = 100)]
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
    /// Ten thousand attempts that run at once
    #[command(after_help = held::HELP)]
    Held(held::Args),
    /// Throughput of one type, and timer delays, while another type loops in half of the slots
    #[command(after_help = fairness::HELP)]
    Fairness(fairness::Args),
    /// Slot use of one type, beside an idle type with short jobs
    #[command(after_help = types::HELP)]
    Types(types::Args),
}

fn main() -> ExitCode {
    // Some benchmarks start this executable as their daemon, which in turn starts it as its compiler.
    if std::env::args_os().nth(1).is_some_and(|first| first == "run" || first == "compile-plugin") {
        return jobq::cli::main();
    }
    let cli = Cli::parse();
    command::main(cli.global, |context| match cli.command {
        Command::Client(args) => client::run(&args, context),
        Command::Scale(args) => scale::run(&args, context),
        Command::Idle(args) => idle::run(&args, context),
        Command::Start(args) => start::run(&args, context),
        Command::Memory(args) => memory::run(&args, context),
        Command::Held(args) => held::run(&args, context),
        Command::Fairness(args) => fairness::run(&args, context),
        Command::Types(args) => types::run(&args, context),
    })
}
