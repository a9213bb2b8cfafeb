//! `bench/run latency`, and the external writer that it starts as a second process.

mod measure;
mod percentiles;
mod timing;

use std::num::NonZeroUsize;
use std::path::PathBuf;

use jobq::bench::{Column, Context, Durability, WorkspaceArgs, pool_options, positive, table};

use self::measure::{Plan, Report, measure, write_as_external_process};
use self::percentiles::Percentiles;
use crate::report::print;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Each sample runs from just before the enqueue to the handler's first log line.
That includes two commits, for the enqueue and the claim, or one if an idle
daemon enqueues the job itself.

Samples are taken with the daemon idle, at half load and at full load. Half load
is half the rate that no-op jobs reached earlier in the run. Jobs are enqueued
both in-process and by another process, which uses plain SQL and a 5-second busy
timeout.

Examples:
  bench/run latency
  bench/run latency --samples 1000 -o json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The number of samples for each combination of load and enqueueing process
    #[arg(long, default_value = "200", value_parser = positive::<NonZeroUsize>)]
    samples: NonZeroUsize,
    /// The number of jobs used to measure the full-load rate
    #[arg(long, default_value = "20000", value_parser = positive::<NonZeroUsize>)]
    jobs: NonZeroUsize,
    /// The durability of the temporary queue
    #[arg(long, value_enum, default_value = "full")]
    durability: Durability,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ExternalWriterArgs {
    /// The directory of the queue
    queue_dir: PathBuf,
    durability: Durability,
    samples: usize,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let options = pool_options(&context.settings()?);
    let plan = Plan { samples: args.samples, jobs: args.jobs, durability: args.durability.into() };
    let report = args.workspace.run(async |workspace| measure(plan, &options, &workspace).await)?;
    print(context, &report, text, &report.delivered_once)
}

pub(crate) fn run_external_writer(args: &ExternalWriterArgs) -> anyhow::Result<()> {
    write_as_external_process(&args.queue_dir, args.durability.into(), args.samples)
}

fn text(report: &Report) -> String {
    let columns = [
        Column::Whole("LOAD"),
        Column::Whole("ENQUEUED BY"),
        Column::Whole("P50"),
        Column::Whole("P99"),
        Column::Whole("MAX"),
    ];
    let ms = |ms: f64| format!("{ms:.2} ms");
    let row = |load: &str, source: &str, spread: &Percentiles| {
        [load.to_owned(), source.to_owned(), ms(spread.p50_ms), ms(spread.p99_ms), ms(spread.max_ms)]
    };
    let rows = [
        row("idle", "the same process", &report.idle.same_process),
        row("idle", "another process", &report.idle.other_process),
        row("half", "the same process", &report.half_load.same_process),
        row("half", "another process", &report.half_load.other_process),
        row("full", "the same process", &report.full_load.same_process),
        row("full", "another process", &report.full_load.other_process),
    ];
    format!(
        "{}\n\nfrom enqueue to the first instruction of the handler, {} samples of each kind, durability {}\n\
         each sample includes up to {} commits, which take {:.2} ms each on this disk\n\
         half load is {:.0} jobs/s; full load is {:.0} jobs/s, and {:.0} during sampling\n\
         {}\n{}",
        table(columns, rows),
        report.settings.samples,
        report.settings.durability,
        report.commits_in_between,
        report.fsync_ms,
        report.half_load_jobs_per_s,
        report.full_load_jobs_per_s,
        report.shared_load_jobs_per_s,
        report.machine.text(),
        report.delivered_once.text(),
    )
}
