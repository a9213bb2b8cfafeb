//! The steps of a fake job, which outlive its attempts, and simulated crashes.
//!
//! An error of this module is how the real host would end the attempt.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::time::Duration;

use crate::error::{Error, Result, fatal, retry};
use crate::host::milliseconds;
use crate::reason::Reason;
use crate::step::{Retry, StepState};
use crate::wait::{Condition, Wait};

// The real host has the same limits, in bytes, and on the number of steps in a job.
const MAX_NAME: usize = 128;
const MAX_VALUE: usize = 512 << 10;
const MAX_TOTAL: usize = 16 << 20;
const MAX_MESSAGE: usize = 1 << 10;
const MAX_STEPS: usize = 1_000;

/// The backoff of the fake job's type.
const BACKOFF: Duration = Duration::from_secs(1);

const MIN_SNOOZE: Duration = Duration::from_millis(100);

/// The steps of one job.
#[derive(Clone, Debug, Default)]
pub(super) struct FakeSteps {
    /// The steps and waits, in the order in which they were first begun.
    steps: Vec<Step>,
    /// The values of the steps that finish without running, by name.
    pub(super) stubs: HashMap<String, String>,
    /// The names that this attempt has reached.
    reached: HashSet<String>,
    /// Those that it had reached when it first enqueued a job outside every step.
    pub(super) reached_before_follow_ups: HashSet<String>,
    /// The names that this attempt can't use again: its running steps, and the steps and waits that it has seen end.
    used: HashSet<String>,
    /// This attempt's answers to `patched`, by id.
    patches: HashMap<String, bool>,
    /// The number of steps and waits that have ended.
    turns: u32,
    pub(super) crash: Option<Crash>,
    /// The attempt no longer owns its job.
    pub(super) lease_lost: bool,
}

#[derive(Clone, Debug, Default)]
struct Step {
    name: String,
    parent: Option<String>,
    value: Option<String>,
    failure: Option<FinalFailure>,
    kind: Kind,
    /// Whether the latest try must not be repeated.
    is_once: bool,
    /// How many tries have begun and not ended.
    open_tries: u32,
    failed_tries: u32,
    /// When a wait expires or the next try is due, in milliseconds since the Unix epoch.
    deadline_ms: Option<u64>,
    /// The place in the order in which steps and waits ended.
    turn: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Kind {
    /// A value that the test has supplied, which fits a step or a wait.
    #[default]
    Preset,
    Step,
    Wait,
    /// The marker of a patch, which a replay must reach.
    Patch,
    RetiredPatch,
}

#[derive(Clone, Debug)]
struct FinalFailure {
    reason: Reason,
    /// The number of steps and waits with the same parent that the job had at that time.
    siblings: usize,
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
        self.reached.clear();
        self.used.clear();
        self.patches.clear();
    }

    pub(super) fn note_first_follow_up(&mut self) {
        self.reached_before_follow_ups = self.reached.clone();
    }

    pub(super) fn preset(&mut self, name: &str, value: String) {
        self.steps.push(Step { name: name.into(), value: Some(value), ..Step::default() });
    }

    pub(super) fn begin(&mut self, name: &str, parent: Option<&str>, is_once: bool, now_ms: u64) -> Result<StepState> {
        self.reach(name)?;
        self.check_parent(name, parent)?;
        if self.find(name).is_some_and(|step| step.kind == Kind::Wait) {
            return Err(other_kind(name));
        }
        if let Some(outcome) = self.find(name).and_then(Step::outcome) {
            self.used.insert(name.into());
            return Ok(outcome);
        }
        self.check_history(parent)?;
        if let Some(value) = self.stubs.get(name).cloned() {
            self.find_or_add(name, parent, Kind::Step)?.value = Some(value.clone());
            self.used.insert(name.into());
            return Ok(StepState::Finished(value.into_bytes()));
        }
        let step = self.find_or_add(name, parent, Kind::Step)?;
        if step.deadline_ms.is_some_and(|due_ms| due_ms > now_ms) {
            return Ok(StepState::Backoff);
        }
        if is_once && step.open_tries > 0 {
            return Err(fatal(format!(
                "step `{name}` was interrupted in an earlier attempt, may have had its effects, and must not be repeated; \
                 if it had none, `jobq retry ID --from {name}` runs it again"
            )));
        }
        step.is_once = is_once;
        step.open_tries += 1;
        self.used.insert(name.into());
        Ok(StepState::Open)
    }

