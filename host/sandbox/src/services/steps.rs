//! Steps of a job: results that a guest stores so that a later attempt doesn't repeat the work.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

/// Limits of the steps of one job.
#[derive(Clone, Copy, Debug)]
pub struct StepLimits;

impl StepLimits {
    /// The maximum length of a name, in bytes.
    pub const NAME: usize = 128;
    /// The maximum size of one value, in bytes. It has room for the ids of [`AWAITED`](Self::AWAITED) jobs.
    pub const VALUE: usize = 512 << 10;
    /// The length to which the message of a failure is cut, in bytes.
    pub const MESSAGE: usize = 1 << 10;
    /// The maximum size of the details of a failure, in bytes.
    pub const DETAILS: usize = 8 << 10;
    /// The maximum number of steps per job, including unfinished ones.
    pub const STEPS: usize = 1_000;
    /// The maximum total size of a job's values, in bytes.
    pub const TOTAL: usize = 16 << 20;
    /// The maximum number of jobs that can be awaited at once, and that one attempt can enqueue.
    pub const AWAITED: usize = 10_000;

    /// Checks the length of a step's name.
    ///
    /// # Errors
    ///
    /// Returns [`StepError::Invalid`] if it is empty or longer than [`NAME`](Self::NAME).
    pub fn check_name(name: &str) -> Result<(), StepError> {
        let limit = Self::NAME;
        match name.len() {
            0 => Err(StepError::Invalid("the name of the step is empty".to_owned())),
            len if len > limit => {
                Err(StepError::Invalid(format!("the name of the step has {len} bytes, more than {limit}")))
            }
            _ => Ok(()),
        }
    }

    /// Checks the names of waits, and how many jobs they wait for.
    ///
    /// # Errors
    ///
    /// Fails if there is no wait, a name is invalid or repeated, or there are more than [`AWAITED`](Self::AWAITED) jobs.
    pub fn check_waits(waits: &[Wait]) -> Result<(), StepError> {
        if waits.is_empty() {
            return Err(StepError::Invalid("there is nothing to wait for".to_owned()));
        }
        let mut names = BTreeSet::new();
        let mut jobs = 0;
        for Wait { name, condition } in waits {
            Self::check_name(name)?;
            if !names.insert(name) {
                return Err(StepError::Duplicate);
            }
            if let WaitFor::Jobs(ids) = condition {
                jobs += ids.len();
            }
        }
        let limit = Self::AWAITED;
        if jobs > limit {
            return Err(StepError::Invalid(format!(
                "can't wait for {jobs} jobs at once; split them into waits of {limit}, one after the other"
            )));
        }
        Ok(())
    }

    /// Checks the size of a step's value.
    ///
    /// # Errors
    ///
    /// Returns [`StepError::TooLarge`] if it exceeds [`VALUE`](Self::VALUE).
    pub const fn check_value(value: &[u8]) -> Result<(), StepError> {
        if value.len() > Self::VALUE { Err(StepError::TooLarge(Self::VALUE as u64)) } else { Ok(()) }
    }
}

/// A step that an attempt has begun.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StartedStep {
    /// The value that an earlier attempt stored. The step must not run again.
    pub value: Option<Vec<u8>>,
    /// The failure that an earlier attempt has moved past. The step must not run again.
    pub failure: Option<CaughtFailure>,
    /// The number of earlier attempts that began the step and didn't finish it.
    pub interrupted: u32,
}

/// Why a step failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepFailure {
    /// The message, for operators.
    pub message: String,
    /// What the handler's SDK needs in order to rebuild the error. May be empty.
    pub details: String,
}

impl StepFailure {
    /// Cuts the message to [`StepLimits::MESSAGE`], and drops details that exceed [`StepLimits::DETAILS`].
    #[must_use]
    pub fn within_limits(mut self) -> Self {
        self.message.truncate(self.message.floor_char_boundary(StepLimits::MESSAGE));
        if self.details.len() > StepLimits::DETAILS {
            self.details = String::new();
        }
        self
    }
}

/// A failure that the handler has moved past.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CaughtFailure {
    /// The failure.
    pub failure: StepFailure,
    /// The name of the step or wait with which the handler went on.
    pub caught_by: String,
}

/// Whether the outcome of a step becomes part of the job's [history](Steps::history).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepOrder {
    /// The handler gets the outcome in turn with those of other steps and waits.
    Ordered,
    /// The handler gets the outcome as soon as it asks for it.
    Unordered,
}

