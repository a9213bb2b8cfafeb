//! `bench/run latency`: the time from enqueue to the start of the handler. Samples are taken at three levels of load,
//! for jobs that the daemon's own process enqueues and for jobs that another process inserts.

use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq::bench::pool::BenchPool;
use jobq::bench::{Delivery, Guests, Load, Machine, Workload, filler, pool, rate, syncs_per_second};
use jobq_queue::Durability;
use jobq_queue::sqlite::rusqlite::Connection;
use jobq_worker::WorkerOptions;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

use super::percentiles::Percentiles;
use super::timing::{TimedHandlers, timed_job, timed_workload};
use crate::child_process::ChildProcess;

/// The pause between two samples in milliseconds. It varies, so that samples don't align with any other interval.
const PAUSES: std::ops::Range<u64> = 10..60;

/// The statement with which the external writer enqueues a job.
const INSERT: &str = "INSERT INTO jobs (type, payload) VALUES (?1, ?2)";

/// The external writer's busy timeout. Most SQLite libraries use this value by default.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// The interval at which the load enqueues jobs.
const TICK: Duration = Duration::from_millis(5);

/// The number of unfinished background jobs at full load.
const OUTSTANDING: usize = 256;

/// How long to wait for the last sample.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Plan {
    /// The number of samples for each combination of load and enqueueing process.
    pub(crate) samples: NonZeroUsize,
    /// The number of jobs that are run to find the rate at full load.
    pub(crate) jobs: NonZeroUsize,
    pub(crate) durability: Durability,
}

#[derive(Debug, Serialize)]
pub(crate) struct Report {
    pub(crate) idle: Sources,
    pub(crate) half_load: Sources,
    pub(crate) full_load: Sources,
    /// The rate at full load, without samples.
    pub(crate) full_load_jobs_per_s: f64,
    /// The rate at half load.
    pub(crate) half_load_jobs_per_s: f64,
    /// The rate at full load, while samples were enqueued.
    pub(crate) shared_load_jobs_per_s: f64,
    pub(crate) commits_in_between: u32,
    pub(crate) fsync_ms: f64,
    pub(crate) fsyncs_per_s: f64,
    pub(crate) delivered_once: Delivery,
    pub(crate) settings: LatencySettings,
    pub(crate) machine: Machine,
}

#[derive(Debug, Serialize)]
pub(crate) struct Sources {
    pub(crate) same_process: Percentiles,
    pub(crate) other_process: Percentiles,
}

#[derive(Debug, Serialize)]
pub(crate) struct LatencySettings {
    pub(crate) samples: usize,
    pub(crate) durability: &'static str,
    pub(crate) concurrency: u32,
    pub(crate) poll_interval_ms: u128,
}

/// Enqueues timed jobs one at a time, with plain SQL. This runs in a separate process, the external writer.
pub(crate) fn write_as_external_process(
    queue_dir: &Path,
    durability: Durability,
    samples: usize,
) -> anyhow::Result<()> {
    let sql = Connection::open(pool::database(queue_dir))?;
    sql.busy_timeout(BUSY_TIMEOUT)?;
    sql.pragma_update(None, "synchronous", pool::durability_name(durability))?;
    for _ in 0..samples {
        std::thread::sleep(random_pause());
        let job = timed_job()?;
        sql.execute(INSERT, (job.job_type.as_str(), job.payload.as_str()))?;
    }
    Ok(())
}

fn random_pause() -> Duration {
    Duration::from_millis(fastrand::u64(PAUSES))
}

/// Takes samples from both processes at each level of load.
pub(crate) async fn measure(plan: Plan, options: &WorkerOptions, workspace: &Path) -> anyhow::Result<Report> {
    let machine = Machine::detect(workspace);
    let fsyncs_per_s = syncs_per_second(workspace).await?;
    let timed = timed_workload()?;
    let noop = Workload::noop(filler(100)?)?;
    let guests = Guests::load(workspace, &[&timed, &noop], options).await?;
    let handlers = Arc::new(TimedHandlers::new(guests.handlers()));
    let bench_pool = BenchPool::start(workspace, plan.durability, handlers.clone(), options.clone())?;
    let bench = Bench { plan, handlers, bench_pool: &bench_pool };

    let idle = bench.sources().await?;

    let load = Load { jobs: plan.jobs, outstanding: NonZeroUsize::MIN.saturating_add(255), batch: NonZeroUsize::MIN };
    let full_load_jobs_per_s = rate(plan.jobs.get() as u64, load.drive(&bench_pool, &noop).await?.total);

    let half_rate = Rate::PerSecond(full_load_jobs_per_s / 2.0);
    let (half_load, half) = under_load(&bench_pool, &noop, half_rate, bench.sources()).await?;
    bench_pool.await_ends((plan.jobs.get() + half.jobs + 4 * plan.samples.get()) as u64).await?;

    let (full_load, full) = under_load(&bench_pool, &noop, Rate::Outstanding(OUTSTANDING), bench.sources()).await?;

    let samples = plan.samples.get();
    let fed = plan.jobs.get() + half.jobs + full.jobs;
    bench_pool.await_ends((fed + 6 * samples) as u64).await?;
    let stopped = bench_pool.stop().await;
    let deliveries = [stopped.check(&noop, fed).await?, stopped.check(&timed, 6 * samples).await?];
    Ok(Report {
        idle,
        half_load,
        full_load,
        full_load_jobs_per_s,
        half_load_jobs_per_s: half.per_s,
        shared_load_jobs_per_s: full.per_s,
        commits_in_between: 2,
        fsync_ms: 1e3 / fsyncs_per_s,
        fsyncs_per_s,
        delivered_once: Delivery::of_all(deliveries),
        settings: LatencySettings {
            samples,
            durability: pool::durability_name(plan.durability),
            concurrency: options.concurrency.get(),
            poll_interval_ms: options.poll_interval.as_millis(),
        },
        machine,
    })
}

