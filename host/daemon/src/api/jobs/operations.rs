//! The states to which a retry, a cancellation and a deletion apply, and the words for each.

use jobq_queue::Status;

use super::counts::{Batch, CancelledJobs, ChangedJobs, DeletedJobs, RetriedJobs};

/// The wording for a kind of change, and the states that it applies to.
#[derive(Debug)]
pub struct OperationWords {
    /// The name of the command, such as `retry`.
    pub name: &'static str,
    /// The past participle of `name`, such as `retried`.
    pub done: &'static str,
    /// The job's state after the change.
    pub now: &'static str,
    /// The states in which a job can be changed.
    pub from: &'static [Status],
    /// The states to select if the user's filter doesn't name any.
    pub default: &'static [Status],
    /// The other states in which the user may expect such a filter to change jobs. Those that match are counted.
    pub others: &'static [Status],
    /// Converts the totals of a bulk change to their JSON form.
    pub counts: fn(Batch) -> ChangedJobs,
}

/// The wording of messages about retries.
pub const RETRY: OperationWords = OperationWords {
    name: "retry",
    done: "retried",
    now: "pending",
    from: &[Status::Failed, Status::Dead, Status::Cancelled],
    default: &[Status::Dead],
    others: &[Status::Failed, Status::Cancelled],
    counts: |Batch { changed: retried, key_taken, no_step, parent_failed, gone, left, .. }| {
        ChangedJobs::Retried(RetriedJobs { retried, key_taken, no_step, parent_failed, changed_meanwhile: gone, left })
    },
};

const UNFINISHED: &[Status] = &[Status::Pending, Status::Running, Status::Failed];

/// The wording of messages about cancellations.
pub const CANCEL: OperationWords = OperationWords {
    name: "cancel",
    done: "cancelled",
    now: "cancelled",
    from: UNFINISHED,
    default: UNFINISHED,
    others: &[],
    counts: |sum| {
        ChangedJobs::Cancelled(CancelledJobs { cancelled: sum.changed, changed_meanwhile: sum.gone, left: sum.left })
    },
};

/// The wording of messages about deletions.
pub const DELETE: OperationWords = OperationWords {
    name: "delete",
    done: "deleted",
    now: "deleted",
    from: &[Status::Pending, Status::Failed, Status::Completed, Status::Dead, Status::Cancelled],
    default: &[Status::Completed, Status::Dead, Status::Cancelled],
    others: UNFINISHED,
    counts: |Batch { changed, gone, kept, obstacles, left, .. }| {
        ChangedJobs::Deleted(DeletedJobs { deleted: changed, changed_meanwhile: gone, kept, obstacles, left })
    },
};

/// Formats states as a list, such as `failed, dead or cancelled`.
pub fn words(states: &[Status]) -> String {
    let words: Vec<&str> = states.iter().map(|status| status.as_str()).collect();
    match words.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} or {last}", rest.join(", ")),
        _ => words.concat(),
    }
}
