//! `bench/run memory`: memory of a daemon while it is idle, and its peak at full load.

use std::path::Path;
use std::time::{Duration, Instant};

use jobq::bench::{Delivery, Load, Machine, Workload, filler, pool, rate};
use jobq_queue::{Durability, Status, Store};
use serde::Serialize;

use crate::daemon_dir::{DaemonDir, Plugin};
use crate::process_usage::{ProcessUsage, megabytes};

/// How long to wait after the daemon's start, so that its startup work isn't measured.
const SETTLE: Duration = Duration::from_secs(2);

/// How often to check whether the jobs have ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How long to wait for the next job to end.
const TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Debug, Serialize)]
pub(crate) struct Report {
    pub(crate) idle_rss_mb: f64,
    /// The peak since the start of the process.
    pub(crate) load_rss_mb: f64,
    pub(crate) jobs_per_s: f64,
    pub(crate) delivered_once: Delivery,
    pub(crate) settings: MemorySettings,
    pub(crate) machine: Machine,
}

#[derive(Debug, Serialize)]
pub(crate) struct MemorySettings {
    pub(crate) plugins: usize,
    pub(crate) jobs: usize,
    pub(crate) outstanding: usize,
    pub(crate) batch: usize,
}

/// Measures a daemon with default settings, these plugins and a no-op.
pub(crate) async fn measure(load: Load, mut plugins: Vec<Plugin>, workspace: &Path) -> anyhow::Result<Report> {
    let machine = Machine::detect(workspace);
    let noop = Workload::noop(filler(100)?)?;
    plugins.push((noop.job_type.to_string(), noop.plugin.clone()));
    let daemon_dir = DaemonDir::create(workspace, "daemon", &plugins).await?;
    let daemon = daemon_dir.start_cached().await?;
    tokio::time::sleep(SETTLE).await;
    let idle = ProcessUsage::of(daemon.pid())?;

    let store = pool::open(daemon_dir.dir(), Durability::Full)?;
    let jobs = load.jobs.get();
    let started = Instant::now();
    load.enqueue(&store, None, &noop).await?;
    await_completions(&*store, jobs as u64).await?;
    let jobs_per_s = rate(jobs as u64, started.elapsed());
    let busy = ProcessUsage::of(daemon.pid())?;
    daemon.stop().await?;
    store.close().await;
    Ok(Report {
        idle_rss_mb: megabytes(idle.rss),
        load_rss_mb: megabytes(busy.peak_rss),
        jobs_per_s,
        delivered_once: Delivery::check(pool::database(daemon_dir.dir()), &noop, jobs, jobs).await?,
        settings: MemorySettings {
            plugins: plugins.len(),
            jobs,
            outstanding: load.outstanding.get(),
            batch: load.batch.get(),
        },
        machine,
    })
}

/// Waits until this many jobs have ended.
async fn await_completions(store: &dyn Store, jobs: u64) -> anyhow::Result<()> {
    let mut seen = 0;
    let mut since = Instant::now();
    loop {
        let counts = store.counts().await?;
        let ended = Status::ALL.into_iter().filter(|status| status.is_terminal());
        let ended = ended.filter_map(|status| counts.get(&status)).sum();
        if ended >= jobs {
            return Ok(());
        }
        if ended != seen {
            seen = ended;
            since = Instant::now();
        }
        if since.elapsed() > TIMEOUT {
            anyhow::bail!("only {ended} of {jobs} jobs ended, and none for {TIMEOUT:?}");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
