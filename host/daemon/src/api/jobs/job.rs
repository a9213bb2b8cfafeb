//! A job as JSON, with what belongs to it: attempts, steps, signals, manual changes, parents, children and log lines.

use std::collections::BTreeMap;

use jobq_queue::{AttemptPage, Id, Inspector, StoreError, Timestamp};
use schemars::JsonSchema;
use serde::Serialize;

use super::link::JobLink;
use super::lookup::no_such_job;
use super::step::Step;
use super::waits::{Signal, Suspension, Wait};
use crate::api::RequestError;
use crate::api::format::cell::{cell, first_line};
use crate::api::format::enums::{AttemptOutcome, Dependency, JobStatus, LineSource, WaitingFor};
use crate::api::format::instant::{Instant, millis};

/// The maximum number of characters of an error in a list.
const MAX_ERROR: usize = 300;

/// The maximum number of characters of a payload in a list.
const MAX_PREVIEW: usize = 200;

/// A job in a list.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "JobSummary")]
pub(crate) struct ListedJob {
    #[serde(flatten)]
    summary: JobSummary,
    /// The first 200 characters of the payload on one line, ending in `…` if there are more.
    payload_preview: String,
}

/// A job without its payload and its result.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub(crate) struct JobSummary {
    /// The job's id.
    pub(crate) id: String,
    /// The job type.
    pub(crate) r#type: String,
    /// The job's current state.
    pub(crate) status: JobStatus,
    /// What the job is waiting for; `null` unless it is pending or failed.
    waiting: Option<WaitingFor>,
    /// Jobs with a higher priority are claimed first.
    priority: i16,
    /// The number of attempts that have ended.
    attempts: u32,
    /// The maximum number of attempts; `null` if the type's setting applies.
    max_attempts: Option<u32>,
    /// The timeout for each attempt; `null` if the type's setting applies.
    timeout_ms: Option<u64>,
    /// When the job is or was due.
    scheduled_at: Instant,
    /// When the latest attempt started.
    started_at: Option<Instant>,
    /// When the job finished.
    pub(crate) completed_at: Option<Instant>,
    /// The error of the latest failed attempt. Lists show only its first line.
    pub(crate) error: Option<String>,
    /// When the job was enqueued.
    created_at: Instant,
    /// The job's unique key; `null` if it has none.
    unique_key: Option<String>,
    /// The job's group; `null` if it has none.
    group_key: Option<String>,
    /// The job holds its unique key until this time, even if it completes earlier.
    unique_until: Option<Instant>,
    /// The deadline for starting the first attempt.
    start_by: Option<Instant>,
    /// The trace that the job continues, in W3C Trace Context format.
    traceparent: Option<String>,
    /// The job's tags, as name-value pairs.
    tags: BTreeMap<String, String>,
    /// The id of the job whose handler enqueued it. That job may have been deleted since.
    enqueued_by: Option<String>,
    /// The fencing token of the latest attempt.
    lease: i64,
    /// When the current lease expires, unless it is renewed.
    lease_until: Option<Instant>,
    /// The daemon or external worker that ran the latest attempt.
    worker: Option<String>,
    /// The progress that the latest attempt reported.
    progress: Option<Progress>,
}

/// The progress of a job, as reported by its handler.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub(crate) struct Progress {
    /// The percentage done, from 0 to 100.
    percent: u8,
    /// A short status message, which may be empty.
    message: String,
}

