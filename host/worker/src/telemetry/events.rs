//! Logs job events: failed attempts and steps, deaths, snoozes, requeues, rescues, deletions, and what a shutdown is
//! waiting for.
//!
//! Text from handlers is reduced to one short line without control characters, and secrets have already been redacted
//! from it. Similar events are rate-limited per type; see [`LogLimit`].

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use jobq_queue::{
    AttemptFailure, Claimed, Digest, Id, JobRef, JobType, Next, NextTry, Outcome, Pruned, Receipt, Rescued, Status,
    StepFail, Timestamp, snooze_delay,
};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, broadcast};
use tracing::Level;
use tracing::field::{DisplayValue, display};

use super::headline::one_line;
use crate::attempt::end::AttemptEnd;
use crate::machine::leases::key;
use crate::machine::log_limit::{Admission, LogLimit, WINDOW};

/// The maximum number of running attempts named in a line.
const LISTED: usize = 10;

/// The pause between two log lines that list the attempts that a shutdown is waiting for.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);

/// During a long cleanup, a line is logged each time this many jobs have been deleted.
const MANY_DELETED: usize = 10_000;

/// An attempt that has failed and will be retried.
#[derive(Clone, Debug)]
pub struct FailedAttempt {
    /// The job.
    pub id: Id,
    /// Its type.
    pub job_type: JobType,
    /// How the attempt ended.
    pub outcome: Outcome,
    /// What went wrong.
    pub error: String,
    /// When it was recorded.
    pub at: Timestamp,
}

/// An attempt whose outcome has been recorded, whatever that outcome is.
#[derive(Clone, Debug)]
pub struct EndedAttempt {
    /// The job.
    pub id: Id,
    /// The attempt's fencing token, which identifies its record and its log lines.
    pub lease: i64,
}

/// A broadcast of a pool's failed attempts. It costs nothing while there are no subscribers.
#[derive(Clone, Debug)]
pub struct Failures(broadcast::Sender<FailedAttempt>);

impl Default for Failures {
    fn default() -> Self {
        Self(broadcast::channel(KEPT_FAILURES).0)
    }
}

impl Failures {
    /// Subscribes to future failures. A receiver that lags behind misses the oldest ones.
    pub fn subscribe(&self) -> broadcast::Receiver<FailedAttempt> {
        self.0.subscribe()
    }

    fn add(&self, id: &Id, job_type: &JobType, outcome: Outcome, error: &str) {
        if self.0.receiver_count() > 0 {
            let id = id.clone();
            let job_type = job_type.clone();
            let error = error.to_owned();
            _ = self.0.send(FailedAttempt { id, job_type, outcome, error, at: Timestamp::now() });
        }
    }
}

/// Logs what happens to the jobs of a pool.
#[derive(Default)]
pub(crate) struct JobEvents {
    pub(crate) failures: Failures,
    /// Where to report every recorded attempt, if anywhere. Its receiver shows failures, so they aren't logged too.
    pub(crate) ended: OnceLock<broadcast::Sender<EndedAttempt>>,
    /// The rate limit, by kind of event and job type. Events that are logged without a type share one limit per kind.
    limit: Mutex<LogLimit<(Kind, Option<JobType>)>>,
    /// Notified when the limit suppresses an event, so that the count is logged later.
    suppressed: Notify,
    running: Mutex<BTreeMap<(JobRef, i64), Running>>,
    deleted: AtomicUsize,
}

/// How many failed attempts are buffered for a subscriber that lags behind.
const KEPT_FAILURES: usize = 256;

/// The kinds of events, each of which has its own rate limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Kind {
    Dead,
    Retry,
    StepRetry,
    Snoozed,
    Expired,
    Rescued,
}

/// An attempt whose guest runs, or whose outcome is being recorded.
#[derive(Debug)]
struct Running {
    id: Id,
    job_type: JobType,
    since: Instant,
}

/// Lists an attempt as running until this is dropped.
pub(crate) struct RunningGuard<'a> {
    events: &'a JobEvents,
    key: (JobRef, i64),
}

impl Drop for RunningGuard<'_> {
    fn drop(&mut self) {
        self.events.running().remove(&self.key);
    }
}