struct Bench<'a> {
    plan: Plan,
    handlers: Arc<TimedHandlers>,
    bench_pool: &'a BenchPool,
}

impl Bench<'_> {
    async fn sources(&self) -> anyhow::Result<Sources> {
        Ok(Sources { same_process: self.same_process().await?, other_process: self.other_process().await? })
    }

    async fn same_process(&self) -> anyhow::Result<Percentiles> {
        let waker = self.bench_pool.pool.waker();
        for _ in 0..self.plan.samples.get() {
            tokio::time::sleep(random_pause()).await;
            self.bench_pool.store.enqueue(vec![timed_job()?]).await?;
            waker.wake();
        }
        self.collect().await
    }

    async fn other_process(&self) -> anyhow::Result<Percentiles> {
        let queue_dir = self.bench_pool.queue_dir().canonicalize()?;
        let samples = self.plan.samples.to_string();
        let queue_dir = queue_dir.display().to_string();
        let args = ["external-writer", &queue_dir, pool::durability_name(self.plan.durability), &samples];
        ChildProcess::start(self.bench_pool.queue_dir(), &args)?.end().await?;
        self.collect().await
    }

    /// Waits until every timed job of the current series has run, and summarises the samples.
    async fn collect(&self) -> anyhow::Result<Percentiles> {
        let wanted = self.plan.samples.get();
        let started = Instant::now();
        while self.handlers.sample_count() < wanted {
            if started.elapsed() > TIMEOUT {
                anyhow::bail!("only {} of {wanted} handlers were timed", self.handlers.sample_count());
            }
            tokio::time::sleep(TICK).await;
        }
        Ok(Percentiles::of(self.handlers.take_samples()))
    }
}

/// The rate of the load.
#[derive(Clone, Copy)]
enum Rate {
    PerSecond(f64),
    /// Enqueues jobs as fast as they finish, keeping up to this many unfinished.
    Outstanding(usize),
}

/// The number of jobs enqueued as load, and the rate.
struct GeneratedLoad {
    jobs: usize,
    per_s: f64,
}

/// Enqueues load while `work` runs.
async fn under_load<T>(
    bench_pool: &BenchPool,
    workload: &Workload,
    load: Rate,
    work: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<(T, GeneratedLoad)> {
    let over = CancellationToken::new();
    let started = Instant::now();
    let work = async {
        let done = work.await;
        over.cancel();
        done
    };
    let (done, jobs) = tokio::join!(work, feed(bench_pool, workload, load, &over));
    let jobs = jobs?;
    Ok((done?, GeneratedLoad { jobs, per_s: rate(jobs as u64, started.elapsed()) }))
}

/// Enqueues load until `over` is cancelled, and returns the number of jobs.
async fn feed(
    bench_pool: &BenchPool,
    workload: &Workload,
    load: Rate,
    over: &CancellationToken,
) -> anyhow::Result<usize> {
    let waker = bench_pool.pool.waker();
    let before = bench_pool.pool.recorded();
    let started = Instant::now();
    let mut beat = tokio::time::interval(TICK);
    let mut fed = 0_usize;
    while !over.is_cancelled() {
        let due = match load {
            Rate::PerSecond(per_s) => {
                beat.tick().await;
                (started.elapsed().as_secs_f64() * per_s) as usize
            }
            Rate::Outstanding(limit) => {
                bench_pool.pool.await_recorded(before + fed.saturating_sub(limit / 2) as u64).await;
                limit + usize::try_from(bench_pool.pool.recorded() - before)?
            }
        };
        let jobs: Vec<_> = (fed..due).map(|_| workload.job()).collect();
        fed = fed.max(due);
        if !jobs.is_empty() {
            bench_pool.store.enqueue(jobs).await?;
            waker.wake();
        }
    }
    Ok(fed)
}
