//! What `replace` does to the unfinished job that holds a key.

use std::time::Duration;

use crate::{Id, NewJob, OnDuplicate, Status, Timestamp};

/// How a new job replaces the job that holds its key (the holder).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replacement {
    /// The holder gets the new payload and options, and keeps its id.
    Overwrite,
    /// The holder is cancelled. The new job inherits its parents and its children.
    Supersede,
    /// The holder continues. The new job becomes its [successor](super::key), and takes the key when the holder has
    /// finished.
    Succeed,
}

impl Replacement {
    /// Chooses how to replace a holder with the given status. Handlers use a job's id as an idempotency key, so a job's
    /// payload never changes once it has started. A holder with steps is partway through its work, and has to finish
    /// it.
    ///
    /// If the holder already has a successor, that job is the one to replace. It hasn't started, so it is overwritten.
    pub const fn of(holder: Status, has_started: bool, has_steps: bool) -> Self {
        match holder {
            Status::Pending if !has_started => Self::Overwrite,
            Status::Failed if !has_steps => Self::Supersede,
            _ => Self::Succeed,
        }
    }
}

/// Returns the holder's due time after `job` overwrites it: at most `max_wait` after the holder was first enqueued.
pub fn due(job: &NewJob, created_at: Timestamp, max_wait: Option<Duration>, now: Timestamp) -> Timestamp {
    let latest = match max_wait {
        Some(max_wait) => created_at.after(max_wait),
        None => Timestamp::LATEST_DUE,
    };
    job.due.instant(now).min(latest)
}

/// Returns `creator`, the job that enqueued the holder, if the holder stops being its child when `job` overwrites it.
///
/// A handler may read a child's result, and cancel the child, because it chose the payload. It loses those rights when
/// another caller replaces the payload. That caller doesn't gain them, because the child keeps its original parents and
/// signals.
pub fn former_creator<'a>(creator: Option<&'a Id>, job: &NewJob) -> Option<&'a Id> {
    if creator == job.enqueued_by.as_ref() { None } else { creator }
}

/// Makes a step's follow-up job replace the running job, instead of being its duplicate, if both have the same type and
/// unique key. Only the first such follow-up is changed.
///
/// A follow-up that is enqueued on completion needs no such help, because the key is free by then. During a step, the
/// running job still holds the key.
pub fn succeed_running(follow_ups: &mut [NewJob], job_type: &str, key: &str) {
    let has_key = |job: &&mut NewJob| {
        job.job_type.as_str() == job_type && job.key.as_ref().is_some_and(|own| own.as_str() == key)
    };
    if let Some(job) = follow_ups.iter_mut().find(has_key)
        && job.on_duplicate == OnDuplicate::Keep
    {
        job.on_duplicate = OnDuplicate::Replace { max_wait: None };
    }
}

/// Returns the error message for a job that was cancelled because `holder` has taken its key.
pub fn superseded_error(holder: &Id) -> String {
    format!("superseded by job {holder}, which has the same unique key")
}

/// Returns the error message for a job that is rejected because one of its parents waits for the `holder` it would
/// replace.
pub fn cycle_refusal(holder: &Id) -> String {
    format!(
        "it would replace job {holder}, which one of its own parents waits for: the dependencies would form a cycle"
    )
}
