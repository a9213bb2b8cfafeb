//! Validates a handler's step calls before they reach the queue.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::replay::{Patch, Replay};
use super::steps::{
    Begin, Refusal, StepError, StepFailure, StepLimits, StepRetry, StepState, Steps, Wait, WaitFor, WaitMode, Waited,
};
use super::waits::FirstWait;
use crate::grants::secrets::Secrets;

/// Validates the step calls of one attempt before passing them to [`Steps`].
///
/// # Errors
///
/// A refused call returns the outcome with which the attempt must end. The handler must never see that outcome.
pub struct StepGate {
    steps: Arc<dyn Steps>,
    secrets: Secrets,
    /// The job's history, or `None` until it is first needed.
    replay: Option<Replay>,
    /// The names that this attempt has used.
    names: BTreeMap<String, Usage>,
    /// The answers of [`patched`](Self::patched).
    patches: BTreeMap<String, bool>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Usage {
    /// A step whose work is running.
    Open { is_once: bool },
    /// A step whose next try isn't due.
    Backoff,
    /// A step whose backoff is over.
    Due,
    /// A wait whose outcome the handler hasn't received, so it may ask again.
    PendingWait,
    /// A step or wait whose outcome the handler has received.
    Settled,
}

#[expect(clippy::missing_errors_doc, reason = "the errors are documented once, above")]
impl StepGate {
    /// Wraps `steps` for a new attempt. Step names and values must not contain any of `secrets`.
    pub fn new(steps: Arc<dyn Steps>, secrets: Secrets) -> Self {
        Self { steps, secrets, replay: None, names: BTreeMap::new(), patches: BTreeMap::new() }
    }

    /// Begins a try of a step, or returns its outcome.
    pub async fn begin(&mut self, step: Begin<'_>) -> Result<StepState, Refusal> {
        self.try_begin(step).await.map_err(|error| self.refusal(error, "step", step.name))
    }

    /// Stores `value` as the result of the open step `name`.
    pub async fn finish(&mut self, name: &str, value: Vec<u8>) -> Result<(), Refusal> {
        self.try_finish(name, value).await.map_err(|error| self.refusal(error, "step", name))
    }

    /// Stores that a try of the open step `name` has failed. If the failure is final, returns it as it was stored.
    pub async fn fail(
        &mut self,
        name: &str,
        failure: StepFailure,
        retry: StepRetry,
        tries: Option<u32>,
    ) -> Result<Option<StepFailure>, Refusal> {
        self.try_fail(name, failure, retry, tries).await.map_err(|error| self.refusal(error, "step", name))
    }

    /// Returns the first of `waits` that is over. The others may be passed again.
    pub async fn wait(&mut self, waits: &[Wait], mode: WaitMode) -> Result<Waited<FirstWait>, Refusal> {
        self.try_wait(waits, mode).await.map_err(|error| self.refusal(error, "wait", &Wait::names(waits)))
    }

    /// Returns whether the job takes the new branch of the change `id`. `parent` is the enclosing open step, if any.
    pub async fn patched(&mut self, id: &str, parent: Option<&str>) -> Result<bool, Refusal> {
        self.try_patched(id, parent).await.map_err(|error| self.refusal(error, "patch", id))
    }

    /// Checks that the handler, which has returned a result, has reached every recorded step.
    pub async fn complete(&mut self) -> Result<(), Refusal> {
        self.replay().await.and_then(|replay| replay.complete()).map_err(StepError::of_job)
    }

    pub(crate) async fn history(&mut self) -> Result<Vec<String>, Refusal> {
        Ok(self.replay().await.map_err(StepError::of_job)?.history())
    }

    pub(crate) async fn reach(&mut self, names: &[String]) -> Result<(), Refusal> {
        let replay = self.replay().await.map_err(StepError::of_job)?;
        for name in names {
            replay.reach(name);
        }
        Ok(())
    }

    /// Ends a pending sleep now, if the store [skips sleeps](Steps::skips_sleeps). Returns whether it did.
    pub(crate) async fn skip_sleep(&mut self, name: &str) -> Result<bool, Refusal> {
        if !self.steps.skips_sleeps() {
            return Ok(false);
        }
        self.steps.finish(name, b"0".to_vec()).await.map_err(|error| self.refusal(error, "wait", name))?;
        self.names.insert(name.to_owned(), Usage::Settled);
        Ok(true)
    }
}

impl StepGate {
    async fn try_begin(&mut self, step: Begin<'_>) -> Result<StepState, StepError> {
        self.check_name(step.name)?;
        self.check_parent(step.parent)?;
        match self.names.get(step.name) {
            None | Some(Usage::Due) => {}
            Some(Usage::Backoff) => return Ok(StepState::Backoff),
            Some(_) => return Err(StepError::Duplicate),
        }
        self.replay().await?.begin(step)?;

        let state = self.steps.begin(step.name, step.parent).await?;
        let usage = match state {
            StepState::Open { .. } => Usage::Open { is_once: step.is_once },
            StepState::Backoff => Usage::Backoff,
            StepState::Finished(_) | StepState::Failed(_) => Usage::Settled,
        };
        self.names.insert(step.name.to_owned(), usage);
        Ok(state)
    }

