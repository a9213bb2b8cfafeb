//! A job to enqueue, with its options.

use std::time::Duration;

use super::value::timestamp::millis;
use crate::policy::expiry;
use crate::{Group, Id, JobType, Key, Payload, Tags, Timestamp, TraceParent};

/// The priority of a job. Jobs with a higher priority are claimed first.
pub type Priority = i16;

/// When a new job may run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Due {
    /// This long after it is stored. Zero means immediately.
    In(Duration),
    /// Not before this instant.
    At(Timestamp),
}

impl Due {
    /// Returns the due time of a job that is stored at `now`.
    pub fn instant(self, now: Timestamp) -> Timestamp {
        match self {
            Self::In(delay) => now.after(delay).min(Timestamp::LATEST_DUE),
            Self::At(instant) => instant.clamp(Timestamp::EARLIEST_DUE, Timestamp::LATEST_DUE),
        }
    }
}

/// A job that must end before another one may start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    /// The job to wait for.
    pub parent: Id,
    /// Whether the job may start however the parent finishes. If `false`, the parent must complete, and the waiting job
    /// is cancelled if the parent is dead, cancelled or deleted.
    pub any_end: bool,
}

/// What a new job does if another job holds its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnDuplicate {
    /// The new job is a duplicate, and isn't added.
    Keep,
    /// If the holder has never started, the new job overwrites it and keeps its id. Otherwise the new job takes over
    /// the key under its own id, and waits until the holder has finished.
    ///
    /// A holder that is waiting for a retry and has begun no step is cancelled instead. Its children then wait for the
    /// new job.
    Replace {
        /// The job becomes due no later than this long after it was first enqueued. Without a limit, a job that keeps
        /// being replaced never runs.
        max_wait: Option<Duration>,
    },
}

/// A job to be enqueued.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewJob {
    /// The job's public id.
    pub id: Id,
    /// Which handler runs the job.
    pub job_type: JobType,
    /// The input of the job's handler.
    pub payload: Payload,
    /// The job's priority. Higher values are claimed first.
    pub priority: Priority,
    /// When the job may run.
    pub due: Due,
    /// The maximum number of attempts, at least 1. If `None`, the limit that its type has when the job fails applies.
    pub max_attempts: Option<u32>,
    /// The timeout of each attempt. If `None`, the timeout of its type applies.
    pub timeout: Option<Duration>,
    /// At most one unfinished job of each type holds a key. Jobs of different types never conflict.
    pub key: Option<Key>,
    /// The name of the job's schedule, if that schedule's jobs must not overlap. The job isn't added while another job
    /// of the schedule is unfinished. Never set this from untrusted input. Default: none.
    pub exclusive_schedule: Option<String>,
    /// The group whose limits the job shares. Groups are served round-robin. Default: none.
    pub group: Option<Group>,
    /// What happens if another job holds the key. Default: nothing is added.
    pub on_duplicate: OnDuplicate,
    /// How long the job holds its unique key, even if it completes sooner. If `None`, it holds the key until it
    /// finishes.
    pub unique_for: Option<Duration>,
    /// Name-value pairs that you can filter jobs by.
    pub tags: Tags,
    /// The job's first attempt must start within this time after it is due and its parents have finished. Otherwise it
    /// is cancelled with the error `expired`. If `None`, the setting of its type applies.
    pub start_within: Option<Duration>,
    /// Jobs that must end before this one may start. Default: none.
    pub after: Vec<Dependency>,
    /// The trace that the job continues. Default: none.
    pub trace_parent: Option<TraceParent>,
    /// The job whose handler adds it. The store sets this for follow-ups. Default: none.
    pub enqueued_by: Option<Id>,
    /// Whether a handler has already been given `id`. If the job turns out not to be inserted, `id` then becomes an
    /// [alias](crate::Inspector::alias) of the job that holds its key. Default: `false`.
    pub is_id_known: bool,
}

impl NewJob {
    /// Creates a job that is due immediately and uses the limits of its type.
    pub fn new(job_type: JobType, payload: Payload) -> Self {
        Self {
            id: Id::generate(),
            job_type,
            payload,
            priority: 0,
            due: Due::In(Duration::ZERO),
            max_attempts: None,
            timeout: None,
            key: None,
            exclusive_schedule: None,
            group: None,
            on_duplicate: OnDuplicate::Keep,
            unique_for: None,
            tags: Tags::default(),
            start_within: None,
            after: Vec::new(),
            trace_parent: None,
            enqueued_by: None,
            is_id_known: false,
        }
    }

    /// Returns whether both jobs have the same type and the same unique key.
    pub fn shares_key_with(&self, other: &Self) -> bool {
        self.key.is_some() && self.key == other.key && self.job_type == other.job_type
    }

    /// Returns the deadline for starting the job's first attempt, given that the job is stored at `now` and due at
    /// `due`.
    pub fn start_by(&self, due: Timestamp, now: Timestamp) -> Option<Timestamp> {
        self.start_within.map(|within| expiry::deadline(due, now, within))
    }

    /// Returns until when the job holds its unique key even if it completes, given that it is stored at `now`.
    pub fn unique_until(&self, now: Timestamp) -> Option<Timestamp> {
        self.unique_for.map(|hold| now.after(hold).min(Timestamp::LATEST_DUE))
    }

    /// Returns the job's timeout in whole milliseconds, and at least 1.
    pub fn timeout_millis(&self) -> Option<i64> {
        self.timeout.map(|timeout| millis(timeout).max(1))
    }
}
