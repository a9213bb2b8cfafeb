//! `jobq-bench held`: many attempts at once, each a sleeping guest with its own lease and sandbox.

use std::num::NonZeroU32;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq::bench::command::report::Progress;
use jobq::bench::delivery::Delivery;
use jobq::bench::error::BenchError;
use jobq::bench::guests::Guests;
use jobq::bench::instrumented::InstrumentedHandlers;
use jobq::bench::machine::Machine;
use jobq::bench::pool::BenchPool;
use jobq::bench::workload::Workload;
use jobq_queue::{Durability, JobType, Payload};
use jobq_sandbox::Limits;
use jobq_worker::{JobTypeOptions, WorkerOptions};
use serde::Serialize;

use crate::process_usage::{ProcessUsage, megabytes};

/// A component whose handler sleeps (source: `tests/guests/handlers/sleep.rs`).
const SLEEP: &[u8] = include_bytes!("../../../tests/guests/sleep.wasm");

/// Jobs per enqueue call.
const BATCH: usize = 1000;

/// How often to check how many run.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How much longer than its sleep a guest may take.
const SLACK: Duration = Duration::from_secs(300);

/// What to measure.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Plan {
    /// Number of attempts.
    pub(crate) attempts: NonZeroU32,
    /// How long each of them sleeps.
    pub(crate) hold: Duration,
}

/// The figures.
#[derive(Debug, Serialize)]
pub(crate) struct Report {
    /// The most attempts that ran at once.
    pub(crate) held_at_once: u64,
    pub(crate) seconds_to_hold: f64,
    pub(crate) rss_before_mb: f64,
    pub(crate) peak_rss_mb: f64,
    pub(crate) delivered_once: Delivery,
    pub(crate) settings: HeldSettings,
    pub(crate) machine: Machine,
}

#[derive(Debug, Serialize)]
pub(crate) struct HeldSettings {
    pub(crate) attempts: u32,
    pub(crate) hold_s: f64,
}

impl Report {
    /// Fails unless all attempts ran at once.
    pub(crate) fn require_all_at_once(&self) -> Result<(), BenchError> {
        let peak = self.held_at_once;
        let wanted = self.settings.attempts;
        if peak < u64::from(wanted) { Err(BenchError::NotAllAtOnce { peak, wanted }) } else { Ok(()) }
    }
}

/// Measures a pool with as many slots as attempts.
pub(crate) async fn measure(
    plan: Plan,
    mut options: WorkerOptions,
    workspace: &Path,
    progress: Progress<'_>,
) -> anyhow::Result<Report> {
    let machine = Machine::detect(workspace);
    let workload = workload(plan.hold)?;
    let limits = Limits { timeout: plan.hold.saturating_add(SLACK), ..Limits::default() };
    let type_options = Arc::new(JobTypeOptions { limits, ..JobTypeOptions::default() });
    options.concurrency = plan.attempts;
    options.job_types.by_type.insert(workload.job_type.clone(), type_options);
    let guests = Guests::load(workspace, &[&workload], &options).await?;
    let instrumented = Arc::new(InstrumentedHandlers::of(&workload, guests.handlers()));
    let bench_pool = BenchPool::start(workspace, Durability::Full, instrumented.clone(), options)?;

    let before = ProcessUsage::of_self()?;
    let attempts = plan.attempts.get() as usize;
    let started = Instant::now();
    let mut jobs = (0..attempts).map(|_| workload.job()).peekable();
    while jobs.peek().is_some() {
        bench_pool.store.enqueue(jobs.by_ref().take(BATCH).collect()).await?;
        bench_pool.pool.waker().wake();
    }
    progress(&format!("{attempts} guests sleep for {:?}", plan.hold));
    while instrumented.peak_concurrency() < attempts as u64 && bench_pool.pool.recorded() < attempts as u64 {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let seconds_to_hold = started.elapsed().as_secs_f64();
    bench_pool.await_ends(attempts as u64).await?;
    let after = ProcessUsage::of_self()?;
    Ok(Report {
        held_at_once: instrumented.peak_concurrency(),
        seconds_to_hold,
        rss_before_mb: megabytes(before.rss),
        peak_rss_mb: megabytes(after.peak_rss),
        delivered_once: bench_pool.stop().await.check(&workload, attempts).await?,
        settings: HeldSettings { attempts: plan.attempts.get(), hold_s: plan.hold.as_secs_f64() },
        machine,
    })
}

fn workload(hold: Duration) -> anyhow::Result<Workload> {
    let payload = Payload::parse(format!("{{\"ms\": {}}}", hold.as_millis()), 100)?;
    Ok(Workload { job_type: JobType::parse("sleep")?, wasm: SLEEP.to_vec(), payload })
}
