//! A stored job.

use std::time::Duration;

use crate::{CancelledBy, Crashes, Id, JobRef, Priority, Status, Tags, Timestamp, TraceParent};

/// A row of the jobs table.
#[derive(Clone, Debug, PartialEq)]
pub struct Job {
    /// Identifies the job in bulk operations. References are ordered by insertion.
    pub reference: JobRef,
    /// Its public id.
    pub id: Id,
    /// Its type, as stored.
    pub job_type: String,
    /// JSON text.
    pub payload: String,
    /// Its state.
    pub status: Status,
    /// Whether one of its dependencies is waiting. No attempt starts while it is blocked.
    pub blocked: bool,
    /// Why the job was cancelled. `None` if it isn't cancelled, or if an application or an earlier version of jobq
    /// cancelled it.
    pub cancelled_by: Option<CancelledBy>,
    /// Its priority. Higher values are claimed first.
    pub priority: Priority,
    /// The number of attempts that count towards its limit.
    pub attempts: u32,
    /// The number of worker crashes that have interrupted it.
    pub crashes: Crashes,
    /// The job's own attempt limit, which overrides its type's.
    pub max_attempts: Option<u32>,
    /// The job's own timeout, which overrides its type's.
    pub timeout: Option<Duration>,
    /// When it may run.
    pub scheduled_at: Timestamp,
    /// Start of the latest attempt.
    pub started_at: Option<Timestamp>,
    /// When it ended.
    pub completed_at: Option<Timestamp>,
    /// What its handler returned.
    pub result: Option<String>,
    /// What went wrong in the latest failed attempt.
    pub error: Option<String>,
    /// When it was enqueued.
    pub created_at: Timestamp,
    /// The key it holds or held.
    pub key: Option<String>,
    /// Its group.
    pub group: Option<String>,
    /// When it releases its unique key, if it completes before then.
    pub unique_until: Option<Timestamp>,
    /// Its tags.
    pub tags: Tags,
    /// The deadline for starting its first attempt.
    pub start_by: Option<Timestamp>,
    /// The trace that it continues.
    pub trace_parent: Option<TraceParent>,
    /// The job whose handler added it, which may have been deleted since.
    pub enqueued_by: Option<Id>,
    /// Latest fencing token.
    pub lease: i64,
    /// When the lease expires.
    pub lease_until: Option<Timestamp>,
    /// Latest worker.
    pub worker: Option<String>,
    /// Latest progress report of the latest attempt: percent and a message.
    pub progress: Option<(u8, String)>,
}

impl Job {
    /// Returns whether its next attempt has to wait for its parents.
    pub fn waits_for_parents(&self) -> bool {
        self.blocked && self.status.is_waiting()
    }

    /// Marks a job that is claimed but hasn't started as pending, for display.
    pub fn show_as_pending(&mut self) {
        self.status = Status::Pending;
        self.started_at = None;
        self.progress = None;
    }
}