impl JobSummary {
    fn new(job: &jobq_queue::Job, now: Timestamp) -> Self {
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

impl ListedJob {
    /// Shortens the error to its first line, and the payload to a preview.
    pub(crate) fn new(job: &jobq_queue::JobSummary, now: Timestamp) -> Self {
        let error = job.error.as_ref().map(|error| first_line(error, MAX_ERROR));
        let payload_preview = cell(&job.payload, MAX_PREVIEW);
        Self { summary: JobSummary { error, ..JobSummary::new(job, now) }, payload_preview }
    }
}

/// A job with its payload and result.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Job {
    #[serde(flatten)]
    pub(crate) summary: JobSummary,
    /// The payload as JSON text, exactly as it was enqueued.
    payload: String,
    /// The result, exactly as the handler returned it.
    result: Option<String>,
}

impl Job {
    /// Describes `job` at `now`, the time by the database's clock.
    pub fn new(job: &jobq_queue::Job, now: Timestamp) -> Self {
        Self { summary: JobSummary::new(job, now), payload: job.payload.clone(), result: job.result.clone() }
    }
}

/// A job with its history and related jobs.
#[derive(Debug, Serialize, JsonSchema)]
pub struct JobDetails {
    #[serde(flatten)]
    pub(crate) job: Job,
    /// The last 100 attempts that have ended, oldest first.
    pub attempts_log: Vec<Attempt>,
    /// Its steps, in the order in which they first began.
    pub steps: Vec<Step>,
    /// What its handler is waiting for; `null` unless it is suspended. Of several waits, this is the first for a signal
    /// or for jobs, or else the sleep that ends first. `steps` has them all.
    pub wait: Option<Wait>,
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
    /// Reads a job with its history and related jobs.
    ///
    /// # Errors
    ///
    /// Fails if there is no such job, or the store fails.
    pub async fn read(store: &dyn Inspector, id: &Id) -> Result<(jobq_queue::Job, Self), RequestError> {
        let (job, mut details, mut later) = Self::read_first_page(store, id).await?;
        while later.has_more() {
            details.attempts_log.extend(later.read(store).await?);
        }
        Ok((job, details))
    }

    /// Like [`read`](Self::read), but reads only the first page of attempts, because each attempt's error can be as
    /// large as a result.
    pub(crate) async fn read_first_page(
        store: &dyn Inspector,
        id: &Id,
    ) -> Result<(jobq_queue::Job, Self, LaterAttempts), RequestError> {
        let (job, AttemptPage { attempts, next }) = store.history(id).await?.ok_or_else(|| no_such_job(id))?;
        let steps = store.steps(id).await?;
        let relatives = store.relatives(id).await?;
        let changes = store.manual_changes(id).await?;
        let waits = store.waits(id).await?;
        let details = Self {
            job: Job::new(&job, store.now()),
            attempts_log: attempts.into_iter().map(Attempt::from).collect(),
            steps: Step::all(&job, steps, &waits),
            wait: Suspension::of(&waits).map(|waiting| waiting.main),
            signals: waits.signals.into_iter().map(Signal::from).collect(),
            changes: changes.into_iter().map(Change::from).collect(),
            parents: relatives.parents.iter().map(Relative::from).collect(),
            children: relatives.children.iter().map(Relative::from).collect(),
            follow_ups: relatives.follow_ups.into_iter().map(JobLink::from).collect(),
        };
        let later = LaterAttempts { id: id.clone(), after: next, last: job.lease };
        Ok((job, details, later))
    }
}

/// An attempt that has ended.
#[derive(Clone, Debug, Serialize, JsonSchema)]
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
    lease: i64,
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
    worker: Option<String>,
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
#[derive(Clone, Debug, Serialize, JsonSchema)]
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
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Relative {
    /// The related job's id.
    pub id: String,
    /// The related job's current status.
    pub status: JobStatus,
    /// The state of the dependency: `waiting` for the parent, `met`, `broken` (the child was cancelled) or `waived`
    /// (the child was retried without the parent).
    dependency: Dependency,
}

impl From<&jobq_queue::Relative> for Relative {
    fn from(job: &jobq_queue::Relative) -> Self {
        Self { id: job.id.as_str().to_owned(), status: JobStatus(job.status), dependency: Dependency(job.dependency) }
    }
}

/// A line in a job's log.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct LogLine {
    /// The number of the attempt.
    attempt: u32,
    /// The fencing token of the attempt.
    lease: i64,
    /// When the line was written.
    time: Instant,
    /// Where the line came from.
    source: LineSource,
    /// `debug`, `info`, `warn`, `error`, or `denial` for what the sandbox denied; `null` for stdout and stderr.
    level: Option<&'static str>,
    /// The text of the line.
    message: String,
}

impl From<&jobq_queue::LogLine> for LogLine {
    fn from(line: &jobq_queue::LogLine) -> Self {
        Self {
            attempt: line.attempt,
            lease: line.lease,
            time: Instant(line.time),
            source: LineSource(line.source),
            level: line.level,
            message: line.message.clone(),
        }
    }
}
