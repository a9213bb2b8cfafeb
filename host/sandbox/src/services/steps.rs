//! Steps of a job: results that a guest stores so that a later attempt doesn't repeat the work.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use super::continuation::Continuation;
use crate::grants::secrets::Secrets;

/// Limits of the steps of one job.
#[derive(Clone, Copy, Debug)]
pub struct StepLimits;

impl StepLimits {
    /// The maximum length of the name of a step, and of the name and the code of a failure, in bytes.
    pub const NAME: usize = 128;
    /// The maximum size of one value, in bytes. It has room for the ids of [`AWAITED`](Self::AWAITED) jobs.
    pub const VALUE: usize = 512 << 10;
    /// The length to which the message of a failure is cut, in bytes.
    pub const MESSAGE: usize = 1 << 10;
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
            0 => Err(StepError::Invalid("its name is empty".to_owned())),
            len if len > limit => Err(StepError::Invalid(format!("its name has {len} bytes, more than {limit}"))),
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
        if value.len() > Self::VALUE { Err(StepError::TooLarge) } else { Ok(()) }
    }
}

/// A handler's request to begin a step.
#[derive(Clone, Copy, Debug)]
pub struct Begin<'a> {
    /// The name of the step.
    pub name: &'a str,
    /// The running step that contains this one.
    pub parent: Option<&'a str>,
    /// Whether the step must not run again after it was interrupted.
    pub is_once: bool,
}

/// What a handler finds when it begins a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepState {
    /// The step has to run.
    Open {
        /// How many earlier tries failed or were interrupted.
        earlier_tries: u32,
    },
    /// The step has finished with this value.
    Finished(Vec<u8>),
    /// The step has failed, and won't be tried again.
    Failed(StepFailure),
    /// The next try isn't due, or is left to the next attempt. The handler has to [wait for it](WaitFor::Backoff).
    Backoff,
}

/// Why a step failed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepFailure {
    /// The class or kind of the error, such as `TypeError`. May be empty.
    pub name: String,
    /// The error's message.
    pub message: String,
    /// The error's code as JSON text: a string or a number.
    pub code: Option<String>,
    /// The status of the HTTP response that caused the error.
    pub status: Option<u16>,
}

impl StepFailure {
    /// The name of an [`interrupted`](Self::interrupted) failure.
    pub const INTERRUPTED: &str = "StepInterrupted";

    /// Returns the failure of a step that jobq has given up on, for this reason.
    pub fn interrupted(reason: &str) -> Self {
        let message = format!("{reason}; it may have had its effects");
        Self { name: Self::INTERRUPTED.to_owned(), message, code: None, status: None }
    }

    /// Replaces the `secrets` in the name and the message, and drops a code that has one.
    #[must_use]
    pub fn redacted(self, secrets: &Secrets) -> Self {
        let (name, _) = secrets.redact_truncated(self.name, StepLimits::NAME);
        let (message, _) = secrets.redact_truncated(self.message, StepLimits::MESSAGE);
        let code = self.code.filter(|code| secrets.found_in(code).is_none());
        Self { name, message, code, status: self.status }
    }

    /// Cuts the name and the message to their [limits](StepLimits), and drops a code that is too long or invalid.
    #[must_use]
    pub fn within_limits(mut self) -> Self {
        use serde_json::Value;

        self.name.truncate(self.name.floor_char_boundary(StepLimits::NAME));
        self.message.truncate(self.message.floor_char_boundary(StepLimits::MESSAGE));
        self.code = self.code.filter(|code| {
            code.len() <= StepLimits::NAME
                && matches!(serde_json::from_str(code), Ok(Value::String(_) | Value::Number(_)))
        });
        self
    }
}

impl std::fmt::Display for StepFailure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.name.is_empty() { f.write_str(&self.message) } else { write!(f, "{}: {}", self.name, self.message) }
    }
}

/// When a step that has failed is tried again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepRetry {
    /// After the backoff of the job's type, if the step has tries left.
    Backoff,
    /// After this delay, if the step has tries left.
    After(Duration),
    /// After this delay. The try isn't counted.
    Snooze(Duration),
    /// The failure is final.
    Never,
}

