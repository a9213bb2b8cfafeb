//! The steps of a fake job, which outlive its attempts, and simulated crashes.

use std::collections::HashSet;
use std::fmt;

use crate::failure::Failure;
use crate::host::milliseconds;
use crate::step::{Started, StepError};
use crate::wait::{Condition, Wait};

// The real host has the same limits on a step's name and value, in bytes, and on the number of steps in a job.
const MAX_NAME: usize = 128;
const MAX_VALUE: usize = 512 << 10;
const MAX_STEPS: u32 = 1_000;

/// The steps of one job.
#[derive(Clone, Debug, Default)]
pub(super) struct FakeSteps {
    steps: Vec<Step>,
    /// The names of the steps that this attempt has begun.
    begun: HashSet<String>,
    /// The failures of this attempt that the handler hasn't moved past, with the names of their steps.
    uncaught: Vec<(String, Failure)>,
    /// The number of waits that have ended.
    turns: u32,
    pub(super) crash: Option<Crash>,
    /// The attempt no longer owns its job.
    pub(super) lease_lost: bool,
}

#[derive(Clone, Debug, Default)]
struct Step {
    name: String,
    value: Option<String>,
    /// The number of attempts that began this step and didn't finish it.
    unfinished: u32,
    /// The failure that the handler has moved past, and the step or wait with which it went on.
    caught: Option<(Failure, String)>,
    /// When a wait expires, in milliseconds since the Unix epoch.
    deadline_ms: Option<u64>,
    /// The place of a wait in the order in which waits ended.
    turn: u32,
}

/// Where an attempt ends as if its daemon had been killed.
#[derive(Clone, Debug)]
pub(super) enum Crash {
    /// After the step was recorded.
    After(String),
    /// Before the step is recorded.
    In(String),
}

impl FakeSteps {
    pub(super) fn start_attempt(&mut self) {
        self.begun.clear();
        self.uncaught.clear();
    }

    pub(super) fn preset(&mut self, name: &str, json: String) {
        let value = if json.is_empty() { "null".into() } else { json };
        self.steps.push(Step { name: name.into(), value: Some(value), ..Step::default() });
    }

    pub(super) fn start(&mut self, name: &str) -> Result<Started, StepError> {
        self.check_new(name)?;
        self.begun.insert(name.into());
        let step = self.find_or_add(name)?;
        if let Some(value) = &step.value {
            return Ok(Started::Finished(value.clone().into_bytes()));
        }
        if let Some((failure, caught_by)) = step.caught.clone() {
            return Ok(Started::Failed { failure, caught_by });
        }
        let interrupted = step.unfinished;
        step.unfinished += 1;
        self.catch_failures(name);
        Ok(Started::Open { interrupted })
    }

    /// Stores a step's value. Returns the simulated crash, if the test asked for one at this step.
    pub(super) fn finish(&mut self, name: &str, value: &[u8]) -> Result<Option<Crash>, StepError> {
        if !self.begun.contains(name) {
            return Err(StepError::Invalid(format!("this attempt has not begun a step `{name}`")));
        }
        if value.len() > MAX_VALUE {
            return Err(StepError::TooLarge(MAX_VALUE as u64));
        }
        self.store(name, String::from_utf8_lossy(value).into_owned(), 0)
    }

    pub(super) fn fail(&mut self, name: &str, failure: Failure) -> Result<(), StepError> {
        self.check_lease()?;
        // The handler may have forgotten the step.
        self.find_or_add(name)?;
        self.uncaught.push((name.into(), failure));
        Ok(())
    }

    pub(super) fn retry(&mut self, name: &str) -> Result<(), StepError> {
        self.check_lease()?;
        if let Some(step) = self.steps.iter_mut().find(|step| step.name == name) {
            step.caught = None;
        }
        Ok(())
    }

