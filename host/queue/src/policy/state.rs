//! The state machine of a job. Pure: no clock, no I/O.

use std::fmt;

/// The state of a job. The names are stable, because they are stored in the `status` column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Status {
    /// Waiting to become due and be claimed. Enqueueing, snoozing, requeueing and a manual retry all lead here.
    Pending,
    /// Leased by a worker. If that worker crashes, a daemon rescues the job.
    Running,
    /// Finished successfully, with a result. This state is final, and the job is deleted after its retention period.
    Completed,
    /// Waiting for its next attempt. Once its backoff is over, it is claimed like a pending job.
    Failed,
    /// Dead letter: its attempts are used up, its handler returned a fatal error, `dead_on` names the outcome, or it
    /// crashed the daemon. It stays dead until an operator retries it.
    Dead,
    /// Stopped before it could finish, for the reason in [`CancelledBy`]. It stays cancelled until it, or the parent
    /// that caused the cancellation, is retried manually.
    Cancelled,
}

impl Status {
    /// Every status, in the order the status line prints them.
    pub const ALL: [Self; 6] =
        [Self::Pending, Self::Running, Self::Completed, Self::Failed, Self::Dead, Self::Cancelled];

    /// Returns the name that is stored in the database.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Running => "running",
            Self::Completed => "completed",
            Self::Failed => "failed",
            Self::Dead => "dead",
            Self::Cancelled => "cancelled",
        }
    }

    /// Parses the name that is stored in the database.
    pub fn parse(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|status| status.as_str() == word)
    }

    /// Returns whether the job has finished. A job has a `completed_at` if and only if it is in such a state.
    pub const fn is_terminal(self) -> bool {
        matches!(self, Self::Completed | Self::Dead | Self::Cancelled)
    }

    /// Returns whether the job can receive signals. A dead job keeps them, because it may be retried.
    pub const fn accepts_signals(self) -> bool {
        !matches!(self, Self::Completed | Self::Cancelled)
    }

    /// Returns whether a job in this state is waiting for an attempt: it is pending or failed.
    pub const fn is_waiting(self) -> bool {
        matches!(self, Self::Pending | Self::Failed)
    }

    /// Returns the state after `event`; `None` if the transition is forbidden.
    pub const fn after(self, event: Event) -> Option<Self> {
        match (self, event) {
            (Self::Pending | Self::Failed, Event::Claim) => Some(Self::Running),
            (Self::Running, Event::Complete) => Some(Self::Completed),
            (Self::Running, Event::FailRetryably) => Some(Self::Failed),
            (Self::Running, Event::FailPermanently) | (Self::Pending, Event::Abort) => Some(Self::Dead),
            (Self::Running, Event::Snooze | Event::Requeue) => Some(Self::Pending),
            (Self::Pending | Self::Failed | Self::Running, Event::Cancel) => Some(Self::Cancelled),
            (Self::Failed | Self::Dead | Self::Cancelled, Event::Retry) => Some(Self::Pending),
            _ => None,
        }
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// Who or what cancelled a job. The names are stable, because they are stored in the `cancelled_by` column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CancelledBy {
    /// A request through the CLI, the HTTP API or the library.
    Operator,
    /// The cancellation of a job that had enqueued it or was waiting for it. Retrying that job revives it.
    Cascade,
    /// A parent that is dead, cancelled or deleted. Retrying that parent revives the job.
    Parent,
    /// The job's start deadline, which passed before its first attempt.
    Expiry,
    /// Another job that took its unique key.
    Replacement,
    /// The queue, because the job could never run or must not be revived. Its error says why.
    Queue,
}

impl CancelledBy {
    /// Returns whether retrying another job may revive the job. Cancelling it on request prevents that.
    pub const fn is_revivable(self) -> bool {
        matches!(self, Self::Cascade | Self::Parent)
    }

    /// Returns the name that is stored in the database.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Operator => "operator",
            Self::Cascade => "cascade",
            Self::Parent => "parent",
            Self::Expiry => "expiry",
            Self::Replacement => "replacement",
            Self::Queue => "queue",
        }
    }

    /// Parses the name that is stored in the database.
    pub fn parse(word: &str) -> Option<Self> {
        [Self::Operator, Self::Cascade, Self::Parent, Self::Expiry, Self::Replacement, Self::Queue]
            .into_iter()
            .find(|cause| cause.as_str() == word)
    }
}

