//! Steps for running a handler without a queue.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use async_trait::async_trait;
use parking_lot::Mutex;

use super::steps::{
    CaughtFailure, StartedStep, StepError, StepFailure, StepLimits, StepOrder, Steps, Wait, WaitFor, WaitMode, Waited,
};

/// A [`Steps`] store for one attempt that keeps steps in memory. Sleeps follow this host's clock. Nothing sends signals
/// or finishes jobs, so other waits are only over if their outcome is already stored.
#[derive(Debug, Default)]
pub struct MemorySteps(Mutex<State>);

/// A step of [`MemorySteps`].
#[derive(Clone, Debug, Default)]
pub struct MemoryStep {
    /// The name of the step.
    pub name: String,
    /// How many attempts have begun the step.
    pub begun: u32,
    /// The value, once the step has finished.
    pub value: Option<Vec<u8>>,
    /// Why the step failed.
    pub failure: Option<StepFailure>,
    /// The step or wait with which the handler went on after the failure.
    pub caught_by: Option<String>,
    /// The place of the outcome in the job's [history](Steps::history).
    pub turn: Option<u32>,
    /// When a sleep ends, in milliseconds since the Unix epoch.
    pub wake_up_ms: Option<u64>,
}

#[derive(Debug, Default)]
struct State {
    steps: Vec<MemoryStep>,
    /// The steps that have failed in this attempt, and that the handler hasn't moved past.
    uncaught: BTreeSet<String>,
}

impl MemorySteps {
    /// Creates a store with the steps of earlier attempts.
    pub fn new(steps: Vec<MemoryStep>) -> Self {
        Self(Mutex::new(State { steps, uncaught: BTreeSet::new() }))
    }

    /// Returns the steps in the order in which they first began.
    pub fn steps(&self) -> Vec<MemoryStep> {
        self.0.lock().steps.clone()
    }
}

impl State {
    fn find(&self, name: &str) -> Option<&MemoryStep> {
        self.steps.iter().find(|step| step.name == name)
    }

    fn find_or_add(&mut self, name: &str) -> Result<&mut MemoryStep, StepError> {
        let index = self.steps.iter().position(|step| step.name == name).unwrap_or(self.steps.len());
        if index == StepLimits::STEPS {
            return Err(StepError::TooMany(StepLimits::STEPS as u32));
        }
        if index == self.steps.len() {
            self.steps.push(MemoryStep { name: name.to_owned(), ..MemoryStep::default() });
        }
        Ok(&mut self.steps[index])
    }

    fn next_turn(&self, order: StepOrder) -> Option<u32> {
        match order {
            StepOrder::Ordered => Some(self.steps.iter().filter_map(|step| step.turn).max().unwrap_or(0) + 1),
            StepOrder::Unordered => None,
        }
    }

    fn catch_failures(&mut self, caught_by: &str) {
        let uncaught = std::mem::take(&mut self.uncaught);
        for step in self.steps.iter_mut().filter(|step| uncaught.contains(&step.name)) {
            step.caught_by = Some(caught_by.to_owned());
        }
    }

    fn finish(&mut self, name: &str, value: Vec<u8>, order: StepOrder) -> Result<(), StepError> {
        let total: usize = self.steps.iter().filter_map(|step| step.value.as_ref()).map(Vec::len).sum();
        let turn = self.next_turn(order);
        let step = self.find_or_add(name)?;
        if step.value.is_some() {
            return Ok(());
        }
        if total + value.len() > StepLimits::TOTAL {
            return Err(StepError::TooLarge(StepLimits::TOTAL as u64));
        }
        step.value = Some(value);
        step.turn = turn;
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
            if self.find(name).is_none() {
                self.catch_failures(name);
            }
            let step = self.find_or_add(name)?;
            if let WaitFor::Sleep(duration) = condition {
                sleeps.push((*step.wake_up_ms.get_or_insert(now_ms.saturating_add(millis(*duration))), index));
            }
        }
        Ok(sleeps.into_iter().min())
    }
}

#[async_trait]
impl Steps for MemorySteps {
    async fn begin(&self, name: &str) -> Result<StartedStep, StepError> {
        let mut state = self.0.lock();
        let step = state.find_or_add(name)?;
        if step.value.is_some() {
            return Ok(StartedStep { value: step.value.clone(), ..StartedStep::default() });
        }
        if let Some(failure) = step.failure.clone()
            && let Some(caught_by) = step.caught_by.clone()
        {
            return Ok(StartedStep { failure: Some(CaughtFailure { failure, caught_by }), ..StartedStep::default() });
        }
        let interrupted = step.begun;
        *step = MemoryStep { name: name.to_owned(), begun: interrupted.saturating_add(1), ..MemoryStep::default() };
        state.catch_failures(name);
        Ok(StartedStep { interrupted, ..StartedStep::default() })
    }

    async fn finish(&self, name: &str, value: Vec<u8>, order: StepOrder) -> Result<(), StepError> {
        self.0.lock().finish(name, value, order)
    }

    async fn fail(&self, name: &str, failure: StepFailure, order: StepOrder) -> Result<(), StepError> {
        let mut state = self.0.lock();
        let turn = state.next_turn(order);
        let step = state.find_or_add(name)?;
        if step.value.is_none() && step.failure.is_none() {
            step.failure = Some(failure);
            step.turn = turn;
            state.uncaught.insert(name.to_owned());
        }
        Ok(())
    }

    async fn retry(&self, name: &str) -> Result<(), StepError> {
        if let Some(step) = self.0.lock().steps.iter_mut().find(|step| step.name == name) {
            step.caught_by = None;
        }
        Ok(())
    }

    async fn history(&self) -> Result<Vec<String>, StepError> {
        let mut steps = self.steps();
        steps.retain(|step| step.turn.is_some() && (step.value.is_some() || step.caught_by.is_some()));
        steps.sort_by_key(|step| step.turn);
        Ok(steps.into_iter().map(|step| step.name).collect())
    }

    async fn forget(&self, name: &str) -> Result<(), StepError> {
        let mut state = self.0.lock();
        state.steps.retain(|step| step.name != name);
        state.uncaught.remove(name);
        Ok(())
    }

    async fn wait(&self, waits: &[Wait], mode: WaitMode) -> Result<Waited, StepError> {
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
            state.finish(&waits[index].name, value.clone(), StepOrder::Ordered)?;
            return Ok(Waited::Done((index, value)));
        }
        if mode == WaitMode::Suspend
            && let Some(first) = waits.first()
        {
            state.catch_failures(&first.name);
        }
        Ok(Waited::Suspend(first_sleep.map_or(Duration::MAX, |(time, _)| Duration::from_millis(time - now_ms))))
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
