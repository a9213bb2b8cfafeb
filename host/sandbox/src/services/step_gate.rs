//! Validates a handler's step calls before they reach the queue.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::steps::{StartedStep, StepError, StepFailure, StepLimits, StepOrder, Steps, Wait, WaitMode, Waited};
use super::waits::FirstWait;
use crate::grants::secrets::Secrets;

/// Validates the step calls of one attempt before passing them to [`Steps`].
pub struct StepGate {
    steps: Arc<dyn Steps>,
    secrets: Secrets,
    /// The names that this attempt has used.
    names: BTreeMap<String, Usage>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Usage {
    Step,
    /// A wait whose outcome the handler hasn't received, so it may ask again.
    PendingWait,
    EndedWait,
}

impl StepGate {
    /// Wraps `steps` for a new attempt. Step names and values must not contain any of `secrets`.
    pub fn new(steps: Arc<dyn Steps>, secrets: Secrets) -> Self {
        Self { steps, secrets, names: BTreeMap::new() }
    }

    /// Begins the step `name` and returns what earlier attempts recorded for it.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid or contains a secret, if this attempt has already begun the step, or if the
    /// underlying [`Steps`] fails.
    pub async fn begin(&mut self, name: String) -> Result<StartedStep, StepError> {
        self.check_name(&name)?;
        if self.names.contains_key(&name) {
            return Err(StepError::Duplicate);
        }
        let started = self.steps.begin(&name).await?;
        self.names.insert(name, Usage::Step);
        Ok(started)
    }

    /// Stores `value` as the result of the step `name`.
    ///
    /// # Errors
    ///
    /// Fails if this attempt hasn't begun the step, if the value exceeds [`StepLimits::VALUE`] bytes or contains a
    /// secret, or if the underlying [`Steps`] fails.
    pub async fn finish(&self, name: &str, value: Vec<u8>, order: StepOrder) -> Result<(), StepError> {
        if self.names.get(name) != Some(&Usage::Step) {
            let (name, _) = self.secrets.redact_truncated(name.to_owned(), StepLimits::NAME);
            return Err(StepError::Invalid(format!("this attempt has not begun a step `{name}`")));
        }
        StepLimits::check_value(&value)?;
        self.check_text("value", &value)?;
        self.steps.finish(name, value, order).await
    }

    /// Stores that the step `name` has failed, with any secrets redacted. The step may have been forgotten.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid or belongs to a wait, or if the underlying [`Steps`] fails.
    pub async fn fail(&self, name: &str, failure: StepFailure, order: StepOrder) -> Result<(), StepError> {
        self.check_name(name)?;
        if self.names.get(name).is_some_and(|usage| *usage != Usage::Step) {
            return Err(StepError::Duplicate);
        }
        let (message, _) = self.secrets.redact_truncated(failure.message, StepLimits::MESSAGE);
        let (details, cut) = self.secrets.redact_truncated(failure.details, StepLimits::DETAILS);
        let details = if cut > 0 { String::new() } else { details };
        self.steps.fail(name, StepFailure { message, details }.within_limits(), order).await
    }

    /// Lets the next attempt run the failed step `name` again.
    ///
    /// # Errors
    ///
    /// Fails if the name is invalid, or if the underlying [`Steps`] fails.
    pub async fn retry(&self, name: &str) -> Result<(), StepError> {
        StepLimits::check_name(name)?;
        self.steps.retry(name).await
    }

    pub(crate) async fn history(&self) -> Result<Vec<String>, StepError> {
        self.steps.history().await
    }

    /// Returns the first of `waits` that is over. The others may be passed again.
    ///
    /// # Errors
    ///
    /// Fails like [`begin`](Self::begin), if an earlier attempt used a name for another kind of step, or if a job can't
    /// be awaited.
    pub async fn wait(&mut self, waits: &[Wait], mode: WaitMode) -> Result<Waited<FirstWait>, StepError> {
        StepLimits::check_waits(waits)?;
        for Wait { name, .. } in waits {
            match self.names.get(name) {
                None => self.check_name(name)?,
                Some(Usage::PendingWait) => {}
                Some(Usage::Step | Usage::EndedWait) => return Err(StepError::Duplicate),
            }
        }
        let waited = self.steps.wait(waits, mode).await?;
        match &waited {
            // A replay returns before the limit on steps is checked, so remembering the other names would be unbounded.
            Waited::Done((index, _)) => _ = self.names.insert(waits[*index].name.clone(), Usage::EndedWait),
            Waited::Suspend(_) => self.names.extend(waits.iter().map(|wait| (wait.name.clone(), Usage::PendingWait))),
        }
        waited.decode(waits, mode)
    }

    /// Ends a pending sleep now, if the store [skips sleeps](Steps::skips_sleeps). Returns whether it did.
    pub(crate) async fn skip_sleep(&mut self, name: &str) -> Result<bool, StepError> {
        if !self.steps.skips_sleeps() {
            return Ok(false);
        }
        self.steps.finish(name, b"0".to_vec(), StepOrder::Ordered).await?;
        self.names.insert(name.to_owned(), Usage::EndedWait);
        Ok(true)
    }

    pub(crate) async fn forget(&mut self, name: &str) -> Result<(), StepError> {
        StepLimits::check_name(name)?;
        self.steps.forget(name).await?;
        self.names.remove(name);
        Ok(())
    }

    fn check_name(&self, name: &str) -> Result<(), StepError> {
        StepLimits::check_name(name)?;
        self.check_text("name", name.as_bytes())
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
