//! `bench/run types`: whether an idle type with short jobs keeps other types from using all slots.
//!
//! What a daemon has learned about one type, such as how short its jobs are, must not slow down the others.

use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq::bench::pool::BenchPool;
use jobq::bench::{Delivery, Load, Machine, Workload, filler, pool, rate};
use jobq_queue::{Durability, JobType};
use jobq_worker::{NativeHandlers, WorkerOptions};
use serde::Serialize;

use crate::report::Progress;

/// How many short jobs of the second type run beforehand.
const SHORT: usize = 200;

/// The number of jobs per transaction, when a second connection enqueues them.
const BATCH: usize = 100;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Plan {
    /// Number of sleeping jobs.
    pub(crate) naps: NonZeroUsize,
    /// How long each sleeping job sleeps.
    pub(crate) nap: Duration,
    /// Number of no-op jobs.
    pub(crate) jobs: NonZeroUsize,
    pub(crate) durability: Durability,
}

#[derive(Debug, Serialize)]
pub(crate) struct Report {
    /// How long the sleeping jobs take if no slot is ever idle.
    pub(crate) ideal_s: f64,
    pub(crate) alone: Measurement,
    pub(crate) beside_a_short_type: Measurement,
    pub(crate) delivered_once: Delivery,
    pub(crate) settings: TypesSettings,
    pub(crate) machine: Machine,
}

#[derive(Debug, Serialize)]
pub(crate) struct Measurement {
    pub(crate) naps_s: f64,
    /// The time that the sleeping jobs took, divided by the ideal time.
    pub(crate) naps_ratio: f64,
    pub(crate) jobs_per_s: f64,
}

#[derive(Debug, Serialize)]
pub(crate) struct TypesSettings {
    pub(crate) naps: usize,
    pub(crate) nap_ms: u128,
    pub(crate) jobs: usize,
    pub(crate) concurrency: u32,
    pub(crate) poll_interval_ms: u128,
    pub(crate) durability: &'static str,
}

/// Measures sleeping jobs and no-op jobs, first alone and then beside an idle type with short jobs.
pub(crate) async fn measure(
    plan: Plan,
    options: &WorkerOptions,
    workspace: &Path,
    progress: Progress<'_>,
) -> anyhow::Result<Report> {
    let machine = Machine::detect(workspace);
    let rounds = plan.naps.get().div_ceil(options.concurrency.get() as usize);
    let ideal = plan.nap.saturating_mul(u32::try_from(rounds).unwrap_or(u32::MAX));
    let bench = Bench { plan, options, nap: workload("nap")?, noop: workload("noop")?, ideal };

    progress("alone");
    let (alone, delivery_alone) = bench.measure_one(None, workspace).await?;
    progress("beside a short type");
    let (beside_a_short_type, delivery_beside) = bench.measure_one(Some(&workload("short")?), workspace).await?;
    Ok(Report {
        ideal_s: ideal.as_secs_f64(),
        alone,
        beside_a_short_type,
        delivered_once: Delivery::of_all([delivery_alone, delivery_beside]),
        settings: TypesSettings {
            naps: plan.naps.get(),
            nap_ms: plan.nap.as_millis(),
            jobs: plan.jobs.get(),
            concurrency: options.concurrency.get(),
            poll_interval_ms: options.poll_interval.as_millis(),
            durability: pool::durability_name(plan.durability),
        },
        machine,
    })
}

/// Returns a workload without a plugin, for a type that a native handler serves.
fn workload(name: &str) -> anyhow::Result<Workload> {
    Ok(Workload { job_type: JobType::parse(name)?, extension: "wasm", plugin: Vec::new(), payload: filler(2)? })
}

struct Bench<'a> {
    plan: Plan,
    options: &'a WorkerOptions,
    nap: Workload,
    noop: Workload,
    ideal: Duration,
}

impl Bench<'_> {
    async fn measure_one(&self, short: Option<&Workload>, workspace: &Path) -> anyhow::Result<(Measurement, Delivery)> {
        let nap = self.plan.nap;
        let mut handlers = NativeHandlers::new()
            .on("nap", move |_| async move {
                tokio::time::sleep(nap).await;
                Ok(String::new())
            })
            .on("noop", |_| async { Ok(String::new()) });
        if let Some(short) = short {
            handlers = handlers.on(short.job_type.as_str(), |_| async { Ok(String::new()) });
        }

        let bench_pool = BenchPool::start(workspace, self.plan.durability, Arc::new(handlers), self.options.clone())?;
        if let Some(short) = short {
            time_enqueued_here(&bench_pool, short, SHORT).await?;
        }
        let naps = time_enqueued_here(&bench_pool, &self.nap, self.plan.naps.get()).await?;
        let jobs = self.time_enqueued_elsewhere(&bench_pool).await?;
        let measurement = Measurement {
            naps_s: naps.as_secs_f64(),
            naps_ratio: naps.as_secs_f64() / self.ideal.as_secs_f64().max(f64::MIN_POSITIVE),
            jobs_per_s: rate(self.plan.jobs.get() as u64, jobs),
        };

        let stopped = bench_pool.stop().await;
        let naps = stopped.check(&self.nap, self.plan.naps.get()).await?;
        let jobs = stopped.check(&self.noop, self.plan.jobs.get()).await?;
        Ok((measurement, Delivery::of_all([naps, jobs])))
    }

    /// How long the no-op jobs take when another connection enqueues them.
    async fn time_enqueued_elsewhere(&self, bench_pool: &BenchPool) -> anyhow::Result<Duration> {
        let external = pool::open(bench_pool.queue_dir(), self.plan.durability)?;
        let batch = NonZeroUsize::new(BATCH).unwrap_or(NonZeroUsize::MIN);
        let load = Load { jobs: self.plan.jobs, outstanding: NonZeroUsize::MIN, batch };
        let ended = bench_pool.pool.recorded();
        let started = Instant::now();
        load.enqueue(&external, None, &self.noop).await?;
        bench_pool.await_ends(ended + self.plan.jobs.get() as u64).await?;
        let took = started.elapsed();
        external.close().await;
        Ok(took)
    }
}

/// Enqueues jobs in one call through the pool's own store, and returns the time until all have ended.
async fn time_enqueued_here(bench_pool: &BenchPool, workload: &Workload, jobs: usize) -> anyhow::Result<Duration> {
    let ended = bench_pool.pool.recorded();
    let started = Instant::now();
    bench_pool.store.enqueue((0..jobs).map(|_| workload.job()).collect()).await?;
    bench_pool.pool.waker().wake();
    bench_pool.await_ends(ended + jobs as u64).await?;
    Ok(started.elapsed())
}
