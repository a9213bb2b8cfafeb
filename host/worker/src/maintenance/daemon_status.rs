//! Publishes this daemon's slot usage and plugin states for commands to read, and logs the store's health warnings.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::{Daemon, JobType, PluginReport, PluginSource, PluginState, SettingsReport, Timestamp};
use tokio::sync::watch;
use tokio::time::{sleep, timeout_at};

use super::repeated_error::RepeatedError;
use crate::WorkerOptions;
use crate::machine::shared_settings::{Announced, defined_limits, served_types};
use crate::state::PoolState;
use crate::state::shared_settings::Written;

/// How often to check whether the status has changed, while the queue is in use.
const INTERVAL: Duration = Duration::from_secs(5);

/// An unchanged status is written again after this time, and commands treat a daemon as gone once it has missed a few
/// such writes. The interval is long because, on SQLite, every write wakes all daemons on the queue.
const REFRESH: Duration = Duration::from_secs(30);

/// How long to wait after a change before publishing the status, so that a burst of changes causes only one write.
const DEBOUNCE: Duration = Duration::from_millis(250);

/// Publishes the daemon's status whenever it changes, and at least once per [`REFRESH`]. Returns if the store's health
/// check reports a fatal error.
pub(crate) async fn publish(
    pool: Arc<PoolState>,
    mut options: watch::Receiver<Arc<WorkerOptions>>,
    started_at: Timestamp,
) {
    let mut last_warning = None;
    let mut errors = RepeatedError::default();
    let mut published: Option<(Daemon, Instant)> = None;
    let mut load = Load { options: options.borrow().clone(), at: started_at };
    let mut changes = pool.handlers.changes();
    let mut settings_report = pool.reloads.report();
    let mut shared_settings = pool.shared.written.subscribe();
    let mut written = pool.wakeups.watch_writes();
    loop {
        written.mark_unchanged();
        match pool.store.health().await {
            Ok(warning) => {
                if let Some(text) = &warning
                    && last_warning.is_none()
                {
                    tracing::warn!("{text}");
                }
                last_warning = warning;
            }
            Err(error) if error.is_fatal() => return pool.health.give_up_if_fatal(&error),
            // The store reports that writes are failing. Forget the published status, so that it is written again,
            // which tests whether they still fail.
            Err(_) => published = None,
        }

        let current = options.borrow_and_update().clone();
        if !Arc::ptr_eq(&current, &load.options) {
            load = Load { options: current, at: pool.store.now() };
        }
        let status = current_status(&pool, &load, started_at);
        let daemon = &status.report;
        if is_due(published.as_ref(), daemon, Instant::now()) {
            let announced = match published.take() {
                Some((previous, _)) => pool.store.announce_again(daemon.clone(), previous).await,
                None => pool.store.announce(daemon.clone()).await,
            };
            match announced {
                Ok(()) => {
                    published = Some((daemon.clone(), Instant::now()));
                    errors.succeeded();
                }
                Err(error) => errors.failed(&pool, "publish the status of this daemon", &error),
            }
        }
        let has_external_types = daemon.plugins.iter().any(|report| report.state == PluginState::External);
        pass_on(&pool, status);

        // External workers come and go without writing to the queue, so a daemon with external types checks at every
        // interval.
        let refresh_at = match &published {
            Some((_, at)) if !has_external_types => Some(*at + REFRESH),
            _ => None,
        };
        // Wake up when the handlers, the pool's health or the settings change, because each of them affects the status.
        tokio::select! {
            _ = changes.changed() => {}
            () = pool.health.changed() => {}
            // New settings take effect only once they have been announced, so they don't wait.
            Ok(()) = options.changed() => continue,
            Ok(()) = settings_report.changed() => {}
            Ok(()) = shared_settings.changed() => {}
            () = next_check(&mut written, refresh_at) => continue,
        }
        sleep(DEBOUNCE).await;
    }
}

/// Waits until the lifetimes of the types that the daemon serves are in the queue.
pub(crate) async fn lifetimes_written(pool: &PoolState) {
    let is_current = |written: &Written| {
        let now = pool.store.now();
        let status = current_status(pool, &Load { options: written.options.clone(), at: now }, now);
        served_types(&status.report).eq(&written.served)
    };
    let mut written = pool.shared.written.subscribe();
    loop {
        let latest = written.borrow_and_update().clone();
        if latest.as_ref().is_some_and(is_current) || written.changed().await.is_err() {
            return;
        }
    }
}

/// Waits until the status should be checked again.
///
/// If `refresh_at` is `None`, this sleeps for [`INTERVAL`]. Otherwise, it waits for the next write to the queue and
/// then sleeps for `INTERVAL`, but returns at `refresh_at` at the latest.
async fn next_check(written: &mut watch::Receiver<u64>, refresh_at: Option<Instant>) {
    let Some(refresh_at) = refresh_at else { return sleep(INTERVAL).await };
    let after_a_write = async {
        _ = written.changed().await;
        sleep(INTERVAL).await;
    };
    _ = timeout_at(refresh_at.into(), after_a_write).await;
}

/// The daemon's settings, and when it loaded them.
struct Load {
    options: Arc<WorkerOptions>,
    at: Timestamp,
}

