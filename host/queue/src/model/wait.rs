//! Waits: steps whose value is a wake-up time, a signal, or the results of other jobs.

use std::time::Duration;

use serde::{Serialize, Serializer};
use serde_json::value::RawValue;

use crate::{Digest, Id, JobLink, Lease, Relatives, SignalRecord, Status, Timestamp, TypeSet};

/// A running job's request for the first of its waits that is over.
#[derive(Clone, Debug)]
pub struct StepWait {
    /// The lease of the attempt.
    pub lease: Lease,
    /// Number of the attempt.
    pub attempt: u32,
    /// The digest of the plugin file that is running.
    pub digest: Option<Digest>,
    /// The waits, with distinct names. Of several that end at the same time, the first in the list is over first.
    pub waits: Vec<NamedWait>,
    /// The types of the job's dependencies whose results it may read.
    pub readable: TypeSet,
    /// The maximum size of the outcome, in bytes.
    pub max_size: usize,
    /// Whether the caller ends the attempt if none of the waits is over.
    pub suspends: bool,
}

/// One wait of a [`StepWait`].
#[derive(Clone, Debug)]
pub struct NamedWait {
    /// The name of the step that stores the outcome.
    pub name: String,
    /// The step's position among the job's steps. It is used only if no attempt has begun the step before.
    pub position: u32,
    /// What to wait for.
    pub condition: WaitCondition,
}

/// What a job waits for. Durations count from the job's first request for the wait.
#[derive(Clone, Debug)]
pub enum WaitCondition {
    /// The end of this duration.
    Sleep(Duration),
    /// The signal that has the step's name.
    Signal {
        /// How long to wait. `None` waits indefinitely.
        timeout: Option<Duration>,
    },
    /// The end of the jobs with these ids, in the order in which to return them. May contain repeats.
    Jobs(Vec<Id>),
    /// A wait for the next try of the step that has the same name. The end of this wait isn't stored.
    Backoff,
}

impl WaitCondition {
    /// Returns the kind of the condition.
    pub const fn kind(&self) -> WaitKind {
        match self {
            Self::Sleep(_) => WaitKind::Sleep,
            Self::Signal { .. } => WaitKind::Signal,
            Self::Jobs(_) => WaitKind::Jobs,
            Self::Backoff => WaitKind::Backoff,
        }
    }
}

/// The kind of a [`WaitCondition`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitKind {
    /// A sleep.
    Sleep,
    /// A wait for a signal.
    Signal,
    /// A wait for other jobs.
    Jobs,
    /// The time between two tries of a step.
    Backoff,
}

impl WaitKind {
    /// All variants.
    pub const ALL: [Self; 4] = [Self::Sleep, Self::Signal, Self::Jobs, Self::Backoff];

    /// Returns the word in the column `waits_for`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Sleep => "sleep",
            Self::Signal => "signal",
            Self::Jobs => "jobs",
            Self::Backoff => "backoff",
        }
    }

    pub(crate) fn parse(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == word)
    }
}

/// The response to a [`StepWait`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WaitReply {
    /// The wait at this index is over, and its step has this value. See [`WaitOutcome`].
    Done(usize, Vec<u8>),
    /// None of the waits is over. To suspend the job, [snooze](crate::Executor::snooze) it for this long. It then runs
    /// again as soon as a wait is over, which may be earlier or later.
    Suspend(Duration),
    /// The outcome exceeds [`StepWait::max_size`]. Nothing was written.
    TooLarge,
    /// A job can't be awaited, for this reason. Nothing was written.
    Refused(String),
    /// The lease is stale. Nothing was written.
    LeaseLost,
}

/// How a wait ended.
#[derive(Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum WaitOutcome {
    /// The signal arrived with this value.
    Signal(#[serde(serialize_with = "embed")] String),
    /// No signal arrived before the deadline.
    TimedOut,
    /// All awaited jobs have finished.
    Jobs(Vec<FinishedJob>),
    /// The sleep or the backoff ended at this time, in milliseconds since the Unix epoch.
    #[serde(untagged)]
    Elapsed(i64),
}

impl WaitOutcome {
    /// Encodes the outcome as the value of its step: `{"signal": VALUE}`, `"timed_out"`, `{"jobs": [JOB, …]}` or,
    /// for a sleep, a number.
    pub fn to_value(&self) -> Vec<u8> {
        // Serializing strings and raw JSON can't fail.
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Returns how many of the awaited jobs are dead or cancelled.
    pub fn failures(&self) -> u32 {
        let Self::Jobs(jobs) = self else { return 0 };
        jobs.iter().map(|job| u32::from(job.status != Status::Completed.as_str())).sum()
    }
}

/// How an awaited job ended.
#[derive(Clone, Debug, Serialize)]
pub struct FinishedJob {
    id: String,
    status: &'static str,
    #[serde(serialize_with = "embed")]
    result: String,
    error: Option<String>,
}

impl FinishedJob {
    /// Creates the outcome from a job's columns. A result that isn't JSON becomes a JSON string, and an empty one
    /// `null`.
    pub fn new(id: &Id, status: Status, result: Option<String>, error: Option<String>) -> Self {
        let result = match result {
            Some(text) if !text.is_empty() => text,
            _ => "null".to_owned(),
        };
        Self { id: id.to_string(), status: status.as_str(), result, error }
    }
}

/// Serializes valid JSON verbatim, so that its numbers keep all their digits. Any other text becomes a JSON string.
fn embed<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    match serde_json::from_str::<&RawValue>(text) {
        Ok(json) => json.serialize(serializer),
        Err(_) => text.serialize(serializer),
    }
}