/// A job without its result, and with only the beginning of its payload and error.
#[derive(Clone, Debug, PartialEq)]
pub struct JobSummary {
    /// See [`Job::reference`].
    pub reference: JobRef,
    /// Its public id.
    pub id: Id,
    /// Its type.
    pub job_type: String,
    /// The first [`JobSummary::MAX_PAYLOAD`] characters of the payload. In a list, it is empty without
    /// [`previews`](crate::Filter::previews).
    pub payload_prefix: String,
    /// Its state.
    pub status: Status,
    /// Whether one of its dependencies is waiting. No attempt starts while it is blocked.
    pub blocked: bool,
    /// Its priority. Higher values are claimed first.
    pub priority: Priority,
    /// The number of attempts that count towards its limit.
    pub attempts: u32,
    /// The job's own attempt limit, which overrides its type's.
    pub max_attempts: Option<u32>,
    /// The job's own timeout, which overrides its type's.
    pub timeout: Option<Duration>,
    /// When it may run.
    pub scheduled_at: Timestamp,
    /// Start of the latest attempt.
    pub started_at: Option<Timestamp>,
    /// When it ended.
    pub completed_at: Option<Timestamp>,
    /// The first [`JobSummary::MAX_ERROR`] characters of what went wrong in the latest failed attempt.
    pub error: Option<String>,
    /// When it was enqueued.
    pub created_at: Timestamp,
    /// The key it holds or held.
    pub key: Option<String>,
    /// Its group.
    pub group: Option<String>,
    /// When it releases its unique key, if it completes before then.
    pub unique_until: Option<Timestamp>,
    /// Its tags.
    pub tags: Tags,
    /// The deadline for starting its first attempt.
    pub start_by: Option<Timestamp>,
    /// The trace that it continues.
    pub trace_parent: Option<TraceParent>,
    /// The job whose handler added it, which may have been deleted since.
    pub enqueued_by: Option<Id>,
    /// Latest fencing token.
    pub lease: i64,
    /// When the lease expires.
    pub lease_until: Option<Timestamp>,
    /// Latest worker.
    pub worker: Option<String>,
    /// Latest progress report of the running attempt: percent and a few words.
    pub progress: Option<(u8, String)>,
}

impl JobSummary {
    /// See [`Job::waits_for_parents`].
    pub fn waits_for_parents(&self) -> bool {
        self.blocked && self.status.is_waiting()
    }

    /// Returns what the job is waiting for at `now`, or `None` if it is running or finished.
    pub fn waiting(&self, now: Timestamp) -> Option<Waiting> {
        if !self.status.is_waiting() {
            None
        } else if self.blocked {
            Some(Waiting::Blocked)
        } else if self.scheduled_at > now {
            Some(Waiting::Scheduled)
        } else {
            Some(Waiting::Due)
        }
    }

    /// The maximum length of the error in a summary, in characters.
    pub const MAX_ERROR: usize = 300;

    /// The maximum length of the payload in a summary, in characters.
    pub const MAX_PAYLOAD: usize = 300;
}

impl From<&Job> for JobSummary {
    fn from(job: &Job) -> Self {
        Self {
            reference: job.reference,
            id: job.id.clone(),
            job_type: job.job_type.clone(),
            payload_prefix: job.payload.chars().take(Self::MAX_PAYLOAD).collect(),
            status: job.status,
            blocked: job.blocked,
            priority: job.priority,
            attempts: job.attempts,
            max_attempts: job.max_attempts,
            timeout: job.timeout,
            scheduled_at: job.scheduled_at,
            started_at: job.started_at,
            completed_at: job.completed_at,
            error: job.error.as_ref().map(|error| error.chars().take(Self::MAX_ERROR).collect()),
            created_at: job.created_at,
            key: job.key.clone(),
            group: job.group.clone(),
            unique_until: job.unique_until,
            tags: job.tags.clone(),
            start_by: job.start_by,
            trace_parent: job.trace_parent.clone(),
            enqueued_by: job.enqueued_by.clone(),
            lease: job.lease,
            lease_until: job.lease_until,
            worker: job.worker.clone(),
            progress: job.progress.clone(),
        }
    }
}

/// What a pending or failed job is waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Waiting {
    /// A worker. A pause or a limit may be holding it back.
    Due,
    /// Its scheduled time, or the end of its backoff.
    Scheduled,
    /// Its parents.
    Blocked,
}

impl Waiting {
    /// All variants.
    pub const ALL: [Self; 3] = [Self::Due, Self::Scheduled, Self::Blocked];

    /// Returns the name in lowercase.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Due => "due",
            Self::Scheduled => "scheduled",
            Self::Blocked => "blocked",
        }
    }
}

/// A job's id, type and status, for links from other objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobLink {
    /// The public id.
    pub id: Id,
    /// The job type.
    pub job_type: String,
    /// The stored status.
    pub status: Status,
}
