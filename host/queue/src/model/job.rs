//! A stored job.

use std::ops::Deref;
use std::time::Duration;

use crate::{CancelledBy, Crashes, Id, JobRef, Priority, Status, Tags, Timestamp, TraceParent};

/// A row of the jobs table.
#[derive(Clone, Debug, PartialEq)]
pub struct Job {
    /// Identifies the job in bulk operations. References are ordered by insertion.
    pub reference: JobRef,
    /// The job's public id.
    pub id: Id,
    /// The job's type, as stored.
    pub job_type: String,
    /// The input of the job's handler, as JSON text.
    pub payload: String,
    /// The job's state.
    pub status: Status,
    /// Whether the job has an unfinished parent to wait for. No attempt starts while the job is blocked.
    pub blocked: bool,
    /// Whether the job is pending because its latest attempt stopped at a wait, a sleep or a step's backoff. It stays set
    /// after the wait is over, until the job is claimed.
    pub stopped_at_wait: bool,
    /// Who or what cancelled the job. `None` if the job isn't cancelled, or if the cause wasn't recorded, as when an
    /// application cancels it with SQL.
    pub cancelled_by: Option<CancelledBy>,
    /// The job's priority. Higher values are claimed first.
    pub priority: Priority,
    /// The number of attempts that count towards the job's limit.
    pub attempts: u32,
    /// How many of those attempts came before the one in which a step or a wait last ended. They don't count against the
    /// limit, so that a long workflow survives an occasional failure.
    pub forgiven: u32,
    /// Since when the job has been [stuck](Waiting::Stuck), if it is.
    pub stuck_since: Option<Timestamp>,
    /// The number of worker crashes that have interrupted the job.
    pub crashes: Crashes,
    /// The job's own attempt limit, which overrides its type's.
    pub max_attempts: Option<u32>,
    /// The job's own timeout, which overrides its type's.
    pub timeout: Option<Duration>,
    /// When the job may run.
    pub scheduled_at: Timestamp,
    /// Start of the latest attempt.
    pub started_at: Option<Timestamp>,
    /// When the job ended.
    pub completed_at: Option<Timestamp>,
    /// What the job's handler returned.
    pub result: Option<String>,
    /// What went wrong in the latest failed attempt, or why a completed job has no result.
    pub error: Option<String>,
    /// When the job was enqueued.
    pub created_at: Timestamp,
    /// The unique key that the job holds or used to hold.
    pub key: Option<String>,
    /// The job's group.
    pub group: Option<String>,
    /// Until when the job holds its unique key, even if it completes sooner.
    pub unique_until: Option<Timestamp>,
    /// The job's tags.
    pub tags: Tags,
    /// The deadline for starting the job's first attempt.
    pub start_by: Option<Timestamp>,
    /// The trace that the job continues.
    pub trace_parent: Option<TraceParent>,
    /// The job whose handler added it, which may have been deleted since.
    pub enqueued_by: Option<Id>,
    /// The fencing token of the latest attempt.
    pub lease: i64,
    /// When the lease expires.
    pub lease_until: Option<Timestamp>,
    /// The worker of the latest attempt.
    pub worker: Option<String>,
    /// Latest progress report of the latest attempt: percent and a message.
    pub progress: Option<(u8, String)>,
}

impl Job {
    /// Returns the total size of the payload, the result and the error, in bytes.
    pub fn size(&self) -> usize {
        self.payload.len() + self.result.as_ref().map_or(0, String::len) + self.error.as_ref().map_or(0, String::len)
    }

    /// Returns whether its next attempt has to wait for its parents.
    pub fn waits_for_parents(&self) -> bool {
        self.blocked && self.status.is_waiting()
    }

    /// Returns what the job is waiting for at `now`, or `None` if it is running or finished.
    pub fn waiting(&self, now: Timestamp) -> Option<Waiting> {
        if !self.status.is_waiting() {
            None
        } else if self.stuck_since.is_some() {
            Some(Waiting::Stuck)
        } else if !self.blocked && self.scheduled_at <= now {
            Some(Waiting::Due)
        } else if self.stopped_at_wait {
            Some(Waiting::Suspended)
        } else if self.blocked {
            Some(Waiting::Blocked)
        } else {
            Some(Waiting::Scheduled)
        }
    }

    /// Returns the word that users see for the job's state at `now`: its status, or `suspended`.
    pub fn status_name(&self, now: Timestamp) -> &'static str {
        match self.waiting(now) {
            Some(waiting @ (Waiting::Suspended | Waiting::Stuck)) => waiting.as_str(),
            _ => self.status.as_str(),
        }
    }

    /// Marks a job that is claimed but hasn't started as pending, for display.
    pub fn show_as_pending(&mut self) {
        self.status = Status::Pending;
        self.started_at = None;
        self.progress = None;
    }
}

/// A job without its result, and with only the beginning of its payload and error. In a list, its payload is empty
/// without [`previews`](crate::Filter::previews).
#[derive(Clone, Debug, PartialEq)]
pub struct JobSummary(Job);

impl JobSummary {
    /// The maximum length of the error in a summary, in characters.
    pub const MAX_ERROR: usize = 300;

    /// The maximum length of the payload in a summary, in characters.
    pub const MAX_PAYLOAD: usize = 300;
}

impl From<Job> for JobSummary {
    fn from(job: Job) -> Self {
        let payload = job.payload.chars().take(Self::MAX_PAYLOAD).collect();
        let error = job.error.as_ref().map(|error| error.chars().take(Self::MAX_ERROR).collect());
        Self(Job { payload, result: None, error, ..job })
    }
}

impl Deref for JobSummary {
    type Target = Job;

    fn deref(&self) -> &Job {
        &self.0
    }
}

/// What a pending or failed job is waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Waiting {
    /// The job is due and waits for a worker. Its type may be paused, or its type or group throttled.
    Due,
    /// The job waits for its scheduled time, or for the end of its backoff.
    Scheduled,
    /// The job waits for its parents to finish.
    Blocked,
    /// The job's handler waits for a signal, other jobs, the end of a sleep or the next try of a step.
    Suspended,
    /// The code that last tried to run the job doesn't fit its history. The job is `failed`, and keeps being retried.
    Stuck,
}

impl Waiting {
    /// All variants.
    pub const ALL: [Self; 5] = [Self::Due, Self::Scheduled, Self::Blocked, Self::Suspended, Self::Stuck];

    /// Returns the name in lowercase.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Due => "due",
            Self::Scheduled => "scheduled",
            Self::Blocked => "blocked",
            Self::Suspended => "suspended",
            Self::Stuck => "stuck",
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
