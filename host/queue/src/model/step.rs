//! Steps: results that a handler stores so that a later attempt of its job doesn't repeat the work.

use crate::{Digest, Lease, NewJob, Timestamp, WaitKind};

/// What the limits on a job's steps depend on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StepTotals {
    /// The number of steps, including unfinished ones.
    pub count: u32,
    /// The position after that of the last step.
    pub next_position: u32,
    /// The size of all values, in bytes.
    pub size: u64,
}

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
    /// When the step's value or failure was stored; `None` if it has neither.
    pub finished_at: Option<Timestamp>,
    /// The digest of the plugin file that began the step.
    pub digest: Option<Digest>,
    /// The size of the step's value in bytes.
    pub size: Option<u64>,
    /// The position among the job's steps, in the order in which they were first begun.
    pub position: u32,
    /// The place of the step's outcome in the order in which the handler received outcomes, if it has one.
    pub turn: Option<u32>,
    /// Why the latest attempt that began the step failed in it.
    pub error: Option<String>,
    /// Whether the handler has moved past the failure, so that later attempts get it instead of running the step.
    pub is_caught: bool,
    /// The number of attempts that the step failed in. For a wait, the number of jobs that it found dead or cancelled.
    pub failures: u32,
    /// What the step waits for, if it is a wait.
    pub wait: Option<WaitKind>,
    /// When a sleep ends, or a wait for a signal times out.
    pub deadline: Option<Timestamp>,
}

impl StepRecord {
    /// Returns how many attempts began the step and stored neither a value nor a failure. `running` is the fencing
    /// token of the current attempt, which may still do so.
    pub fn interrupted(&self, running: Option<i64>) -> u32 {
        let has_value = self.size.is_some();
        let is_running = self.finished_at.is_none() && running == Some(self.lease);
        self.begun.saturating_sub(self.failures).saturating_sub(u32::from(has_value || is_running))
    }

    /// Returns whether later attempts get the step's value or failure instead of running it.
    pub const fn is_replayed(&self) -> bool {
        self.size.is_some() || self.is_caught
    }
}

/// What earlier attempts have stored about a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredStep {
    /// The step's name.
    pub name: String,
    /// The position among the job's steps, in the order in which they were first begun.
    pub position: u32,
    /// The number of attempts that began the step.
    pub begun: u32,
    /// The fencing token of the latest attempt that began the step.
    pub lease: i64,
    /// The digest of the plugin file that began the step.
    pub digest: Option<Digest>,
    /// The step's value, once it is finished.
    pub value: Option<Vec<u8>>,
    /// The step's failure, once the handler has moved past it.
    pub failure: Option<CaughtFailure>,
    /// The place of the value or failure in the order in which the handler received outcomes, if it has one.
    pub turn: Option<u32>,
}

/// A failure of a step that later attempts get instead of running the step.
///
/// A failure is caught once its attempt begins another step or wait, or is suspended. It stays caught until the step is
/// [retried](crate::Executor::retry_steps) or deleted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CaughtFailure {
    /// The message.
    pub error: String,
    /// What the handler's SDK has stored in order to rebuild the error.
    pub details: String,
    /// The name of the step or wait with which the handler went on.
    pub caught_by: String,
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
    /// Whether the value gets the next [turn](StoredStep::turn).
    pub is_ordered: bool,
}

/// A request to store that a step has failed.
#[derive(Clone, Debug)]
pub struct StepFail {
    /// The step. It is created if the handler has deleted it.
    pub step: StepBegin,
    /// The message.
    pub error: String,
    /// What the handler's SDK needs in order to rebuild the error.
    pub details: String,
    /// Whether the failure gets the next [turn](StoredStep::turn).
    pub is_ordered: bool,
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