impl StepOrder {
    /// Returns [`Ordered`](Self::Ordered) if `is_ordered` is true.
    pub const fn of(is_ordered: bool) -> Self {
        if is_ordered { Self::Ordered } else { Self::Unordered }
    }
}

/// Why a call about a step failed. The guest gets this error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StepError {
    /// The value, or all values of the job together, exceed this number of bytes.
    #[error("the value of the step is too large: it, or all values of the job together, exceed {0} bytes")]
    TooLarge(u64),
    /// The job has this number of steps, which is the maximum.
    #[error("the job has {0} steps, which is the maximum")]
    TooMany(u32),
    /// This attempt has already begun a step with this name.
    #[error("duplicate step: this attempt has already begun a step with this name; give each step its own name")]
    Duplicate,
    /// The attempt no longer owns its job. Nothing was stored.
    #[error("this attempt no longer owns its job")]
    LeaseLost,
    /// The name, the value or one of the step's follow-ups is invalid.
    #[error("{0}")]
    Invalid(String),
}

/// A step that waits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// The name of the step.
    pub name: String,
    /// What it waits for.
    pub condition: WaitFor,
}

/// What a step waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WaitFor {
    /// The end of this duration, counted from when an attempt first reaches the sleep.
    Sleep(Duration),
    /// The signal that has the step's name.
    Signal {
        /// The timeout, counted from when an attempt first reaches the wait. `None` waits indefinitely.
        timeout: Option<Duration>,
    },
    /// The end of the jobs with these ids.
    Jobs(Vec<String>),
}

/// What happens to the job if none of its waits is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitMode {
    /// The caller ends the attempt.
    Suspend,
    /// The handler goes on with other work, and asks again.
    Poll,
}

impl WaitMode {
    /// The longest time between two polls, and so the longest that a busy handler takes to notice a signal.
    pub const POLL_INTERVAL: Duration = Duration::from_millis(250);
}

/// The state of several waits. By default, an outcome is the index of the first wait and the value of its step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Waited<T = (usize, Vec<u8>)> {
    /// A wait is over, with this outcome.
    Done(T),
    /// No wait is over. To suspend the job, snooze it for this long; the queue runs it again when a wait is over.
    Suspend(Duration),
}

/// Stores the steps of one job. The caller has already validated the names.
#[async_trait]
pub trait Steps: Send + Sync {
    /// Begins a step, or returns what an earlier attempt stored.
    ///
    /// # Errors
    ///
    /// Fails if the job has too many steps, or the lease is lost.
    async fn begin(&self, name: &str) -> Result<StartedStep, StepError>;

    /// Durably stores the value of a step. If another attempt has already stored one, that value is kept.
    ///
    /// # Errors
    ///
    /// Fails if all values together are too large, or the lease is lost.
    async fn finish(&self, name: &str, value: Vec<u8>, order: StepOrder) -> Result<(), StepError>;

    /// Durably stores that a step has failed. Later attempts get the failure once this attempt has begun another step
    /// or wait, or has been suspended.
    ///
    /// # Errors
    ///
    /// Fails if the job has too many steps, or the lease is lost.
    async fn fail(&self, name: &str, failure: StepFailure, order: StepOrder) -> Result<(), StepError>;

    /// Lets a failed step run again. Does nothing to any other step.
    ///
    /// # Errors
    ///
    /// Fails if the lease is lost.
    async fn retry(&self, name: &str) -> Result<(), StepError>;

    /// Returns the names of the waits and the [ordered](StepOrder::Ordered) steps whose outcomes are replayed, in the
    /// order in which they ended.
    ///
    /// # Errors
    ///
    /// Fails if the lease is lost.
    async fn history(&self) -> Result<Vec<String>, StepError>;

    /// Deletes a step. Does nothing if there is none.
    ///
    /// # Errors
    ///
    /// Fails if the lease is lost.
    async fn forget(&self, name: &str) -> Result<(), StepError>;

    /// Begins `waits`, and finishes the one that was over first, if any is.
    ///
    /// Its value is JSON: a sleep's wake-up time in milliseconds since the Unix epoch, `{"signal": VALUE}`,
    /// `"timed_out"`, or `{"jobs": [JOB, …]}` with the fields of [`AwaitedJob`](crate::AwaitedJob).
    ///
    /// # Errors
    ///
    /// Fails if a job can't be awaited, a limit is exceeded, or the lease is lost. No wait is begun in that case.
    async fn wait(&self, waits: &[Wait], mode: WaitMode) -> Result<Waited, StepError>;

    /// Whether a sleep returns immediately instead of snoozing the job. For debugging; the default is `false`.
    fn skips_sleeps(&self) -> bool {
        false
    }
}
