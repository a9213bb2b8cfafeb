//! `bench/run claim`: the cost of a claim in a table with many rows that it must not read (I8), compared with an empty
//! table.

use std::num::NonZeroU32;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::ensure;
use jobq::bench::{Workload, WorkspaceArgs, filler, median, pool, positive};
use jobq_queue::sqlite::rusqlite::Connection;
use jobq_queue::{Claim, Durability, NewJob, Want, WorkerName};

use crate::filler::Filler;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Times claims beside rows that can't run, and compares them with claims in an empty table. The ratios
should be below 1.5 on any machine. The report is always text.

Examples:
  bench/run claim
  bench/run claim --rows 100000";

/// Jobs per claim.
const BATCH: usize = 64;

/// Measured claims of each kind. The median is reported.
const ROUNDS: usize = 200;

/// The other rows in the table.
const FILLERS: [(&str, Option<Filler>); 5] = [
    ("nothing else", None),
    ("finished", Some(Filler::Finished)),
    ("due in the future", Some(Filler::Future)),
    ("the same, all priorities", Some(Filler::FuturePriorities)),
    ("of a type not served", Some(Filler::Unserved)),
];

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Number of other rows
    #[arg(long, default_value = "1000000", value_parser = positive::<NonZeroU32>)]
    rows: NonZeroU32,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

/// The median times of the claims in one queue, in microseconds.
#[derive(Clone, Copy)]
struct ClaimTimes {
    /// The time of a claim that finds a full batch, divided by its jobs.
    per_job: f64,
    /// The time of a claim that finds nothing.
    empty: f64,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<()> {
    args.workspace.run(async |workspace| compare(args.rows.get(), &workspace).await)
}

/// Prints a line for each kind of other rows.
async fn compare(rows: u32, workspace: &Path) -> anyhow::Result<()> {
    let noop = Workload::noop(filler(100)?)?;
    let title = format!("beside {rows} rows");
    println!("{title:<28} {:>14} {:>7} {:>14} {:>7}", "claim, per job", "ratio", "finds nothing", "ratio");

    let mut baseline = None;
    for (name, kind) in FILLERS {
        let dir = pool::queue_dir(workspace)?;
        pool::open(dir.path(), Durability::Normal)?.close().await;
        if let Some(kind) = kind {
            let sql = Connection::open(pool::database(dir.path()))?;
            kind.fill(&sql, noop.job_type.as_str(), rows)?;
        }

        let times = measure(dir.path(), &noop).await?;
        let baseline = baseline.get_or_insert(times);
        println!(
            "{name:<28} {:>12.1}µs {:>7.2} {:>12.1}µs {:>7.2}",
            times.per_job,
            times.per_job / baseline.per_job,
            times.empty,
            times.empty / baseline.empty
        );
    }
    Ok(())
}

async fn measure(queue_dir: &Path, noop: &Workload) -> anyhow::Result<ClaimTimes> {
    let store = pool::open(queue_dir, Durability::Normal)?;
    let claim = || Claim {
        wants: vec![Want { job_type: noop.job_type.clone(), slots: BATCH, ahead: 0 }],
        slots: BATCH,
        lease: Duration::from_secs(60),
        rules: Default::default(),
        worker: WorkerName::new("bench"),
    };

    let mut per_job = Vec::new();
    let mut empty = Vec::new();
    for _ in 0..ROUNDS {
        let jobs = (0..BATCH).map(|number| NewJob { priority: number as i16 % 10, ..noop.job() });
        store.enqueue(jobs.collect()).await?;

        let started = Instant::now();
        let claimed = store.claim(claim()).await?.jobs;
        per_job.push(started.elapsed().as_secs_f64() * 1e6 / BATCH as f64);
        ensure!(claimed.len() == BATCH, "a claim found {} of {BATCH} jobs", claimed.len());

        let started = Instant::now();
        let claimed = store.claim(claim()).await?.jobs;
        empty.push(started.elapsed().as_secs_f64() * 1e6);
        ensure!(claimed.is_empty(), "a claim found jobs that can't run");
    }
    store.close().await;
    Ok(ClaimTimes { per_job: median(per_job), empty: median(empty) })
}
