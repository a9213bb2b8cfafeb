//! `jobq-bench client`.

mod measure;

use std::num::NonZeroUsize;

use jobq::bench::command::arguments::{Durability, WorkloadArgs, WorkspaceArgs, pool_options};
use jobq::bench::command::report::{once, print};
use jobq::bench::command::{Context, positive};

use self::measure::{Plan, Report, measure};

/// Examples for `--help`.
pub(crate) const HELP: &str = "\
Measures how many jobs per second one client enqueues, waiting for each acknowledgement, and how
many it completes, waiting for each job to be enqueued, run and recorded. Both are limited by the
disk, so the report compares them with the fsyncs per second of the same run: an enqueue needs one
commit, a whole job two.

Examples:
  jobq-bench client
  jobq-bench client --jobs 5000 --dir /var/lib/jobq -o json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Number of jobs of each kind
    #[arg(long, default_value = "2000", value_parser = positive::<NonZeroUsize>)]
    jobs: NonZeroUsize,
    /// What an acknowledged write survives
    #[arg(long, value_enum, default_value = "full")]
    durability: Durability,
    #[command(flatten)]
    workload: WorkloadArgs,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let workload = args.workload.read(&context.settings()?)?;
    let options = pool_options(&context.load_to_try(&workload.job_type)?);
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
         {} jobs of `{}` of each kind, {} B payload, durability {}\n\
         {}\n{}",
        report.enqueues_per_s,
        report.enqueue_ratio * 100.0,
        report.whole_jobs_per_s,
        report.whole_job_ratio * 100.0,
        report.fsyncs_per_s,
        settings.jobs,
        settings.workload.plugin,
        settings.workload.payload_bytes,
        settings.durability,
        machine.text(),
        once(&report.delivered_once),
    )
}
