//! Steps of a job: results that a guest stores so that a later attempt doesn't repeat the work.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use parking_lot::Mutex;

/// Limits of the steps of one job.
#[derive(Clone, Copy, Debug)]
pub struct StepLimits;

impl StepLimits {
    /// The maximum length of a name, in bytes.
    pub const NAME: usize = 128;
    /// The maximum size of one value, in bytes.
    pub const VALUE: usize = 256 << 10;
    /// The maximum number of steps per job, including unfinished ones.
    pub const STEPS: usize = 1_000;
    /// The maximum total size of a job's values, in bytes.
    pub const TOTAL: usize = 16 << 20;
    /// The maximum number of jobs that one step can wait for.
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

    /// Checks the number of jobs that a step waits for.
    ///
    /// # Errors
    ///
    /// Returns [`StepError::Invalid`] if it exceeds [`AWAITED`](Self::AWAITED).
    pub fn check_awaited(ids: &[String]) -> Result<(), StepError> {
        let len = ids.len();
        let limit = Self::AWAITED;
        if len > limit {
            return Err(StepError::Invalid(format!(
                "can't wait for {len} jobs at once; split them into waits of {limit}"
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
    /// The number of earlier attempts that began the step and didn't finish it.
    pub interrupted: u32,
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

/// What a step waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WaitFor {
    /// The signal that has the step's name.
    Signal {
        /// The timeout, counted from when an attempt first reaches the wait. `None` waits indefinitely.
        timeout: Option<Duration>,
    },
    /// The end of the jobs with these ids.
    Jobs(Vec<String>),
}

/// The state of a wait.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Waited<T = Vec<u8>> {
    /// The wait is over, with this outcome.
    Done(T),
    /// The attempt must end by snoozing for this long. The queue runs the job again when the wait is over.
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
    async fn finish(&self, name: &str, value: Vec<u8>) -> Result<(), StepError>;

    /// Deletes a step. Does nothing if there is none.
    ///
    /// # Errors
    ///
    /// Fails if the lease is lost.
    async fn forget(&self, name: &str) -> Result<(), StepError>;

    /// Finishes the step `name` with the outcome of a wait and returns its value, unless the job has to keep waiting.
    ///
    /// The value is JSON: `{"signal": VALUE}`, `"timed_out"`, or `{"jobs": [JOB, …]}` with the fields of
    /// [`AwaitedJob`](crate::AwaitedJob).
    ///
    /// # Errors
    ///
    /// Fails if a job can't be awaited, a limit is exceeded, or the lease is lost. The step isn't begun in that case.
    async fn wait(&self, name: &str, condition: &WaitFor) -> Result<Waited, StepError>;

    /// Returns the time by the clock that decides when a sleeping job wakes up. The default is this host's clock.
    fn now(&self) -> SystemTime {
        SystemTime::now()
    }

    /// Whether a sleep returns immediately instead of snoozing the job. For debugging; the default is `false`.
    fn skips_sleeps(&self) -> bool {
        false
    }
}

/// A [`Steps`] store that keeps steps in memory, for running a handler without a queue.
#[derive(Debug, Default)]
pub struct MemorySteps(Mutex<BTreeMap<String, MemoryStep>>);

#[derive(Debug, Default)]
struct MemoryStep {
    value: Option<Vec<u8>>,
    begun: u32,
}

impl MemorySteps {
    /// Adds a step that earlier attempts started `begun` times. It has a `value` if one of them finished it.
    pub fn insert(&self, name: String, begun: u32, value: Option<Vec<u8>>) {
        self.0.lock().insert(name, MemoryStep { value, begun });
    }
}

#[async_trait]
impl Steps for MemorySteps {
    async fn begin(&self, name: &str) -> Result<StartedStep, StepError> {
        let mut steps = self.0.lock();
        if steps.len() >= StepLimits::STEPS && !steps.contains_key(name) {
            return Err(StepError::TooMany(StepLimits::STEPS as u32));
        }
        let step = steps.entry(name.to_owned()).or_default();
        if step.value.is_some() {
            return Ok(StartedStep { value: step.value.clone(), interrupted: 0 });
        }
        let interrupted = step.begun;
        step.begun = interrupted.saturating_add(1);
        Ok(StartedStep { value: None, interrupted })
    }

    async fn finish(&self, name: &str, value: Vec<u8>) -> Result<(), StepError> {
        let mut steps = self.0.lock();
        let total: usize = steps.values().filter_map(|step| step.value.as_ref()).map(Vec::len).sum();
        if total + value.len() > StepLimits::TOTAL {
            return Err(StepError::TooLarge(StepLimits::TOTAL as u64));
        }
        steps.entry(name.to_owned()).or_default().value.get_or_insert(value);
        Ok(())
    }

    async fn forget(&self, name: &str) -> Result<(), StepError> {
        self.0.lock().remove(name);
        Ok(())
    }

    /// Without a queue nothing can end a wait, so the job is suspended forever unless an outcome is already stored.
    async fn wait(&self, name: &str, _: &WaitFor) -> Result<Waited, StepError> {
        let stored = self.0.lock().get(name).and_then(|step| step.value.clone());
        Ok(stored.map_or(Waited::Suspend(Duration::MAX), Waited::Done))
    }
}
