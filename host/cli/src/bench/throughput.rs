//! `jobq bench throughput`: jobs per second from enqueue to completed, through a fresh queue and the daemon's pool.
//!
//! Two floors are measured beside it: the store without a sandbox, and the sandbox without a store.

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
use super::{disk, pool};

/// What to measure.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) load: Load,
    pub(crate) durability: Durability,
    /// The URL of a PostgreSQL server, for a queue there.
    pub(crate) server: Option<String>,
    pub(crate) workload: Workload,
    /// Number of runs. The figures are medians.
    pub(crate) runs: NonZeroUsize,
}

/// The figures.
#[derive(Debug, Serialize)]
pub(crate) struct Report {
    pub(crate) jobs_per_s: f64,
    pub(crate) store_floor_per_s: f64,
    pub(crate) sandbox_floor_per_s: f64,
    /// Fraction of the slower floor.
    pub(crate) ratio_to_floor: f64,
    pub(crate) delivered_once: Delivery,
    pub(crate) enqueued_per_s: f64,
    pub(crate) fsyncs_per_s: f64,
    pub(crate) runs: Vec<Run>,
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

/// One run: both floors and the whole.
#[derive(Debug, Serialize)]
pub(crate) struct Run {
    jobs_per_s: f64,
    store_floor_per_s: f64,
    sandbox_floor_per_s: f64,
    ratio_to_floor: f64,
    enqueued_per_s: f64,
    fsyncs_per_s: f64,
    delivered_once: Delivery,
}

/// Measures the throughput and both floors.
pub(crate) async fn measure(plan: &Plan, options: &WorkerOptions, workspace: &Path) -> anyhow::Result<Report> {
    let machine = Machine::detect(workspace);
    let guests = Guests::load(workspace, &[&plan.workload], options).await?;
    guests.check_once(&plan.workload, options.job_types.of(plan.workload.job_type.as_str())).await?;
    let mut runs = Vec::new();
    for _ in 0..plan.runs.get() {
        runs.push(run(plan, &guests, options, workspace).await?);
    }
    let of = |figure: fn(&Run) -> f64| median(runs.iter().map(figure));
    Ok(Report {
        jobs_per_s: of(|run| run.jobs_per_s),
        store_floor_per_s: of(|run| run.store_floor_per_s),
        sandbox_floor_per_s: of(|run| run.sandbox_floor_per_s),
        ratio_to_floor: of(|run| run.ratio_to_floor),
        delivered_once: Delivery::of_all(runs.iter().map(|run| run.delivered_once.clone())),
        enqueued_per_s: of(|run| run.enqueued_per_s),
        fsyncs_per_s: of(|run| run.fsyncs_per_s),
        runs,
        settings: ThroughputSettings {
            jobs: plan.load.jobs.get(),
            outstanding: plan.load.outstanding.get(),
            batch: plan.load.batch.get(),
            durability: pool::word(plan.durability),
            workload: plan.workload.summary(),
            concurrency: options.concurrency.get(),
        },
        machine,
    })
}

async fn run(plan: &Plan, guests: &Guests, options: &WorkerOptions, workspace: &Path) -> anyhow::Result<Run> {
    let Plan { load, workload, .. } = plan;
    let jobs = load.jobs.get() as u64;
    let fsyncs_per_s = disk::syncs_per_second(workspace).await?;
    let native = NativeHandlers::new().on(workload.job_type.as_str(), |_| async { Ok(String::new()) });
    let (store, store_delivery) = through_a_queue(plan, Arc::new(native), options, workspace).await?;
    let sandbox_floor_per_s = guests.floor(workload, options.job_types.of(workload.job_type.as_str()), jobs).await?;
    let (whole, delivery) = through_a_queue(plan, guests.handlers(), options, workspace).await?;
    let (jobs_per_s, store_floor_per_s) = (rate(jobs, whole.total), rate(jobs, store.total));
    Ok(Run {
        jobs_per_s,
        store_floor_per_s,
        sandbox_floor_per_s,
        ratio_to_floor: jobs_per_s / store_floor_per_s.min(sandbox_floor_per_s),
        enqueued_per_s: rate(jobs, whole.enqueued),
        fsyncs_per_s,
        delivered_once: Delivery::of_all([store_delivery, delivery]),
    })
}

async fn through_a_queue(
    plan: &Plan,
    handlers: Arc<dyn Handlers>,
    options: &WorkerOptions,
    workspace: &Path,
) -> anyhow::Result<(LoadResult, Delivery)> {
    let jobs = plan.load.jobs.get();
    if let Some(url) = &plan.server {
        let (queue, store) = ServerQueue::create(url, plan.durability).await?;
        let bench_pool = BenchPool::start_on(queue, store, handlers, options.clone());
        let result = plan.load.drive(&bench_pool, &plan.workload).await?;
        let delivery = bench_pool.stop().await.queue.check_and_drop(&plan.workload, jobs).await?;
        return Ok((result, delivery));
    }
    let bench_pool = BenchPool::start(workspace, plan.durability, handlers, options.clone())?;
    let result = plan.load.drive(&bench_pool, &plan.workload).await?;
    let delivery = bench_pool.stop().await.check(&plan.workload, jobs).await?;
    Ok((result, delivery))
}
