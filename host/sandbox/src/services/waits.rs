//! Decodes the values that waits and sleeps store in their steps.

use serde::Deserialize;
use serde_json::value::RawValue;

use super::continuation::Continuation;
use super::steps::{StepError, Wait, WaitFor, WaitMode, Waited};

/// How an awaited job ended.
#[derive(Clone, Debug, Deserialize)]
pub struct AwaitedJob {
    /// The job's id.
    pub id: String,
    /// The job's final status.
    pub status: FinalStatus,
    /// The job's result, if it completed with one other than `null`. A result that isn't JSON is encoded as a JSON
    /// string.
    pub result: Option<Box<RawValue>>,
    /// Why the job is dead or cancelled, if that is known.
    pub error: Option<String>,
}

/// The status of a finished job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FinalStatus {
    /// The job succeeded.
    Completed,
    /// The job failed permanently.
    Dead,
    /// The job was cancelled.
    Cancelled,
}

/// How a wait ended.
#[derive(Clone, Debug)]
pub enum WaitOutcome {
    /// The sleep or the backoff is over.
    Elapsed,
    /// The signal has arrived. Contains its value as JSON text.
    Signal(String),
    /// No signal arrived before the timeout.
    TimedOut,
    /// The jobs have finished. They are in the order of their ids in the request.
    Jobs(Vec<AwaitedJob>),
}

impl WaitOutcome {
    /// Reads the value that a wait has stored. Returns `None` for any other value.
    pub fn parse(value: &[u8]) -> Option<Self> {
        if serde_json::from_slice::<u64>(value).is_ok() {
            return Some(Self::Elapsed);
        }
        Some(match serde_json::from_slice(value).ok()? {
            Stored::Signal(value) => Self::Signal(value.get().to_owned()),
            Stored::TimedOut => Self::TimedOut,
            Stored::Jobs(jobs) => Self::Jobs(jobs),
        })
    }
}

/// The wait that was over first.
#[derive(Clone, Debug)]
pub struct FirstWait {
    /// Its position among the waits.
    pub index: usize,
    /// How it ended.
    pub outcome: WaitOutcome,
}

/// The value of a step that waits for a signal or for jobs.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Stored {
    Signal(Box<RawValue>),
    TimedOut,
    Jobs(Vec<AwaitedJob>),
}

impl Waited {
    /// Decodes the reply to `waits`. If the handler polls, the delay is when it should ask again.
    ///
    /// # Errors
    ///
    /// Returns [`StepError::Diverged`] if the value belongs to another kind of step, or to a wait for other ids.
    pub fn decode(self, waits: &[Wait], mode: WaitMode) -> Result<Waited<FirstWait>, StepError> {
        match (self, mode) {
            (Self::Done((index, value)), _) => {
                Ok(Waited::Done(FirstWait { index, outcome: decode(&waits[index], &value)? }))
            }
            (Self::Suspend(delay), WaitMode::Suspend) => Ok(Waited::Suspend(delay)),
            (Self::Suspend(delay), WaitMode::Poll) => Ok(Waited::Suspend(delay.min(WaitMode::POLL_INTERVAL))),
        }
    }
}

/// The waits of a request, apart from the backoffs of the steps that are left to the next attempt.
#[derive(Debug)]
pub struct OtherWaits {
    /// The waits to pass to the store.
    pub waits: Vec<Wait>,
    /// The position of each in the request.
    positions: Vec<usize>,
}

impl OtherWaits {
    /// Selects the waits that aren't held back. `held_back` returns why a wait is.
    ///
    /// # Errors
    ///
    /// Returns [`StepError::Continue`] if one is held back and the handler has nothing else to do.
    pub fn select(
        waits: &[Wait],
        mode: WaitMode,
        held_back: impl Fn(&Wait) -> Option<Continuation>,
    ) -> Result<Self, StepError> {
        let mut others = Self { waits: Vec::new(), positions: Vec::new() };
        for (position, wait) in waits.iter().enumerate() {
            match held_back(wait) {
                Some(reason) if mode == WaitMode::Suspend => return Err(StepError::Continue(reason)),
                Some(_) => {}
                None => {
                    others.waits.push(wait.clone());
                    others.positions.push(position);
                }
            }
        }
        Ok(others)
    }

    /// Converts the store's reply to these waits into the reply to the whole request.
    pub fn reply(&self, waited: Waited) -> Waited {
        match waited {
            Waited::Done((index, value)) => Waited::Done((self.positions[index], value)),
            Waited::Suspend(delay) => Waited::Suspend(delay),
        }
    }
}

fn decode(Wait { name, condition }: &Wait, value: &[u8]) -> Result<WaitOutcome, StepError> {
    let expected = match (condition, WaitOutcome::parse(value)) {
        (WaitFor::Sleep(_) | WaitFor::Backoff, Some(outcome @ WaitOutcome::Elapsed))
        | (WaitFor::Signal { .. }, Some(outcome @ (WaitOutcome::Signal(_) | WaitOutcome::TimedOut))) => {
            return Ok(outcome);
        }
        (WaitFor::Jobs(ids), Some(WaitOutcome::Jobs(jobs))) if jobs.iter().map(|job| &job.id).eq(ids) => {
            return Ok(WaitOutcome::Jobs(jobs));
        }
        (WaitFor::Sleep(_), _) => "a sleep",
        (WaitFor::Backoff, _) => "a backoff",
        (WaitFor::Signal { .. }, _) => "a wait for a signal",
        (WaitFor::Jobs(_), _) => "a wait for the same jobs in the same order",
    };
    Err(StepError::Diverged(format!("`{name}` wasn't {expected}")))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    const SIGNAL: WaitFor = WaitFor::Signal { timeout: None };

    fn outcome(condition: WaitFor, value: &str) -> Result<WaitOutcome, StepError> {
        decode(&Wait { name: "wait".to_owned(), condition }, value.as_bytes())
    }

    #[test]
    fn a_null_signal_differs_from_a_timeout() {
        assert_matches!(outcome(SIGNAL, r#"{"signal":null}"#), Ok(WaitOutcome::Signal(value)) if value == "null");
        assert_matches!(outcome(SIGNAL, r#""timed_out""#), Ok(WaitOutcome::TimedOut));
    }

    #[test]
    fn the_value_of_a_different_step_is_refused() {
        let jobs = r#"{"jobs":[{"id":"a","status":"dead","result":null,"error":"boom"}]}"#;
        assert!(outcome(WaitFor::Jobs(vec!["a".to_owned()]), jobs).is_ok());
        assert!(outcome(WaitFor::Jobs(vec!["b".to_owned()]), jobs).is_err());
        assert!(outcome(WaitFor::Jobs(Vec::new()), jobs).is_err());
        assert!(outcome(SIGNAL, jobs).is_err());
        assert!(outcome(SIGNAL, "1798355382000").is_err());
        assert!(outcome(WaitFor::Sleep(std::time::Duration::ZERO), jobs).is_err());
    }
}
