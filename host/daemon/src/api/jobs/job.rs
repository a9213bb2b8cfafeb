//! A job as JSON, with what belongs to it: attempts, steps, signals, manual changes, parents, children and log lines.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_queue::{Id, Inspector, Status, Timestamp};
use schemars::JsonSchema;
use serde::Serialize;

use super::link::JobLink;
use super::lookup::no_such_job;
use super::waits::{Signal, Wait};
use crate::api::RequestError;
use crate::api::format::cell::{cell, first_line};
use crate::api::format::enums::{AttemptOutcome, Dependency, JobStatus, LineSource, WaitingFor};
use crate::api::format::instant::{Instant, millis};

/// The most characters of an error in a list.
const MAX_ERROR: usize = 300;

/// The most characters of a payload in a list.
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
    pub(crate) id: String,
    pub(crate) r#type: String,
    pub(crate) status: JobStatus,
    /// `null` unless the job is pending or failed.
    waiting: Option<WaitingFor>,
    /// Higher is claimed first.
    priority: i16,
    /// Attempts that have ended.
    attempts: u32,
    /// Its own limit; `null`: that of its type.
    max_attempts: Option<u32>,
    /// Its own time limit for an attempt; `null`: that of its type.
    timeout_ms: Option<u64>,
    /// When it is or was due.
    scheduled_at: Instant,
    /// Start of the latest attempt.
    started_at: Option<Instant>,
    /// When it ended.
    pub(crate) completed_at: Option<Instant>,
    /// What went wrong in the latest failed attempt; in a list, the first line of it.
    pub(crate) error: Option<String>,
    created_at: Instant,
    unique_key: Option<String>,
    group_key: Option<String>,
    /// Until when it holds its key, even if it completes before.
    unique_until: Option<Instant>,
    /// By when its first attempt must start.
    start_by: Option<Instant>,
    /// The trace that it continues, as W3C Trace Context writes it.
    traceparent: Option<String>,
    tags: BTreeMap<String, String>,
    /// The id of the job whose handler added it. That job may have been deleted since.
    enqueued_by: Option<String>,
    /// The fencing token of the latest attempt.
    lease: i64,
    lease_until: Option<Instant>,
    /// The daemon of the latest attempt.
    worker: Option<String>,
    /// What the latest attempt has reported.
    progress: Option<Progress>,
}

/// How far a job is, in the words of its handler.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub(crate) struct Progress {
    percent: u8,
    message: String,
}

impl JobSummary {
    fn with_whole_error(job: jobq_queue::JobSummary) -> Self {
        Self {
            waiting: job.waiting(Timestamp::now()).map(WaitingFor),
            enqueued_by: job.enqueued_by.map(|id| id.to_string()),
            id: job.id.as_str().to_owned(),
            r#type: job.job_type,
            status: JobStatus(job.status),
            priority: job.priority,
            attempts: job.attempts,
            max_attempts: job.max_attempts,
            timeout_ms: job.timeout.map(millis),
            scheduled_at: Instant(job.scheduled_at),
            started_at: job.started_at.map(Instant),
            completed_at: job.completed_at.map(Instant),
            error: job.error,
            created_at: Instant(job.created_at),
            unique_key: job.key,
            group_key: job.group,
            unique_until: job.unique_until.map(Instant),
            start_by: job.start_by.map(Instant),
            traceparent: job.trace_parent.map(|trace| trace.to_string()),
            tags: job.tags.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            lease: job.lease,
            lease_until: job.lease_until.map(Instant),
            worker: job.worker,
            progress: job.progress.map(|(percent, message)| Progress { percent, message }),
        }
    }
}

impl From<jobq_queue::JobSummary> for ListedJob {
    /// Keeps only the first line of the error.
    fn from(job: jobq_queue::JobSummary) -> Self {
        let error = job.error.as_ref().map(|error| first_line(error, MAX_ERROR));
        let payload_preview = cell(&job.payload_prefix, MAX_PREVIEW);
        Self { summary: JobSummary { error, ..JobSummary::with_whole_error(job) }, payload_preview }
    }
}

/// A job: the columns of the table.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Job {
    #[serde(flatten)]
    pub(crate) summary: JobSummary,
    /// The input of its handler, as JSON text, byte for byte.
    payload: String,
    /// What its handler returned, byte for byte.
    result: Option<String>,
}

impl From<&jobq_queue::Job> for Job {
    fn from(job: &jobq_queue::Job) -> Self {
        let summary = JobSummary::with_whole_error(jobq_queue::JobSummary::from(job));
        Self {
            summary: JobSummary { error: job.error.clone(), ..summary },
            payload: job.payload.clone(),
            result: job.result.clone(),
        }
    }
}

/// A job with all that is known of it.
#[derive(Debug, Serialize, JsonSchema)]
pub struct JobDetails {
    #[serde(flatten)]
    pub(crate) job: Job,
    /// The last 100 attempts that have ended, oldest first.
    pub attempts_log: Vec<Attempt>,
    /// The results that its handler has stored, in the order in which they were first begun.
    pub steps: Vec<Step>,
    /// The signal or the jobs that its handler is waiting for; `null` if it isn't waiting for any.
    pub wait: Option<Wait>,
    /// The signals that it has received, oldest first.
    pub signals: Vec<Signal>,
    /// The last 100 manual changes, oldest first.
    pub changes: Vec<Change>,
    /// The first 100 jobs that it waits for.
    pub parents: Vec<Relative>,
    /// The first 100 jobs that wait for it.
    pub children: Vec<Relative>,
    /// The last 100 jobs that its handler added, oldest first.
    pub follow_ups: Vec<JobLink>,
}