    /// Stores the value of a step or wait. Returns the simulated crash, if the test asked for one here.
    pub(super) fn finish(&mut self, name: &str, value: String) -> Result<Option<Crash>> {
        self.check_history(Some(name))?;
        if value.len() > MAX_VALUE {
            return Err(fatal(format!("step `{name}` would store more than {MAX_VALUE} bytes")));
        }
        let total: usize = self.steps.iter().filter_map(|step| step.value.as_ref()).map(String::len).sum();
        if total + value.len() > MAX_TOTAL {
            return Err(fatal(format!("with step `{name}`, the job's values would have more than {MAX_TOTAL} bytes")));
        }
        if let Some(crash) = self.crash.take_if(|crash| matches!(crash, Crash::In(step) if step == name)) {
            return Ok(Some(crash));
        }
        self.used.insert(name.into());
        self.turns += 1;
        let turn = self.turns;
        let step = self.begun(name);
        step.value = Some(value);
        step.turn = turn;
        Ok(self.crash.take_if(|crash| matches!(crash, Crash::After(step) if step == name)))
    }

    /// Stores that a try has failed. Returns the failure if it is final.
    pub(super) fn fail(
        &mut self,
        name: &str,
        mut reason: Reason,
        retry: Retry,
        tries: u32,
        now_ms: u64,
    ) -> Option<Reason> {
        let parent = self.begun(name).parent.clone();
        let siblings = self.count_inside(parent.as_deref());
        let step = self.begun(name);
        step.open_tries -= 1;
        if !matches!(retry, Retry::Snooze(_)) {
            step.failed_tries += 1;
        }
        let delay = match retry {
            Retry::Snooze(delay) => delay.max(MIN_SNOOZE),
            Retry::After(delay) if step.failed_tries < tries => delay,
            Retry::Backoff if step.failed_tries < tries => BACKOFF,
            Retry::After(_) | Retry::Backoff | Retry::Never => {
                reason.message.truncate(reason.message.floor_char_boundary(MAX_MESSAGE));
                step.failure = Some(FinalFailure { reason: reason.clone(), siblings });
                return Some(reason);
            }
        };
        step.deadline_ms = Some(now_ms.saturating_add(milliseconds(delay)));
        self.used.remove(name);
        None
    }

    /// Returns the time until the next try of a step, unless that may begin now. A step that contains steps is never tried
    /// twice in one attempt.
    pub(super) fn backoff(&mut self, name: &str, now_ms: u64) -> Option<Duration> {
        let due_ms = self.begun(name).deadline_ms.unwrap_or_default();
        if due_ms > now_ms {
            return Some(Duration::from_millis(due_ms - now_ms));
        }
        if self.count_inside(Some(name)) > 0 { Some(MIN_SNOOZE) } else { None }
    }

    pub(super) fn patched(&mut self, id: &str, parent: Option<&str>, is_retired: bool) -> Result<bool> {
        if let Some(&answer) = self.patches.get(id) {
            return Ok(answer);
        }
        let marker = format!("patch:{id}");
        let retired = format!("retired:{id}");
        self.reach(&marker)?;
        self.check_parent(&marker, parent)?;
        let is_recorded = self.find(&marker).is_some() || self.find(&retired).is_some();
        let is_new = !is_recorded && self.first_unreached(parent).is_none();
        if is_new && is_retired {
            self.find_or_add(&retired, parent, Kind::RetiredPatch)?;
        } else if is_new {
            self.find_or_add(&marker, parent, Kind::Patch)?;
        }
        self.patches.insert(id.into(), is_recorded || is_new);
        Ok(is_recorded || is_new)
    }

    /// Gives new tries to the failed steps after which no step or wait has begun.
    pub(super) fn reopen_last_failures(&mut self) {
        for index in 0..self.steps.len() {
            let siblings = self.count_inside(self.steps[index].parent.as_deref());
            let step = &mut self.steps[index];
            if step.failure.take_if(|failure| failure.siblings == siblings).is_some() {
                step.failed_tries = 0;
            }
        }
    }

    /// Returns the index and the value of the wait that earlier attempts have ended first, if any.
    pub(super) fn replay_waits(&mut self, waits: &[Wait]) -> Result<Option<(usize, String)>> {
        let mut names = HashSet::new();
        let mut ended = Vec::new();
        for (index, Wait { name, .. }) in waits.iter().enumerate() {
            self.reach(name)?;
            if !names.insert(name) {
                return Err(duplicate(name));
            }
            match self.find(name) {
                Some(Step { kind: Kind::Step, .. }) => return Err(other_kind(name)),
                Some(Step { value: Some(value), turn, .. }) => ended.push((*turn, index, value.clone())),
                _ => {}
            }
        }
        let Some((_, index, value)) = ended.into_iter().min() else { return Ok(None) };
        self.used.insert(waits[index].name.clone());
        Ok(Some((index, value)))
    }

