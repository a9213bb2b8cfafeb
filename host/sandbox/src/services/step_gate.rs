//! Validates a handler's step calls before they reach the queue.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::steps::{StartedStep, StepError, StepLimits, Steps, WaitFor, Waited};
use super::waits::{AwaitedJob, wake_up_time};
use crate::grants::secrets::Secrets;

/// Validates the step calls of one attempt before passing them to [`Steps`].
pub struct StepGate {
    steps: Arc<dyn Steps>,
    secrets: Secrets,
    /// The steps that this attempt has begun.
    begun: BTreeSet<String>,
}

impl StepGate {
    /// Wraps `steps` for a new attempt. Step names and values must not contain any of `secrets`.
    pub fn new(steps: Arc<dyn Steps>, secrets: Secrets) -> Self {
        Self { steps, secrets, begun: BTreeSet::new() }
    }

    /// Begins the step `name` and returns what earlier attempts recorded for it.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid or contains a secret, if this attempt has already begun the step, or if the
    /// underlying [`Steps`] fails.
    pub async fn begin(&mut self, name: String) -> Result<StartedStep, StepError> {
        self.check_new(&name)?;
        let started = self.steps.begin(&name).await?;
        self.begun.insert(name);
        Ok(started)
    }

    /// Stores `value` as the result of the step `name`.
    ///
    /// # Errors
    ///
    /// Fails if this attempt hasn't begun the step, if the value exceeds [`StepLimits::VALUE`] bytes or contains a
    /// secret, or if the underlying [`Steps`] fails.
    pub async fn finish(&self, name: &str, value: Vec<u8>) -> Result<(), StepError> {
        if !self.begun.contains(name) {
            let (name, _) = self.secrets.redact_truncated(name.to_owned(), StepLimits::NAME);
            return Err(StepError::Invalid(format!("this attempt has not begun a step `{name}`")));
        }
        StepLimits::check_value(&value)?;
        self.check_text("value", &value)?;
        self.steps.finish(name, value).await
    }

    /// Returns the time by the clock that decides when a sleeping job wakes up.
    pub fn now(&self) -> SystemTime {
        self.steps.now()
    }

    /// Returns how much of the sleep `name` is left. The first attempt to reach the sleep stores its wake-up
    /// time as the value of a step, and later attempts read that time.
    pub(crate) async fn sleep(&mut self, name: &str, duration_ms: u64) -> Result<Duration, StepError> {
        let started = self.begin(name.to_owned()).await?;
        let now_ms =
            self.now().duration_since(UNIX_EPOCH).map_or(0, |now| u64::try_from(now.as_millis()).unwrap_or(u64::MAX));
        let wake_up_ms: u64 = match started.value {
            Some(value) => wake_up_time(&value)?,
            None => {
                let wake_up_ms = now_ms.saturating_add(duration_ms);
                // Skip the check for secrets, because the digits of the wake-up time could match a numeric secret by
                // chance.
                self.steps.finish(name, wake_up_ms.to_string().into_bytes()).await?;
                wake_up_ms
            }
        };
        Ok(Duration::from_millis(wake_up_ms.saturating_sub(now_ms)))
    }

    /// Waits for the signal `name`. The outcome is its value as JSON text, or `None` if the wait timed out.
    ///
    /// # Errors
    ///
    /// Fails like [`begin`](Self::begin), or if an earlier attempt used the name for another kind of step.
    pub async fn wait_for_signal(
        &mut self,
        name: &str,
        timeout: Option<Duration>,
    ) -> Result<Waited<Option<String>>, StepError> {
        self.wait(name, &WaitFor::Signal { timeout }).await?.into_signal()
    }

    /// Waits for other jobs. The outcome lists them in the order of `ids`.
    ///
    /// # Errors
    ///
    /// Fails like [`wait_for_signal`](Self::wait_for_signal), or if one of the jobs can't be awaited.
    pub async fn wait_for_jobs(&mut self, name: &str, ids: &[String]) -> Result<Waited<Vec<AwaitedJob>>, StepError> {
        StepLimits::check_awaited(ids)?;
        self.wait(name, &WaitFor::Jobs(ids.to_vec())).await?.into_jobs(ids)
    }

    async fn wait(&mut self, name: &str, condition: &WaitFor) -> Result<Waited, StepError> {
        self.check_new(name)?;
        let waited = self.steps.wait(name, condition).await?;
        self.begun.insert(name.to_owned());
        Ok(waited)
    }

    pub(crate) fn skips_sleeps(&self) -> bool {
        self.steps.skips_sleeps()
    }

    pub(crate) async fn forget(&mut self, name: &str) -> Result<(), StepError> {
        StepLimits::check_name(name)?;
        self.steps.forget(name).await?;
        self.begun.remove(name);
        Ok(())
    }

    fn check_new(&self, name: &str) -> Result<(), StepError> {
        StepLimits::check_name(name)?;
        self.check_text("name", name.as_bytes())?;
        if self.begun.contains(name) {
            return Err(StepError::Duplicate);
        }
        Ok(())
    }

    /// Fails if `bytes` contains a secret, because steps are stored in the database and secrets must not be.
    fn check_text(&self, what: &str, bytes: &[u8]) -> Result<(), StepError> {
        match self.secrets.found_in(&String::from_utf8_lossy(bytes)) {
            None => Ok(()),
            Some(secret) => Err(StepError::Invalid(format!(
                "the {what} of the step contains the secret {secret}, which must not be stored"
            ))),
        }
    }
}
