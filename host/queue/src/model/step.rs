//! Steps: results that a handler stores so that a later attempt of its job doesn't repeat the work.

use std::time::Duration;

use crate::{Digest, Lease, NewJob, Timestamp};

/// A step of a job, without its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StepRecord {
    /// Its name, unique within the job.
    pub name: String,
    /// The number of attempts that began it.
    pub begun: u32,
    /// The number of the latest attempt that began it.
    pub attempt: u32,
    /// Fencing token of that attempt.
    pub lease: i64,
    /// When that attempt began it.
    pub begun_at: Timestamp,
    /// When its value was stored; `None` if it isn't finished.
    pub finished_at: Option<Timestamp>,
    /// The digest of the `.wasm` file that began it.
    pub digest: Option<Digest>,
    /// The size of its value in bytes.
    pub size: Option<u64>,
    /// Whether it waits for a signal or for other jobs.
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
    /// Its name.
    pub name: String,
    /// Its position among the steps of the job, in the order in which they were first begun.
    pub position: u32,
    /// The number of attempts that began it.
    pub begun: u32,
    /// The digest of the `.wasm` file that began it.
    pub digest: Option<Digest>,
    /// Its value, once it is finished.
    pub value: Option<Vec<u8>>,
}

/// A request to begin a step.
#[derive(Clone, Debug)]
pub struct StepBegin {
    /// The lease of the attempt.
    pub lease: Lease,
    /// Number of the attempt.
    pub attempt: u32,
    /// The digest of the `.wasm` file that is running.
    pub digest: Option<Digest>,
    /// Name of the step.
    pub name: String,
    /// Its position, if it is new.
    pub position: u32,
}

/// A request to finish a step and store its value.
#[derive(Clone, Debug)]
pub struct StepFinish {
    /// The lease of the attempt.
    pub lease: Lease,
    /// Name of the step.
    pub name: String,
    /// What to store.
    pub value: Vec<u8>,
    /// How long to extend the lease for, from now.
    pub hold: Duration,
    /// Jobs to enqueue in the same transaction, unless the step was already finished. One that has the running job's
    /// own key becomes its successor.
    pub follow_ups: Vec<NewJob>,
}

/// The result of beginning or finishing a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepWrite {
    /// It was written, or another attempt had finished the step before.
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
