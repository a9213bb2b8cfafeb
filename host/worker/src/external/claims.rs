//! Long-polling claims for external workers. Jobs are unclaimed if the worker disconnects before receiving them.

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{Claim, Claimed, Claims, HeldJob, JobType, Lease, LeaseState, StoreError, Want};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot, watch};
use tokio::time::Instant;

use super::attempts::{end, incarnation};
use super::wait_queue::{Line, Lines};
use crate::attempt::end::unreadable_payload;
use crate::attempt::record;
use crate::state::PoolState;
use crate::{JobTypeOptions, WorkerOptions};

/// The longest pause between two claims for a waiting worker. If the system clock is changed during a pause, a job can
/// become due earlier than expected, and is then found within this time.
const RECHECK: Duration = Duration::from_secs(5);

/// The pause before the next poll if a claim returned nothing although jobs may still be due.
const REPOLL_DELAY: Duration = Duration::from_millis(10);

/// The maximum number of jobs that the claims in progress may ask for together. A claim reads the payloads of all its
/// jobs, so hundreds of simultaneous claims could otherwise take gigabytes.
const MAX_JOBS_IN_PROGRESS: usize = 300;

/// An external worker's request for jobs.
#[derive(Clone, Debug)]
pub struct Wanted {
    /// The job types, sorted and without duplicates. Must not be empty.
    pub types: Vec<JobType>,
    /// The maximum number of jobs, at least 1.
    pub limit: usize,
    /// The worker's display name.
    pub worker: String,
    /// Who the leases belong to, such as the name of an API token. Must not contain `~`.
    pub owner: Option<String>,
    /// How long to wait for a job.
    pub wait: Duration,
}

/// A job that was claimed for an external worker.
#[derive(Debug)]
pub struct ExternalJob {
    /// The job and its lease. Its payload has been moved to the field below.
    pub claimed: Claimed,
    /// The payload, as JSON.
    pub payload: String,
    /// The job's stored state.
    pub held: HeldJob,
    /// The effective attempt limit.
    pub max_attempts: u32,
    /// How long this attempt may take.
    pub timeout: Duration,
}

/// Claimed jobs on their way to a worker. Dropping this without calling [`take`](Self::take) unclaims them.
struct Granted {
    pool: Arc<PoolState>,
    jobs: Vec<ExternalJob>,
}

impl Granted {
    /// Takes the jobs for delivery, so that they are no longer unclaimed on drop.
    fn take(mut self) -> Vec<ExternalJob> {
        std::mem::take(&mut self.jobs)
    }
}

impl Drop for Granted {
    fn drop(&mut self) {
        let leases: Vec<Lease> = self.jobs.drain(..).map(|job| job.claimed.lease).collect();
        // Without a runtime, nothing can be written, and the leases expire instead.
        if !leases.is_empty() && Handle::try_current().is_ok() {
            record::spawn_unclaim(&self.pool, leases);
        }
    }
}

/// The result of one claim for a worker.
enum Polled {
    Jobs(Granted),
    /// No job may run now. The worker polls again after `pause`, or when the queue changes.
    Empty {
        pause: Duration,
    },
}

/// Serves the claims of external workers.
pub(crate) struct ExternalClaims {
    pool: Arc<PoolState>,
    options: watch::Receiver<Arc<WorkerOptions>>,
    lines: Lines,
    /// Has a permit for each of the [`MAX_JOBS_IN_PROGRESS`] jobs.
    in_progress: Arc<Semaphore>,
}

impl ExternalClaims {
    pub(crate) fn new(pool: Arc<PoolState>, options: watch::Receiver<Arc<WorkerOptions>>) -> Self {
        Self { pool, options, lines: Lines::default(), in_progress: Arc::new(Semaphore::new(MAX_JOBS_IN_PROGRESS)) }
    }