/// What a job is waiting for or has waited for, and the signals that it has received.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Waits {
    /// The waits that suspended the job, in the order in which they began. Empty once any of them is over.
    pub current: Vec<Wait>,
    /// The jobs of each wait for jobs, whether or not it is over.
    pub awaited: Vec<AwaitedJobs>,
    /// The job's signals, oldest first.
    pub signals: Vec<SignalRecord>,
}

/// A wait that isn't over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// The name of the wait's step.
    pub name: String,
    /// What it waits for.
    pub kind: WaitKind,
    /// When the wait began.
    pub since: Timestamp,
    /// When a sleep or a backoff ends, or a wait for a signal times out.
    pub deadline: Option<Timestamp>,
}

impl Waits {
    /// Builds the result from `unfinished`, the waits that suspended the job's latest attempt.
    pub fn new(unfinished: Vec<Wait>, awaited: Vec<AwaitedJobs>, signals: Vec<SignalRecord>, now: Timestamp) -> Self {
        let mut waits = Self { current: Vec::new(), awaited, signals };
        if !unfinished.iter().any(|wait| waits.is_over(wait, now)) {
            waits.current = unfinished;
        }
        waits
    }

    /// Returns the jobs of the wait `name`, if it is a wait for jobs.
    pub fn jobs_of(&self, name: &str) -> Option<&AwaitedJobs> {
        self.awaited.iter().find(|jobs| jobs.name == name)
    }

    fn is_over(&self, wait: &Wait, now: Timestamp) -> bool {
        let is_due = wait.deadline.is_some_and(|deadline| deadline <= now);
        match wait.kind {
            WaitKind::Sleep | WaitKind::Backoff => is_due,
            WaitKind::Signal => is_due || self.signals.iter().any(|signal| signal.name == wait.name),
            WaitKind::Jobs => self.jobs_of(&wait.name).is_none_or(|jobs| jobs.unfinished() == 0),
        }
    }
}

/// The jobs of one wait, as they are now. Deleted jobs are left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AwaitedJobs {
    /// The name of the wait's step.
    pub name: String,
    /// How many jobs have each status, in the order of `listed`. No count is zero.
    pub counts: Vec<(Status, usize)>,
    /// Up to [`Relatives::LISTED`] jobs: first those that need attention, and last those that have completed.
    pub listed: Vec<AwaitedLink>,
}

/// One of [`AwaitedJobs`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AwaitedLink {
    /// The job.
    pub job: JobLink,
    /// The first [`AwaitedLink::MAX_ERROR`] characters of its error.
    pub error: Option<String>,
}

impl AwaitedLink {
    /// The maximum length of an error, in characters.
    pub const MAX_ERROR: usize = 200;
}

impl AwaitedJobs {
    const ORDER: [Status; 6] =
        [Status::Dead, Status::Cancelled, Status::Failed, Status::Running, Status::Pending, Status::Completed];

    /// Counts and sorts `jobs`.
    pub fn new(name: String, mut jobs: Vec<AwaitedLink>) -> Self {
        let rank = |link: &AwaitedLink| Self::ORDER.iter().position(|status| *status == link.job.status);
        jobs.sort_by(|one, other| rank(one).cmp(&rank(other)).then_with(|| one.job.id.cmp(&other.job.id)));
        let by_status = jobs.chunk_by(|one, other| one.job.status == other.job.status);
        let counts = by_status.map(|same| (same[0].job.status, same.len())).collect();
        jobs.truncate(Relatives::LISTED);
        Self { name, counts, listed: jobs }
    }

    /// Returns the number of jobs.
    pub fn total(&self) -> usize {
        self.counts.iter().map(|(_, count)| count).sum()
    }

    /// Returns the number of jobs that haven't finished.
    pub fn unfinished(&self) -> usize {
        self.counts.iter().filter(|(status, _)| !status.is_terminal()).map(|(_, count)| count).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_is_always_json_and_keeps_its_digits() {
        let cases = [
            (Some(" 12345678901234567890.0\n"), "12345678901234567890.0"),
            (Some("ok\n"), r#""ok\n""#),
            (Some(""), "null"),
        ];
        for (result, expected) in cases {
            let job = FinishedJob::new(&Id::stored("a"), Status::Completed, result.map(str::to_owned), None);
            let expected =
                format!(r#"{{"jobs":[{{"id":"a","status":"completed","result":{expected},"error":null}}]}}"#);
            assert_eq!(WaitOutcome::Jobs(vec![job]).to_value(), expected.as_bytes());
        }
    }
}
