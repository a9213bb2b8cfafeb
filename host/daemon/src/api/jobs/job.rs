//! A job as JSON, with what belongs to it: attempts, steps, signals, manual changes, parents, children and log lines.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_config::Settings;
use jobq_hosting::with_deployments;
use jobq_queue::{AttemptPage, Id, Inspector, Status, Store, StoreError, Timestamp, Waiting};
use jobq_worker::JobTypes;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::link::JobLink;
use super::lookup::no_such_job;
use super::step::Step;
use super::waits::{Signal, Suspension, Wait};
use crate::api::RequestError;
use crate::api::format::enums::{AttemptOutcome, Dependency, JobStatus, LineSource, WaitingFor};
use crate::api::format::instant::{Instant, millis};
use crate::api::format::when;

/// A job without its payload and its result.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct JobSummary {
    /// The job's id.
    pub id: String,
    /// The job type.
    pub r#type: String,
    /// The job's current state.
    pub status: JobStatus,
    /// What the job is waiting for; `null` unless it is pending or failed.
    pub waiting: Option<WaitingFor>,
    /// Jobs with a higher priority are claimed first.
    pub priority: i16,
    /// The number of attempts that have ended.
    pub attempts: u32,
    /// The maximum number of attempts; `null` if the type's setting applies.
    pub max_attempts: Option<u32>,
    /// The timeout for each attempt; `null` if the type's setting applies.
    pub timeout_ms: Option<u64>,
    /// When the job is or was due.
    pub scheduled_at: Instant,
    /// When the latest attempt started.
    pub started_at: Option<Instant>,
    /// When the job finished.
    pub completed_at: Option<Instant>,
    /// The error of the latest failed attempt, or why a completed job has no result. Lists show only its first line.
    pub error: Option<String>,
    /// When the job was enqueued.
    pub created_at: Instant,
    /// The job's unique key; `null` if it has none.
    pub unique_key: Option<String>,
    /// The job's group; `null` if it has none.
    pub group_key: Option<String>,
    /// The job holds its unique key until this time, even if it completes earlier.
    pub unique_until: Option<Instant>,
    /// The deadline for starting the first attempt.
    pub start_by: Option<Instant>,
    /// The trace that the job continues, in W3C Trace Context format.
    pub traceparent: Option<String>,
    /// The job's tags, as name-value pairs.
    pub tags: BTreeMap<String, String>,
    /// The id of the job whose handler enqueued it. That job may have been deleted since.
    pub enqueued_by: Option<String>,
    /// The fencing token of the latest attempt.
    pub lease: i64,
    /// When the current lease expires, unless it is renewed.
    pub lease_until: Option<Instant>,
    /// The daemon or external worker that ran the latest attempt.
    pub worker: Option<String>,
    /// The progress that the latest attempt reported.
    pub progress: Option<Progress>,
}

/// The progress of a job, as reported by its handler.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Progress {
    /// The percentage done, from 0 to 100.
    pub percent: u8,
    /// A short status message, which may be empty.
    pub message: String,
}

impl JobSummary {
    /// Returns the word that users see for the job's state: its status, `suspended` or `stuck`.
    pub const fn status_name(&self) -> &'static str {
        match self.waiting {
            Some(waiting @ WaitingFor(Waiting::Suspended | Waiting::Stuck)) => waiting.as_str(),
            _ => self.status.as_str(),
        }
    }

    /// Formats the time that matters for the job's state: when it is due, when it started or when it ended.
    pub fn when(&self, now: Timestamp) -> String {
        let due = self.scheduled_at.0;
        match self.waiting.map(|waiting| waiting.0) {
            Some(Waiting::Blocked | Waiting::Suspended) => "-".to_owned(),
            Some(Waiting::Scheduled | Waiting::Stuck) => when::relative(due, now),
            Some(Waiting::Due) if now.since(due) < Duration::from_secs(1) => "due".to_owned(),
            Some(Waiting::Due) => format!("due {}", when::relative(due, now)),
            None if self.status.0 == Status::Running => {
                format!("for {}", when::coarse(now.since(self.started_at.map_or(now, |at| at.0))))
            }
            None => self.completed_at.map_or_else(|| "-".to_owned(), |at| when::relative(at.0, now)),
        }
    }

    pub(crate) fn new(job: &jobq_queue::Job, now: Timestamp) -> Self {
        Self {
            waiting: job.waiting(now).map(WaitingFor),
            enqueued_by: job.enqueued_by.as_ref().map(ToString::to_string),
            id: job.id.as_str().to_owned(),
            r#type: job.job_type.clone(),
            status: JobStatus(job.status),
            priority: job.priority,
            attempts: job.attempts,
            max_attempts: job.max_attempts,
            timeout_ms: job.timeout.map(millis),
            scheduled_at: Instant(job.scheduled_at),
            started_at: job.started_at.map(Instant),
            completed_at: job.completed_at.map(Instant),
            error: job.error.clone(),
            created_at: Instant(job.created_at),
            unique_key: job.key.clone(),
            group_key: job.group.clone(),
            unique_until: job.unique_until.map(Instant),
            start_by: job.start_by.map(Instant),
            traceparent: job.trace_parent.as_ref().map(ToString::to_string),
            tags: job.tags.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            lease: job.lease,
            lease_until: job.lease_until.map(Instant),
            worker: job.worker.clone(),
            progress: job.progress.clone().map(|(percent, message)| Progress { percent, message }),
        }
    }
}

