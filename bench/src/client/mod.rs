//! `bench/run client`.

mod measure;

use std::num::NonZeroUsize;

use jobq::bench::{Context, Durability, Workload, WorkspaceArgs, filler, pool_options, positive};

use self::measure::{Plan, Report, measure};
use crate::report::print;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Measures how many jobs per second one client enqueues, waiting for each acknowledgement, and how
many it completes, waiting for each job to be enqueued, run and recorded. Both are limited by the
disk, so the report compares them with the fsyncs per second of the same run: an enqueue needs one
commit, a whole job two.

Examples:
  bench/run client
  bench/run client --jobs 5000 --dir /var/lib/jobq -o json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Number of jobs of each kind
    #[arg(long, default_value = "2000", value_parser = positive::<NonZeroUsize>)]
    jobs: NonZeroUsize,
    /// What an acknowledged write survives
    #[arg(long, value_enum, default_value = "full")]
    durability: Durability,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let options = pool_options(&context.settings()?);
    let workload = Workload::noop(filler(100)?)?;
    let plan = Plan { jobs: args.jobs, durability: args.durability.into(), workload };
    let report = args.workspace.run(async |workspace| measure(&plan, &options, &workspace).await)?;
    print(context, &report, text, &report.delivered_once)
}

fn text(report: &Report) -> String {
    let Report { settings, machine, .. } = report;
    format!(
        "{:>8.0} enqueues/s: {:.0} % of what the disk allows\n\
         {:>8.0} whole jobs/s: {:.0} % of what the disk allows\n\
         {:>8.0} fsyncs/s on this disk in the same run\n\
         {} no-op jobs of each kind, durability {}\n\
         {}\n{}",
        report.enqueues_per_s,
        report.enqueue_ratio * 100.0,
        report.whole_jobs_per_s,
        report.whole_job_ratio * 100.0,
        report.fsyncs_per_s,
        settings.jobs,
        settings.durability,
        machine.text(),
        report.delivered_once.text(),
    )
}
