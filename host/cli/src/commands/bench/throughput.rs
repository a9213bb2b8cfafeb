//! `jobq bench throughput`.

use jobq_config::Needs;
use std::num::{NonZeroU32, NonZeroUsize};
use std::path::PathBuf;

use jobq_config::Settings;
use jobq_queue::Retention;
use jobq_worker::{ServedTypes, WorkerOptions};

use super::workload::WorkloadArgs;
use crate::args::parse::positive;
use crate::bench::throughput::{Plan, Report, measure};
use crate::bench::{Load, Workload, filler, in_workspace};
use crate::context::Context;
use crate::print::output;
use crate::print::output::Column;
use crate::print::terminal::LiveLine;

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
Limits, grants and concurrency come from `jobq.toml`, if there is one. Jobs are
never retried, and the command exits with 1 unless every job completes exactly
once.

The benchmark also measures three baselines. They run one after another, so on a
noisy machine the result can exceed them.

Baselines:
  bare SQLite    a minimal queue table, with none of jobq's code and no handler
  store alone    jobq's queue and worker pool, with a native no-op handler
  sandbox alone  the handler, without a queue

Examples:
  jobq bench throughput
  jobq bench throughput --all --dir /var/lib/jobq
  jobq bench throughput --outstanding 256 --durability full --jobs 50000 --runs 3 -o json
  jobq bench throughput --database postgres://jobq@localhost/app
  jobq bench throughput --plugin plugins/send_email.wasm --payload @mail.json --jobs 1000";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    load: Load,
    /// The durability of the temporary queue
    #[arg(long, value_enum, default_value = "full")]
    durability: Durability,
    /// Use this PostgreSQL database, in a temporary schema that is dropped afterwards
    #[arg(long, value_name = "URL")]
    database: Option<String>,
    #[command(flatten)]
    workload: WorkloadArgs,
    /// The maximum number of concurrent attempts [default: `worker.concurrency`]
    #[arg(long, value_parser = positive::<NonZeroU32>)]
    concurrency: Option<NonZeroU32>,
    /// The number of runs. The report shows their medians
    #[arg(long, default_value = "1", value_parser = positive::<NonZeroUsize>)]
    runs: NonZeroUsize,
    /// Skip the baselines
    #[arg(long)]
    no_floors: bool,
    /// Measure a standard set of option combinations, and print one row for each
    #[arg(long, conflicts_with_all = ["outstanding", "batch", "durability", "payload", "payload_bytes"])]
    all: bool,
    /// The directory for the temporary queue. Choose one on the disk that you want to measure
    #[arg(long, default_value = ".")]
    dir: PathBuf,
}

/// What an acknowledged write survives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Durability {
    /// Writes survive a power failure
    Full,
    /// Writes survive a process crash
    Normal,
}

impl From<Durability> for jobq_queue::Durability {
    fn from(durability: Durability) -> Self {
        match durability {
            Durability::Full => Self::Full,
            Durability::Normal => Self::Normal,
        }
    }
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let workload = args.workload.read(&context.settings(Needs::Files)?)?;
    let mut options = pool_options(&context.load_to_try(&workload.job_type)?);
    options.concurrency = args.concurrency.unwrap_or(options.concurrency);
    let plans = plans(args, workload)?;

    let reports = in_workspace(&args.dir, async |workspace| {
        let mut reports = Vec::new();
        let mut progress = LiveLine::on_stderr();
        for plan in &plans {
            if let Some(line) = &mut progress {
                line.draw(&describe(plan));
            }
            reports.push(measure(plan, &options, &workspace).await?);
        }
        Ok(reports)
    })?;

    match &reports[..] {
        [report] if !args.all => output::one(context.format(), report, || text(report))?,
        reports => output::many(context.format(), reports, || table(reports))?,
    }
    for report in &reports {
        report.figures.delivered_once.require()?;
    }
    Ok(())
}

/// Returns the worker options from the settings, changed to serve every type and to keep finished jobs.
fn pool_options(settings: &Settings) -> WorkerOptions {
    WorkerOptions { types: ServedTypes::All, retention: Retention::default(), ..settings.worker.clone() }
}

