//! Waits: steps whose value is a signal, or the results of other jobs.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Serialize, Serializer};
use serde_json::value::RawValue;

use crate::{Id, JobLink, JobType, SignalRecord, Status, StepBegin, Timestamp};

/// A running job's request to wait.
#[derive(Clone, Debug)]
pub struct StepWait {
    /// The step that stores the outcome.
    pub step: StepBegin,
    /// What to wait for.
    pub condition: WaitCondition,
    /// The maximum size of the step's value, in bytes.
    pub max_size: usize,
}

/// What a job waits for.
#[derive(Clone, Debug)]
pub enum WaitCondition {
    /// The signal that has the step's name.
    Signal {
        /// How long to wait, measured from the job's first request for this wait. `None` waits indefinitely.
        timeout: Option<Duration>,
    },
    /// The end of other jobs.
    Jobs {
        /// The jobs, in the order in which to return them. May contain repeats.
        ids: Vec<Id>,
        /// The types of the job's dependencies whose results it may read.
        readable: BTreeSet<JobType>,
    },
}

/// The response to a [`StepWait`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WaitReply {
    /// The wait is over, and its step has this value. See [`WaitOutcome`].
    Done(Vec<u8>),
    /// The caller must [snooze](crate::Executor::snooze) the job for this long. The job then runs again as soon as the
    /// wait is over, which may be earlier or later.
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
}

impl WaitOutcome {
    /// Encodes the outcome as the value of its step: `{"signal": VALUE}`, `"timed_out"` or `{"jobs": [JOB, …]}`.
    pub fn to_value(&self) -> Vec<u8> {
        // Serializing strings and raw JSON can't fail.
        serde_json::to_vec(self).unwrap_or_default()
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

/// What a job is waiting for, and the signals that it has received.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Waits {
    /// The wait that suspended the job, unless that wait is over.
    pub current: Option<Wait>,
    /// The job's signals, oldest first.
    pub signals: Vec<SignalRecord>,
}

/// A wait that isn't over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// The name of the wait's step.
    pub name: String,
    /// When the wait began.
    pub since: Timestamp,
    /// What the wait is waiting for.
    pub target: WaitTarget,
}

/// What a [`Wait`] is waiting for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WaitTarget {
    /// The signal that has the wait's name.
    Signal {
        /// When the wait times out, if ever.
        deadline: Option<Timestamp>,
    },
    /// Other jobs.
    Jobs {
        /// The number of awaited jobs.
        total: usize,
        /// The number of awaited jobs that haven't finished.
        unfinished: usize,
        /// The oldest unfinished jobs, up to [`Relatives::LISTED`](crate::Relatives::LISTED).
        listed: Vec<JobLink>,
    },
}

impl WaitTarget {
    /// Returns the target of a wait for the signal `name`, or `None` if it has been `received` or has timed out.
    pub fn signal(name: &str, deadline: Option<Timestamp>, received: &[SignalRecord], now: Timestamp) -> Option<Self> {
        let has_arrived = received.iter().any(|signal| signal.name == name);
        let has_timed_out = deadline.is_some_and(|deadline| deadline <= now);
        if has_arrived || has_timed_out {
            return None;
        }
        Some(Self::Signal { deadline })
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