    /// Returns the deadline of a wait, which counts from the first call.
    pub(super) fn begin_wait(&mut self, wait: &Wait, now_ms: u64) -> Result<Option<u64>> {
        let limit = match wait.condition {
            Condition::Sleep(time) => Some(time),
            Condition::Signal { timeout } => timeout,
            Condition::Jobs(_) | Condition::Backoff => None,
        };
        let step = self.find_or_add(&wait.name, None, Kind::Wait)?;
        step.deadline_ms = step.deadline_ms.or(limit.map(|limit| now_ms.saturating_add(milliseconds(limit))));
        Ok(step.deadline_ms)
    }

    /// Fails unless this attempt has reached everything that is recorded directly inside `parent`.
    pub(super) fn check_history(&self, parent: Option<&str>) -> Result<()> {
        let Some(Step { name, kind, .. }) = self.first_unreached(parent) else { return Ok(()) };
        let remedy = if *kind == Kind::Patch {
            "restore the call of `patched`, or call `retire_patch` in its place"
        } else {
            "restore the old code, or guard the change with `patched`"
        };
        Err(left_history(&format!("it didn't reach `{name}`, which an earlier attempt recorded; {remedy}")))
    }

    pub(super) fn finished(&self) -> Vec<(String, String)> {
        self.steps.iter().filter_map(|step| Some((step.name.clone(), step.value.clone()?))).collect()
    }

    fn first_unreached(&self, parent: Option<&str>) -> Option<&Step> {
        let is_missed = |step: &&Step| step.kind != Kind::RetiredPatch && !self.reached.contains(&step.name);
        self.steps.iter().filter(|step| step.parent.as_deref() == parent).find(is_missed)
    }

    fn check_parent(&mut self, name: &str, parent: Option<&str>) -> Result<()> {
        if parent.is_some_and(|parent| self.begun(parent).is_once) {
            return Err(fatal(format!("step `{name}` was refused: a step that runs only once can't contain steps")));
        }
        Ok(())
    }

    fn reach(&mut self, name: &str) -> Result<()> {
        check_name(name)?;
        if self.lease_lost {
            return Err(retry(format!("this attempt no longer owns its job; step `{name}` was not stored")));
        }
        if self.used.contains(name) {
            return Err(duplicate(name));
        }
        self.reached.insert(name.into());
        Ok(())
    }

    fn count_inside(&self, parent: Option<&str>) -> usize {
        self.steps.iter().filter(|step| step.parent.as_deref() == parent).count()
    }

    fn find(&self, name: &str) -> Option<&Step> {
        self.steps.iter().find(|step| step.name == name)
    }

    fn begun(&mut self, name: &str) -> &mut Step {
        self.steps.iter_mut().find(|step| step.name == name).expect("the SDK begins a step before it ends it")
    }

    fn find_or_add(&mut self, name: &str, parent: Option<&str>, kind: Kind) -> Result<&mut Step> {
        if self.find(name).is_none() {
            if self.steps.len() >= MAX_STEPS {
                return Err(fatal(format!("step `{name}` exceeds the limit: a job has at most {MAX_STEPS} steps")));
            }
            self.steps.push(Step { name: name.into(), parent: parent.map(str::to_owned), kind, ..Step::default() });
        }
        Ok(self.begun(name))
    }
}

impl Step {
    fn outcome(&self) -> Option<StepState> {
        if let Some(value) = &self.value {
            return Some(StepState::Finished(value.clone().into_bytes()));
        }
        self.failure.as_ref().map(|failure| StepState::Failed(failure.reason.clone()))
    }
}

pub(super) fn other_kind(name: &str) -> Error {
    left_history(&format!("an earlier attempt used the name `{name}` for another kind of step, or for other jobs"))
}

fn left_history(how: &str) -> Error {
    retry(format!("the replay has left its history: {how}"))
}

fn duplicate(name: &str) -> Error {
    fatal(format!("step `{name}` was used twice in this attempt; give each its own name, in a loop with step_n"))
}

fn check_name(name: &str) -> Result<()> {
    let problem = match name.len() {
        0 => "is empty".to_owned(),
        len if len > MAX_NAME => format!("has {len} bytes, more than {MAX_NAME}"),
        _ => return Ok(()),
    };
    Err(fatal(format!("step `{name}` was refused: the name of the step {problem}")))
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
