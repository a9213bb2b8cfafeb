//! The signals and the other jobs that a fake job can wait for.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use serde_json::Value;

use super::Fake;
use super::follow_ups::FakeFollowUps;
use crate::json::ToJson;
use crate::step::StepError;
use crate::wait::{FinalStatus, FinishedJob};

const MAX_IDS: usize = 10_000;

/// The signals and finished jobs that the test has supplied. None is ever replaced, so every attempt sees the same outcome.
#[derive(Clone, Debug, Default)]
pub(super) struct FakeWaits {
    /// The value of each signal as JSON text, or `None` if its wait timed out.
    signals: HashMap<String, Option<String>>,
    finished: HashMap<String, FinishedJob<String>>,
    parents: HashSet<String>,
    /// The name of the wait that ended the last attempt.
    pub(super) waiting_for: Option<String>,
}

/// The outcome of a wait.
pub(super) struct Outcome<T> {
    pub(super) returned: T,
    /// The value of the wait's step.
    pub(super) stored: String,
}

impl FakeWaits {
    /// Returns `None` while the job has to wait.
    pub(super) fn signal(&mut self, name: &str, timeout: Option<Duration>) -> Option<Outcome<Option<String>>> {
        if timeout == Some(Duration::ZERO) {
            self.signals.entry(name.into()).or_insert(None);
        }
        let value = self.signals.get(name)?.clone();
        assert!(
            value.is_some() || timeout.is_some(),
            "the wait for signal `{name}` has no timeout, so it can't time out"
        );
        let stored = match &value {
            Some(json) => format!(r#"{{"signal":{json}}}"#),
            None => r#""timed_out""#.into(),
        };
        Some(Outcome { returned: value, stored })
    }

    /// Returns `None` while the job has to wait.
    pub(super) fn jobs(
        &self,
        ids: &[String],
        follow_ups: &FakeFollowUps,
    ) -> Result<Option<Outcome<Vec<FinishedJob<String>>>>, StepError> {
        if ids.len() > MAX_IDS {
            return Err(StepError::Invalid(format!(
                "can't wait for {} jobs at once; split them into waits of {MAX_IDS}",
                ids.len()
            )));
        }
        if let Some(id) = ids.iter().find(|id| !self.parents.contains(*id) && !follow_ups.is_child(id)) {
            return Err(StepError::Invalid(if follow_ups.is_pending(id) {
                format!(
                    "job `{id}` isn't committed yet; enqueue it inside a step, and wait for it after that step has \
                     finished"
                )
            } else {
                format!("job `{id}` is not a child or a dependency of this job")
            }));
        }
        let jobs: Option<Vec<_>> = ids.iter().map(|id| self.finished.get(id).cloned()).collect();
        let Some(jobs) = jobs else { return Ok(None) };
        let stored_jobs: Vec<String> = jobs.iter().map(stored_job).collect();
        let stored = format!(r#"{{"jobs":[{}]}}"#, stored_jobs.join(","));
        Ok(Some(Outcome { returned: jobs, stored }))
    }
}

fn stored_job(FinishedJob { id, status, result, error }: &FinishedJob<String>) -> String {
    let id = Value::from(id.as_str());
    let result = result.as_deref().unwrap_or("null");
    let error = Value::from(error.clone());
    format!(r#"{{"id":{id},"status":"{status}","result":{result},"error":{error}}}"#)
}

/// Controls [`Context::wait_for_signal`](crate::Context::wait_for_signal) and
/// [`Context::wait_for_jobs`](crate::Context::wait_for_jobs). Call these methods before or between runs. A wait without
/// an outcome ends the run with a snooze, but doesn't advance the clock. The first outcome of a signal or job wins.
impl Fake {
    /// Sends a signal to the job.
    ///
    /// # Panics
    /// If the value can't be serialized as JSON.
    pub fn send_signal(&self, name: &str, value: impl ToJson) {
        let json = to_json(&value).unwrap_or_else(|| "null".into());
        self.state.borrow_mut().waits.signals.entry(name.into()).or_insert(Some(json));
    }

    /// Makes the wait for this signal time out. The run panics if that wait has no timeout.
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

    /// The name of the wait that ended the last run, if one did.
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
