//! Steps for running a handler without a queue.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use async_trait::async_trait;
use parking_lot::Mutex;

use super::steps::{
    RecordedStep, StepError, StepFailure, StepLimits, StepRetry, StepState, Steps, Wait, WaitFor, WaitMode, Waited,
};

/// A [`Steps`] store for one attempt that keeps steps in memory.
///
/// Sleeps follow this host's clock. Nothing sends signals or finishes jobs, so other waits are only over if their
/// outcome is already stored. There is no retry policy: a failure is final unless it names a delay, and the step is
/// then due in the next attempt.
#[derive(Debug, Default)]
pub struct MemorySteps(Mutex<State>);

/// A step of [`MemorySteps`].
#[derive(Clone, Debug, Default)]
pub struct MemoryStep {
    /// The name of the step.
    pub name: String,
    /// The step that contains this one.
    pub parent: Option<String>,
    /// Whether this is a sleep, or a wait for a signal or for jobs.
    pub is_wait: bool,
    /// How many tries have begun, except those that snoozed. A wait and the marker of a patch have none.
    pub begun: u32,
    /// How many of those tries have failed.
    pub failures: u32,
    /// The value, once the step has finished.
    pub value: Option<Vec<u8>>,
    /// The failure, once it is final.
    pub failure: Option<StepFailure>,
    /// The place of the outcome in the order in which the handler received outcomes.
    pub turn: Option<u32>,
    /// When a sleep ends, in milliseconds since the Unix epoch.
    pub wake_up_ms: Option<u64>,
    /// See [`RecordedStep::file_changes`].
    pub file_changes: Option<String>,
}

impl MemoryStep {
    /// Resets the tries of a step whose failure is final, as a manual retry does.
    pub fn reopen(&mut self) {
        self.begun = self.begun.saturating_sub(self.failures);
        self.failures = 0;
        self.failure = None;
        self.turn = None;
    }

    fn recorded(&self) -> RecordedStep {
        RecordedStep {
            name: self.name.clone(),
            parent: self.parent.clone(),
            is_wait: self.is_wait,
            is_patch: !self.is_wait && self.begun == 0 && self.value.is_some(),
            is_settled: self.value.is_some() || self.failure.is_some(),
            turn: self.turn,
            was_interrupted: self.begun > self.failures,
            is_left_behind: false,
            file_changes: self.file_changes.clone(),
        }
    }
}

#[derive(Debug, Default)]
struct State {
    steps: Vec<MemoryStep>,
    /// The delay of each step that has failed in this attempt, and is to be tried again.
    backoffs: BTreeMap<String, Duration>,
}

impl MemorySteps {
    /// Creates a store with the steps of earlier attempts.
    pub fn new(steps: Vec<MemoryStep>) -> Self {
        Self(Mutex::new(State { steps, backoffs: BTreeMap::new() }))
    }

    /// Returns the steps in the order in which they first began.
    pub fn steps(&self) -> Vec<MemoryStep> {
        self.0.lock().steps.clone()
    }

    /// Returns how many tries of the step `name` have failed.
    pub fn failures(&self, name: &str) -> u32 {
        self.0.lock().find(name).map_or(0, |step| step.failures)
    }
}

impl State {
    fn find(&self, name: &str) -> Option<&MemoryStep> {
        self.steps.iter().find(|step| step.name == name)
    }

    fn find_or_add(&mut self, name: &str) -> Result<&mut MemoryStep, StepError> {
        let index = self.steps.iter().position(|step| step.name == name).unwrap_or(self.steps.len());
        if index == StepLimits::STEPS {
            return Err(StepError::TooMany);
        }
        if index == self.steps.len() {
            self.steps.push(MemoryStep { name: name.to_owned(), ..MemoryStep::default() });
        }
        Ok(&mut self.steps[index])
    }

    fn next_turn(&self) -> u32 {
        self.steps.iter().filter_map(|step| step.turn).max().unwrap_or(0) + 1
    }

    fn finish(&mut self, name: &str, value: Vec<u8>) -> Result<(), StepError> {
        let total: usize = self.steps.iter().filter_map(|step| step.value.as_ref()).map(Vec::len).sum();
        if total + value.len() > StepLimits::TOTAL {
            return Err(StepError::TotalTooLarge);
        }
        let turn = self.next_turn();
        let step = self.find_or_add(name)?;
        step.value = Some(value);
        step.turn = Some(turn);
        Ok(())
    }

