//! Jobs that a running guest enqueues: the checks they pass, and the limits of one attempt.

use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;

use crate::grants::Grants;
use crate::grants::secrets::Secrets;
use crate::output::denials::table_of;

/// The maximum number of follow-ups per attempt.
const MAX_JOBS: usize = 1_000;

/// The maximum total bytes of an attempt's follow-ups, counting their payloads, types, keys and options.
pub(crate) const MAX_BYTES: usize = 16 << 20;

/// The maximum length of one follow-up's options, in bytes. It is small because parsing the options can't be
/// interrupted.
const MAX_OPTIONS: usize = 128 << 10;

/// A job that a guest enqueues. It must be committed together with its [`Owner`], or not at all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FollowUp {
    /// The job's type, which the guest has been granted.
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

/// Why a follow-up is refused. The guest gets this error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FollowUpError {
    /// There is no such type, the payload isn't JSON, or an option is wrong.
    Invalid(String),
    /// The job's type isn't granted, the job contains a secret, or the attempt has reached a limit.
    Denied(String),
}

/// Accepts the follow-ups of one attempt.
#[async_trait]
pub trait FollowUps: Send + Sync {
    /// Accepts one job, whose type has been granted, and returns its id.
    ///
    /// # Errors
    ///
    /// Fails if the job is invalid; the guest may continue.
    async fn enqueue(&self, job: FollowUp, owner: Owner) -> Result<String, FollowUpError>;
}

/// Checks a guest's follow-ups against its grants and limits before passing them to [`FollowUps`].
pub(crate) struct FollowUpGate {
    job_type: String,
    granted: BTreeSet<String>,
    secrets: Secrets,
    accepted: Arc<dyn FollowUps>,
    jobs: usize,
    bytes: usize,
}

impl FollowUpGate {
    pub(crate) fn new(job_type: String, grants: &Grants, accepted: Arc<dyn FollowUps>) -> Self {
        let granted = grants.enqueue.clone();
        let secrets = grants.secrets.clone();
        Self { job_type, granted, secrets, accepted, jobs: 0, bytes: 0 }
    }

    /// The type of the guest's own job.
    pub(crate) fn job_type(&self) -> &str {
        &self.job_type
    }

    pub(crate) async fn enqueue(&mut self, job: FollowUp, owner: Owner) -> Result<String, FollowUpError> {
        if !self.granted.contains(&job.job_type) {
            return Err(FollowUpError::Denied(self.not_granted(job.job_type)));
        }

        let texts = || [&job.payload, &job.options].into_iter().chain(&job.unique_key);
        let bytes = job.job_type.len() + texts().map(String::len).sum::<usize>();
        if self.jobs == MAX_JOBS {
            return Err(FollowUpError::Denied(format!("one attempt may enqueue at most {MAX_JOBS} follow-up jobs")));
        }
        if self.bytes + bytes > MAX_BYTES {
            let limit = bytesize::ByteSize::b(MAX_BYTES as u64);
            return Err(FollowUpError::Denied(format!(
                "the follow-up jobs of one attempt are limited to {limit} in total"
            )));
        }
        if job.options.len() > MAX_OPTIONS {
            let limit = bytesize::ByteSize::b(MAX_OPTIONS as u64);
            return Err(FollowUpError::Invalid(format!("the options of a follow-up job are limited to {limit}")));
        }

        for text in texts() {
            let Some(name) = self.secrets.found_in_long(text).await else { continue };
            return Err(FollowUpError::Denied(format!(
                "the payload, key or options of the follow-up job contain the secret {name}, which must not be \
                 stored; grant the secret to `{}` as well",
                job.job_type
            )));
        }

        let id = self.accepted.enqueue(job, owner).await?;
        self.jobs += 1;
        self.bytes += bytes;
        Ok(id)
    }

    /// Returns the error message for the ungranted type `wanted`, including the setting that would allow it.
    fn not_granted(&self, wanted: String) -> String {
        let (wanted, _) = self.secrets.redact_truncated(wanted, 64);
        let all: Vec<_> = self.granted.iter().chain([&wanted]).map(|name| format!("{name:?}")).collect();
        let job_type = &self.job_type;
        let list = all.join(", ");
        let table = table_of(&self.job_type);
        format!("`{job_type}` may not enqueue `{wanted}`: it needs `enqueue = [{list}]` under `{table}` in jobq.toml")
    }
}