/// A job with its payload and result.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Job {
    /// Everything but the payload and the result.
    #[serde(flatten)]
    pub summary: JobSummary,
    /// The payload as JSON text, exactly as it was enqueued.
    pub payload: String,
    /// The result, exactly as the handler returned it. A result that can't be stored is withheld, and `error` says so.
    pub result: Option<String>,
}

impl Job {
    /// Describes `job` at `now`, the time by the database's clock.
    pub(crate) fn new(job: &jobq_queue::Job, now: Timestamp) -> Self {
        Self { summary: JobSummary::new(job, now), payload: job.payload.clone(), result: job.result.clone() }
    }
}

/// A job with its history and related jobs.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobDetails {
    /// The job itself.
    #[serde(flatten)]
    pub job: Job,
    /// The number of its last attempt, by its own `max_attempts` or else its type's.
    pub attempt_limit: u32,
    /// The timeout for each attempt of its type.
    pub type_timeout_ms: u64,
    /// The number of crashes of a daemon or worker that it is suspected of; `null` unless it is a suspect.
    pub suspected_crashes: Option<u32>,
    /// The last 100 attempts that have ended, oldest first.
    pub attempts_log: Vec<Attempt>,
    /// Its steps, in the order in which they first began.
    pub steps: Vec<Step>,
    /// What its handler is waiting for; `null` unless it is suspended. Of several waits, this is the first for a signal
    /// or for jobs, or else the sleep that ends first. `steps` has them all.
    pub wait: Option<Wait>,
    /// The rest of what its handler is waiting for.
    pub other_waits: Vec<Wait>,
    /// The signals that it has received, oldest first.
    pub signals: Vec<Signal>,
    /// The last 100 manual changes, oldest first.
    pub changes: Vec<Change>,
    /// The first 100 jobs that it waits for.
    pub parents: Vec<Relative>,
    /// The first 100 jobs that wait for it.
    pub children: Vec<Relative>,
    /// The last 100 jobs that its handler enqueued, oldest first.
    pub follow_ups: Vec<JobLink>,
}

/// The attempts of a job that didn't fit into the first page of its [`JobDetails`].
pub(crate) struct LaterAttempts {
    id: Id,
    /// The fencing token after which the next page starts, or `None` if there is no next page.
    after: Option<i64>,
    /// The job's fencing token when it was read. Attempts that began later would contradict the rest of the details.
    last: i64,
}

impl LaterAttempts {
    pub(crate) const fn has_more(&self) -> bool {
        self.after.is_some()
    }

    /// Reads the next page. Call it only while [`has_more`](Self::has_more) is true.
    pub(crate) async fn read(&mut self, store: &dyn Inspector) -> Result<Vec<Attempt>, StoreError> {
        let page = store.attempt_page(&self.id, self.after).await?;
        self.after = page.next.filter(|next| *next < self.last);
        Ok(page.attempts.into_iter().filter(|attempt| attempt.lease <= self.last).map(Attempt::from).collect())
    }
}

impl JobDetails {
    /// Reads a job with its history and related jobs. Only the first page of attempts is read, because each attempt's
    /// error can be as large as a result.
    pub(crate) async fn read(
        store: &dyn Store,
        id: &Id,
        settings: &Settings,
    ) -> Result<(Self, LaterAttempts), RequestError> {
        let (job, AttemptPage { attempts, next }) = store.history(id).await?.ok_or_else(|| no_such_job(id))?;
        let steps = store.steps(id).await?;
        let relatives = store.relatives(id).await?;
        let changes = store.manual_changes(id).await?;
        let waits = store.waits(id).await?;
        let job_types = with_deployments(store, [&*job.job_type].into(), settings).await?;

        let mut current_waits = Suspension::of(&waits).into_iter().flat_map(Suspension::into_waits);
        let is_suspect = job.crashes.is_suspect() && !job.status.is_terminal();
        let details = Self {
            job: Job::new(&job, store.now()),
            attempt_limit: attempt_limit(&job, &job_types),
            type_timeout_ms: millis(job_types.resolve(&job.job_type).options.limits.timeout),
            suspected_crashes: if is_suspect { Some(job.crashes.0) } else { None },
            attempts_log: attempts.into_iter().map(Attempt::from).collect(),
            steps: Step::all(&job, steps, &waits),
            wait: current_waits.next(),
            other_waits: current_waits.collect(),
            signals: waits.signals.into_iter().map(Signal::from).collect(),
            changes: changes.into_iter().map(Change::from).collect(),
            parents: relatives.parents.iter().map(Relative::from).collect(),
            children: relatives.children.iter().map(Relative::from).collect(),
            follow_ups: relatives.follow_ups.into_iter().map(JobLink::from).collect(),
        };
        Ok((details, LaterAttempts { id: id.clone(), after: next, last: job.lease }))
    }

