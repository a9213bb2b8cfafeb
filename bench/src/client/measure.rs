//! `bench/run client`: one sequential client, which waits for the disk on every call.

use std::num::NonZeroUsize;
use std::path::Path;
use std::time::Instant;

use jobq::bench::pool::BenchPool;
use jobq::bench::{Delivery, Guests, Machine, Workload, median, pool, rate, syncs_per_second};
use jobq_queue::{Durability, Store};
use jobq_worker::WorkerOptions;
use serde::Serialize;

/// The commits per job. The first enqueues and claims the job, and the second records its outcome.
const COMMITS: f64 = 2.0;

#[derive(Debug)]
pub(crate) struct Plan {
    /// The number of jobs in each of the two measurements.
    pub(crate) jobs: NonZeroUsize,
    pub(crate) durability: Durability,
    pub(crate) workload: Workload,
}

#[derive(Debug, Serialize)]
pub(crate) struct Report {
    pub(crate) enqueues_per_s: f64,
    /// The enqueues per second, divided by the disk's fsyncs per second.
    pub(crate) enqueue_ratio: f64,
    pub(crate) whole_jobs_per_s: f64,
    /// The whole jobs per second, divided by the most that the disk allows at two commits per job.
    pub(crate) whole_job_ratio: f64,
    pub(crate) fsyncs_per_s: f64,
    pub(crate) delivered_once: Delivery,
    pub(crate) settings: ClientSettings,
    pub(crate) machine: Machine,
}

#[derive(Debug, Serialize)]
pub(crate) struct ClientSettings {
    pub(crate) jobs: usize,
    pub(crate) durability: &'static str,
}

/// Measures enqueues and whole jobs. The disk's speed drifts, so it is measured before, between and after them.
pub(crate) async fn measure(plan: &Plan, options: &WorkerOptions, workspace: &Path) -> anyhow::Result<Report> {
    let Plan { jobs, durability, workload } = plan;
    let jobs = jobs.get();
    let durability = *durability;
    let machine = Machine::detect(workspace);
    let guests = Guests::load(workspace, &[workload], options).await?;

    let before = syncs_per_second(workspace).await?;
    let queue_dir = pool::queue_dir(workspace)?;
    let store = pool::open(queue_dir.path(), durability)?;
    let enqueues_per_s = enqueue(&*store, workload, jobs).await?;
    store.close().await;

    let between = syncs_per_second(workspace).await?;
    let bench_pool = BenchPool::start(workspace, durability, guests.handlers(), options.clone())?;
    let whole_jobs_per_s = whole(&bench_pool, workload, jobs).await?;
    let delivered_once = bench_pool.stop().await.check(workload, jobs).await?;

    let fsyncs_per_s = median([before, between, syncs_per_second(workspace).await?]);
    Ok(Report {
        enqueues_per_s,
        enqueue_ratio: enqueues_per_s / fsyncs_per_s,
        whole_jobs_per_s,
        whole_job_ratio: whole_jobs_per_s * COMMITS / fsyncs_per_s,
        fsyncs_per_s,
        delivered_once,
        settings: ClientSettings { jobs, durability: pool::durability_name(durability) },
        machine,
    })
}

/// Jobs enqueued per second, one after the other.
async fn enqueue(store: &dyn Store, workload: &Workload, jobs: usize) -> anyhow::Result<f64> {
    let started = Instant::now();
    for _ in 0..jobs {
        store.enqueue(vec![workload.job()]).await?;
    }
    Ok(rate(jobs as u64, started.elapsed()))
}

/// Jobs enqueued, run and recorded per second, one after the other.
async fn whole(bench_pool: &BenchPool, workload: &Workload, jobs: usize) -> anyhow::Result<f64> {
    let waker = bench_pool.pool.waker();
    let started = Instant::now();
    for done in 1..=jobs as u64 {
        bench_pool.store.enqueue(vec![workload.job()]).await?;
        waker.wake();
        bench_pool.pool.await_recorded(done).await;
    }
    Ok(rate(jobs as u64, started.elapsed()))
}
