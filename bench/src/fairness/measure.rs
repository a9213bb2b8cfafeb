//! `jobq-bench fairness`: throughput of one type, and delays of timers, while another type loops in half of the slots.

use std::num::NonZeroU32;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq::bench::delivery::Delivery;
use jobq::bench::error::BenchError;
use jobq::bench::guests::Guests;
use jobq::bench::load::Load;
use jobq::bench::machine::Machine;
use jobq::bench::pool;
use jobq::bench::pool::BenchPool;
use jobq::bench::statistics::{Percentiles, rate};
use jobq::bench::workload::{Workload, filler};
use jobq_queue::{Durability, JobType, Status};
use jobq_sandbox::Limits;
use jobq_worker::{JobTypeOptions, WorkerOptions};
use serde::Serialize;
use tokio_util::sync::CancellationToken;

/// A component whose handler loops forever (source: `tests/guests/wat/spin.wat`).
const SPIN: &[u8] = include_bytes!("../../../tests/guests/spin.wasm");

/// The duration of the timer whose delay is measured.
const TICK: Duration = Duration::from_millis(10);

/// How long to wait until all loops run.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The figures.
#[derive(Debug, Serialize)]
pub(crate) struct Report {
    pub(crate) alone: Measurement,
    pub(crate) beside_loops: Measurement,
    /// Fraction of the throughput alone.
    pub(crate) ratio: f64,
    pub(crate) delivered_once: Delivery,
    pub(crate) settings: FairnessSettings,
    pub(crate) machine: Machine,
}

#[derive(Debug, Serialize)]
pub(crate) struct Measurement {
    pub(crate) jobs_per_s: f64,
    pub(crate) timer_lateness: Percentiles,
}

#[derive(Debug, Serialize)]
pub(crate) struct FairnessSettings {
    pub(crate) jobs: usize,
    pub(crate) outstanding: usize,
    pub(crate) batch: usize,
    pub(crate) durability: &'static str,
    pub(crate) concurrency: u32,
    pub(crate) loops: u32,
}

/// A pool half of whose slots may loop.
struct Bench {
    load: Load,
    durability: Durability,
    spin: Workload,
    noop: Workload,
    loops: u32,
    options: WorkerOptions,
}

/// Measures a pool with at least two slots.
pub(crate) async fn measure(
    load: Load,
    durability: Durability,
    options: &WorkerOptions,
    workspace: &Path,
) -> anyhow::Result<Report> {
    let machine = Machine::detect(workspace);
    let bench = Bench::new(load, durability, options.clone())?;
    let guests = Guests::load(workspace, &[&bench.spin, &bench.noop], &bench.options).await?;
    let (alone, delivery_alone) = bench.measure_one(&guests, 0, workspace).await?;
    let (beside_loops, delivery_beside) = bench.measure_one(&guests, bench.loops, workspace).await?;
    Ok(Report {
        ratio: beside_loops.jobs_per_s / alone.jobs_per_s,
        alone,
        beside_loops,
        delivered_once: Delivery::of_all([delivery_alone, delivery_beside]),
        settings: FairnessSettings {
            jobs: load.jobs.get(),
            outstanding: load.outstanding.get(),
            batch: load.batch.get(),
            durability: pool::word(durability),
            concurrency: options.concurrency.get(),
            loops: bench.loops,
        },
        machine,
    })
}

impl Bench {
    fn new(load: Load, durability: Durability, mut options: WorkerOptions) -> anyhow::Result<Self> {
        let spin = Workload { job_type: JobType::parse("spin")?, wasm: SPIN.to_vec(), payload: filler(2)? };
        let loops = options.concurrency.get() / 2;
        let limits = Limits { timeout: Duration::from_secs(86_400), fuel: Some(u64::MAX), ..Limits::default() };
        let type_options = JobTypeOptions { limits, concurrency: NonZeroU32::new(loops), ..JobTypeOptions::default() };
        options.job_types.by_type.insert(spin.job_type.clone(), Arc::new(type_options));
        Ok(Self { load, durability, spin, noop: Workload::noop(filler(100)?)?, loops, options })
    }

    /// Measures the throughput beside this many loops.
    async fn measure_one(
        &self,
        guests: &Guests,
        loops: u32,
        workspace: &Path,
    ) -> anyhow::Result<(Measurement, Delivery)> {
        let bench_pool = BenchPool::start(workspace, self.durability, guests.handlers(), self.options.clone())?;
        if loops > 0 {
            bench_pool.store.enqueue((0..loops).map(|_| self.spin.job()).collect()).await?;
            bench_pool.pool.waker().wake();
            await_loops(&bench_pool, loops).await?;
        }
        let timer = Timer::start();
        let result = self.load.drive(&bench_pool, &self.noop).await?;
        let timer_lateness = Percentiles::of(timer.stop().await?);
        let jobs = self.load.jobs.get();
        let delivery = bench_pool.stop_at_once().await.check(&self.noop, jobs).await?;
        Ok((Measurement { jobs_per_s: rate(jobs as u64, result.total), timer_lateness }, delivery))
    }
}

/// Waits until all loops run.
async fn await_loops(bench_pool: &BenchPool, loops: u32) -> anyhow::Result<()> {
    let started = Instant::now();
    loop {
        let running = bench_pool.store.counts().await?.get(&Status::Running).copied().unwrap_or(0);
        if running >= u64::from(loops) {
            return Ok(());
        }
        if started.elapsed() > TIMEOUT {
            let message = format!("only {running} of {loops} loops started within {TIMEOUT:?}");
            return Err(BenchError::Stalled(message).into());
        }
        tokio::time::sleep(TICK).await;
    }
}

/// Sets a timer repeatedly and records how late each one was.
struct Timer {
    task: tokio::task::JoinHandle<Vec<Duration>>,
    over: CancellationToken,
}

impl Timer {
    fn start() -> Self {
        let over = CancellationToken::new();
        let stop = over.clone();
        let task = tokio::spawn(async move {
            let mut late = Vec::new();
            while !stop.is_cancelled() {
                let set = Instant::now();
                tokio::time::sleep(TICK).await;
                late.push(set.elapsed().saturating_sub(TICK));
            }
            late
        });
        Self { task, over }
    }

    async fn stop(self) -> anyhow::Result<Vec<Duration>> {
        self.over.cancel();
        Ok(self.task.await?)
    }
}