    /// Returns the earliest stored outcome of `waits`.
    fn replay(&self, waits: &[Wait]) -> Option<(usize, Vec<u8>)> {
        let stored = |(index, wait): (usize, &Wait)| {
            let step = self.find(&wait.name)?;
            Some((step.turn, index, step.value.clone()?))
        };
        waits.iter().enumerate().filter_map(stored).min().map(|(_, index, value)| (index, value))
    }

    /// Begins `waits`, and returns the wake-up time and the index of the sleep that ends first.
    fn begin_waits(&mut self, waits: &[Wait], now_ms: u64) -> Result<Option<(u64, usize)>, StepError> {
        let mut sleeps = Vec::new();
        for (index, Wait { name, condition }) in waits.iter().enumerate() {
            let step = self.find_or_add(name)?;
            step.is_wait = *condition != WaitFor::Backoff;
            if let WaitFor::Sleep(duration) = condition {
                sleeps.push((*step.wake_up_ms.get_or_insert(now_ms.saturating_add(millis(*duration))), index));
            }
        }
        Ok(sleeps.into_iter().min())
    }
}

#[async_trait]
impl Steps for MemorySteps {
    async fn recorded(&self) -> Result<Vec<RecordedStep>, StepError> {
        Ok(self.0.lock().steps.iter().map(MemoryStep::recorded).collect())
    }

    async fn begin(&self, name: &str, parent: Option<&str>) -> Result<StepState, StepError> {
        let mut state = self.0.lock();
        let step = state.find_or_add(name)?;
        if let Some(value) = &step.value {
            return Ok(StepState::Finished(value.clone()));
        }
        if let Some(failure) = &step.failure {
            return Ok(StepState::Failed(failure.clone()));
        }
        let earlier_tries = step.begun;
        step.begun = earlier_tries.saturating_add(1);
        step.parent = parent.map(str::to_owned);
        Ok(StepState::Open { earlier_tries })
    }

    async fn finish(&self, name: &str, value: Vec<u8>, file_changes: Option<String>) -> Result<(), StepError> {
        let mut state = self.0.lock();
        state.finish(name, value)?;
        state.find_or_add(name)?.file_changes = file_changes;
        Ok(())
    }

    async fn fail(
        &self,
        name: &str,
        failure: StepFailure,
        retry: StepRetry,
        _tries: Option<u32>,
    ) -> Result<bool, StepError> {
        let mut state = self.0.lock();
        let turn = state.next_turn();
        let step = state.find_or_add(name)?;
        let delay = match retry {
            StepRetry::Backoff | StepRetry::Never => {
                step.failures += 1;
                step.failure = Some(failure);
                step.turn = Some(turn);
                return Ok(true);
            }
            StepRetry::After(delay) => {
                step.failures += 1;
                delay
            }
            StepRetry::Snooze(delay) => {
                step.begun = step.begun.saturating_sub(1);
                delay
            }
        };
        state.backoffs.insert(name.to_owned(), delay);
        Ok(false)
    }

    async fn wait(&self, waits: &[Wait], _mode: WaitMode) -> Result<Waited, StepError> {
        let mut state = self.0.lock();
        if let Some(first) = state.replay(waits) {
            return Ok(Waited::Done(first));
        }
        let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, millis);
        let first_sleep = state.begin_waits(waits, now_ms)?;
        if let Some((wake_up_ms, index)) = first_sleep
            && wake_up_ms <= now_ms
        {
            let value = wake_up_ms.to_string().into_bytes();
            state.finish(&waits[index].name, value.clone())?;
            return Ok(Waited::Done((index, value)));
        }
        let sleep = first_sleep.map_or(Duration::MAX, |(time, _)| Duration::from_millis(time - now_ms));
        let backoffs = waits.iter().filter_map(|wait| state.backoffs.get(&wait.name).copied());
        Ok(Waited::Suspend(backoffs.fold(sleep, Duration::min)))
    }

    async fn store_patch(&self, marker: &str, parent: Option<&str>) -> Result<(), StepError> {
        let mut state = self.0.lock();
        state.find_or_add(marker)?.parent = parent.map(str::to_owned);
        state.finish(marker, b"true".to_vec())
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
