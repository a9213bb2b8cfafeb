//! The job that `plugin run` attempts: a new one, or a copy of one in the queue.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::SystemTime;

use jobq_daemon::api::jobs::lookup::{job_id, no_such_job};
use jobq_queue::policy::rerun;
use jobq_queue::{Filter, Id, Inspector, Job, Payload, Status, StepRecord, StoreError, StoredStep};
use jobq_sandbox::{MemoryStep, MemorySteps, StepState};
use jobq_worker::step_outcome;
use parking_lot::Mutex;

use super::crash::Crash;
use super::outcomes::Outcomes;
use crate::context::Context;

/// The page size for reading a job's follow-up jobs from the queue.
const PAGE: usize = 1_000;

/// A job that exists only in this process.
pub(super) struct LocalJob {
    pub(super) id: String,
    pub(super) payload: String,
    /// The number of the attempt to run.
    pub(super) attempt: u32,
    pub(super) enqueued_at: SystemTime,
    pub(super) scheduled_at: SystemTime,
    pub(super) steps: MemorySteps,
    /// The follow-up jobs that finished steps have enqueued, in this attempt or an earlier one.
    pub(super) children: Mutex<BTreeSet<Id>>,
    /// The file that stores the job's steps, if `--steps` was given.
    pub(super) steps_file: Option<PathBuf>,
    pub(super) crash: Option<Crash>,
    /// How the handler's waits for signals or other jobs end, as given by the job's test case.
    pub(super) outcomes: Outcomes,
}

impl LocalJob {
    /// Creates a job whose steps are forgotten after the attempt.
    pub(super) fn new(payload: &Payload, attempt: u32) -> Self {
        Self {
            id: Id::generate().to_string(),
            payload: payload.as_str().to_owned(),
            attempt,
            enqueued_at: SystemTime::now(),
            scheduled_at: SystemTime::now(),
            steps: MemorySteps::default(),
            children: Mutex::default(),
            steps_file: None,
            crash: None,
            outcomes: Outcomes::default(),
        }
    }
}

/// A job and its steps, as read from the queue.
pub(super) struct StoredJob {
    pub(super) job: Job,
    pub(super) steps: Vec<StoredStep>,
    children: BTreeSet<Id>,
}

impl StoredJob {
    /// Reads the job with this id or unique prefix.
    pub(super) fn read(id: &Id, context: &Context) -> anyhow::Result<Self> {
        let store = context.open_to_read(&context.queue_settings_quietly()?)?;
        context.block_on(async {
            let id = job_id(&*store, id).await?;
            let names = store.steps(&id).await?.into_iter().map(|step| step.name).collect();
            let steps = store.step_values(&id, names).await?;
            let job = store.find(&id).await?.ok_or_else(|| no_such_job(&id))?;
            Ok(Self { job, steps, children: children(&*store, id).await? })
        })
    }

    /// Converts the job and its steps to an in-memory copy, so that running it doesn't change the queue. If `attempt`
    /// is `None`, a pending or failed job runs as its next attempt, and a running or finished job repeats the last
    /// attempt that was counted.
    pub(super) fn into_local(self, attempt: Option<u32>) -> LocalJob {
        let Self { job, steps, children } = self;
        let is_waiting = !job.status.is_terminal() && job.status != Status::Running;
        LocalJob {
            id: job.id.to_string(),
            payload: job.payload,
            attempt: attempt.unwrap_or(job.attempts.saturating_add(is_waiting.into()).max(1)),
            enqueued_at: job.created_at.into(),
            scheduled_at: job.scheduled_at.into(),
            steps: MemorySteps::new(memory_steps(steps)),
            children: Mutex::new(children),
            steps_file: None,
            crash: None,
            outcomes: Outcomes::default(),
        }
    }
}

/// Copies a job's steps as a manual retry would leave them, so that a fix for a failed step can be tried out.
fn memory_steps(stored: Vec<StoredStep>) -> Vec<MemoryStep> {
    let records: Vec<StepRecord> = stored.iter().map(|step| step.record.clone()).collect();
    let reopened = rerun::reopened(&records);
    let mut steps = Vec::new();
    for (record, stored) in records.iter().zip(stored) {
        let mut step = MemoryStep {
            name: record.name.clone(),
            parent: record.parent.clone(),
            is_wait: record.is_wait(),
            begun: record.begun,
            failures: record.failures,
            turn: record.turn,
            ..MemoryStep::default()
        };
        match step_outcome(stored) {
            Some(StepState::Finished(value)) => step.value = Some(value),
            Some(StepState::Failed(_)) if reopened.contains(record.name.as_str()) => step.reopen(),
            Some(StepState::Failed(failure)) => step.failure = Some(failure),
            _ => {}
        }
        steps.push(step);
    }
    steps
}

/// Returns the ids of all follow-ups of a job.
async fn children(store: &dyn Inspector, id: Id) -> Result<BTreeSet<Id>, StoreError> {
    let mut filter = Filter { enqueued_by: Some(id), limit: PAGE, ..Filter::default() };
    let mut ids = BTreeSet::new();
    loop {
        let page = store.summaries(filter.clone()).await?;
        ids.extend(page.jobs.into_iter().map(|job| job.id.clone()));
        filter.after = page.next;
        if filter.after.is_none() {
            return Ok(ids);
        }
    }
}
