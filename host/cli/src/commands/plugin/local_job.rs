//! The job that `plugin run` attempts: a new one, or a copy of one in the queue.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::SystemTime;

use jobq_daemon::api::jobs::job::{Job, JobDetails};
use jobq_daemon::api::jobs::list::{Jobs, MAX_PAGE_SIZE};
use jobq_daemon::api::jobs::replay::Replay;
use jobq_queue::{Id, Payload};
use jobq_sandbox::{MemoryStep, MemorySteps};
use parking_lot::Mutex;

use super::crash::Crash;
use super::outcomes::Outcomes;
use crate::client::{Call, Client, job_path};
use crate::context::{Access, Context};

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

/// A job, and its steps as a manual retry would leave them, so that a fix for a failed step can be tried out.
pub(super) struct StoredJob {
    pub(super) job: Job,
    pub(super) steps: Vec<MemoryStep>,
    children: BTreeSet<Id>,
}

impl StoredJob {
    /// Reads the job with this id or unique prefix.
    pub(super) fn read(id: &Id, context: &Context) -> anyhow::Result<Self> {
        context.call(Access::ReadQuietly, async |client| {
            let JobDetails { job, .. } = client.send(Call::get(job_path(id.as_str()))).await?;
            let id = &job.summary.id;
            let Replay { steps } = client.send(Call::get(format!("{}/replay", job_path(id)))).await?;
            let steps = steps.into_iter().map(MemoryStep::try_from).collect::<Result<_, _>>()?;
            Ok(Self { steps, children: children(client, id).await?, job })
        })
    }

    /// Converts the job and its steps to an in-memory copy, so that running it doesn't change the queue. If `attempt`
    /// is `None`, a pending or failed job runs as its next attempt, and a running or finished job repeats the last
    /// attempt that was counted.
    pub(super) fn into_local(self, attempt: Option<u32>) -> LocalJob {
        let Self { job: Job { summary: job, payload, .. }, steps, children } = self;
        let is_waiting = job.status.0.is_waiting();
        LocalJob {
            id: job.id,
            payload,
            attempt: attempt.unwrap_or(job.attempts.saturating_add(is_waiting.into()).max(1)),
            enqueued_at: job.created_at.0.into(),
            scheduled_at: job.scheduled_at.0.into(),
            steps: MemorySteps::new(steps),
            children: Mutex::new(children),
            steps_file: None,
            crash: None,
            outcomes: Outcomes::default(),
        }
    }
}

/// Returns the ids of all follow-ups of a job.
async fn children(client: &Client, id: &str) -> anyhow::Result<BTreeSet<Id>> {
    let mut ids = BTreeSet::new();
    let mut cursor = None;
    loop {
        let call = Call::get("/v1/jobs").query("enqueued_by", id).query("limit", MAX_PAGE_SIZE);
        let page: Jobs = client.send(call.optional_query("cursor", cursor)).await?;
        ids.extend(page.jobs.iter().map(|job| Id::stored(&job.summary.id)));
        cursor = page.next;
        if cursor.is_none() {
            return Ok(ids);
        }
    }
}
