//! A job to enqueue, with its options.

use std::time::Duration;

use super::value::timestamp::millis;
use crate::policy::expiry;
use crate::{Group, Id, JobType, Key, Payload, Tags, Timestamp, TraceParent};

/// The priority of a job: higher is claimed first.
pub type Priority = i16;

/// When a new job may run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Due {
    /// This long after it is stored; zero is at once.
    In(Duration),
    /// Not before this instant.
    At(Timestamp),
}

impl Due {
    /// The due time of a job that is stored at `now`.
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
    /// Whether any end of the parent lets the job start. Otherwise the parent must complete; if it is dead, cancelled or
    /// deleted, the waiting job is cancelled.
    pub any_end: bool,
}

/// What a new job does if another job holds its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnHeldKey {
    /// It is not added.
    Keep,
    /// If the holder has never started, the new job overwrites it and keeps its id. Otherwise the new job takes over the key
    /// under its own id, and waits until the holder has finished.
    ///
    /// A holder that is waiting for a retry and has begun no step is cancelled instead, and the jobs that wait for it wait
    /// for the new one.
    Replace {
        /// The job is due at the latest this long after it was first enqueued. Without a limit, a job that is replaced again
        /// and again never runs.
        max_wait: Option<Duration>,
    },
}

/// A job to be enqueued.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewJob {
    /// Its public id.
    pub id: Id,
    /// Which handler runs it.
    pub job_type: JobType,
    /// The input of its handler.
    pub payload: Payload,
    /// Higher is claimed first.
    pub priority: Priority,
    /// When it may run.
    pub due: Due,
    /// Attempts before it is dead; `None`: the limit of its type at the time it fails. At least 1.
    pub max_attempts: Option<u32>,
    /// Time limit of one attempt; `None`: the limit of its type.
    pub timeout: Option<Duration>,
    /// At most one unfinished job of each type holds a key. Jobs of different types never conflict.
    pub key: Option<Key>,
    /// The name of the schedule that enqueues it, if that schedule's jobs must not overlap. The job isn't added while another
    /// one of the schedule is unfinished. Never set this from untrusted input. Default: none.
    pub exclusive_schedule: Option<String>,
    /// The group whose limits it shares, and which takes turns with others. Default: none.
    pub group: Option<Group>,
    /// What happens if another job holds the key. Default: nothing is added.
    pub on_held_key: OnHeldKey,
    /// It holds its key for this long, even if it completes before. `None`: until it ends.
    pub unique_for: Option<Duration>,
    /// Names with values, by which it can be found.
    pub tags: Tags,
    /// Its first attempt must start within this time after it is due and its parents have finished. Otherwise it is cancelled with the error `expired`.
    /// `None`: the rule of its type.
    pub start_within: Option<Duration>,
    /// Jobs that must end before this one may start. Default: none.
    pub after: Vec<Dependency>,
    /// The trace that it continues. Default: none.
    pub trace_parent: Option<TraceParent>,
    /// The job whose handler adds it. The store sets this for follow-ups. Default: none.
    pub enqueued_by: Option<Id>,
}

impl NewJob {
    /// A job that is due at once, with the limits of its type.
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
            on_held_key: OnHeldKey::Keep,
            unique_for: None,
            tags: Tags::default(),
            start_within: None,
            after: Vec::new(),
            trace_parent: None,
            enqueued_by: None,
        }
    }

    /// Whether both jobs have the same type and the same unique key.
    pub fn shares_key_with(&self, other: &Self) -> bool {
        self.key.is_some() && self.key == other.key && self.job_type == other.job_type
    }

    /// By when its first attempt must start, if it is stored at `now` and due at `due`.
    pub fn start_by(&self, due: Timestamp, now: Timestamp) -> Option<Timestamp> {
        self.start_within.map(|within| expiry::deadline(due, now, within))
    }

    /// Until when it holds its key, if it is stored at `now` and completes before.
    pub fn unique_until(&self, now: Timestamp) -> Option<Timestamp> {
        self.unique_for.map(|hold| now.after(hold).min(Timestamp::LATEST_DUE))
    }

    /// Its own timeout in whole milliseconds, at least one.
    pub fn timeout_millis(&self) -> Option<i64> {
        self.timeout.map(|timeout| millis(timeout).max(1))
    }
}
