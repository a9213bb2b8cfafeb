//! `bench/run idle`: CPU time and wake-ups of a daemon without jobs.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use jobq::bench::Machine;
use serde::Serialize;

use crate::daemon_dir::{DaemonDir, Plugin};
use crate::process_usage::{ProcessUsage, ThreadUsage, megabytes};
use crate::report::Progress;

/// How long to wait after the daemon's start, so that its startup work isn't measured.
const SETTLE: Duration = Duration::from_secs(2);

#[derive(Debug, Serialize)]
pub(crate) struct Report {
    /// Percent of one core.
    pub(crate) cpu_percent: f64,
    /// Wake-ups of all threads.
    pub(crate) wakeups_per_s: f64,
    /// The CPU use and the wake-ups, by thread name.
    pub(crate) by_thread: BTreeMap<String, Share>,
    pub(crate) rss_mb: f64,
    pub(crate) seconds: f64,
    pub(crate) settings: IdleSettings,
    pub(crate) machine: Machine,
}

/// The usage of all threads with one name.
#[derive(Debug, Serialize)]
pub(crate) struct Share {
    pub(crate) threads: usize,
    pub(crate) cpu_percent: f64,
    pub(crate) wakeups_per_s: f64,
}

impl Share {
    fn of(used: ThreadUsage, seconds: f64) -> Self {
        Self {
            threads: used.threads,
            cpu_percent: used.cpu.as_secs_f64() / seconds * 100.0,
            wakeups_per_s: used.wakeups as f64 / seconds,
        }
    }
}

#[derive(Debug, Serialize)]
pub(crate) struct IdleSettings {
    pub(crate) plugins: usize,
}

/// Measures a daemon with default settings and these plugins for `time`.
pub(crate) async fn measure(
    time: Duration,
    plugins: &[Plugin],
    workspace: &Path,
    progress: Progress<'_>,
) -> anyhow::Result<Report> {
    let machine = Machine::detect(workspace);
    let daemon = DaemonDir::create(workspace, "daemon", plugins).await?.start_cached().await?;
    tokio::time::sleep(SETTLE).await;

    progress(&format!("measuring an idle daemon for {time:?}"));
    let before = ProcessUsage::of(daemon.pid())?;
    let started = Instant::now();
    tokio::time::sleep(time).await;
    let after = ProcessUsage::of(daemon.pid())?;
    let seconds = started.elapsed().as_secs_f64();
    daemon.stop().await?;

    let used = after.since(&before);
    let mut all = ThreadUsage::default();
    for threads in used.values() {
        all += *threads;
    }
    let Share { cpu_percent, wakeups_per_s, .. } = Share::of(all, seconds);
    Ok(Report {
        cpu_percent,
        wakeups_per_s,
        by_thread: used.into_iter().map(|(name, used)| (name, Share::of(used, seconds))).collect(),
        rss_mb: megabytes(after.rss),
        seconds,
        settings: IdleSettings { plugins: plugins.len() },
        machine,
    })
}
