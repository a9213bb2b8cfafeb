//! The steps of a fake job, which outlive its attempts, and simulated crashes.

use std::collections::HashSet;
use std::fmt;

use crate::step::{Started, StepError};

// The real host has the same limits on a step's name and value, in bytes, and on the number of steps in a job.
const MAX_NAME: usize = 128;
const MAX_VALUE: usize = 256 << 10;
const MAX_STEPS: u32 = 1_000;

/// The steps of one job.
#[derive(Clone, Debug, Default)]
pub(super) struct FakeSteps {
    steps: Vec<Step>,
    /// The names of the steps that this attempt has begun.
    begun: HashSet<String>,
    pub(super) crash: Option<Crash>,
    /// The attempt no longer owns its job.
    pub(super) lease_lost: bool,
}

#[derive(Clone, Debug)]
struct Step {
    name: String,
    value: Option<String>,
    /// The number of attempts that began this step and didn't finish it.
    unfinished: u32,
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
    }

    pub(super) fn preset(&mut self, name: &str, json: String) {
        let value = if json.is_empty() { "null".into() } else { json };
        self.steps.push(Step { name: name.into(), value: Some(value), unfinished: 0 });
    }

    pub(super) fn begin(&mut self, name: &str) -> Result<Started, StepError> {
        check_name(name)?;
        self.check_lease()?;
        if !self.begun.insert(name.into()) {
            return Err(StepError::Duplicate);
        }
        let position = match self.steps.iter().position(|step| step.name == name) {
            Some(position) => position,
            None if self.steps.len() >= MAX_STEPS as usize => return Err(StepError::TooMany(MAX_STEPS)),
            None => {
                self.steps.push(Step { name: name.into(), value: None, unfinished: 0 });
                self.steps.len() - 1
            }
        };
        let step = &mut self.steps[position];
        if let Some(value) = &step.value {
            return Ok(Started { value: Some(value.clone().into_bytes()), interrupted: 0 });
        }
        step.unfinished += 1;
        Ok(Started { value: None, interrupted: step.unfinished - 1 })
    }

    /// Stores a step's value. Returns the simulated crash, if the test asked for one at this step.
    pub(super) fn finish(&mut self, name: &str, value: &[u8]) -> Result<Option<Crash>, StepError> {
        if value.len() > MAX_VALUE {
            return Err(StepError::TooLarge(MAX_VALUE as u64));
        }
        self.store(name, value)
    }

    /// Like `finish`, without the size limit, which doesn't apply to the outcome of a wait.
    pub(super) fn store(&mut self, name: &str, value: &[u8]) -> Result<Option<Crash>, StepError> {
        self.check_lease()?;
        if let Some(crash) = self.crash.take_if(|crash| matches!(crash, Crash::In(step) if step == name)) {
            return Ok(Some(crash));
        }
        let step = self.steps.iter_mut().find(|step| step.name == name);
        let step = step.ok_or_else(|| StepError::Invalid(format!("this attempt has not begun a step `{name}`")))?;
        step.value = Some(String::from_utf8_lossy(value).into_owned());
        Ok(self.crash.take_if(|crash| matches!(crash, Crash::After(step) if step == name)))
    }

    /// Returns the wake-up time of a sleep, which is `proposed` unless an earlier attempt has stored one.
    pub(super) fn sleep(&mut self, name: &str, proposed: u64) -> Result<(u64, Option<Crash>), StepError> {
        let Some(stored) = self.begin(name)?.value else {
            return Ok((proposed, self.finish(name, proposed.to_string().as_bytes())?));
        };
        let not_a_sleep = "an earlier attempt used this name for a step that isn't a sleep";
        Ok((serde_json::from_slice(&stored).map_err(|_| StepError::Invalid(not_a_sleep.into()))?, None))
    }

    pub(super) fn forget(&mut self, name: &str) -> Result<(), StepError> {
        check_name(name)?;
        self.check_lease()?;
        self.steps.retain(|step| step.name != name);
        self.begun.remove(name);
        Ok(())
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