impl JobEvents {
    /// Lists the attempt of `job` as running, for the log lines of a shutdown.
    pub(crate) fn started(&self, job: &Claimed) -> RunningGuard<'_> {
        let key = key(&job.lease);
        let running = Running { id: job.id.clone(), job_type: job.job_type.clone(), since: Instant::now() };
        self.running().insert(key, running);
        RunningGuard { events: self, key }
    }

    /// Logs an outcome that the store has recorded, and tells any subscribers.
    pub(crate) fn recorded(&self, job: &Id, receipt: &Receipt, end: &AttemptEnd) {
        if let Some(ended) = self.ended.get() {
            _ = ended.send(EndedAttempt { id: job.clone(), lease: receipt.lease.token });
        }
        let is_logged = |kind| self.ended.get().is_none() && self.admit(kind, &receipt.job_type);

        let Receipt { job_type, attempt, digest, trace_parent, .. } = receipt;
        let trace_id = trace_parent.as_ref().map(|trace| display(trace.trace_id()));
        let id = || one_line(job.as_str());
        match end {
            AttemptEnd::Complete(_) => {
                tracing::trace!(job = %id(), "type" = %job_type, attempt, trace_id, "job completed")
            }
            AttemptEnd::Withhold(reason) => {
                if is_logged(Kind::Dead) {
                    let error = one_line(reason);
                    tracing::warn!(job = %id(), "type" = %job_type, attempt, trace_id, error, "job completed without a result");
                }
            }
            AttemptEnd::Fail(AttemptFailure { outcome, error, next: Next::Dead }) => {
                if is_logged(Kind::Dead) {
                    let outcome = outcome.as_str();
                    let digest = short(*digest);
                    let error = one_line(error);
                    tracing::warn!(job = %id(), "type" = %job_type, attempt, trace_id, outcome = %outcome, digest, error, "job is dead");
                }
            }
            AttemptEnd::Fail(AttemptFailure { outcome, error, next: Next::Retry(delay) }) => {
                self.failures.add(job, job_type, *outcome, error);
                if tracing::enabled!(Level::INFO) && is_logged(Kind::Retry) {
                    let retry_at = Timestamp::now().after(*delay);
                    let outcome = outcome.as_str();
                    let digest = short(*digest);
                    let error = one_line(error);
                    tracing::info!(job = %id(), "type" = %job_type, attempt, trace_id, outcome = %outcome, digest, %retry_at, error, "attempt failed, retry scheduled");
                }
            }
            AttemptEnd::Snooze(delay) => {
                if tracing::enabled!(Level::DEBUG) && self.admit(Kind::Snoozed, job_type) {
                    let due_at = Timestamp::now().after(snooze_delay(*delay));
                    tracing::debug!(job = %id(), "type" = %job_type, attempt, trace_id, %due_at, "job snoozed");
                }
            }
            AttemptEnd::Continue(reason) => {
                tracing::debug!(job = %id(), "type" = %job_type, attempt, trace_id, %reason, "job continues in a new attempt");
            }
            AttemptEnd::Requeue => {
                tracing::info!(job = %id(), "type" = %job_type, attempt, trace_id, "running job stopped and requeued");
            }
        }
    }

    /// Logs a failed try that the store has recorded, if the step will be tried again. A final failure is the handler's
    /// to report.
    pub(crate) fn step_failed(&self, job: &Id, job_type: &JobType, failed: &StepFail) {
        let NextTry::After(delay) = failed.next else { return };
        if tracing::enabled!(Level::INFO) && self.ended.get().is_none() && self.admit(Kind::StepRetry, job_type) {
            let id = one_line(job.as_str());
            let step = one_line(&failed.name);
            let retry_at = Timestamp::now().after(delay);
            let error = one_line(&failed.error);
            tracing::info!(job = %id, "type" = %job_type, step, %retry_at, error, "step failed, retry scheduled");
        }
    }

    /// Logs that a job was rescued from a daemon that died or stopped renewing its lease.
    pub(crate) fn rescued(&self, rescued: &Rescued) {
        let died_in_crash = rescued.status == Status::Dead && rescued.crash_error.is_some();
        if !died_in_crash && !self.admit_any(Kind::Rescued, None) {
            return;
        }
        let Rescued { id, job_type, worker, status, crash_error } = rescued;
        let id = one_line(id.as_str());
        let job_type = one_line(job_type);
        let worker = one_line(worker.as_deref().unwrap_or("unknown"));
        let status = status.as_str();
        match (rescued.status, crash_error.as_deref().map(one_line)) {
            (Status::Dead, Some(error)) => {
                tracing::warn!(job = %id, "type" = %job_type, %worker, status = %status, error, "job is dead");
            }
            (_, Some(error)) => {
                tracing::warn!(job = %id, "type" = %job_type, %worker, status = %status, error, "job rescued after a crash");
            }
            (Status::Pending, None) => {
                tracing::info!(
                    job = %id, "type" = %job_type, %worker, status = %status,
                    "job rescued: its daemon is gone and never started it"
                );
            }
            _ => {
                let outcome = Outcome::Lost.as_str();
                tracing::warn!(
                    job = %id, "type" = %job_type, %worker, outcome = %outcome, status = %status,
                    "job rescued: its attempt was lost with its worker"
                );
            }
        }
    }

    /// Logs that a job was cancelled because its first attempt didn't start in time.
    pub(crate) fn expired(&self, id: &Id, job_type: &str) {
        // All job types share one rate limit for this log line. A limit per type wouldn't bound the log, because a
        // client can enqueue expiring jobs with any number of type names.
        if self.admit_any(Kind::Expired, None) {
            let id = one_line(id.as_str());
            let job_type = one_line(job_type);
            tracing::warn!(job = %id, "type" = %job_type, "job cancelled: it missed its start deadline");
        }
    }

    pub(crate) fn unclaimed(&self, jobs: usize) {
        tracing::debug!(jobs, "jobs unclaimed before they started");
    }

    /// Counts a batch of deleted jobs, and logs the total after the last batch or after [`MANY_DELETED`] jobs.
    pub(crate) fn pruned(&self, pruned: &Pruned) {
        let deleted = self.deleted.fetch_add(pruned.deleted, Ordering::Relaxed) + pruned.deleted;
        if deleted > 0 && (!pruned.more || deleted >= MANY_DELETED) {
            self.deleted.store(0, Ordering::Relaxed);
            tracing::info!(jobs = deleted, "finished jobs deleted after their retention period");
        }
    }

    /// Logs which attempts a shutdown is stopping, because the grace period is over or the stop `is_forced`.
    pub(crate) fn stopping_guests(&self, is_forced: bool) {
        if let Some(running) = self.list_running() {
            let why = if is_forced { "asked to stop immediately" } else { "the shutdown grace period is over" };
            tracing::warn!("{why}: stopping {running}");
        }
    }

    /// Logs how many events of each kind the rate limit has kept out of the log since the last call.
    pub(crate) fn log_suppressed(&self) {
        let suppressed = self.limit.lock().take_suppressed();
        for ((kind, job_type), jobs) in suppressed {
            let job_type = job_type.as_ref().map_or("", JobType::as_str);
            match kind {
                Kind::Dead => {
                    tracing::warn!(jobs, "type" = %job_type, "{jobs} more jobs of `{job_type}` died in the last second");
                }
                Kind::Retry => {
                    tracing::info!(
                        jobs, "type" = %job_type,
                        "{jobs} more attempts of `{job_type}` failed in the last second"
                    );
                }
                Kind::StepRetry => {
                    tracing::info!(
                        jobs, "type" = %job_type,
                        "{jobs} more steps of `{job_type}` failed in the last second"
                    );
                }
                Kind::Expired => {
                    tracing::warn!(
                        jobs,
                        "{jobs} more jobs were cancelled in the last second: they missed their start deadlines"
                    );
                }
                Kind::Rescued => tracing::warn!(jobs, "{jobs} more jobs were rescued in the last second"),
                Kind::Snoozed => {
                    tracing::debug!(
                        jobs, "type" = %job_type,
                        "{jobs} more jobs of `{job_type}` were snoozed in the last second"
                    );
                }
            }
        }
    }

    fn admit(&self, kind: Kind, job_type: &JobType) -> bool {
        self.admit_any(kind, Some(job_type.clone()))
    }

    fn admit_any(&self, kind: Kind, job_type: Option<JobType>) -> bool {
        let admission = self.limit.lock().admit((kind, job_type), Instant::now());
        if admission == Admission::Suppress {
            self.suppressed.notify_one();
        }
        admission == Admission::Log
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<(JobRef, i64), Running>> {
        self.running.lock()
    }

    /// Describes the running attempts, oldest first, as in "2 running attempts: `spin` 0193… for 12s, …". Returns
    /// `None` if there are none.
    fn list_running(&self) -> Option<String> {
        let running = self.running();
        if running.is_empty() {
            return None;
        }

        let mut all: Vec<&Running> = running.values().collect();
        all.sort_by_key(|attempt| attempt.since);
        let one = |attempt: &&Running| {
            let seconds = attempt.since.elapsed().as_secs();
            format!("`{}` {} for {seconds}s", attempt.job_type, one_line(attempt.id.as_str()))
        };
        let mut listed: Vec<String> = all.iter().take(LISTED).map(one).collect();
        let more = all.len().saturating_sub(LISTED);
        if more > 0 {
            listed.push(format!("and {more} more"));
        }
        let attempts = if all.len() == 1 { "attempt" } else { "attempts" };
        Some(format!("{} running {attempts}: {}", all.len(), listed.join(", ")))
    }
}

/// Whenever the rate limit starts to keep events out of the log, waits a second and logs how many there were. Runs
/// until the task is cancelled.
pub(crate) async fn report_suppressed(events: Arc<JobEvents>) {
    loop {
        events.suppressed.notified().await;
        tokio::time::sleep(WINDOW).await;
        events.log_suppressed();
    }
}

/// Logs what the shutdown waits for, now and every few seconds, until it is cancelled.
pub(crate) async fn report_waiting(events: Arc<JobEvents>) {
    while let Some(running) = events.list_running() {
        tracing::info!("shutdown is waiting for {running}");
        tokio::time::sleep(REPORT_INTERVAL).await;
    }
}

/// The first characters of a digest, as `jobq plugin list` shows it.
fn short(digest: Option<Digest>) -> Option<DisplayValue<String>> {
    digest.map(|digest| display(digest.to_string().chars().take(12).collect()))
}
