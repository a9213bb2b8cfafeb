//! Steps: results that a handler stores so that a later attempt of its job doesn't repeat the work.

use crate::{Digest, Lease, NewJob, Timestamp};

/// A step of a job, without its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StepRecord {
    /// The step's name, unique within the job.
    pub name: String,
    /// The number of attempts that began the step.
    pub begun: u32,
    /// The number of the latest attempt that began the step.
    pub attempt: u32,
    /// Fencing token of that attempt.
    pub lease: i64,
    /// When that attempt began the step.
    pub begun_at: Timestamp,
    /// When the step's value was stored; `None` if it isn't finished.
    pub finished_at: Option<Timestamp>,
    /// The digest of the plugin file that began the step.
    pub digest: Option<Digest>,
    /// The size of the step's value in bytes.
    pub size: Option<u64>,
    /// Whether the step waits for a signal or for other jobs.
    pub is_wait: bool,
}

impl StepRecord {
    /// Returns how many attempts began the step without finishing it. `running` is the fencing token of the current
    /// attempt, which may still finish it.
    pub fn interrupted(&self, running: Option<i64>) -> u32 {
        // Every attempt but the latest was interrupted, or the step wouldn't have been begun again.
        if self.finished_at.is_some() || running == Some(self.lease) {
            return self.begun.saturating_sub(1);
        }
        self.begun
    }
}

/// What earlier attempts have stored about a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredStep {
    /// The step's name.
    pub name: String,
    /// The position among the job's steps, in the order in which they were first begun.
    pub position: u32,
    /// The number of attempts that began the step.
    pub begun: u32,
    /// The digest of the plugin file that began the step.
    pub digest: Option<Digest>,
    /// The step's value, once it is finished.
    pub value: Option<Vec<u8>>,
}

/// A request to begin a step.
#[derive(Clone, Debug)]
pub struct StepBegin {
    /// The lease of the attempt.
    pub lease: Lease,
    /// Number of the attempt.
    pub attempt: u32,
    /// The digest of the plugin file that is running.
    pub digest: Option<Digest>,
    /// Name of the step.
    pub name: String,
    /// The step's position among the job's steps. It is used only if no attempt has begun the step before.
    pub position: u32,
}

/// A request to finish a step and store its value.
#[derive(Clone, Debug)]
pub struct StepFinish {
    /// The lease of the attempt.
    pub lease: Lease,
    /// Name of the step.
    pub name: String,
    /// The step's value, which later attempts get instead of running the step.
    pub value: Vec<u8>,
    /// Jobs to enqueue in the same transaction, unless the step was already finished. A follow-up with the running
    /// job's own type and unique key takes over that key, and waits until the running job has finished.
    pub follow_ups: Vec<NewJob>,
}

/// The result of beginning or finishing a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepWrite {
    /// The step was written, or an earlier attempt had already finished it.
    Done,
    /// The lease is stale. Nothing was written.
    LeaseLost,
    /// There is no such step to finish. Nothing was written.
    NotBegun,
}

/// The stored steps that a manual retry deletes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum DropSteps {
    /// No steps, so the job resumes where it stopped.
    #[default]
    None,
    /// All steps.
    All,
    /// The step with this name, and those that were first begun after it.
    From(String),
}
