//! Steps: results that a handler stores so that a later attempt of its job doesn't repeat the work.

use std::time::Duration;

use crate::{Digest, Id, Lease, NewJob, Timestamp, WaitKind};

/// A step of a job, without its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StepRecord {
    /// The step's name, unique within the job.
    pub name: String,
    /// The step that contains this one. It is empty for the marker of a patch that jobq 0.3.0 has stored.
    pub parent: Option<String>,
    /// The number of tries that have begun, except those that snoozed or that a manual retry has reset.
    pub begun: u32,
    /// The number of the latest attempt that began the step.
    pub attempt: u32,
    /// Fencing token of that attempt.
    pub lease: i64,
    /// When the latest try began.
    pub begun_at: Timestamp,
    /// When the step's value or final failure was stored; `None` if it has neither.
    pub finished_at: Option<Timestamp>,
    /// The digest of the plugin file that began the step.
    pub digest: Option<Digest>,
    /// The size of the step's value in bytes.
    pub size: Option<u64>,
    /// The position among the job's steps, in the order in which they were first begun.
    pub position: u32,
    /// The place of the step's outcome in the order in which the handler received outcomes, if it has one.
    pub turn: Option<u32>,
    /// The turn of the latest outcome when the step first began, or 0 if there was none. `None` for the marker of a
    /// patch, and for a step from jobq 0.4.0 or earlier.
    pub begun_after: Option<u32>,
    /// Why the latest try failed.
    pub error: Option<String>,
    /// Whether another step or wait began after the handler had received this failure, and so may have acted on it.
    pub is_caught: bool,
    /// How many of the `begun` tries have failed. For a wait, the number of jobs that it found dead or cancelled.
    pub failures: u32,
    /// What the step waits for, if it is a wait or is between two tries.
    pub wait: Option<WaitKind>,
    /// When a sleep or a backoff ends, or a wait for a signal times out.
    pub deadline: Option<Timestamp>,
}

impl StepRecord {
    /// Returns how many tries began and stored neither a value nor a failure. `running` is the fencing token of the
    /// current attempt, which may still do so.
    pub fn interrupted(&self, running: Option<i64>) -> u32 {
        let has_value = self.size.is_some();
        let is_running = self.is_open() && running == Some(self.lease);
        self.begun.saturating_sub(self.failures).saturating_sub(u32::from(has_value || is_running))
    }

    /// Returns whether the step has a value or a final failure, which later attempts get instead of running it.
    pub const fn is_settled(&self) -> bool {
        self.finished_at.is_some()
    }

    /// Returns whether the latest try has begun and hasn't ended.
    pub const fn is_open(&self) -> bool {
        self.finished_at.is_none() && self.wait.is_none()
    }

    /// Returns whether this is a sleep, or a wait for a signal or for jobs.
    pub const fn is_wait(&self) -> bool {
        !matches!(self.wait, None | Some(WaitKind::Backoff))
    }

    /// Returns whether this is the marker of a patch, which records that the job takes the new branch of a change. It is
    /// a step that has a value without having had a try.
    pub const fn is_patch(&self) -> bool {
        self.begun == 0 && self.wait.is_none() && self.is_settled()
    }

    /// Returns whether this is a step whose failure is final, or a wait that found a job dead or cancelled.
    pub const fn has_failed(&self) -> bool {
        self.is_settled() && (self.error.is_some() || self.is_wait() && self.failures > 0)
    }
}

/// A step of a job, with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredStep {
    /// The step's record, which holds everything except its outcome.
    pub record: StepRecord,
    /// The step's value, once it is finished.
    pub value: Option<Vec<u8>>,
    /// The [details](StepFail::details) of the step's error.
    pub details: Option<String>,
    /// The [changes to files](StepFinish::file_changes) of a finished step.
    pub file_changes: Option<String>,
}

/// A request to begin a try of a step.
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
    /// The step that [contains](StepRecord::parent) this one.
    pub parent: Option<String>,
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
    /// Describes the step's changes to files that don't outlast an attempt. The store doesn't interpret it.
    pub file_changes: Option<String>,
    /// Jobs to enqueue in the same transaction, unless the step was already finished. A follow-up with the running
    /// job's own type and unique key takes over that key, and waits until the running job has finished.
    pub follow_ups: Vec<NewJob>,
    /// The jobs that already held the unique keys of jobs that the handler enqueued in the step. The handler was given
    /// their ids instead of new ones. This field [relates](crate::policy::wait::Relation) them to the running job, so
    /// never set it from untrusted input.
    pub holders: Vec<Id>,
}

/// A request to store that a try of a step has failed.
#[derive(Clone, Debug)]
pub struct StepFail {
    /// The lease of the attempt.
    pub lease: Lease,
    /// Name of the step.
    pub name: String,
    /// The error message that operators see.
    pub error: String,
    /// The error in the form in which later attempts receive it. The queue doesn't interpret it.
    pub details: String,
    /// Whether and when the step is tried again.
    pub next: NextTry,
    /// How long to hold back the other jobs of the job's group, if at all.
    pub group_hold: Option<Duration>,
}

/// What happens after a try has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextTry {
    /// The step is tried again after this delay, which is at most 366 days.
    After(Duration),
    /// Like `After`, but the try isn't counted. The delay is at least 100 ms.
    Snooze(Duration),
    /// The failure is final.
    Never,
}

/// The result of beginning or ending a try of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepWrite {
    /// The step was written, or there was nothing left to write.
    Done,
    /// The step's backoff isn't over, so no try has begun.
    NotDue,
    /// The lease is stale. Nothing was written.
    LeaseLost,
    /// There is no such step to end. Nothing was written.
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
