//! `jobq-bench fairness`.

mod measure;

use jobq::bench::command::Context;
use jobq::bench::command::arguments::{Durability, LoadArgs, WorkspaceArgs, pool_options};
use jobq::bench::command::report::{once, print};
use jobq_daemon::api::Failure;

use self::measure::{Measurement, Report, measure};

/// Examples for `--help`.
pub(crate) const HELP: &str = "\
The loops occupy half of the slots and never end; they are stopped when the other jobs are done.
A timer of ten milliseconds shows how late the runtime is meanwhile. Shutdown, signals and lease
renewals are delayed by the same time.

Examples:
  jobq-bench fairness
  jobq-bench fairness --jobs 10000 -o json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    load: LoadArgs,
    /// What an acknowledged write survives
    #[arg(long, value_enum, default_value = "full")]
    durability: Durability,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let options = pool_options(&context.settings()?);
    if options.concurrency.get() < 2 {
        return Err(
            Failure::usage("expected a worker.concurrency of 2 or more, because the loops occupy half of it").into()
        );
    }
    let load = args.load.into();
    let durability = args.durability.into();
    let report = args.workspace.run(async |workspace| measure(load, durability, &options, &workspace).await)?;
    print(context, &report, text, &report.delivered_once)
}

fn text(report: &Report) -> String {
    let line = |measured: &Measurement| {
        let late = measured.timer_lateness;
        format!(
            "{:>8.0} jobs/s, timers late by {:.1} ms (p50), {:.1} ms (p99), {:.1} ms (max)",
            measured.jobs_per_s, late.p50_ms, late.p99_ms, late.max_ms
        )
    };
    format!(
        "{} alone\n{} beside {} loops in {} slots\n{:>8.0} % of the throughput alone\n\
         {} no-op jobs, {} outstanding, durability {}\n{}\n{}",
        line(&report.alone),
        line(&report.beside_loops),
        report.settings.loops,
        report.settings.concurrency,
        report.ratio * 100.0,
        report.settings.jobs,
        report.settings.outstanding,
        report.settings.durability,
        report.machine.text(),
        once(&report.delivered_once),
    )
}
