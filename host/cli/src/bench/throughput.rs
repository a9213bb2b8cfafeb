//! `jobq bench throughput`: jobs per second from enqueue to completed, through a fresh queue and the daemon's pool.
//!
//! It also measures three baselines, which the flags and the JSON report call floors: bare SQLite, the store without a
//! sandbox, and the sandbox without a store.

use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Arc;

use jobq_queue::Durability;
use jobq_worker::{Handlers, NativeHandlers, WorkerOptions};
use serde::Serialize;

use super::delivery::Delivery;
use super::guests::Guests;
use super::load::{Load, LoadResult};
use super::machine::Machine;
use super::pool::BenchPool;
use super::server_queue::ServerQueue;
use super::statistics::{median, rate};
use super::workload::{Workload, WorkloadSummary};
use super::{bare_sqlite, disk, pool};

#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) load: Load,
    pub(crate) durability: Durability,
    /// The URL of the PostgreSQL database to measure. Without it, the queue is in SQLite.
    pub(crate) server: Option<String>,
    pub(crate) workload: Workload,
    /// Number of runs. The figures are medians.
    pub(crate) runs: NonZeroUsize,
    /// Whether to also measure the baselines: bare SQLite, the store alone and the sandbox alone.
    pub(crate) has_floors: bool,
}

/// The medians of all runs, and how they were measured.
#[derive(Debug, Serialize)]
pub(crate) struct Report {
    #[serde(flatten)]
    pub(crate) figures: Figures,
    pub(crate) runs: Vec<Figures>,
    pub(crate) settings: ThroughputSettings,
    pub(crate) machine: Machine,
}

#[derive(Debug, Serialize)]
pub(crate) struct ThroughputSettings {
    pub(crate) jobs: usize,
    pub(crate) outstanding: usize,
    pub(crate) batch: usize,
    pub(crate) durability: &'static str,
    #[serde(flatten)]
    pub(crate) workload: WorkloadSummary,
    pub(crate) concurrency: u32,
}

/// The figures of one run, or the medians of all runs. A "floor" is a baseline that measures the store or the sandbox
/// alone. The fields for a baseline are `None` if it wasn't measured.
#[derive(Debug, Serialize)]
pub(crate) struct Figures {
    pub(crate) jobs_per_s: f64,
    pub(crate) bare_sqlite_per_s: Option<f64>,
    pub(crate) ratio_to_bare_sqlite: Option<f64>,
    pub(crate) store_floor_per_s: Option<f64>,
    pub(crate) sandbox_floor_per_s: Option<f64>,
    /// The throughput, divided by that of the store alone or the sandbox alone, whichever is slower.
    pub(crate) ratio_to_floor: Option<f64>,
    pub(crate) enqueued_per_s: f64,
    pub(crate) fsyncs_per_s: f64,
    /// The largest size of SQLite's write-ahead log in any run.
    pub(crate) peak_wal_bytes: Option<u64>,
    pub(crate) delivered_once: Delivery,
}

impl Figures {
    fn median_of(runs: &[Self]) -> Self {
        let of = |figure: fn(&Self) -> f64| median(runs.iter().map(figure));
        let if_measured =
            |figure: fn(&Self) -> Option<f64>| runs.iter().map(figure).collect::<Option<Vec<_>>>().map(median);
        Self {
            jobs_per_s: of(|run| run.jobs_per_s),
            bare_sqlite_per_s: if_measured(|run| run.bare_sqlite_per_s),
            ratio_to_bare_sqlite: if_measured(|run| run.ratio_to_bare_sqlite),
            store_floor_per_s: if_measured(|run| run.store_floor_per_s),
            sandbox_floor_per_s: if_measured(|run| run.sandbox_floor_per_s),
            ratio_to_floor: if_measured(|run| run.ratio_to_floor),
            enqueued_per_s: of(|run| run.enqueued_per_s),
            fsyncs_per_s: of(|run| run.fsyncs_per_s),
            peak_wal_bytes: runs.iter().filter_map(|run| run.peak_wal_bytes).max(),
            delivered_once: Delivery::of_all(runs.iter().map(|run| run.delivered_once.clone())),
        }
    }
}

