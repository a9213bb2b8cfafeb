//! A job's steps as JSON.

use std::time::Duration;

use jobq_queue::{Job, Status, StepRecord, Timestamp, Waits};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::waits::{AwaitedJobs, has_timed_out};
use crate::api::format::enums::{KindOfWait, deserialize_word};
use crate::api::format::instant::Instant;

/// A durable step, sleep or wait. Its outcome is stored, so that a later attempt doesn't repeat the work.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Step {
    /// The name that the handler gave the step, unique within the job.
    pub name: String,
    /// What it waits for. For a step that runs the handler's code, `backoff` between two tries, and otherwise `null`.
    pub waits_for: Option<KindOfWait>,
    /// `running` or `waiting` until it ends, and then `finished`, `failed` or `timed_out`. A step whose attempt ended
    /// first is `interrupted`, and a wait that the handler no longer needs is `abandoned`.
    #[schemars(with = "String")]
    pub state: StepState,
    /// Why its latest try failed; `null` unless it has failed or is in a backoff.
    pub error: Option<String>,
    /// Whether another step or wait began after its failure, so that a plain retry doesn't run it again.
    pub caught: bool,
    /// The number of the latest attempt that began it.
    pub attempt: u32,
    /// The fencing token of that attempt.
    pub lease: i64,
    /// The number of its tries.
    pub attempts: u32,
    /// The number of those tries that failed. For a wait, the number of jobs that it found dead or cancelled.
    pub failures: u32,
    /// The number of those tries whose attempt ended while they were running.
    pub interrupted: u32,
    /// When the step began.
    pub begun_at: Instant,
    /// When the step finished, failed or timed out; `null` if it hasn't.
    pub finished_at: Option<Instant>,
    /// When a sleep or a backoff ends, or a wait for a signal times out.
    pub until: Option<Instant>,
    /// The jobs that it waits for or has waited for; `null` unless it is a wait for jobs.
    pub jobs: Option<AwaitedJobs>,
    /// The size of the stored value in bytes, or `null` if there is none.
    pub size_bytes: Option<u64>,
    /// The SHA-256 of the plugin file that began it.
    pub digest: Option<String>,
}

/// The state of a [`Step`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepState {
    /// Its code is running.
    Running,
    /// It is a wait, or is in a backoff, and the handler still needs it.
    Waiting,
    /// It has ended, and its value is stored.
    Finished,
    /// Its last try has failed.
    Failed,
    /// It is a wait for a signal that never came.
    TimedOut,
    /// Its attempt ended before it did.
    Interrupted,
    /// It is a wait that the handler no longer needs.
    Abandoned,
}

impl StepState {
    const ALL: [Self; 7] = [
        Self::Running,
        Self::Waiting,
        Self::Finished,
        Self::Failed,
        Self::TimedOut,
        Self::Interrupted,
        Self::Abandoned,
    ];

    /// Returns the value as it appears in JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Waiting => "waiting",
            Self::Finished => "finished",
            Self::Failed => "failed",
            Self::TimedOut => "timed_out",
            Self::Interrupted => "interrupted",
            Self::Abandoned => "abandoned",
        }
    }
}

impl Serialize for StepState {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for StepState {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserialize_word(deserializer, Self::ALL, Self::as_str)
    }
}

impl Step {
    /// Describes the steps of `job`.
    pub(super) fn all(job: &Job, steps: Vec<StepRecord>, waits: &Waits) -> Vec<Self> {
        let is_suspended = steps.iter().any(|step| suspends(step, job));
        steps.into_iter().map(|step| Self::new(job, step, waits, is_suspended)).collect()
    }

    fn new(job: &Job, step: StepRecord, waits: &Waits, is_suspended: bool) -> Self {
        let running = if job.status == Status::Running { Some(job.lease) } else { None };
        let is_needed = !job.status.is_terminal() && (!is_suspended || suspends(&step, job));
        let state = match (step.finished_at, step.wait) {
            (Some(_), _) if step.error.is_some() => StepState::Failed,
            (Some(_), _) if has_timed_out(&step, &waits.signals) => StepState::TimedOut,
            (Some(_), _) => StepState::Finished,
            (None, Some(_)) if is_needed => StepState::Waiting,
            (None, Some(_)) => StepState::Abandoned,
            (None, None) if running == Some(step.lease) => StepState::Running,
            (None, None) => StepState::Interrupted,
        };
        Self {
            state,
            waits_for: step.wait.map(KindOfWait),
            caught: step.is_caught,
            attempt: step.attempt,
            lease: step.lease,
            attempts: step.begun,
            failures: step.failures,
            interrupted: step.interrupted(running),
            begun_at: Instant(step.begun_at),
            finished_at: step.finished_at.map(Instant),
            until: step.deadline.map(Instant),
            jobs: waits.jobs_of(&step.name).map(AwaitedJobs::from),
            size_bytes: step.size,
            digest: step.digest.map(|digest| digest.to_string()),
            error: step.error,
            name: step.name,
        }
    }

    /// Returns how long the step took or has taken so far. For one that ran in several attempts, only the last counts.
    pub fn took(&self, now: Timestamp) -> Option<Duration> {
        match self.finished_at {
            Some(end) => Some(end.0.since(self.begun_at.0)),
            None if matches!(self.state, StepState::Running | StepState::Waiting) => Some(now.since(self.begun_at.0)),
            None => None,
        }
    }
}

/// Returns whether `step` is one of the waits that suspended the latest attempt of `job`.
fn suspends(step: &StepRecord, job: &Job) -> bool {
    step.wait.is_some() && step.finished_at.is_none() && step.lease == job.lease
}
