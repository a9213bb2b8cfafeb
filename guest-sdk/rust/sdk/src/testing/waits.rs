//! The signals and the other jobs that a fake job can wait for.

use std::collections::{HashMap, HashSet};

use serde_json::Value;

use super::Fake;
use super::follow_ups::FakeFollowUps;
use super::steps::other_kind;
use crate::error::{Result, fatal};
use crate::json::ToJson;
use crate::wait::{Condition, FinalStatus, FinishedJob, Outcome, Wait};

const MAX_IDS: usize = 10_000;

/// The value of a wait for a signal that has timed out.
const TIMED_OUT: &str = r#""timed_out""#;

/// The signals and finished jobs that the test has supplied. None is ever replaced, so every attempt sees the same outcome.
#[derive(Clone, Debug, Default)]
pub(super) struct FakeWaits {
    /// The value of each signal as JSON text, or `None` if the test has timed out the wait with this name.
    signals: HashMap<String, Option<String>>,
    finished: HashMap<String, FinishedJob<String>>,
    parents: HashSet<String>,
    /// The name of the wait that ended the last attempt.
    pub(super) waiting_for: Option<String>,
}

impl FakeWaits {
    /// Fails if the host would refuse to wait for the jobs of `waits`.
    pub(super) fn check(&self, waits: &[Wait], follow_ups: &FakeFollowUps) -> Result<()> {
        let mut ids = Vec::new();
        for wait in waits {
            if let Condition::Jobs(awaited) = &wait.condition {
                ids.extend(awaited);
            }
        }
        if ids.len() > MAX_IDS {
            return Err(fatal(format!(
                "can't wait for {} jobs at once; split them into waits of {MAX_IDS}, one after the other",
                ids.len()
            )));
        }
        let Some(id) = ids.iter().find(|id| !self.parents.contains(**id) && !follow_ups.is_child(id)) else {
            return Ok(());
        };
        Err(fatal(if follow_ups.is_pending(id) {
            format!(
                "job `{id}` isn't committed yet; enqueue it inside a step, and wait for it after that step has finished"
            )
        } else {
            format!("job `{id}` is not a child or a dependency of this job")
        }))
    }

    /// If the signal has arrived or the jobs have finished, returns the outcome and the value of the wait's step.
    pub(super) fn event(&self, wait: &Wait) -> Option<(Outcome, String)> {
        match &wait.condition {
            Condition::Sleep(_) | Condition::Backoff => None,
            Condition::Signal { .. } => {
                let json = self.signals.get(&wait.name)?.as_ref()?;
                Some((Outcome::Signal(json.clone()), format!(r#"{{"signal":{json}}}"#)))
            }
            Condition::Jobs(ids) => {
                let jobs: Vec<_> = ids.iter().map(|id| self.finished.get(id).cloned()).collect::<Option<_>>()?;
                let stored_jobs: Vec<String> = jobs.iter().map(stored_job).collect();
                Some((Outcome::Jobs(jobs), format!(r#"{{"jobs":[{}]}}"#, stored_jobs.join(","))))
            }
        }
    }

    pub(super) fn is_timed_out(&self, name: &str) -> bool {
        self.signals.get(name) == Some(&None)
    }

    /// Returns the outcome of a wait for which an earlier attempt stored `value`.
    pub(super) fn replay(&self, wait: &Wait, value: &str) -> Result<Outcome> {
        match (&wait.condition, self.event(wait)) {
            (_, Some((outcome, stored))) if stored == value => Ok(outcome),
            (Condition::Sleep(_), _) if value.parse::<u64>().is_ok() => Ok(Outcome::Elapsed),
            (Condition::Signal { .. }, _) if value == TIMED_OUT => Ok(Outcome::TimedOut),
            _ => Err(other_kind(&wait.name)),
        }
    }
}

/// Returns the outcome and the value of a wait that has reached its deadline.
pub(super) fn expired(wait: &Wait, deadline_ms: u64) -> (Outcome, String) {
    match wait.condition {
        Condition::Sleep(_) | Condition::Backoff => (Outcome::Elapsed, deadline_ms.to_string()),
        Condition::Signal { .. } | Condition::Jobs(_) => (Outcome::TimedOut, TIMED_OUT.into()),
    }
}

fn stored_job(FinishedJob { id, status, result, error }: &FinishedJob<String>) -> String {
    let id = Value::from(id.as_str());
    let result = result.as_deref().unwrap_or("null");
    let error = Value::from(error.clone());
    format!(r#"{{"id":{id},"status":"{status}","result":{result},"error":{error}}}"#)
}

/// Controls the waits for signals and for jobs. Call these methods before or between runs. A wait without an outcome ends
/// the run with a snooze, but doesn't advance the clock. The first outcome of a signal or job wins.
///
/// If several waits of [`Context::wait_for_first`](crate::Context::wait_for_first) are over, signals and jobs win in the
/// order of the list, and then the earliest deadline.
impl Fake {
    /// Sends a signal to the job.
    ///
    /// # Panics
    /// If the value can't be serialized as JSON.
    pub fn send_signal(&self, name: &str, value: impl ToJson) {
        let json = to_json(&value).unwrap_or_else(|| "null".into());
        self.state.borrow_mut().waits.signals.entry(name.into()).or_insert(Some(json));
    }

    /// Makes the wait for this signal time out, or ends the sleep with this name. The run panics if that wait has no timeout.
    pub fn time_out(&self, name: &str) {
        self.state.borrow_mut().waits.signals.entry(name.into()).or_insert(None);
    }

    /// Lets the job wait for this id, like a dependency whose type is listed in `read_results`.
    pub fn add_parent(&self, id: &str) {
        self.state.borrow_mut().waits.parents.insert(id.into());
    }

    /// Completes a [child](Fake::follow_up_ids) or [parent](Fake::add_parent) with this result.
    ///
    /// # Panics
    /// If the result can't be serialized as JSON.
    pub fn complete_job(&self, id: &str, result: impl ToJson) {
        self.finish_job(id, FinalStatus::Completed, to_json(&result), None);
    }

    /// Makes a child or parent dead with this error.
    pub fn fail_job(&self, id: &str, error: &str) {
        self.finish_job(id, FinalStatus::Dead, None, Some(error.into()));
    }

    /// Cancels a child or parent.
    pub fn cancel_job(&self, id: &str) {
        self.finish_job(id, FinalStatus::Cancelled, None, None);
    }

    /// The name of the wait that ended the last run, if one did. Of several, it is the first that isn't a sleep.
    pub fn waiting_for(&self) -> Option<String> {
        self.state.borrow().waits.waiting_for.clone()
    }

    fn finish_job(&self, id: &str, status: FinalStatus, result: Option<String>, error: Option<String>) {
        let job = FinishedJob { id: id.into(), status, result, error };
        self.state.borrow_mut().waits.finished.entry(id.into()).or_insert(job);
    }
}

/// Returns `None` for an empty value or `null`.
fn to_json(value: &impl ToJson) -> Option<String> {
    let json = value.to_json().unwrap_or_else(|error| panic!("failed to serialize the value as JSON: {error}"));
    if matches!(json.trim(), "" | "null") { None } else { Some(json) }
}
