//! `/v1/work/step/history`: everything that an external worker needs to replay a job, in one response.

use std::collections::VecDeque;
use std::sync::Arc;

use axum::extract::State;
use jobq_queue::model::page_size::fitting;
use jobq_queue::{Id, StepRecord, Store, StoreError, StoredStep};
use jobq_sandbox::{StepState, WaitOutcome};
use jobq_worker::step_outcome;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::work_lease::WorkLease;
use super::work_steps::Failure;
use super::work_waits::{FinishedJob, finished_jobs};
use crate::server::app::App;
use crate::server::paged::{LaterPages, Paged};
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::body::JsonBody;

/// How many bytes of values are read at once.
const PAGE_BYTES: usize = 256 << 10;

/// Names a running job.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkHistoryRequest")]
pub(crate) struct HistoryBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
}

/// The steps and waits of a job that have ended.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct WorkHistory {
    /// The names of the steps and waits that have an outcome, the earliest first.
    names: Vec<String>,
    /// Their outcomes, in the same order. Patches have none.
    outcomes: Vec<WorkOutcome>,
}

/// The stored outcome of a step or a wait.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct WorkOutcome {
    /// The name of the step or wait.
    name: String,
    /// `step`, `sleep`, `signal` or `jobs`.
    kind: &'static str,
    /// The value of a step or a signal, as JSON text; `null` if the step has failed or the wait has timed out.
    value: Option<String>,
    /// The failure of a step; otherwise `null`.
    failure: Option<Failure>,
    /// The jobs of a wait for jobs, in the order of its `ids`.
    jobs: Vec<FinishedJob>,
}

impl WorkOutcome {
    fn new(step: StoredStep) -> Option<Self> {
        let is_wait = step.record.is_wait();
        let kind = match step.record.wait {
            Some(wait) if is_wait => wait.as_str(),
            _ => "step",
        };
        let empty = Self { name: step.record.name.clone(), kind, value: None, failure: None, jobs: Vec::new() };
        match step_outcome(step)? {
            StepState::Finished(value) if is_wait => match WaitOutcome::parse(&value)? {
                WaitOutcome::Signal(value) => Some(Self { value: Some(value), ..empty }),
                outcome => Some(Self { jobs: finished_jobs(outcome), ..empty }),
            },
            StepState::Finished(value) => {
                Some(Self { value: Some(String::from_utf8_lossy(&value).into_owned()), ..empty })
            }
            StepState::Failed(failure) => Some(Self { failure: Some(failure.into()), ..empty }),
            StepState::Open { .. } | StepState::Backoff => None,
        }
    }
}

/// The steps of a job whose outcomes have yet to be sent.
struct LaterOutcomes {
    id: Id,
    steps: VecDeque<StepRecord>,
}

impl LaterPages for LaterOutcomes {
    const FIELD: &'static str = "outcomes";

    type Item = WorkOutcome;

    fn has_more(&self) -> bool {
        !self.steps.is_empty()
    }

    async fn next(&mut self, store: &dyn Store) -> Result<Vec<WorkOutcome>, StoreError> {
        let count = fitting(self.steps.iter().map(|step| step.size.unwrap_or(0) as usize), PAGE_BYTES);
        let names = self.steps.drain(..count).map(|step| step.name).collect();
        Ok(store.step_values(&self.id, names).await?.into_iter().filter_map(WorkOutcome::new).collect())
    }
}

/// Responds with the outcomes of a job's steps, in the order in which they ended.
pub(crate) async fn history(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(HistoryBody { lease }): JsonBody<HistoryBody>,
) -> Result<Paged<WorkHistory>, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let (id, steps) = app.host()?.external.step_history(&lease).await?;
    let names = steps.iter().map(|step| step.name.clone()).collect();
    let mut later = LaterOutcomes { id, steps: steps.into_iter().filter(|step| !step.is_patch()).collect() };
    let outcomes = later.next(&*app.reads).await?;
    Ok(Paged::new(WorkHistory { names, outcomes }, later, &app.reads))
}
