//! Validates a handler's step calls before they reach the queue.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::continuation::{Continuation, Pace, Standing};
use super::replay::{Change, Patch, Replay, Verdict};
use super::steps::{
    Begin, Refusal, StepError, StepFailure, StepLimits, StepRetry, StepState, Steps, Wait, WaitFor, WaitMode, Waited,
};
use super::waits::{FirstWait, OtherWaits};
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
    /// The names that the handler reached before it enqueued a job outside every step.
    reached_before_follow_ups: BTreeSet<String>,
    pace: Pace,
    has_failed_try: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Usage {
    /// A step whose work is running. `waits_for_room` is the attempt's count when the try began.
    Open { is_once: bool, waits_for_room: u32 },
    /// A step whose next try isn't due.
    Backoff,
    /// A step that is left to the next attempt. The handler takes it for one in a backoff.
    HeldBack(Continuation),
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
        Self {
            steps,
            secrets,
            replay: None,
            names: BTreeMap::new(),
            patches: BTreeMap::new(),
            reached_before_follow_ups: BTreeSet::new(),
            pace: Pace::default(),
            has_failed_try: false,
        }
    }

    /// Begins a try of a step, or returns its outcome.
    ///
    /// If the attempt's `standing` calls for a [`Continuation`], the step gets a backoff instead. Waiting for that
    /// backoff ends the attempt, as soon as the handler has nothing else to do.
    pub async fn begin(&mut self, step: Begin<'_>, standing: Standing) -> Result<StepState, Refusal> {
        self.try_begin(step, standing).await.map_err(|error| self.refusal(error, "step", step.name))
    }

    /// Stores `value` as the result of the open step `name`, with its changes to files.
    pub async fn finish(&mut self, name: &str, value: Vec<u8>, file_changes: Option<String>) -> Result<(), Refusal> {
        self.try_finish(name, value, file_changes).await.map_err(|error| self.refusal(error, "step", name))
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

    /// Returns whether the job takes the new branch of a change.
    pub async fn patched(&mut self, change: Change<'_>) -> Result<bool, Refusal> {
        self.try_patched(change).await.map_err(|error| self.refusal(error, "patch", change.id))
    }

    /// Checks that the handler, which has returned a result, has reached every recorded step.
    pub async fn complete(&mut self) -> Result<(), Refusal> {
        self.replay().await.and_then(|replay| replay.complete()).map_err(StepError::of_job)
    }

    /// Returns the changes to files that the step `name` made in an earlier attempt.
    pub(crate) fn file_changes(&self, name: &str) -> Option<String> {
        self.replay.as_ref()?.find(name)?.file_changes.clone()
    }

    /// Returns whether the attempt has reached any step or wait.
    pub(crate) fn has_any(&self) -> bool {
        !self.names.is_empty()
    }

    /// Returns whether a try has failed in this attempt.
    pub(crate) const fn has_failed_try(&self) -> bool {
        self.has_failed_try
    }

    pub(crate) async fn history(&mut self) -> Result<Vec<String>, Refusal> {
        Ok(self.replay().await.map_err(StepError::of_job)?.history())
    }

    pub(crate) async fn reach(&mut self, names: &[String]) -> Result<(), Refusal> {
        let replay = self.replay().await.map_err(StepError::of_job)?;
        for name in names {
            replay.reach(name);
        }
        self.note_reached(names);
        Ok(())
    }

    /// Ends a pending sleep now, if the store [skips sleeps](Steps::skips_sleeps). Returns whether it did.
    pub(crate) async fn skip_sleep(&mut self, name: &str) -> Result<bool, Refusal> {
        if !self.steps.skips_sleeps() {
            return Ok(false);
        }
        self.steps.finish(name, b"0".to_vec(), None).await.map_err(|error| self.refusal(error, "wait", name))?;
        self.names.insert(name.to_owned(), Usage::Settled);
        Ok(true)
    }
}

impl StepGate {
    async fn try_begin(&mut self, step: Begin<'_>, standing: Standing) -> Result<StepState, StepError> {
        self.check_name(step.name)?;
        self.check_parent(step.parent)?;
        match self.names.get(step.name) {
            None | Some(Usage::Due) => {}
            Some(Usage::Backoff | Usage::HeldBack(_)) => return Ok(StepState::Backoff),
            Some(_) => return Err(StepError::Duplicate),
        }
        let replay = self.replay().await?;
        let verdict = replay.begin(step)?;
        if !replay.is_settled(step.name)
            && let Some(reason) = self.pace.check(standing, step.is_once, self.steps.is_stopping())
        {
            self.names.insert(step.name.to_owned(), Usage::HeldBack(reason));
            return Ok(StepState::Backoff);
        }

        let mut state = self.steps.begin(step.name, step.parent).await?;
        if let Verdict::GiveUp(failure) = verdict
            && matches!(state, StepState::Open { .. })
        {
            self.steps.fail(step.name, failure.clone(), StepRetry::Never, None).await?;
            state = StepState::Failed(failure);
        }
        let usage = match state {
            StepState::Open { .. } => {
                Usage::Open { is_once: step.is_once, waits_for_room: self.steps.waits_for_room() }
            }
            StepState::Backoff => Usage::Backoff,
            StepState::Finished(_) | StepState::Failed(_) => Usage::Settled,
        };
        self.names.insert(step.name.to_owned(), usage);
        Ok(state)
    }