    /// Returns the index and the value of the wait that earlier attempts have ended first, if any.
    pub(super) fn replay_waits(&mut self, waits: &[Wait]) -> Result<Option<(usize, String)>, StepError> {
        let mut names = HashSet::new();
        let mut ended = Vec::new();
        for (index, Wait { name, .. }) in waits.iter().enumerate() {
            self.check_new(name)?;
            if !names.insert(name) {
                return Err(StepError::Duplicate);
            }
            if let Some(Step { value: Some(value), turn, .. }) = self.steps.iter().find(|step| step.name == *name) {
                ended.push((*turn, index, value.clone()));
            }
        }
        let Some((_, index, value)) = ended.into_iter().min() else { return Ok(None) };
        self.begun.insert(waits[index].name.clone());
        Ok(Some((index, value)))
    }

    /// Returns the deadline of a wait, which counts from the first call.
    pub(super) fn begin_wait(&mut self, wait: &Wait, now_ms: u64) -> Result<Option<u64>, StepError> {
        let limit = match wait.condition {
            Condition::Sleep(time) => Some(time),
            Condition::Signal { timeout } => timeout,
            Condition::Jobs(_) => None,
        };
        self.catch_failures(&wait.name);
        let step = self.find_or_add(&wait.name)?;
        step.deadline_ms = step.deadline_ms.or(limit.map(|limit| now_ms.saturating_add(milliseconds(limit))));
        Ok(step.deadline_ms)
    }

    /// Like `finish`, for the outcome of a wait.
    pub(super) fn end_wait(&mut self, name: &str, value: String) -> Result<Option<Crash>, StepError> {
        self.begun.insert(name.into());
        self.turns += 1;
        self.store(name, value, self.turns)
    }

    pub(super) fn forget(&mut self, name: &str) -> Result<(), StepError> {
        check_name(name)?;
        self.check_lease()?;
        self.steps.retain(|step| step.name != name);
        self.uncaught.retain(|(failed, _)| failed != name);
        self.begun.remove(name);
        Ok(())
    }

    fn store(&mut self, name: &str, value: String, turn: u32) -> Result<Option<Crash>, StepError> {
        self.check_lease()?;
        if let Some(crash) = self.crash.take_if(|crash| matches!(crash, Crash::In(step) if step == name)) {
            return Ok(Some(crash));
        }
        let step = self.find_or_add(name)?;
        step.value = Some(value);
        step.turn = turn;
        Ok(self.crash.take_if(|crash| matches!(crash, Crash::After(step) if step == name)))
    }

    fn catch_failures(&mut self, caught_by: &str) {
        for (name, failure) in self.uncaught.drain(..) {
            if let Some(step) = self.steps.iter_mut().find(|step| step.name == name) {
                step.caught = Some((failure, caught_by.into()));
            }
        }
    }

    fn find_or_add(&mut self, name: &str) -> Result<&mut Step, StepError> {
        let position = match self.steps.iter().position(|step| step.name == name) {
            Some(position) => position,
            None if self.steps.len() >= MAX_STEPS as usize => return Err(StepError::TooMany(MAX_STEPS)),
            None => {
                self.steps.push(Step { name: name.into(), ..Step::default() });
                self.steps.len() - 1
            }
        };
        Ok(&mut self.steps[position])
    }

    fn check_new(&self, name: &str) -> Result<(), StepError> {
        check_name(name)?;
        self.check_lease()?;
        if self.begun.contains(name) { Err(StepError::Duplicate) } else { Ok(()) }
    }

    fn check_lease(&self) -> Result<(), StepError> {
        if self.lease_lost { Err(StepError::LeaseLost) } else { Ok(()) }
    }

    pub(super) fn finished(&self) -> Vec<(String, String)> {
        self.steps.iter().filter_map(|step| Some((step.name.clone(), step.value.clone()?))).collect()
    }
}

fn check_name(name: &str) -> Result<(), StepError> {
    match name.len() {
        0 => Err(StepError::Invalid("the name of the step is empty".into())),
        len if len > MAX_NAME => {
            Err(StepError::Invalid(format!("the name of the step has {len} bytes, more than {MAX_NAME}")))
        }
        _ => Ok(()),
    }
}

impl fmt::Display for Crash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Crash::After(step) => write!(f, "the attempt crashed after step `{step}`, as the test asked for"),
            Crash::In(step) => {
                write!(f, "the attempt crashed before step `{step}` was recorded, as the test asked for")
            }
        }
    }
}
