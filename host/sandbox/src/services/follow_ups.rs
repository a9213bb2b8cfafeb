//! Jobs that a running guest enqueues.
//!
//! The sandbox only bounds the memory that they take, and keeps secrets out of them. [`FollowUps`] decides which jobs
//! the guest may create.

use std::sync::Arc;

use async_trait::async_trait;

use super::continuation::share;
use crate::grants::Grants;
use crate::grants::secrets::Secrets;

/// The maximum total bytes of an attempt's follow-ups, counting their payloads, types, keys and options.
pub(crate) const MAX_BYTES: usize = 16 << 20;

/// The maximum length of one follow-up's options, in bytes. It is small because parsing the options can't be
/// interrupted.
const MAX_OPTIONS: usize = 128 << 10;

/// A job that a guest enqueues. It must be committed together with its [`Owner`], or not at all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FollowUp {
    /// The job's type, which hasn't been validated or compared with the guest's grant yet.
    pub job_type: String,
    /// The payload. It should be JSON text, but hasn't been validated yet.
    pub payload: String,
    /// The job's priority. `None` means the default of its type.
    pub priority: Option<i32>,
    /// How long after its commit the job is due, in milliseconds. `None` means at once.
    pub delay_ms: Option<u64>,
    /// The maximum number of attempts. `None` means the default of the job's type.
    pub max_attempts: Option<u32>,
    /// At most one unfinished job of its type may have this key.
    pub unique_key: Option<String>,
    /// Further options as a JSON object that hasn't been validated yet, or `{}` for none. The names and values are
    /// those of a line of `jobq enqueue --bulk`.
    pub options: String,
}

/// The event that commits a follow-up to the queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Owner {
    /// The completion of the attempt.
    Attempt,
    /// The end of the open step with this name.
    Step(String),
    /// The guest named no owner. The follow-up is committed when any step that is open now finishes, or else when the
    /// attempt completes.
    Innermost,
}

/// Why a follow-up is refused. The guest gets this error, except for [`TooMany`](Self::TooMany).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FollowUpError {
    /// There is no such type, the payload isn't JSON, or an option is wrong.
    Invalid(String),
    /// The job's type isn't granted, the job contains a secret, or a limit in the settings is reached.
    Denied(String),
    /// The attempt has enqueued as much as an attempt may. Another attempt would do the same, so the job is dead.
    TooMany(String),
}

/// Accepts the follow-ups of one attempt.
#[async_trait]
pub trait FollowUps: Send + Sync {
    /// Accepts one job and returns its id. The implementation must enforce [`Grants::enqueue`], and limit the number
    /// of jobs.
    ///
    /// # Errors
    ///
    /// Fails if the job is invalid or not allowed; the guest may continue.
    async fn enqueue(&self, job: FollowUp, owner: Owner) -> Result<String, FollowUpError>;

    /// Returns the share of its limits that the accepted jobs take, from 0 to 1. The default is 0.
    fn spent(&self) -> f64 {
        0.0
    }
}

/// Checks a guest's follow-ups for their size and for secrets before passing them to [`FollowUps`].
pub(crate) struct FollowUpGate {
    job_type: String,
    secrets: Secrets,
    /// `None` once the attempt has ended.
    accepted: Option<Arc<dyn FollowUps>>,
    bytes: usize,
}

impl FollowUpGate {
    pub(crate) fn new(job_type: String, grants: &Grants, accepted: Arc<dyn FollowUps>) -> Self {
        let secrets = grants.secrets.clone();
        Self { job_type, secrets, accepted: Some(accepted), bytes: 0 }
    }

    /// Drops the service, so that no further job is accepted.
    pub(crate) fn close(&mut self) {
        self.accepted = None;
    }

    /// The type of the guest's own job.
    pub(crate) fn job_type(&self) -> &str {
        &self.job_type
    }

    /// Returns the highest share of a limit that the follow-ups take.
    pub(crate) fn spent(&self) -> f64 {
        let of_jobs = self.accepted.as_ref().map_or(0.0, |accepted| accepted.spent());
        of_jobs.max(share(self.bytes as u64, MAX_BYTES as u64))
    }

    pub(crate) async fn enqueue(&mut self, job: FollowUp, owner: Owner) -> Result<String, FollowUpError> {
        let texts = || [&job.job_type, &job.payload, &job.options].into_iter().chain(&job.unique_key);
        let bytes: usize = texts().map(String::len).sum();
        if self.bytes + bytes > MAX_BYTES {
            let limit = bytesize::ByteSize::b(MAX_BYTES as u64);
            return Err(FollowUpError::TooMany(format!(
                "the follow-up jobs of one attempt are limited to {limit} in total"
            )));
        }
        if job.options.len() > MAX_OPTIONS {
            let limit = bytesize::ByteSize::b(MAX_OPTIONS as u64);
            return Err(FollowUpError::Invalid(format!("the options of a follow-up job are limited to {limit}")));
        }

        for text in texts() {
            let Some(name) = self.secrets.found_in_long(text).await else { continue };
            let (job_type, _) = self.secrets.redact_truncated(job.job_type.clone(), 64);
            return Err(FollowUpError::Denied(format!(
                "the type, payload, key or options of the follow-up job contain the secret {name}, which must not be \
                 stored; grant the secret to `{job_type}` as well"
            )));
        }

        let accepted =
            self.accepted.as_ref().ok_or_else(|| FollowUpError::Denied("the attempt has ended".to_owned()))?;
        let id = accepted.enqueue(job, owner).await?;
        self.bytes += bytes;
        Ok(id)
    }
}
