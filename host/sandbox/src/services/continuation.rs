//! Decides when a workflow stops beginning steps, so that it continues in a new attempt before a limit or a shutdown
//! interrupts one.

use std::time::Duration;

/// Why a job continues in a new attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Continuation {
    /// The daemon or the worker is shutting down.
    #[error("the process that runs it is stopping")]
    Shutdown,
    /// The attempt has used half of what its replay left of the limit that is described here.
    #[error("this one has used half of {0}")]
    Limit(&'static str),
    /// The attempt has reached a step that runs only once, in an instance that other jobs have used.
    #[error("a step that runs only once needs a fresh instance")]
    WarmInstance,
}

impl Continuation {
    /// Returns the line for the job's log.
    pub fn note(self) -> String {
        format!("the job continues in a new attempt, because {self}")
    }
}

/// The share that an attempt has used of each limit that accumulates, from 0 to 1.
#[derive(Clone, Copy, Debug, Default)]
pub struct Spent {
    pub(crate) time: f64,
    pub(crate) fuel: f64,
    pub(crate) requests: f64,
    pub(crate) connections: f64,
    pub(crate) transfer: f64,
    pub(crate) writes: f64,
    pub(crate) follow_ups: f64,
}

impl Spent {
    /// Returns the usage of an attempt that is limited only by its `timeout`, of which it has `used` so much.
    pub fn of_time(used: Duration, timeout: Duration) -> Self {
        Self { time: used.div_duration_f64(timeout), ..Self::default() }
    }

    /// Returns the first limit of which half has been used, not counting what the attempt had used when it had
    /// `replayed` its history. Without that allowance, a long replay would leave room for only one step per attempt.
    pub fn half_used(self, replayed: Self) -> Option<Continuation> {
        for ((limit, now), (_, before)) in self.by_limit().into_iter().zip(replayed.by_limit()) {
            if now > before && now - before >= (1.0 - before) / 2.0 {
                return Some(Continuation::Limit(limit));
            }
        }
        None
    }

    const fn by_limit(self) -> [(&'static str, f64); 7] {
        let Self { time, fuel, requests, connections, transfer, writes, follow_ups } = self;
        [
            ("its `timeout`", time),
            ("its `fuel`", fuel),
            ("its HTTP requests", requests),
            ("its TCP connections", connections),
            ("its `max_transfer`", transfer),
            ("its `max_write`", writes),
            ("its follow-up jobs", follow_ups),
        ]
    }
}

/// Returns `used` as a share of `limit`.
pub(crate) fn share(used: u64, limit: u64) -> f64 {
    used as f64 / limit.max(1) as f64
}

/// The state of an attempt at the moment when it would begin a step.
#[derive(Clone, Copy, Debug)]
pub struct Standing {
    /// What it has used of its limits.
    pub spent: Spent,
    /// Whether other jobs have used its instance.
    pub is_warm: bool,
    /// Whether a new attempt would lose something that this one has written to a file.
    pub would_lose_files: bool,
}

/// Decides whether one attempt may begin another step.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// What the attempt had used when it began its first step.
    replayed: Option<Spent>,
    /// Whether the limits have been checked since a step or a wait last ended. One check serves all the steps that an
    /// outcome has made ready, because they may depend on each other.
    is_checked: bool,
    continuation: Option<Continuation>,
}

impl Pace {
    /// Notes that a try or a wait has ended.
    pub(super) const fn note_end(&mut self) {
        self.is_checked = false;
    }

    /// Returns why a step must be left to the next attempt. Once there is a reason, it applies to every later step.
    pub(super) fn check(&mut self, standing: Standing, is_once: bool, is_stopping: bool) -> Option<Continuation> {
        let replayed = *self.replayed.get_or_insert(standing.spent);
        // A limit may still be far enough away for the job to complete, whereas the loss would be certain. But a step that
        // runs only once must not be interrupted.
        let goes_on = standing.would_lose_files && !is_once;
        if self.continuation.is_none() && !self.is_checked && !goes_on {
            self.is_checked = true;
            self.continuation =
                if is_stopping { Some(Continuation::Shutdown) } else { standing.spent.half_used(replayed) };
        }
        if is_once && standing.is_warm && !standing.would_lose_files {
            self.continuation.get_or_insert(Continuation::WarmInstance);
        }
        self.continuation
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: u64) -> Standing {
        let spent = Spent::of_time(Duration::from_secs(second), Duration::from_secs(30));
        Standing { spent, is_warm: false, would_lose_files: false }
    }

    #[test]
    fn the_replay_does_not_count() {
        let mut pace = Pace::default();
        for (second, is_over) in [(20, false), (24, false), (26, true)] {
            assert_eq!(pace.check(at(second), false, false).is_some(), is_over, "{second}");
            pace.note_end();
        }
    }

    #[test]
    fn steps_that_become_ready_together_begin_together() {
        let mut pace = Pace::default();
        assert_eq!(pace.check(at(0), false, false), None);
        assert_eq!(pace.check(at(20), false, true), None);
        pace.note_end();
        assert_eq!(pace.check(at(20), false, true), Some(Continuation::Shutdown));
        assert_eq!(pace.check(at(20), false, false), Some(Continuation::Shutdown));
    }
}
