//! Decodes the values that waits and sleeps store in their steps.

use serde::Deserialize;
use serde_json::value::RawValue;

use super::steps::{StepError, Waited};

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

/// How a wait ended. It is stored as JSON in the step that has the wait's name.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Outcome {
    Signal(Box<RawValue>),
    TimedOut,
    Jobs(Vec<AwaitedJob>),
}

impl Waited {
    /// Decodes a wait for a signal. The outcome is the signal's value as JSON text, or `None` if the wait timed out.
    ///
    /// # Errors
    ///
    /// Returns [`StepError::Invalid`] if the value belongs to another kind of step.
    pub fn into_signal(self) -> Result<Waited<Option<String>>, StepError> {
        self.decode("a wait for a signal", |outcome| match outcome {
            Outcome::Signal(value) => Some(Some(value.get().to_owned())),
            Outcome::TimedOut => Some(None),
            Outcome::Jobs(_) => None,
        })
    }

    /// Decodes a wait for the jobs `ids`.
    ///
    /// # Errors
    ///
    /// Returns [`StepError::Invalid`] if the value belongs to another kind of step, or to a wait for other ids.
    pub fn into_jobs(self, ids: &[String]) -> Result<Waited<Vec<AwaitedJob>>, StepError> {
        self.decode("a wait for the same jobs in the same order", |outcome| match outcome {
            Outcome::Jobs(jobs) if jobs.iter().map(|job| &job.id).eq(ids) => Some(jobs),
            _ => None,
        })
    }

    fn decode<T>(self, expected: &str, select: impl FnOnce(Outcome) -> Option<T>) -> Result<Waited<T>, StepError> {
        let value = match self {
            Self::Done(value) => value,
            Self::Suspend(delay) => return Ok(Waited::Suspend(delay)),
        };
        let Some(outcome) = serde_json::from_slice(&value).ok().and_then(select) else {
            let message = format!("an earlier attempt used this name for a step that isn't {expected}");
            return Err(StepError::Invalid(message));
        };
        Ok(Waited::Done(outcome))
    }
}

/// Decodes the value of a sleep: its wake-up time, in milliseconds since the Unix epoch.
///
/// # Errors
///
/// Returns [`StepError::Invalid`] if the value belongs to another kind of step.
pub fn wake_up_time(value: &[u8]) -> Result<u64, StepError> {
    serde_json::from_slice(value)
        .map_err(|_| StepError::Invalid("an earlier attempt used this name for a step that isn't a sleep".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn done(value: &str) -> Waited {
        Waited::Done(value.into())
    }

    #[test]
    fn a_null_signal_differs_from_a_timeout() {
        assert_eq!(done(r#"{"signal":null}"#).into_signal(), Ok(Waited::Done(Some("null".to_owned()))));
        assert_eq!(done(r#""timed_out""#).into_signal(), Ok(Waited::Done(None)));
    }

    #[test]
    fn the_value_of_a_different_step_is_refused() {
        let jobs = r#"{"jobs":[{"id":"a","status":"dead","result":null,"error":"boom"}]}"#;
        assert!(done(jobs).into_jobs(&["a".to_owned()]).is_ok());
        assert!(done(jobs).into_jobs(&["b".to_owned()]).is_err());
        assert!(done(jobs).into_jobs(&[]).is_err());
        assert!(done(jobs).into_signal().is_err());
        assert!(done("1798355382000").into_signal().is_err());
    }
}