/// Why a step call was refused. Every refusal ends the attempt, with the outcome that [`of`](Self::of) returns.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StepError {
    /// The handler has continued without reaching steps that an earlier attempt recorded.
    #[error(
        "the replay has left its history: the handler {action} without reaching {names}. If its code has changed, \
         restore it, and guard the change with `patched`. If its path depends on the time, a random value, a query or \
         the order of a set, get that from a step. `jobq retry ID --from {first}` discards that step and all later \
         ones, so their work may be repeated"
    )]
    Missed {
        /// What the handler did instead, such as `returned`.
        action: String,
        /// The quoted names of the first few steps that the handler has missed.
        names: String,
        /// The name of the first missed step.
        first: String,
    },
    /// The handler has continued without asking about a patch whose new branch the job has taken.
    #[error(
        "the replay has left its history: the job has taken the new branch of the patch `{id}`, but the handler \
         {action} without asking about it. If this code is older than the patch, deploy the newer code again. If you \
         have removed the guard, call `retirePatch` (or `retire_patch`) with that id in its place"
    )]
    MissedPatch {
        /// What the handler did instead, such as `returned`.
        action: String,
        /// The id of the patch.
        id: String,
    },
    /// The handler has used a recorded name for something else, which is described here.
    #[error(
        "the replay has left its history: {0} in an earlier attempt. Restore the handler's code, and guard the change \
         with `patched`"
    )]
    Diverged(String),
    /// A step that must run only once was interrupted.
    #[error("it was interrupted, and must not be repeated")]
    Interrupted,
    /// The value exceeds [`StepLimits::VALUE`].
    #[error("its value has more than {} bytes; store the data elsewhere, and return a reference", StepLimits::VALUE)]
    TooLarge,
    /// The job's values together would exceed [`StepLimits::TOTAL`].
    #[error("the values of the job's steps would have more than {} bytes; return less", StepLimits::TOTAL)]
    TotalTooLarge,
    /// The job already has [`StepLimits::STEPS`] steps.
    #[error("a job can have at most {} steps; work in batches, or in child jobs", StepLimits::STEPS)]
    TooMany,
    /// This attempt has already begun a step or wait with this name.
    #[error("this attempt has already used that name; give each step and wait its own")]
    Duplicate,
    /// The job would be suspended for a signal, although it has follow-up jobs that only its completion commits.
    #[error(
        "a job that was enqueued outside every step isn't added until this job completes, so it can't lead to the \
         signal; enqueue it inside a step"
    )]
    UncommittedFollowUp,
    /// The handler waits for a step that is left to the next attempt.
    #[error(transparent)]
    Continue(Continuation),
    /// The step to finish or fail hasn't begun, or has already ended.
    #[error("it isn't running")]
    NotOpen,
    /// The step that was named as this step's parent hasn't begun, or has already ended.
    #[error("the step around it isn't running; await everything that a step starts")]
    ParentNotOpen,
    /// The attempt no longer owns its job. Nothing was stored.
    #[error("this attempt no longer owns its job")]
    LeaseLost,
    /// The queue has failed for good, for the reason given here. The handler isn't at fault.
    #[error("the job's steps can't be read or stored: {0}")]
    Store(String),
    /// The name, the value or one of the step's follow-ups is invalid.
    #[error("{0}")]
    Invalid(String),
}

impl StepError {
    /// Returns how the attempt ends after this error about the step, wait or patch `name`. `kind` says which it is.
    pub fn of(self, kind: &str, name: &str) -> Refusal {
        match self {
            Self::Missed { .. } | Self::MissedPatch { .. } | Self::Diverged(_) | Self::LeaseLost | Self::Store(_) => {
                self.of_job()
            }
            Self::Continue(reason) => Refusal::Continue(reason),
            Self::Interrupted => Refusal::Fatal(format!(
                "step `{name}` was interrupted in an earlier attempt, may have had its effects, and must not be \
                 repeated; if it had none, `jobq retry ID --from {name}` runs it again"
            )),
            _ => Refusal::Fatal(format!("{kind} `{name}` was refused: {self}")),
        }
    }

    /// Returns how the attempt ends after this error about the job's history as a whole.
    pub fn of_job(self) -> Refusal {
        match self {
            Self::Missed { .. } | Self::MissedPatch { .. } | Self::Diverged(_) => Refusal::Diverged(self.to_string()),
            _ => Refusal::Failed(self.to_string()),
        }
    }
}

/// How a refused call ends its attempt. The handler can't catch it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The job is dead, with this error.
    #[error("{0}")]
    Fatal(String),
    /// The attempt fails with this error, and the job is retried as usual.
    #[error("{0}")]
    Failed(String),
    /// The handler doesn't fit the job's history, as this error describes.
    #[error("{0}")]
    Diverged(String),
    /// The job continues in a new attempt.
    #[error(transparent)]
    Continue(Continuation),
}

