//! `jobq bench throughput`.

use std::num::{NonZeroU32, NonZeroUsize};

use crate::args::parse::positive;
use crate::bench::command::arguments::{Durability, LoadArgs, WorkloadArgs, WorkspaceArgs, pool_options};
use crate::bench::command::report::{once, progress, yes_or_no};
use crate::bench::throughput::{Plan, Report, measure};
use crate::bench::{Load, Workload, filler};
use crate::context::Context;
use crate::print::output;
use crate::print::output::Column;

/// Examples for `--help`.
pub(super) const HELP: &str = "\
Limits, grants and concurrency come from jobq.toml, if there is one. Three things are measured in
turn: the store floor (the same queue and pool, with a native no-op function as the handler), the
sandbox floor (the handler without a queue), and the whole. The exit code is 1 if a job was not
done exactly once.

Examples:
  jobq bench throughput
  jobq bench throughput --all --dir /var/lib/jobq
  jobq bench throughput --outstanding 256 --durability full --jobs 50000 --runs 3 -o json
  jobq bench throughput --database postgres://jobq@localhost/app
  jobq bench throughput --plugin plugins/send_email.wasm --payload @mail.json --jobs 1000";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    load: LoadArgs,
    /// What an acknowledged write survives
    #[arg(long, value_enum, default_value = "full")]
    durability: Durability,
    /// Measure a queue on this PostgreSQL server, in a schema that is dropped afterwards
    #[arg(long, value_name = "URL")]
    database: Option<String>,
    #[command(flatten)]
    workload: WorkloadArgs,
    /// Attempts at once [default: from the settings]
    #[arg(long, value_parser = positive::<NonZeroU32>)]
    concurrency: Option<NonZeroU32>,
    /// Number of runs; the figures are medians
    #[arg(long, default_value = "1", value_parser = positive::<NonZeroUsize>)]
    runs: NonZeroUsize,
    /// Measure the usual combinations of options and print a table or an array
    #[arg(long, conflicts_with_all = ["outstanding", "batch", "durability", "payload", "payload_bytes"])]
    all: bool,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let workload = args.workload.read(&context.settings()?)?;
    let mut options = pool_options(&context.load_to_try(&workload.job_type)?);
    options.concurrency = args.concurrency.unwrap_or(options.concurrency);
    let plans = plans(args, workload)?;
    let reports = args.workspace.run(async |workspace| {
        let (mut reports, mut progress) = (Vec::new(), progress());
        for plan in &plans {
            progress(&describe(plan));
            reports.push(measure(plan, &options, &workspace).await?);
        }
        Ok(reports)
    })?;
    match &reports[..] {
        [report] if !args.all => output::one(context.format(), report, || text(report))?,
        reports => output::many(context.format(), reports, || table(reports))?,
    }
    Ok(reports.iter().try_for_each(|report| report.delivered_once.require())?)
}

/// The combinations to measure.
fn plans(args: &Args, workload: Workload) -> anyhow::Result<Vec<Plan>> {
    let (load, runs, server) = (Load::from(args.load), args.runs, args.database.clone());
    if !args.all {
        return Ok(vec![Plan { load, durability: args.durability.into(), server, workload, runs }]);
    }
    let mut plans = Vec::new();
    let large = Workload { payload: filler(4096)?, ..workload.clone() };
    for durability in [Durability::Full, Durability::Normal] {
        for (outstanding, batch, workload) in
            [(1, 1, &workload), (16, 1, &workload), (256, 1, &workload), (16, 100, &workload), (256, 1, &large)]
        {
            let few = if outstanding == 1 { 10 } else { 1 };
            let number = |number: usize| NonZeroUsize::new(number).unwrap_or(NonZeroUsize::MIN);
            let (jobs, outstanding, batch) = (number(load.jobs.get() / few), number(outstanding), number(batch));
            let load = Load { jobs, outstanding, batch };
            let (durability, server, workload) = (durability.into(), server.clone(), workload.clone());
            plans.push(Plan { load, durability, server, workload, runs });
        }
    }
    Ok(plans)
}

fn describe(plan: &Plan) -> String {
    let Load { jobs, outstanding, batch } = plan.load;
    format!("{jobs} jobs, {outstanding} outstanding, {batch} per enqueue, durability {:?}", plan.durability)
}

fn text(report: &Report) -> String {
    let Report { settings, machine, .. } = report;
    let runs = if report.runs.len() > 1 { format!(", medians of {}", report.runs.len()) } else { String::new() };
    format!(
        "{:>8.0} jobs/s from enqueue to completed\n\
         {:>8.0} jobs/s store floor: a native no-op handler\n\
         {:>8.0} jobs/s sandbox floor: the handler without a queue\n\
         {:>8.0} % of the slower floor\n\
         {:>8.0} fsyncs/s on this disk in the same run\n\
         {} jobs of `{}`, {} B payload, {} outstanding, {} per enqueue, durability {}, {} slots{runs}\n\
         {}\n{}",
        report.jobs_per_s,
        report.store_floor_per_s,
        report.sandbox_floor_per_s,
        report.ratio_to_floor * 100.0,
        report.fsyncs_per_s,
        settings.jobs,
        settings.workload.plugin,
        settings.workload.payload_bytes,
        settings.outstanding,
        settings.batch,
        settings.durability,
        settings.concurrency,
        machine.text(),
        once(&report.delivered_once),
    )
}

fn table(reports: &[Report]) -> String {
    let columns = [
        Column::Whole("DURABILITY"),
        Column::Whole("OUTSTANDING"),
        Column::Whole("BATCH"),
        Column::Whole("PAYLOAD"),
        Column::Whole("JOBS/S"),
        Column::Whole("STORE"),
        Column::Whole("SANDBOX"),
        Column::Whole("RATIO"),
        Column::Whole("FSYNCS/S"),
        Column::Whole("ONCE"),
    ];
    let row = |report: &Report| {
        [
            report.settings.durability.to_owned(),
            report.settings.outstanding.to_string(),
            report.settings.batch.to_string(),
            report.settings.workload.payload_bytes.to_string(),
            format!("{:.0}", report.jobs_per_s),
            format!("{:.0}", report.store_floor_per_s),
            format!("{:.0}", report.sandbox_floor_per_s),
            format!("{:.2}", report.ratio_to_floor),
            format!("{:.0}", report.fsyncs_per_s),
            yes_or_no(&report.delivered_once).to_owned(),
        ]
    };
    let machine = reports.first().map_or_else(String::new, |report| report.machine.text());
    format!("{}\n\n{machine}", output::table(columns, reports.iter().map(row)))
}
