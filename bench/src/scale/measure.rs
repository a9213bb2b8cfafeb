//! `bench/run scale`: throughput with a large table, compared with an empty one.
//!
//! The jobs are first enqueued and then run, so that each measurement does the same work. If both happened at once, a
//! backlog would let the pool run more jobs than were enqueued, and that extra work would look like a slowdown.

use std::fs::File;
use std::num::{NonZeroU32, NonZeroUsize};
use std::path::Path;
use std::time::{Duration, Instant};

use jobq::bench::pool::{BenchPool, StoppedPool};
use jobq::bench::{Delivery, Guests, Load, Machine, Workload, filler, median, pool, rate};
use jobq_queue::sqlite::rusqlite::Connection;
use jobq_queue::{Durability, Retention};
use jobq_worker::WorkerOptions;
use serde::Serialize;
use tempfile::TempDir;

use crate::filler::Filler;
use crate::report::Progress;

/// The other rows in the queue.
const FILLERS: [(&str, Option<Filler>); 6] = [
    ("nothing", None),
    ("waiting", Some(Filler::Waiting)),
    ("finished", Some(Filler::Finished)),
    ("future", Some(Filler::Future)),
    ("future_priorities", Some(Filler::FuturePriorities)),
    ("not_served", Some(Filler::Unserved)),
];

#[derive(Clone, Copy, Debug)]
pub(crate) struct Plan {
    /// Number of other rows.
    pub(crate) rows: NonZeroU32,
    pub(crate) load: Load,
    pub(crate) durability: Durability,
    /// Number of runs. The figures are medians.
    pub(crate) runs: NonZeroUsize,
}

#[derive(Debug, Serialize)]
pub(crate) struct Report {
    pub(crate) beside: Vec<Beside>,
    pub(crate) worst_ratio: f64,
    pub(crate) delivered_once: Delivery,
    pub(crate) settings: ScaleSettings,
    pub(crate) machine: Machine,
}

/// The throughput beside other rows of one kind.
#[derive(Debug, Serialize)]
pub(crate) struct Beside {
    pub(crate) what: &'static str,
    pub(crate) rows: u32,
    pub(crate) jobs_per_s: f64,
    /// Fraction of the throughput in the empty queue.
    pub(crate) ratio: f64,
}

#[derive(Debug, Serialize)]
pub(crate) struct ScaleSettings {
    pub(crate) jobs: usize,
    pub(crate) outstanding: usize,
    pub(crate) batch: usize,
    pub(crate) durability: &'static str,
    pub(crate) concurrency: u32,
    pub(crate) runs: usize,
}

/// Measures the throughput beside each kind of rows.
pub(crate) async fn measure(
    plan: Plan,
    options: &WorkerOptions,
    workspace: &Path,
    progress: Progress<'_>,
) -> anyhow::Result<Report> {
    let machine = Machine::detect(workspace);
    let noop = Workload::noop(filler(100)?)?;
    let guests = Guests::load(workspace, &[&noop], options).await?;
    let mut rates = FILLERS.map(|_| Vec::new());
    let mut deliveries = Vec::new();
    let jobs = plan.load.jobs.get() as u64;
    for run in 1..=plan.runs.get() {
        for ((what, kind), rates) in FILLERS.iter().zip(&mut rates) {
            progress(&format!("run {run}: {} jobs beside {}", plan.load.jobs, what.replace('_', " ")));
            let queue_dir = filled(*kind, plan, &noop, workspace).await?;
            let enqueuing = enqueue(plan, &noop, queue_dir.path()).await?;
            let started = Instant::now();
            let bench_pool = BenchPool::start_in(queue_dir, plan.durability, guests.handlers(), options.clone())?;
            bench_pool.await_ends(jobs).await?;
            rates.push(rate(jobs, enqueuing + started.elapsed()));
            deliveries.push(delivery(&bench_pool.stop().await, &noop, *kind, plan).await?);
        }
    }
    let beside = beside(plan, rates);
    Ok(Report {
        worst_ratio: beside.iter().map(|beside| beside.ratio).fold(f64::INFINITY, f64::min),
        beside,
        delivered_once: Delivery::of_all(deliveries),
        settings: ScaleSettings {
            jobs: plan.load.jobs.get(),
            outstanding: plan.load.outstanding.get(),
            batch: plan.load.batch.get(),
            durability: pool::durability_name(plan.durability),
            concurrency: options.concurrency.get(),
            runs: plan.runs.get(),
        },
        machine,
    })
}

/// Enqueues the jobs of the plan, and returns how long that took.
async fn enqueue(plan: Plan, noop: &Workload, queue_dir: &Path) -> anyhow::Result<Duration> {
    let store = pool::open(queue_dir, plan.durability)?;
    let started = Instant::now();
    plan.load.enqueue(&store, None, noop).await?;
    let took = started.elapsed();
    store.close().await;
    Ok(took)
}

/// Creates a queue that contains rows of this kind. The rows are synced to disk and counted in the queue's statistics
/// beforehand, so that neither happens during the measurement.
async fn filled(kind: Option<Filler>, plan: Plan, noop: &Workload, workspace: &Path) -> anyhow::Result<TempDir> {
    let queue_dir = pool::queue_dir(workspace)?;
    let Some(kind) = kind else { return Ok(queue_dir) };
    pool::open(queue_dir.path(), plan.durability)?.close().await;

    let database = pool::database(queue_dir.path());
    let job_type = noop.job_type.clone();
    let fill = move || {
        let sql = Connection::open(database)?;
        sql.pragma_update(None, "synchronous", "off")?;
        kind.fill(&sql, job_type.as_str(), plan.rows.get())
    };
    tokio::task::spawn_blocking(fill).await??;
    File::open(pool::database(queue_dir.path()))?.sync_all()?;

    let store = pool::open(queue_dir.path(), plan.durability)?;
    while store.prune(Retention::default(), 1).await?.more {}
    store.close().await;
    Ok(queue_dir)
}

fn beside<const N: usize>(plan: Plan, rates: [Vec<f64>; N]) -> Vec<Beside> {
    let medians = rates.map(median);
    let empty = medians.first().copied().unwrap_or_default();
    let beside = FILLERS.iter().zip(medians).map(|((what, kind), jobs_per_s)| Beside {
        what,
        rows: if kind.is_some() { plan.rows.get() } else { 0 },
        jobs_per_s,
        ratio: jobs_per_s / empty,
    });
    beside.collect()
}

/// Checks that no job ran twice. Finished filler rows count as done, and waiting ones may or may not have run.
async fn delivery(
    stopped: &StoppedPool,
    noop: &Workload,
    kind: Option<Filler>,
    plan: Plan,
) -> anyhow::Result<Delivery> {
    let jobs = plan.load.jobs.get();
    let rows = plan.rows.get() as usize;
    match kind {
        None | Some(Filler::Unserved) => stopped.check(noop, jobs).await,
        Some(Filler::Finished) => stopped.check(noop, jobs + rows).await,
        Some(Filler::Future | Filler::FuturePriorities | Filler::Waiting) => {
            stopped.check_some(noop, jobs + rows, jobs).await
        }
    }
}