    async fn try_finish(&mut self, name: &str, value: Vec<u8>, file_changes: Option<String>) -> Result<(), StepError> {
        self.check_open(name)?;
        StepLimits::check_value(&value)?;
        self.check_text("value", &value)?;
        self.replay().await?.finish(name)?;
        self.steps.finish(name, value, file_changes).await?;
        self.pace.note_end();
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
        let failure = failure.redacted(&self.secrets).within_limits();
        let retry = self.unless_held_up(name, retry);
        self.has_failed_try |= !matches!(retry, StepRetry::Snooze(_));
        let is_final = self.steps.fail(name, failure.clone(), retry, tries).await?;
        self.pace.note_end();
        if is_final {
            self.names.insert(name.to_owned(), Usage::Settled);
            Ok(Some(failure))
        } else {
            self.names.insert(name.to_owned(), Usage::Backoff);
            Ok(None)
        }
    }

    /// Doesn't count a try during which the attempt waited for room. The whole instance waits then, while the timeouts
    /// of the step's own I/O keep running.
    fn unless_held_up(&self, name: &str, retry: StepRetry) -> StepRetry {
        let Some(&Usage::Open { is_once: false, waits_for_room }) = self.names.get(name) else { return retry };
        let was_held_up = waits_for_room != self.steps.waits_for_room();
        if was_held_up && retry == StepRetry::Backoff { StepRetry::Snooze(Duration::ZERO) } else { retry }
    }

    async fn try_wait(&mut self, waits: &[Wait], mode: WaitMode) -> Result<Waited<FirstWait>, StepError> {
        StepLimits::check_waits(waits)?;
        for Wait { name, condition } in waits {
            match (self.names.get(name), condition) {
                (Some(Usage::Backoff | Usage::HeldBack(_)), WaitFor::Backoff) => {}
                (_, WaitFor::Backoff) => return Err(StepError::Invalid("the step isn't in a backoff".to_owned())),
                (None, _) => self.check_name(name)?,
                (Some(Usage::PendingWait), _) => {}
                (Some(_), _) => return Err(StepError::Duplicate),
            }
        }
        self.replay().await?.wait(waits)?;
        self.note_reached(waits.iter().map(|wait| &wait.name));

        let waited = self.ask_store(waits, mode).await?;
        if mode == WaitMode::Suspend && matches!(waited, Waited::Suspend(_)) {
            self.check_suspension(waits)?;
        }
        match &waited {
            // A replay returns before the limit on steps is checked, so remembering the other names would be unbounded.
            Waited::Done((index, _)) => {
                let Wait { name, condition } = &waits[*index];
                let usage = if *condition == WaitFor::Backoff { Usage::Due } else { Usage::Settled };
                self.names.insert(name.clone(), usage);
                self.pace.note_end();
            }
            Waited::Suspend(_) => {
                for wait in waits {
                    self.names.entry(wait.name.clone()).or_insert(Usage::PendingWait);
                }
            }
        }
        waited.decode(waits, mode)
    }

    fn note_reached<'a>(&mut self, names: impl IntoIterator<Item = &'a String>) {
        if self.steps.has_follow_ups_outside_steps() {
            return;
        }
        // A job can't record more or longer names, and a guest could otherwise fill the host's memory with them.
        let room = StepLimits::STEPS.saturating_sub(self.reached_before_follow_ups.len());
        let new = names.into_iter().filter(|name| !self.reached_before_follow_ups.contains(*name));
        let new: Vec<String> = new.filter(|name| name.len() <= StepLimits::NAME).take(room).cloned().collect();
        self.reached_before_follow_ups.extend(new);
    }

    /// Fails if the handler has enqueued a job outside every step, and has then begun one of these waits for a signal.
    /// An earlier wait may have lost a race, so it proves nothing.
    fn check_suspension(&self, waits: &[Wait]) -> Result<(), StepError> {
        let mut signals = waits.iter().filter(|wait| matches!(wait.condition, WaitFor::Signal { .. }));
        let has_new_signal = signals.any(|wait| !self.reached_before_follow_ups.contains(&wait.name));
        if has_new_signal && self.steps.has_follow_ups_outside_steps() {
            return Err(StepError::UncommittedFollowUp);
        }
        Ok(())
    }

    /// Passes the waits that aren't held back to the store.
    async fn ask_store(&self, waits: &[Wait], mode: WaitMode) -> Result<Waited, StepError> {
        let held_back = |wait: &Wait| match self.names.get(&wait.name) {
            Some(Usage::HeldBack(reason)) => Some(*reason),
            _ => None,
        };
        let others = OtherWaits::select(waits, mode, held_back)?;
        if others.waits.is_empty() {
            return Ok(Waited::Suspend(WaitMode::POLL_INTERVAL));
        }
        Ok(others.reply(self.steps.wait(&others.waits, mode).await?))
    }

    async fn try_patched(&mut self, change: Change<'_>) -> Result<bool, StepError> {
        if let Some(&answer) = self.patches.get(change.id) {
            return Ok(answer);
        }
        self.check_name(&change.marker())?;
        self.check_parent(change.parent)?;
        if self.patches.len() >= StepLimits::STEPS {
            return Err(StepError::TooMany);
        }

        let patch = self.replay().await?.patch(change);
        if let Patch::New(marker) = &patch {
            self.steps.store_patch(marker, change.parent).await?;
        }
        let answer = patch != Patch::Missed;
        self.patches.insert(change.id.to_owned(), answer);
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

    fn check_open(&self, name: &str) -> Result<(), StepError> {
        if matches!(self.names.get(name), Some(Usage::Open { .. })) { Ok(()) } else { Err(StepError::NotOpen) }
    }

    fn check_parent(&self, parent: Option<&str>) -> Result<(), StepError> {
        let Some(parent) = parent else { return Ok(()) };
        match self.names.get(parent) {
            Some(Usage::Open { is_once: false, .. }) => Ok(()),
            // A backoff of the inner step would suspend the job, and so interrupt the outer one.
            Some(Usage::Open { is_once: true, .. }) => {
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
