//! `bench/run scale`.

mod measure;

use std::num::{NonZeroU32, NonZeroUsize};

use jobq::bench::{Column, Context, Durability, LoadArgs, WorkspaceArgs, pool_options, positive, progress, table};

use self::measure::{Beside, Plan, Report, ScaleSettings, measure};
use crate::report::print;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Measures the throughput of no-op jobs in an empty queue, and then in queues that also contain rows
which should not matter: finished jobs, jobs due in a year (with ten priorities, and with all),
jobs of a type that is not served, and waiting jobs.

Examples:
  bench/run scale
  bench/run scale --rows 100000 --runs 3 -o json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Number of other rows
    #[arg(long, default_value = "1000000", value_parser = positive::<NonZeroU32>)]
    rows: NonZeroU32,
    #[command(flatten)]
    load: LoadArgs,
    /// What an acknowledged write survives
    #[arg(long, value_enum, default_value = "full")]
    durability: Durability,
    /// Number of runs; the figures are medians
    #[arg(long, default_value = "1", value_parser = positive::<NonZeroUsize>)]
    runs: NonZeroUsize,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let options = pool_options(&context.settings()?);
    let plan = Plan { rows: args.rows, load: args.load.into(), durability: args.durability.into(), runs: args.runs };
    let report = args.workspace.run(async |workspace| measure(plan, &options, &workspace, &mut progress()).await)?;
    print(context, &report, text, &report.delivered_once)
}

fn text(report: &Report) -> String {
    let columns = [Column::Whole("BESIDE"), Column::Whole("ROWS"), Column::Whole("JOBS/S"), Column::Whole("RATIO")];
    let row = |beside: &Beside| {
        [
            beside.what.replace('_', " "),
            beside.rows.to_string(),
            format!("{:.0}", beside.jobs_per_s),
            format!("{:.2}", beside.ratio),
        ]
    };
    let ScaleSettings { jobs, outstanding, batch, durability, concurrency, runs } = &report.settings;
    format!(
        "{}\n\n{jobs} no-op jobs, {outstanding} outstanding, {batch} per enqueue, durability {durability}, \
         {concurrency} slots, medians of {runs}\n{}\n{}",
        table(columns, report.beside.iter().map(row)),
        report.machine.text(),
        report.delivered_once.text(),
    )
}