/// A step that waits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// The name of the step.
    pub name: String,
    /// What it waits for.
    pub condition: WaitFor,
}

impl Wait {
    /// Returns the first few names of `waits`, for an error message that puts them between backticks.
    pub fn names(waits: &[Self]) -> String {
        let names: Vec<&str> = waits.iter().take(3).map(|wait| wait.name.as_str()).collect();
        names.join("`, `")
    }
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
    /// A wait for the next try of the step that has the same name.
    Backoff,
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

/// A step or wait that has been recorded for a job.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordedStep {
    /// The name of the step or wait.
    pub name: String,
    /// The step that contains this one.
    pub parent: Option<String>,
    /// Whether this is the [marker](crate::Change::marker) of a patch.
    pub is_patch: bool,
    /// Whether this is a sleep, or a wait for a signal or for jobs.
    pub is_wait: bool,
    /// Whether the step or wait has a value or a final failure.
    pub is_settled: bool,
    /// The place of its outcome in the order in which the handler received outcomes, if it has one.
    pub turn: Option<u32>,
    /// Whether a try of the step neither finished nor failed.
    pub was_interrupted: bool,
    /// Whether the step was interrupted after the handler had gone on to other steps or waits, as it does after a race.
    pub is_left_behind: bool,
    /// The step's changes to files that don't outlast an attempt, in the sandbox's own format.
    pub file_changes: Option<String>,
}

/// Stores the steps of one job. The caller has already validated the names, and checked the [replay](crate::Replay).
#[async_trait]
pub trait Steps: Send + Sync {
    /// Returns what earlier attempts have recorded, in the order in which the steps first began. It is called at most
    /// once, before any other method.
    ///
    /// # Errors
    ///
    /// Fails if the lease is lost.
    async fn recorded(&self) -> Result<Vec<RecordedStep>, StepError>;

    /// Begins a try of a step inside the step `parent`, or returns its outcome.
    ///
    /// # Errors
    ///
    /// Fails if the job has too many steps, or the lease is lost.
    async fn begin(&self, name: &str, parent: Option<&str>) -> Result<StepState, StepError>;

    /// Durably stores the value of an open step, and its [changes to files](RecordedStep::file_changes).
    ///
    /// # Errors
    ///
    /// Fails if all values together are too large, or the lease is lost.
    async fn finish(&self, name: &str, value: Vec<u8>, file_changes: Option<String>) -> Result<(), StepError>;

    /// Durably stores that a try of an open step has failed, and returns whether the failure is final. `tries` is how
    /// many tries may fail, and defaults to the job's maximum number of attempts.
    ///
    /// # Errors
    ///
    /// Fails if the lease is lost.
    async fn fail(
        &self,
        name: &str,
        failure: StepFailure,
        retry: StepRetry,
        tries: Option<u32>,
    ) -> Result<bool, StepError>;

    /// Begins `waits`, and finishes the one that was over first, if any is.
    ///
    /// Its value is JSON: the end of a sleep or a backoff in milliseconds since the Unix epoch, `{"signal": VALUE}`,
    /// `"timed_out"`, or `{"jobs": [JOB, …]}` with the fields of [`AwaitedJob`](crate::AwaitedJob).
    ///
    /// # Errors
    ///
    /// Fails if a job can't be awaited, a limit is exceeded, or the lease is lost. No wait is begun in that case.
    async fn wait(&self, waits: &[Wait], mode: WaitMode) -> Result<Waited, StepError>;

    /// Stores the [marker](crate::Change::marker) of a patch inside the step `parent`, as a step with the value `true`.
    ///
    /// # Errors
    ///
    /// Fails if the job has too many steps, or the lease is lost.
    async fn store_patch(&self, marker: &str, parent: Option<&str>) -> Result<(), StepError>;

    /// Whether the handler has enqueued a job outside every step. The default is `false`.
    fn has_follow_ups_outside_steps(&self) -> bool {
        false
    }

    /// How often the attempt has had to wait for room on the disk. The default is 0.
    fn waits_for_room(&self) -> u32 {
        0
    }

    /// Whether this process is shutting down, so that no more steps should begin. The default is `false`.
    fn is_stopping(&self) -> bool {
        false
    }

    /// Whether a sleep returns immediately instead of snoozing the job. For debugging; the default is `false`.
    fn skips_sleeps(&self) -> bool {
        false
    }
}