    async fn try_finish(&mut self, name: &str, value: Vec<u8>) -> Result<(), StepError> {
        self.check_open(name)?;
        StepLimits::check_value(&value)?;
        self.check_text("value", &value)?;
        self.replay().await?.finish(name)?;
        self.steps.finish(name, value).await?;
        self.names.insert(name.to_owned(), Usage::Settled);
        Ok(())
    }

    async fn try_fail(
        &mut self,
        name: &str,
        failure: StepFailure,
        retry: StepRetry,
        tries: Option<u32>,
    ) -> Result<Option<StepFailure>, StepError> {
        self.check_open(name)?;
        let failure = self.redacted(failure).within_limits();
        let is_final = self.steps.fail(name, failure.clone(), retry, tries).await?;
        if is_final {
            self.names.insert(name.to_owned(), Usage::Settled);
            Ok(Some(failure))
        } else {
            self.names.insert(name.to_owned(), Usage::Backoff);
            Ok(None)
        }
    }

    async fn try_wait(&mut self, waits: &[Wait], mode: WaitMode) -> Result<Waited<FirstWait>, StepError> {
        StepLimits::check_waits(waits)?;
        for Wait { name, condition } in waits {
            match (self.names.get(name), condition) {
                (Some(Usage::Backoff), WaitFor::Backoff) => {}
                (_, WaitFor::Backoff) => return Err(StepError::Invalid("the step isn't in a backoff".to_owned())),
                (None, _) => self.check_name(name)?,
                (Some(Usage::PendingWait), _) => {}
                (Some(_), _) => return Err(StepError::Duplicate),
            }
        }
        self.replay().await?.wait(waits)?;

        let waited = self.steps.wait(waits, mode).await?;
        match &waited {
            // A replay returns before the limit on steps is checked, so remembering the other names would be unbounded.
            Waited::Done((index, _)) => {
                let Wait { name, condition } = &waits[*index];
                let usage = if *condition == WaitFor::Backoff { Usage::Due } else { Usage::Settled };
                self.names.insert(name.clone(), usage);
            }
            Waited::Suspend(_) => {
                for wait in waits {
                    self.names.entry(wait.name.clone()).or_insert(Usage::PendingWait);
                }
            }
        }
        waited.decode(waits, mode)
    }

    async fn try_patched(&mut self, id: &str, parent: Option<&str>) -> Result<bool, StepError> {
        if let Some(&answer) = self.patches.get(id) {
            return Ok(answer);
        }
        let marker = Replay::marker(id);
        self.check_name(&marker)?;
        self.check_parent(parent)?;
        if self.patches.len() >= StepLimits::STEPS {
            return Err(StepError::TooMany);
        }

        let patch = self.replay().await?.patch(id, parent);
        if patch == Patch::New {
            self.steps.begin(&marker, Some(Replay::OPTIONAL)).await?;
            self.steps.finish(&marker, b"true".to_vec()).await?;
        }
        let answer = patch != Patch::Missed;
        self.patches.insert(id.to_owned(), answer);
        Ok(answer)
    }

    async fn replay(&mut self) -> Result<&mut Replay, StepError> {
        let replay = match self.replay.take() {
            Some(replay) => replay,
            None => Replay::new(self.steps.recorded().await?),
        };
        Ok(self.replay.insert(replay))
    }

    /// Converts an error about the step, wait or patch `name`, which may be invalid or contain a secret.
    fn refusal(&self, error: StepError, kind: &str, name: &str) -> Refusal {
        let (name, _) = self.secrets.redact_truncated(name.to_owned(), StepLimits::NAME);
        error.of(kind, &name)
    }

    fn redacted(&self, failure: StepFailure) -> StepFailure {
        let (name, _) = self.secrets.redact_truncated(failure.name, StepLimits::NAME);
        let (message, _) = self.secrets.redact_truncated(failure.message, StepLimits::MESSAGE);
        let code = failure.code.filter(|code| self.secrets.found_in(code).is_none());
        StepFailure { name, message, code, status: failure.status }
    }

    fn check_open(&self, name: &str) -> Result<(), StepError> {
        if matches!(self.names.get(name), Some(Usage::Open { .. })) { Ok(()) } else { Err(StepError::NotOpen) }
    }

    fn check_parent(&self, parent: Option<&str>) -> Result<(), StepError> {
        let Some(parent) = parent else { return Ok(()) };
        match self.names.get(parent) {
            Some(Usage::Open { is_once: false }) => Ok(()),
            // A backoff of the inner step would suspend the job, and so interrupt the outer one.
            Some(Usage::Open { is_once: true }) => {
                Err(StepError::Invalid("a step that runs only once can't contain steps; move it out".to_owned()))
            }
            _ => Err(StepError::ParentNotOpen),
        }
    }

    fn check_name(&self, name: &str) -> Result<(), StepError> {
        StepLimits::check_name(name)?;
        self.check_text("name", name.as_bytes())
    }

    /// Fails if `bytes` contains a secret, because steps are stored in the database and secrets must not be.
    fn check_text(&self, what: &str, bytes: &[u8]) -> Result<(), StepError> {
        match self.secrets.found_in(&String::from_utf8_lossy(bytes)) {
            None => Ok(()),
            Some(secret) => {
                Err(StepError::Invalid(format!("its {what} contains the secret {secret}, which must not be stored")))
            }
        }
    }
}