impl JobDetails {
    /// Reads a job and all that belongs to it.
    ///
    /// # Errors
    /// When there is no such job, or the store fails.
    pub async fn read(store: &dyn Inspector, id: &Id) -> Result<(jobq_queue::Job, Self), RequestError> {
        let (job, attempts) = store.history(id).await?.ok_or_else(|| no_such_job(id))?;
        let (steps, relatives) = (store.steps(id).await?, store.relatives(id).await?);
        let (changes, waits) = (store.manual_changes(id).await?, store.waits(id).await?);
        let details = Self {
            job: Job::from(&job),
            attempts_log: attempts.into_iter().map(Attempt::from).collect(),
            steps: steps.into_iter().map(|step| Step::of(&job, step)).collect(),
            wait: waits.current.map(Wait::from),
            signals: waits.signals.into_iter().map(Signal::from).collect(),
            changes: changes.into_iter().map(Change::from).collect(),
            parents: relatives.parents.iter().map(Relative::from).collect(),
            children: relatives.children.iter().map(Relative::from).collect(),
            follow_ups: relatives.follow_ups.into_iter().map(JobLink::from).collect(),
        };
        Ok((job, details))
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
    /// Its fencing token.
    lease: i64,
    /// When the attempt started.
    pub started_at: Instant,
    /// How long the attempt ran, in milliseconds.
    pub duration_ms: u64,
    /// `null` for a type with unlimited fuel.
    pub fuel: Option<u64>,
    /// The guest's peak memory use in bytes, or `null` if it wasn't measured.
    pub peak_memory_bytes: Option<u64>,
    /// SHA-256 of the `.wasm` that ran.
    pub digest: Option<String>,
    /// The daemon or external worker that ran it; `null` if an earlier version of jobq recorded it.
    worker: Option<String>,
}

impl From<jobq_queue::AttemptRecord> for Attempt {
    fn from(record: jobq_queue::AttemptRecord) -> Self {
        Self {
            attempt: record.attempt,
            outcome: AttemptOutcome(record.outcome),
            error: record.error,
            lease: record.lease,
            started_at: Instant(record.started_at),
            duration_ms: millis(record.duration),
            fuel: record.fuel,
            peak_memory_bytes: record.peak_memory,
            digest: record.digest.map(|digest| digest.to_string()),
            worker: record.worker,
        }
    }
}

/// A step: a result that a handler has stored, so that a later attempt doesn't repeat the work.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Step {
    /// The name that the handler gave the step, unique within the job.
    pub name: String,
    /// `finished`, `running`, `waiting` or `interrupted`.
    pub state: &'static str,
    /// The number of the latest attempt that began it.
    pub attempt: u32,
    /// The fencing token of that attempt.
    lease: i64,
    /// How many attempts began it.
    attempts: u32,
    /// How many of those ended without a result.
    pub interrupted: u32,
    /// When the step began.
    pub begun_at: Instant,
    finished_at: Option<Instant>,
    /// The size of the stored value in bytes, or `null` if the step hasn't finished.
    pub size_bytes: Option<u64>,
    /// SHA-256 of the `.wasm` that began it.
    digest: Option<String>,
}

impl Step {
    fn of(job: &jobq_queue::Job, step: jobq_queue::StepRecord) -> Self {
        let running = (job.status == Status::Running).then_some(job.lease);
        let state = match step.finished_at {
            Some(_) => "finished",
            None if step.is_wait && !job.status.is_terminal() => "waiting",
            None if running == Some(step.lease) => "running",
            None => "interrupted",
        };
        Self {
            state,
            attempt: step.attempt,
            lease: step.lease,
            attempts: step.begun,
            interrupted: step.interrupted(running),
            begun_at: Instant(step.begun_at),
            finished_at: step.finished_at.map(Instant),
            size_bytes: step.size,
            digest: step.digest.map(|digest| digest.to_string()),
            name: step.name,
        }
    }

    /// How long the attempt that finished it took for it.
    pub fn took(&self) -> Option<Duration> {
        self.finished_at.map(|at| at.0.since(self.begun_at.0))
    }
}

/// A manual change to a job.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Change {
    /// When the change was made.
    pub time: Instant,
    /// The user and the host, such as `ana@web-1`.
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
    dependency: Dependency,
}

impl From<&jobq_queue::Relative> for Relative {
    fn from(job: &jobq_queue::Relative) -> Self {
        Self { id: job.id.as_str().to_owned(), status: JobStatus(job.status), dependency: Dependency(job.dependency) }
    }
}

/// A line that an attempt has written.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct LogLine {
    /// The number of the attempt.
    attempt: u32,
    /// The fencing token of the attempt.
    lease: i64,
    time: Instant,
    source: LineSource,
    /// `debug`, `info`, `warn` or `error`; `null` for stdout and stderr.
    level: Option<&'static str>,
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
