//! `bench/run types`.

mod measure;

use std::num::{NonZeroU32, NonZeroUsize};
use std::time::Duration;

use jobq::bench::{Context, Durability, WorkspaceArgs, pool_options, positive, progress};
use jobq_daemon::api::format::parse::duration;

use self::measure::{Plan, Report, measure};
use crate::report::print;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Measures two things, first alone and then beside a second type that had short jobs and is idle now:
how long sleeping jobs take on a few slots, and how many no-op jobs per second are done when
another connection enqueues them without notifying the pool. All handlers are native functions, so
that only the scheduling is measured.

Examples:
  bench/run types
  bench/run types --poll-interval 1s --naps 40 -o json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Number of sleeping jobs
    #[arg(long, default_value = "20", value_parser = positive::<NonZeroUsize>)]
    naps: NonZeroUsize,
    /// How long each of them sleeps
    #[arg(long, default_value = "100ms", value_parser = duration)]
    nap: Duration,
    /// Number of no-op jobs
    #[arg(long, default_value = "10000", value_parser = positive::<NonZeroUsize>)]
    jobs: NonZeroUsize,
    /// Attempts at once
    #[arg(long, default_value = "2", value_parser = positive::<NonZeroU32>)]
    concurrency: NonZeroU32,
    /// The poll_interval of the pool [default: from the settings]
    #[arg(long, value_parser = duration)]
    poll_interval: Option<Duration>,
    /// What an acknowledged write survives
    #[arg(long, value_enum, default_value = "full")]
    durability: Durability,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let mut options = pool_options(&context.settings()?);
    options.concurrency = args.concurrency;
    options.poll_interval = args.poll_interval.unwrap_or(options.poll_interval).max(Duration::from_millis(1));
    options.max_poll_interval = options.max_poll_interval.max(options.poll_interval);
    let plan = Plan { naps: args.naps, nap: args.nap, jobs: args.jobs, durability: args.durability.into() };
    let report = args.workspace.run(async |workspace| measure(plan, &options, &workspace, &mut progress()).await)?;
    print(context, &report, text, &report.delivered_once)
}

fn text(report: &Report) -> String {
    let Report { ideal_s, alone, beside_a_short_type: beside, settings, machine, .. } = report;
    format!(
        "{:>8.2} s for the sleeping jobs alone, {:>8.2} s beside an idle short type; {ideal_s:.2} s would be ideal\n\
         {:>8.0} jobs/s from another connection alone, {:>8.0} beside an idle short type\n\
         {} sleeping jobs of {} ms and {} no-op jobs on {} slots, poll_interval {} ms, durability {}\n\
         {}\n{}",
        alone.naps_s,
        beside.naps_s,
        alone.jobs_per_s,
        beside.jobs_per_s,
        settings.naps,
        settings.nap_ms,
        settings.jobs,
        settings.concurrency,
        settings.poll_interval_ms,
        settings.durability,
        machine.text(),
        report.delivered_once.text(),
    )
}