/// Returns the plan that the flags describe, or with `--all`, the standard combinations.
fn plans(args: &Args, workload: Workload) -> anyhow::Result<Vec<Plan>> {
    let base = Plan {
        load: args.load,
        durability: args.durability.into(),
        server: args.database.clone(),
        workload,
        runs: args.runs,
        has_floors: !args.no_floors,
    };
    if !args.all {
        return Ok(vec![base]);
    }

    let small = &base.workload;
    let large = &Workload { payload: filler(4096)?, ..small.clone() };
    let combinations = [(1, 1, small), (16, 1, small), (256, 1, small), (16, 100, small), (256, 1, large)];
    let at_least_one = |number: usize| NonZeroUsize::new(number).unwrap_or(NonZeroUsize::MIN);
    let mut plans = Vec::new();
    for durability in [Durability::Full, Durability::Normal] {
        for (outstanding, batch, workload) in combinations {
            // With only one enqueue call at a time, each call waits for its own commit, which is slow. That combination
            // therefore runs a tenth of the jobs.
            let jobs = if outstanding == 1 { at_least_one(base.load.jobs.get() / 10) } else { base.load.jobs };
            let load = Load { jobs, outstanding: at_least_one(outstanding), batch: at_least_one(batch) };
            plans.push(Plan { load, durability: durability.into(), workload: workload.clone(), ..base.clone() });
        }
    }
    Ok(plans)
}

fn describe(plan: &Plan) -> String {
    let Load { jobs, outstanding, batch } = plan.load;
    format!("{jobs} jobs, {outstanding} outstanding, {batch} per enqueue, durability {:?}", plan.durability)
}

fn text(report: &Report) -> String {
    let Report { figures, settings, machine, .. } = report;
    let runs = if report.runs.len() > 1 { format!(", medians of {}", report.runs.len()) } else { String::new() };
    let percent = |ratio: f64| ratio * 100.0;
    let rows = [
        (Some(figures.jobs_per_s), "jobs/s from enqueue to completed"),
        (figures.bare_sqlite_per_s, "jobs/s bare SQLite: a minimal queue table, with no handler"),
        (figures.ratio_to_bare_sqlite.map(percent), "% of bare SQLite"),
        (figures.store_floor_per_s, "jobs/s store alone: a native no-op handler"),
        (figures.sandbox_floor_per_s, "jobs/s sandbox alone: the handler without a queue"),
        (figures.ratio_to_floor.map(percent), "% of the slower of those two"),
        (Some(figures.fsyncs_per_s), "fsyncs/s on this disk in the same run"),
    ];
    let mut lines = String::new();
    for (value, what) in rows {
        if let Some(value) = value {
            lines += &format!("{value:>8.0} {what}\n");
        }
    }
    format!(
        "{lines}{} jobs of `{}`, {} B payload, {} outstanding, {} per enqueue, durability {}, {} slots{runs}\n{}\n{}",
        settings.jobs,
        settings.workload.plugin,
        settings.workload.payload_bytes,
        settings.outstanding,
        settings.batch,
        settings.durability,
        settings.concurrency,
        machine.text(),
        figures.delivered_once.text(),
    )
}

fn table(reports: &[Report]) -> String {
    let columns = [
        Column::Whole("DURABILITY"),
        Column::Whole("OUTSTANDING"),
        Column::Whole("BATCH"),
        Column::Whole("PAYLOAD"),
        Column::Whole("JOBS/S"),
        Column::Whole("BARE"),
        Column::Whole("TO BARE"),
        Column::Whole("STORE"),
        Column::Whole("SANDBOX"),
        Column::Whole("FSYNCS/S"),
        Column::Whole("ONCE"),
    ];
    let shown =
        |value: Option<f64>, digits: usize| value.map_or_else(|| "-".to_owned(), |value| format!("{value:.digits$}"));
    let row = |Report { figures, settings, .. }: &Report| {
        [
            settings.durability.to_owned(),
            settings.outstanding.to_string(),
            settings.batch.to_string(),
            settings.workload.payload_bytes.to_string(),
            format!("{:.0}", figures.jobs_per_s),
            shown(figures.bare_sqlite_per_s, 0),
            shown(figures.ratio_to_bare_sqlite, 2),
            shown(figures.store_floor_per_s, 0),
            shown(figures.sandbox_floor_per_s, 0),
            format!("{:.0}", figures.fsyncs_per_s),
            figures.delivered_once.yes_or_no().to_owned(),
        ]
    };
    let machine = reports.first().map_or_else(String::new, |report| report.machine.text());
    let legend = "BARE, STORE, SANDBOX: jobs/s of bare SQLite, the store alone and the sandbox alone\n\
        TO BARE: JOBS/S divided by BARE\n\
        ONCE: every job was done exactly once";
    format!("{}\n\n{legend}\n{machine}", output::table(columns, reports.iter().map(row)))
}