/// What can happen to a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// A worker leases the job.
    Claim,
    /// The job's handler returned a result.
    Complete,
    /// An attempt failed or was lost, and there will be another.
    FailRetryably,
    /// An attempt failed, and there will be no other.
    FailPermanently,
    /// The job's handler asked to be called again later.
    Snooze,
    /// A worker returns the job to its place in the queue, because of a shutdown or to continue it in a new attempt.
    Requeue,
    /// An external worker finds that a handler has broken a rule, just after the worker has suspended its job.
    Abort,
    /// The job is cancelled on request.
    Cancel,
    /// The job is retried manually.
    Retry,
}

impl Event {
    /// Every event.
    pub const ALL: [Self; 9] = [
        Self::Claim,
        Self::Complete,
        Self::FailRetryably,
        Self::FailPermanently,
        Self::Snooze,
        Self::Requeue,
        Self::Abort,
        Self::Cancel,
        Self::Retry,
    ];
}

/// How an attempt ended. The names are stable, because they are stored in the attempts table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Outcome {
    /// The handler returned a result.
    Completed,
    /// The handler returned an error or an invalid result.
    Failed,
    /// The guest trapped: a panic, a stack overflow, an uncaught exception.
    Trapped,
    /// The attempt ran longer than its timeout.
    TimedOut,
    /// The attempt used up its fuel.
    OutOfFuel,
    /// The attempt exceeded its memory limit.
    OutOfMemory,
    /// The job was cancelled while the attempt ran.
    Cancelled,
    /// The worker died or stopped renewing its lease.
    Lost,
    /// The handler asked to be called again later.
    Snoozed,
    /// The daemon shut down or crashed, and the job was returned to the queue.
    Requeued,
    /// The workflow continues in a new attempt, before a limit or a shutdown can interrupt a step.
    Continued,
    /// The handler doesn't fit the history that another version has written. The attempt doesn't count.
    Stuck,
}

impl Outcome {
    /// Every outcome.
    pub const ALL: [Self; 12] = [
        Self::Completed,
        Self::Failed,
        Self::Trapped,
        Self::TimedOut,
        Self::OutOfFuel,
        Self::OutOfMemory,
        Self::Cancelled,
        Self::Lost,
        Self::Snoozed,
        Self::Requeued,
        Self::Continued,
        Self::Stuck,
    ];

    /// Returns the name that is stored in the database.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Completed => "completed",
            Self::Failed => "failed",
            Self::Trapped => "trapped",
            Self::TimedOut => "timed_out",
            Self::OutOfFuel => "out_of_fuel",
            Self::OutOfMemory => "out_of_memory",
            Self::Cancelled => "cancelled",
            Self::Lost => "lost",
            Self::Snoozed => "snoozed",
            Self::Requeued => "requeued",
            Self::Continued => "continued",
            Self::Stuck => "stuck",
        }
    }

    /// Parses the name that is stored in the database.
    pub fn parse(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|outcome| outcome.as_str() == word)
    }

    /// Returns whether the outcome is a failure, which uses up an attempt and may be listed in `dead_on`.
    pub const fn is_failure(self) -> bool {
        matches!(self, Self::Failed | Self::Trapped | Self::TimedOut | Self::OutOfFuel | Self::OutOfMemory | Self::Lost)
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_word_parses_back() {
        for status in Status::ALL {
            assert_eq!(Status::parse(status.as_str()), Some(status));
        }
        for outcome in Outcome::ALL {
            assert_eq!(Outcome::parse(outcome.as_str()), Some(outcome));
        }
    }

    #[test]
    fn only_a_retry_leaves_a_terminal_state_and_nothing_leaves_completed() {
        for status in Status::ALL.into_iter().filter(|s| s.is_terminal()) {
            for event in Event::ALL {
                let leaves = status.after(event).is_some();
                assert_eq!(leaves, event == Event::Retry && status != Status::Completed, "{status} {event:?}");
            }
        }
    }

    #[test]
    fn every_transition_by_a_worker_starts_from_running() {
        use Event::*;
        for status in Status::ALL {
            for event in [Complete, FailRetryably, FailPermanently, Snooze, Requeue] {
                assert_eq!(status.after(event).is_some(), status == Status::Running, "{status} {event:?}");
            }
        }
    }
}
