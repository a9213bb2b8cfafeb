//! A stored job.

use std::time::Duration;

use crate::{CancelledBy, Crashes, Id, JobRef, Priority, Status, Tags, Timestamp, TraceParent};

/// A row of the jobs table.
#[derive(Clone, Debug, PartialEq)]
pub struct Job {
    /// Identifies it in bulk operations. In order of insertion.
    pub reference: JobRef,
    /// Public id.
    pub id: Id,
    /// Type, as stored.
    pub job_type: String,
    /// JSON text.
    pub payload: String,
    /// State.
    pub status: Status,
    /// Whether one of its dependencies is waiting. No attempt starts while it is blocked.
    pub blocked: bool,
    /// Why it is cancelled. `None` unless it is, or if an application or an earlier version of jobq cancelled it.
    pub cancelled_by: Option<CancelledBy>,
    /// Higher is claimed first.
    pub priority: Priority,
    /// Attempts that counted.
    pub attempts: u32,
    /// The number of worker crashes that have interrupted it.
    pub crashes: Crashes,
    /// Its own limit of attempts.
    pub max_attempts: Option<u32>,
    /// Its own timeout.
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
    /// Until when it holds its key if it completes.
    pub unique_until: Option<Timestamp>,
    /// Its tags.
    pub tags: Tags,
    /// By when its first attempt had or has to start.
    pub start_by: Option<Timestamp>,
    /// The trace that it continues.
    pub trace_parent: Option<TraceParent>,
    /// The job whose handler added it, which may have been deleted since.
    pub enqueued_by: Option<Id>,
    /// Latest fencing token.
    pub lease: i64,
    /// Until when the lease holds.
    pub lease_until: Option<Timestamp>,
    /// Latest worker.
    pub worker: Option<String>,
    /// Latest progress report of the latest attempt: percent and a message.
    pub progress: Option<(u8, String)>,
}

impl Job {
    /// Whether its next attempt has to wait for its parents.
    pub fn waits_for_parents(&self) -> bool {
        self.blocked && self.status.is_waiting()
    }

    /// Shows a job as pending that a worker has claimed but not started.
    pub fn show_as_pending(&mut self) {
        (self.status, self.started_at, self.progress) = (Status::Pending, None, None);
    }
}

/// A job without its result, and with only the beginning of its payload and error.
#[derive(Clone, Debug, PartialEq)]
pub struct JobSummary {
    /// See [`Job::reference`].
    pub reference: JobRef,
    /// Public id.
    pub id: Id,
    /// Type.
    pub job_type: String,
    /// The first [`JobSummary::MAX_PAYLOAD`] characters of the payload. In a list, it is empty without
    /// [`previews`](crate::Filter::previews).
    pub payload_prefix: String,
    /// State.
    pub status: Status,
    /// Whether one of its dependencies is waiting. No attempt starts while it is blocked.
    pub blocked: bool,
    /// Higher is claimed first.
    pub priority: Priority,
    /// Attempts that counted.
    pub attempts: u32,
    /// Its own limit of attempts.
    pub max_attempts: Option<u32>,
    /// Its own timeout.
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
    /// Until when it holds its key if it completes.
    pub unique_until: Option<Timestamp>,
    /// Its tags.
    pub tags: Tags,
    /// By when its first attempt had or has to start.
    pub start_by: Option<Timestamp>,
    /// The trace that it continues.
    pub trace_parent: Option<TraceParent>,
    /// The job whose handler added it, which may have been deleted since.
    pub enqueued_by: Option<Id>,
    /// Latest fencing token.
    pub lease: i64,
    /// Until when the lease holds.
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
        self.status.is_waiting().then_some(match self.blocked {
            true => Waiting::Blocked,
            false if self.scheduled_at > now => Waiting::Scheduled,
            false => Waiting::Due,
        })
    }

    /// Characters of an error that a summary has.
    pub const MAX_ERROR: usize = 300;

    /// Characters of a payload that a summary has.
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