    /// Returns everything that the job's handler is waiting for.
    pub fn suspension(&self) -> Option<Suspension> {
        Some(Suspension { main: self.wait.clone()?, others: self.other_waits.clone() })
    }
}

/// Returns the number of the last attempt that `job` gets.
pub(super) fn attempt_limit(job: &jobq_queue::Job, job_types: &JobTypes) -> u32 {
    let latest = job.attempts.saturating_add(u32::from(!job.status.is_terminal()));
    job_types.resolve(&job.job_type).options.policy.last_attempt(job.max_attempts, job.forgiven, latest)
}

/// An attempt that has ended.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Attempt {
    /// The attempt number, starting at 1.
    pub attempt: u32,
    /// How the attempt ended.
    pub outcome: AttemptOutcome,
    /// The error message, or `null` if there was none.
    pub error: Option<String>,
    /// Whether the handler was denied a file, a connection or a follow-up job, so that even a completed attempt may
    /// have left work undone. The attempt's log has the details, at the level `denial`.
    pub denied: bool,
    /// Its fencing token.
    pub lease: i64,
    /// When the attempt started.
    pub started_at: Instant,
    /// How long the attempt ran, in milliseconds.
    pub duration_ms: u64,
    /// The part of `duration_ms` in which the handler computed; `null` if it didn't run in the sandbox, or was lost.
    pub computed_ms: Option<u64>,
    /// The rest of `duration_ms`, in which it waited for I/O, a timer or a free thread; `null` if `computed_ms` is.
    pub waited_ms: Option<u64>,
    /// The fuel that it used; `null` if the type has unlimited fuel.
    pub fuel: Option<u64>,
    /// The handler's peak memory use in bytes, or `null` if it wasn't measured.
    pub peak_memory_bytes: Option<u64>,
    /// Whether it ran in an instance that an earlier attempt had used, because its type has `reuse = true`.
    pub warm: bool,
    /// The SHA-256 of the plugin file that ran.
    pub digest: Option<String>,
    /// The daemon or external worker that ran it; `null` if unknown.
    pub worker: Option<String>,
}

impl From<jobq_queue::AttemptRecord> for Attempt {
    fn from(record: jobq_queue::AttemptRecord) -> Self {
        Self {
            attempt: record.attempt,
            outcome: AttemptOutcome(record.outcome),
            error: record.error,
            denied: record.denied,
            lease: record.lease,
            started_at: Instant(record.started_at),
            duration_ms: millis(record.duration),
            computed_ms: record.computed.map(millis),
            waited_ms: record.computed.map(|computed| millis(record.duration.saturating_sub(computed))),
            fuel: record.fuel,
            peak_memory_bytes: record.peak_memory,
            warm: record.warm,
            digest: record.digest.map(|digest| digest.to_string()),
            worker: record.worker,
        }
    }
}

/// A manual change to a job.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Change {
    /// When the change was made.
    pub time: Instant,
    /// The user and host that made the change, such as `ana@web-1`.
    pub who: String,
    /// `edited`, `retried` or `cancelled`.
    pub action: String,
    /// A human-readable description of what changed.
    pub detail: String,
}

impl From<jobq_queue::ManualChange> for Change {
    fn from(change: jobq_queue::ManualChange) -> Self {
        let jobq_queue::ManualChange { time, who, action, detail } = change;
        Self { time: Instant(time), who, action, detail }
    }
}

/// A parent or a child of a job.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Relative {
    /// The related job's id.
    pub id: String,
    /// The related job's current status.
    pub status: JobStatus,
    /// The state of the dependency: `waiting` for the parent, `met`, `broken` (the child was cancelled) or `waived`
    /// (the child was retried without the parent).
    pub dependency: Dependency,
}

impl From<&jobq_queue::Relative> for Relative {
    fn from(job: &jobq_queue::Relative) -> Self {
        Self { id: job.id.as_str().to_owned(), status: JobStatus(job.status), dependency: Dependency(job.dependency) }
    }
}

/// A line in a job's log.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct LogLine {
    /// The number of the attempt.
    pub attempt: u32,
    /// The fencing token of the attempt.
    pub lease: i64,
    /// When the line was written.
    pub time: Instant,
    /// Where the line came from.
    pub source: LineSource,
    /// `debug`, `info`, `warn`, `error`, or `denial` for what the sandbox denied; `null` for stdout and stderr.
    pub level: Option<String>,
    /// The text of the line.
    pub message: String,
}

impl From<&jobq_queue::LogLine> for LogLine {
    fn from(line: &jobq_queue::LogLine) -> Self {
        Self {
            attempt: line.attempt,
            lease: line.lease,
            time: Instant(line.time),
            source: LineSource(line.source),
            level: line.level.map(str::to_owned),
            message: line.message.clone(),
        }
    }
}

/// A page of a job's log.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Logs {
    /// The lines, oldest first. A page ends soon after 10,000 lines.
    pub lines: Vec<LogLine>,
    /// The `after` value for the next request.
    pub next: String,
    /// Whether more lines are stored already.
    pub more: bool,
}