/// Checks that the handler completes a job with the plan's payload. Then measures the throughput `plan.runs` times,
/// each time in a fresh queue.
pub(crate) async fn measure(plan: &Plan, options: &WorkerOptions, workspace: &Path) -> anyhow::Result<Report> {
    let machine = Machine::detect(workspace);
    let guests = Guests::load(workspace, &plan.workload, options).await?;
    guests.check_once(&plan.workload, options.job_types.resolve(plan.workload.job_type.as_str()).options).await?;

    let mut runs = Vec::new();
    for _ in 0..plan.runs.get() {
        runs.push(run(plan, &guests, options, workspace).await?);
    }
    Ok(Report {
        figures: Figures::median_of(&runs),
        runs,
        settings: ThroughputSettings {
            jobs: plan.load.jobs.get(),
            outstanding: plan.load.outstanding.get(),
            batch: plan.load.batch.get(),
            durability: pool::durability_name(plan.durability),
            workload: plan.workload.summary(),
            concurrency: options.concurrency.get(),
        },
        machine,
    })
}

async fn run(plan: &Plan, guests: &Guests, options: &WorkerOptions, workspace: &Path) -> anyhow::Result<Figures> {
    let Plan { load, workload, .. } = plan;
    let jobs = load.jobs.get() as u64;
    let fsyncs_per_s = disk::syncs_per_second(workspace).await?;

    let mut store = None;
    let mut sandbox_floor_per_s = None;
    let mut bare_sqlite_per_s = None;
    if plan.has_floors {
        let native = NativeHandlers::new().on(workload.job_type.as_str(), |_| async { Ok(String::new()) });
        store = Some(through_a_queue(plan, Arc::new(native), options, workspace).await?);
        sandbox_floor_per_s =
            Some(guests.floor(workload, options.job_types.resolve(workload.job_type.as_str()).options, jobs).await?);
        if plan.server.is_none() {
            let payload = workload.payload.as_str().to_owned();
            let jobs = load.jobs.get();
            bare_sqlite_per_s = Some(bare_sqlite::jobs_per_second(workspace, plan.durability, payload, jobs).await?);
        }
    }

    let whole = through_a_queue(plan, guests.handlers(), options, workspace).await?;
    let jobs_per_s = rate(jobs, whole.times.total);
    let store_floor_per_s = store.as_ref().map(|store| rate(jobs, store.times.total));
    let slower_floor = store_floor_per_s.zip(sandbox_floor_per_s).map(|(store, sandbox)| store.min(sandbox));

    let mut deliveries = Vec::new();
    if let Some(store) = store {
        deliveries.push(store.delivery);
    }
    deliveries.push(whole.delivery);

    Ok(Figures {
        jobs_per_s,
        bare_sqlite_per_s,
        ratio_to_bare_sqlite: bare_sqlite_per_s.map(|bare| jobs_per_s / bare),
        store_floor_per_s,
        sandbox_floor_per_s,
        ratio_to_floor: slower_floor.map(|floor| jobs_per_s / floor),
        enqueued_per_s: rate(jobs, whole.times.enqueued),
        fsyncs_per_s,
        peak_wal_bytes: whole.peak_wal_bytes,
        delivered_once: Delivery::of_all(deliveries),
    })
}

/// The result of running the load through one queue.
struct QueueRun {
    times: LoadResult,
    delivery: Delivery,
    peak_wal_bytes: Option<u64>,
}

async fn through_a_queue(
    plan: &Plan,
    handlers: Arc<dyn Handlers>,
    options: &WorkerOptions,
    workspace: &Path,
) -> anyhow::Result<QueueRun> {
    let jobs = plan.load.jobs.get();
    if let Some(url) = &plan.server {
        let (queue, store) = ServerQueue::create(url, plan.durability).await?;
        let bench_pool = BenchPool::start_on(queue, store, handlers, options.clone());
        let times = plan.load.drive(&bench_pool, &plan.workload).await?;
        let delivery = bench_pool.stop().await.queue.check_and_drop(&plan.workload, jobs).await?;
        return Ok(QueueRun { times, delivery, peak_wal_bytes: None });
    }

    let bench_pool = BenchPool::start(workspace, plan.durability, handlers, options.clone())?;
    let wal = pool::database(bench_pool.queue_dir()).with_extension("db-wal");
    let mut peak = 0;
    let times = tokio::select! {
        times = plan.load.drive(&bench_pool, &plan.workload) => times?,
        never = disk::track_size(&wal, &mut peak) => match never {},
    };
    let peak_wal_bytes = Some(peak.max(disk::size(&wal)));
    let delivery = bench_pool.stop().await.check(&plan.workload, jobs).await?;
    Ok(QueueRun { times, delivery, peak_wal_bytes })
}