/// Returns whether `daemon` has to be written. `published` is the last status that was written, and when.
fn is_due(published: Option<&(Daemon, Instant)>, daemon: &Daemon, now: Instant) -> bool {
    let Some((last, published_at)) = published else { return true };
    *last != (Daemon { seen_at: last.seen_at, ..daemon.clone() }) || now - *published_at >= REFRESH
}

/// Has the shared settings written, if they or the served types have changed.
fn pass_on(pool: &PoolState, new: Announced) {
    let is_same = |old: &Announced| {
        Arc::ptr_eq(&old.options, &new.options)
            && old.limits == new.limits
            && served_types(&old.report).eq(served_types(&new.report))
    };
    if !pool.shared.announced.borrow().as_ref().is_some_and(is_same) {
        pool.shared.announced.send_replace(Some(new));
    }
}

fn current_status(pool: &PoolState, load: &Load, started_at: Timestamp) -> Announced {
    let options = &*load.options;
    // This is read before the plugins, so that a finished reload is never reported with their earlier states.
    let mut settings = SettingsReport { loaded_at_ms: load.at.as_millis(), ..pool.reloads.report().borrow().clone() };
    if let Some(written) = &*pool.shared.written.borrow() {
        settings.problems.extend(written.problems.iter().cloned());
    }
    let mut plugins = pool.handlers.report();
    plugins.retain(|plugin| {
        options.types.includes(&plugin.job_type) && !options.job_types.resolve(&plugin.job_type).options.is_external
    });
    let mut deployed = pool.deployed.report(options, started_at);
    for report in deployed.iter_mut().filter(|report| report.state == PluginState::External) {
        if let Ok(job_type) = JobType::parse(&report.job_type) {
            *report =
                PluginReport { source: PluginSource::Deployment, ..external(pool, options, &job_type, started_at) };
        }
    }
    add_deployed(&mut plugins, deployed);
    plugins.extend(options.job_types.external().map(|job_type| external(pool, options, job_type, started_at)));
    let limits = defined_limits(options, &plugins, &*pool.handlers);
    settings.limited_types = limits.keys().map(ToString::to_string).collect();
    settings.served_patterns = options.served_patterns().into_iter().collect();
    settings.retention = options.retention;

    let running = u32::try_from(pool.leases().running().count()).unwrap_or(u32::MAX);
    let report = Daemon {
        worker: pool.worker.to_string(),
        pid: std::process::id(),
        started_at,
        seen_at: pool.store.now(),
        slots: options.concurrency.get(),
        // `running` can exceed the number of slots, because it includes attempts that have freed their slot and are
        // still recording their outcome.
        busy: running.min(options.concurrency.get()),
        paused_at: None,
        failure: pool.health.failure(),
        schedules: options.schedules.iter().flatten().map(|spec| spec.name.clone()).collect(),
        plugins,
        external_workers: pool.demand.workers_to_publish(pool.store.now()),
        settings,
    };
    Announced { options: load.options.clone(), limits, report }
}

/// Adds the reports on `deployed` types to those on `files`. A type that has a file keeps that report.
fn add_deployed(files: &mut Vec<PluginReport>, mut deployed: Vec<PluginReport>) {
    let is_in =
        |reports: &[PluginReport], report: &PluginReport| reports.iter().any(|it| it.job_type == report.job_type);
    files.retain(|file| file.state != PluginState::Missing || !is_in(&deployed, file));
    deployed.retain(|report| !is_in(files, report));
    files.extend(deployed);
}

/// Builds the report for an external type. Its `since` is when a worker last asked for jobs, or else when the daemon
/// started.
fn external(pool: &PoolState, options: &WorkerOptions, job_type: &JobType, started_at: Timestamp) -> PluginReport {
    let asked = pool.demand.last(job_type);
    let is_out_of_service = options.job_types.resolve(job_type.as_str()).options.is_out_of_service;
    let state = if is_out_of_service { PluginState::Held } else { PluginState::External };
    PluginReport {
        job_type: job_type.to_string(),
        source: PluginSource::ExternalWorkers,
        state,
        digest: None,
        reason: match asked {
            Some(_) => None,
            None => Some("no worker has asked for jobs since this daemon started".to_owned()),
        },
        since: asked.unwrap_or(started_at).max(started_at),
        attempts: 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unchanged_status_is_written_again_after_a_while() {
        let start = Instant::now();
        let now = Timestamp::now();
        let daemon = |busy, seen_at| Daemon {
            worker: "w".into(),
            pid: 1,
            started_at: now,
            seen_at,
            slots: 8,
            busy,
            paused_at: None,
            failure: None,
            external_workers: Vec::new(),
            settings: SettingsReport::default(),
            schedules: Vec::new(),
            plugins: Vec::new(),
        };
        assert!(is_due(None, &daemon(0, now), start));
        let published = (daemon(0, now), start);
        let later = now.after(INTERVAL);
        assert!(!is_due(Some(&published), &daemon(0, later), start + INTERVAL));
        assert!(is_due(Some(&published), &daemon(1, later), start + INTERVAL));
        assert!(is_due(Some(&published), &daemon(0, later), start + REFRESH));
    }
}
