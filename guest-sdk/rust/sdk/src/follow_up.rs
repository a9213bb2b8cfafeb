//! Follow-up jobs, enqueued when their step finishes or this attempt completes.

use std::fmt;

use crate::job_options::JobOptions;
use crate::json::ToJson;

/// A job that was passed to [`Context::enqueue`](crate::Context::enqueue).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FollowUp {
    /// The name of the job type.
    pub job_type: String,
    /// The payload, as JSON text.
    pub payload: String,
    /// The options that were passed to `enqueue`.
    pub options: JobOptions,
}

impl FollowUp {
    pub(crate) fn new(job_type: &str, payload: &impl ToJson, options: JobOptions) -> Result<FollowUp, EnqueueError> {
        if options.delay.is_some() && options.at.is_some() {
            return Err(EnqueueError::Invalid("the options `in` and `at` cannot be used together".into()));
        }
        let json = payload
            .to_json()
            .map_err(|error| EnqueueError::Invalid(format!("failed to serialize its payload as JSON: {error}")))?;
        let payload = if json.is_empty() { "null".into() } else { json };
        Ok(FollowUp { job_type: job_type.into(), payload, options })
    }
}

/// Why a follow-up job wasn't accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EnqueueError {
    /// The job type doesn't exist, the payload isn't JSON, or an option is invalid.
    Invalid(String),
    /// jobq.toml doesn't allow this job type to enqueue that one, or the job exceeds a limit in its `follow_ups`
    /// setting.
    Denied(String),
}

impl fmt::Display for EnqueueError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (EnqueueError::Invalid(why) | EnqueueError::Denied(why)) = self;
        write!(f, "failed to enqueue a follow-up job: {why}")
    }
}

impl std::error::Error for EnqueueError {}
