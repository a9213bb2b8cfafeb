//! The error type of native handlers.

use std::time::Duration;

use jobq_sandbox::GuestOutcome;

/// Why a handler didn't complete its job. The `?` operator converts any error into [`Retry`](Self::Retry).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JobError {
    /// The attempt failed. The job is retried after its type's backoff.
    Retry(String),
    /// The attempt failed. The job is retried after this delay.
    RetryAfter(Duration, String),
    /// The job failed permanently, and is dead immediately.
    Fatal(String),
    /// The job runs again after this delay. The attempt doesn't count as a failure or towards the limit.
    Snooze(Duration),
}

impl From<JobError> for GuestOutcome {
    fn from(error: JobError) -> Self {
        match error {
            JobError::Retry(message) => Self::Failed { message, after: None },
            JobError::RetryAfter(delay, message) => Self::Failed { message, after: Some(delay) },
            JobError::Fatal(message) => Self::Fatal(message),
            JobError::Snooze(delay) => Self::Snoozed(delay),
        }
    }
}

impl<E: std::error::Error> From<E> for JobError {
    fn from(error: E) -> Self {
        let mut message = error.to_string();
        let mut source = error.source();
        while let Some(cause) = source {
            message = format!("{message}: {cause}");
            source = cause.source();
        }
        Self::Retry(message)
    }
}
