//! A job's steps in full, so that a copy of the job can run elsewhere.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jobq_queue::StoredStep;
use jobq_sandbox::{MemoryStep, StepFailure, StepState};
use jobq_worker::step_outcome;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A job's steps as a manual retry would leave them.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Replay {
    /// The steps, in the order in which they first began.
    pub steps: Vec<ReplayedStep>,
}

/// A step with its outcome.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ReplayedStep {
    /// The name of the step.
    name: String,
    /// The step that contains it.
    parent: Option<String>,
    /// Whether it is a sleep, or a wait for a signal or for jobs.
    is_wait: bool,
    /// The number of its tries.
    attempts: u32,
    /// The number of those tries that failed.
    failures: u32,
    /// The place of its outcome in the order in which the handler received outcomes.
    turn: Option<u32>,
    /// Its value in standard Base64; `null` unless it has finished.
    value_base64: Option<String>,
    /// Its error; `null` unless it has failed, and a retry wouldn't run it again.
    failure: Option<ReplayedFailure>,
    /// Its changes to files that don't outlast an attempt, in the sandbox's own format; `null` if none.
    file_changes: Option<String>,
}

/// The final error of a step.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
struct ReplayedFailure {
    /// The class or kind of the error, which may be empty.
    name: String,
    /// The error's message.
    message: String,
    /// The error's code as JSON text.
    code: Option<String>,
    /// The status of the HTTP response that caused it.
    status: Option<u16>,
}

impl ReplayedStep {
    /// Describes a step. If it `is_reopened` by a retry, its failure is forgotten.
    pub(crate) fn new(stored: StoredStep, is_reopened: bool) -> Self {
        let record = &stored.record;
        let mut step = MemoryStep {
            name: record.name.clone(),
            parent: record.parent.clone(),
            is_wait: record.is_wait(),
            begun: record.begun,
            failures: record.failures,
            turn: record.turn,
            file_changes: stored.file_changes.clone(),
            ..MemoryStep::default()
        };
        match step_outcome(stored) {
            Some(StepState::Finished(value)) => step.value = Some(value),
            Some(StepState::Failed(_)) if is_reopened => step.reopen(),
            Some(StepState::Failed(failure)) => step.failure = Some(failure),
            _ => {}
        }

        let failure = |StepFailure { name, message, code, status }| ReplayedFailure { name, message, code, status };
        Self {
            name: step.name,
            parent: step.parent,
            is_wait: step.is_wait,
            attempts: step.begun,
            failures: step.failures,
            turn: step.turn,
            value_base64: step.value.map(|value| STANDARD.encode(value)),
            failure: step.failure.map(failure),
            file_changes: step.file_changes,
        }
    }
}

impl TryFrom<ReplayedStep> for MemoryStep {
    type Error = base64::DecodeError;

    fn try_from(step: ReplayedStep) -> Result<Self, Self::Error> {
        let failure = |ReplayedFailure { name, message, code, status }| StepFailure { name, message, code, status };
        Ok(Self {
            name: step.name,
            parent: step.parent,
            is_wait: step.is_wait,
            begun: step.attempts,
            failures: step.failures,
            value: step.value_base64.map(|value| STANDARD.decode(value)).transpose()?,
            failure: step.failure.map(failure),
            turn: step.turn,
            wake_up_ms: None,
            file_changes: step.file_changes,
        })
    }
}