    /// Claims jobs as soon as at least one may run, or returns none when the wait times out. `changes` signals changes
    /// to the queue.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub(crate) async fn wait(
        &self,
        wanted: &Wanted,
        changes: watch::Receiver<u64>,
    ) -> Result<Vec<ExternalJob>, StoreError> {
        Ok(self.granted(wanted, changes).await?.map(Granted::take).unwrap_or_default())
    }

    async fn granted(&self, wanted: &Wanted, mut changes: watch::Receiver<u64>) -> Result<Option<Granted>, StoreError> {
        let line = self.lines.of(&wanted.types);
        let deadline = Instant::now() + wanted.wait;
        if wanted.wait.is_zero() || line.has_more() {
            match self.poll(wanted, &line).await? {
                Polled::Jobs(granted) => return Ok(Some(granted)),
                Polled::Empty { .. } if wanted.wait.is_zero() => return Ok(None),
                Polled::Empty { .. } => {}
            }
        }

        let Ok(_guard) = tokio::time::timeout_at(deadline, line.acquire()).await else { return Ok(None) };
        loop {
            changes.mark_unchanged();
            let pause = match self.poll(wanted, &line).await? {
                Polled::Jobs(granted) => return Ok(Some(granted)),
                Polled::Empty { pause } => pause,
            };
            tokio::select! {
                Ok(()) = changes.changed() => {}
                () = tokio::time::sleep(pause) => {}
                () = tokio::time::sleep_until(deadline) => return Ok(None),
            }
        }
    }

    /// Claims the jobs that may run now, without waiting.
    async fn poll(&self, wanted: &Wanted, line: &Line) -> Result<Polled, StoreError> {
        let want = |job_type: &JobType| Want { job_type: job_type.clone(), slots: wanted.limit, ahead: 0 };
        let options = self.options.borrow().clone();
        let job_types = &options.job_types;
        let in_service = wanted.types.iter().filter(|job_type| !job_types.of(job_type.as_str()).is_out_of_service);
        let wants: Vec<Want> = in_service.map(want).collect();
        let asked_for = wants.len();
        let claim = Claim {
            wants,
            slots: wanted.limit,
            lease: options.lease,
            rules: Arc::new(options.job_types.rules(&wanted.types)),
            worker: incarnation(&wanted.worker, wanted.owner.as_deref()),
        };

        let jobs = wanted.limit.min(MAX_JOBS_IN_PROGRESS) as u32;
        let permit = self.in_progress.clone().acquire_many_owned(jobs).await.map_err(|_| StoreError::Closed)?;
        let (reply, reply_rx) = oneshot::channel();
        let pool = self.pool.clone();
        // The claim runs in its own task. If the worker hangs up meanwhile, the task still finishes and unclaims the
        // jobs.
        tokio::spawn(async move {
            let _permit = permit;
            reply.send(grant(pool, claim).await)
        });
        let (granted, claims) = reply_rx.await.unwrap_or(Err(StoreError::Closed)).inspect_err(|error| {
            self.pool.health.give_up_if_fatal(error);
        })?;

        let has_more = claims.exhausted.len() < asked_for;
        line.set_more(has_more);
        if !granted.jobs.is_empty() {
            return Ok(Polled::Jobs(granted));
        }

        let next = claims.exhausted.iter().filter_map(|exhausted| exhausted.next_in).min();
        let pause = if has_more { REPOLL_DELAY } else { next.unwrap_or(RECHECK).min(RECHECK) };
        Ok(Polled::Empty { pause })
    }
}

/// Claims jobs for a worker. Two kinds of claimed jobs aren't passed on to the worker: a job that has missed its start
/// deadline is cancelled, and a job whose payload isn't UTF-8 has its attempt recorded as failed.
async fn grant(pool: Arc<PoolState>, claim: Claim) -> Result<(Granted, Claims), StoreError> {
    let mut claims = pool.store.claim(claim).await?;
    pool.health.claimed(&claims);
    let mut granted = Granted { pool: pool.clone(), jobs: Vec::new() };
    if claims.jobs.is_empty() {
        return Ok((granted, claims));
    }

    let job_types = pool.job_types.load_full();
    let jobs = std::mem::take(&mut claims.jobs);
    let leases: Vec<Lease> = jobs.iter().map(|job| job.lease.clone()).collect();
    let states = match pool.store.lease_states(leases.clone()).await {
        Ok(states) => states,
        Err(error) => {
            record::unclaim(&pool, leases).await;
            return Err(error);
        }
    };

    for (mut claimed, state) in jobs.into_iter().zip(states) {
        // A lease that is already over belongs to a job that was cancelled right after the claim.
        let LeaseState::Held(held) = state else { continue };
        if claimed.is_expired(job_types.of(claimed.job_type.as_str()).start_within) {
            record::expire(&pool, &claimed).await;
            continue;
        }
        let type_options = JobTypeOptions::of_attempt(&held);
        match std::mem::replace(&mut claimed.payload, Ok(String::new())) {
            Ok(payload) => granted.jobs.push(ExternalJob {
                payload,
                max_attempts: type_options.max_attempts(claimed.max_attempts),
                timeout: type_options.timeout(claimed.timeout),
                held: *held,
                claimed,
            }),
            Err(error) => _ = end(&pool, &claimed.lease, &held, unreadable_payload(&error), &[]).await?,
        }
    }
    Ok((granted, claims))
}

#[cfg(test)]
mod tests {
    use jobq_memory::MemoryStore;
    use jobq_queue::prelude::*;
    use jobq_queue::{NewJob, Payload, Status};
    use tokio::sync::mpsc;

    use super::*;
    use crate::NativeHandlers;

    #[tokio::test]
    async fn a_job_that_reaches_no_worker_is_requeued_without_an_attempt() {
        let invoice = JobType::parse("invoice").unwrap();
        let mut options = WorkerOptions::default();
        let external = JobTypeOptions { is_external: true, ..JobTypeOptions::default() };
        options.job_types.by_type.insert(invoice.clone(), Arc::new(external));
        let store = Arc::new(MemoryStore::new());
        let (dispatcher, _inbox) = mpsc::unbounded_channel();
        let handlers = Arc::new(NativeHandlers::new());
        let pool = Arc::new(PoolState::new(store.clone(), handlers, options.job_types.clone(), dispatcher, None));
        let (_sender, options) = watch::channel(Arc::new(options));
        let claims = ExternalClaims::new(pool, options);
        let job = NewJob::new(invoice.clone(), Payload::parse("{}".into(), 9).unwrap());
        let id = job.id.clone();
        store.enqueue(vec![job]).await.unwrap();
        let wanted =
            Wanted { types: vec![invoice], limit: 1, worker: "web-1".into(), owner: None, wait: Duration::ZERO };
        let line = claims.lines.of(&wanted.types);
        let granted = claims.poll(&wanted, &line).await.unwrap();
        let job = store.find(&id).await.unwrap().unwrap();
        assert_eq!(job.status, Status::Running);
        drop(granted);
        while store.find(&id).await.unwrap().unwrap().status != Status::Pending {
            tokio::task::yield_now().await;
        }
        assert_eq!(store.attempts(&id).await.unwrap(), [], "nobody has started it");
    }
}
