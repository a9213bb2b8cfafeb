//! Long-polling claims for external workers. Jobs are unclaimed if the worker disconnects before receiving them.

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{
    Claim, Claimed, Claims, Crashes, ExternalAttempt, ExternalName, HeldJob, JobType, Lease, LeaseState, StoreError,
    Turns, Want, WorkerName, WriteContext,
};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot, watch};
use tokio::time::Instant;

use super::attempts::end;
use super::wait_queue::{Line, Lines};
use crate::attempt::end::unreadable_payload;
use crate::attempt::record;
use crate::deployments::external::{DeployedAs, ExternalVersion};
use crate::machine::external_isolation::{self, Handover};
use crate::state::PoolState;
use crate::{JobTypeOptions, WorkerOptions};

/// The longest pause between two claims for a waiting worker. If the system clock is changed during a pause, a job can
/// become due earlier than expected, and is then found within this time.
const RECHECK: Duration = Duration::from_secs(5);

/// The pause before the next poll if a claim returned nothing although jobs may still be due.
const REPOLL_DELAY: Duration = Duration::from_millis(10);

/// The longest random pause before a worker claims again after its jobs were withheld. Concurrent claims under one name
/// would otherwise keep seeing each other's jobs as running.
const MAX_JITTER: Duration = Duration::from_millis(50);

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

impl Wanted {
    fn name_for_claim(&self) -> WorkerName {
        ExternalName { name: &self.worker, owner: self.owner.as_deref() }.for_claim()
    }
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

    /// Unclaims the jobs that mustn't run beside each other or beside the worker's `other` attempts.
    async fn isolate_suspects(&mut self, other: &[ExternalAttempt]) -> Handover {
        let crashes: Vec<Crashes> = self.jobs.iter().map(|job| job.claimed.crashes).collect();
        let handover = external_isolation::handover(&crashes, other);
        let kept = match handover {
            Handover::All => return handover,
            Handover::Only(index) => vec![self.jobs.remove(index)],
            Handover::Withheld(_) => Vec::new(),
        };
        let withheld = std::mem::replace(&mut self.jobs, kept);
        if !withheld.is_empty() {
            record::unclaim(&self.pool, withheld.into_iter().map(|job| job.claimed.lease).collect()).await;
        }
        handover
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
    /// The next job has these crashes, and can't run beside the worker's other attempts yet.
    Withheld(Crashes),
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
        mut changes: watch::Receiver<u64>,
    ) -> Result<Vec<ExternalJob>, StoreError> {
        let deadline = Instant::now() + wanted.wait;
        loop {
            match self.wait_in_line(wanted, &mut changes, deadline).await? {
                Polled::Jobs(granted) => return Ok(granted.take()),
                Polled::Empty { .. } => return Ok(Vec::new()),
                // The worker leaves the line meanwhile, so that other workers get the jobs.
                Polled::Withheld(next) => self.wait_for_isolation(wanted, next, &mut changes, deadline).await?,
            }
            if Instant::now() >= deadline {
                return Ok(Vec::new());
            }
        }
    }

    /// Polls until a claim finds jobs. Returns [`Polled::Empty`] at the `deadline`.
    async fn wait_in_line(
        &self,
        wanted: &Wanted,
        changes: &mut watch::Receiver<u64>,
        deadline: Instant,
    ) -> Result<Polled, StoreError> {
        let line = self.lines.of(&wanted.types);
        if wanted.wait.is_zero() || line.has_more() {
            let polled = self.poll(wanted, &line).await?;
            if wanted.wait.is_zero() || !matches!(polled, Polled::Empty { .. }) {
                return Ok(polled);
            }
        }

        let Ok(_guard) = tokio::time::timeout_at(deadline, line.acquire()).await else {
            return Ok(Polled::Empty { pause: Duration::ZERO });
        };
        loop {
            changes.mark_unchanged();
            let polled = self.poll(wanted, &line).await?;
            let Polled::Empty { pause } = polled else { return Ok(polled) };
            tokio::select! {
                Ok(()) = changes.changed() => {}
                () = tokio::time::sleep(pause) => {}
                () = tokio::time::sleep_until(deadline) => return Ok(polled),
            }
        }
    }

    /// Waits until the worker may start a job with the crashes `next`, or until the `deadline`. This only reads.
    async fn wait_for_isolation(
        &self,
        wanted: &Wanted,
        next: Crashes,
        changes: &mut watch::Receiver<u64>,
        deadline: Instant,
    ) -> Result<(), StoreError> {
        while Instant::now() < deadline {
            tokio::time::sleep(MAX_JITTER.mul_f64(fastrand::f64())).await;
            changes.mark_unchanged();
            let running = self.pool.store.attempts_of_same_worker(wanted.name_for_claim()).await?;
            let wait = external_isolation::wait(next, &running);
            if wait.is_zero() {
                break;
            }
            tokio::select! {
                Ok(()) = changes.changed() => {}
                () = tokio::time::sleep(wait.min(RECHECK)) => {}
                () = tokio::time::sleep_until(deadline) => {}
            }
        }
        Ok(())
    }

    /// Claims the jobs that may run now, without waiting.
    async fn poll(&self, wanted: &Wanted, line: &Line) -> Result<Polled, StoreError> {
        let want = |job_type: &JobType| Want { job_type: job_type.clone(), slots: wanted.limit, ahead: 0 };
        let options = self.options_with_stored_limits(wanted).await;
        let deployed = self.deployed_versions(wanted).await?;
        let claimable = claimable_types(wanted, &options).chain(deployed.iter().map(|version| &version.job_type));
        let wants: Vec<Want> = claimable.map(want).collect();
        let asked_for = wants.len();
        let mut rules = options.job_types.rules(&wanted.types);
        rules.extend(deployed.iter().map(|version| (version.job_type.clone(), version.options.rules())));
        let claim = Claim {
            turns: Turns::default(),
            wants,
            slots: wanted.limit,
            lease: options.lease,
            rules: Arc::new(rules),
            worker: wanted.name_for_claim(),
            changes: self.pool.wakeups.writes(),
        };

        let jobs = wanted.limit.min(MAX_JOBS_IN_PROGRESS) as u32;
        let permit = self.in_progress.clone().acquire_many_owned(jobs).await.map_err(|_| StoreError::Closed)?;
        let (reply, reply_rx) = oneshot::channel();
        let pool = self.pool.clone();
        // The claim runs in its own task. If the worker hangs up meanwhile, or the daemon begins to stop, the task still
        // finishes and unclaims the jobs.
        self.pool.attempts.spawn(async move {
            let _permit = permit;
            drop(reply.send(grant(pool, claim, deployed).await));
        });
        let (granted, claims, handover) = reply_rx.await.unwrap_or(Err(StoreError::Closed)).inspect_err(|error| {
            self.pool.health.give_up_if_fatal(error);
        })?;

        let has_more = claims.exhausted.len() < asked_for;
        line.set_more(has_more);
        if let Handover::Withheld(next) = handover {
            return Ok(Polled::Withheld(next));
        }
        if !granted.jobs.is_empty() {
            return Ok(Polled::Jobs(granted));
        }

        let next = claims.exhausted.iter().filter_map(|exhausted| exhausted.next_in).min();
        let pause = if has_more { REPOLL_DELAY } else { next.unwrap_or(RECHECK).min(RECHECK) };
        Ok(Polled::Empty { pause })
    }

    /// Returns the versions of the wanted types that are deployed as external.
    async fn deployed_versions(&self, wanted: &Wanted) -> Result<Vec<Arc<ExternalVersion>>, StoreError> {
        let mut versions = Vec::new();
        for job_type in &wanted.types {
            if let DeployedAs::External(version) = self.pool.deployed_as(job_type).await? {
                versions.push(version);
            }
        }
        Ok(versions)
    }

    /// Returns the pool's options, once the limits that they give the wanted types are in the queue.
    async fn options_with_stored_limits(&self, wanted: &Wanted) -> Arc<WorkerOptions> {
        let shared = &self.pool.shared;
        let mut written = shared.written.subscribe();
        loop {
            let options = self.options.borrow().clone();
            if claimable_types(wanted, &options).all(|job_type| shared.has_stored_limits(&options, job_type)) {
                return options;
            }
            _ = written.changed().await;
        }
    }
}

/// Returns the wanted types that the settings make external, and that are in service. A reload can change that while a
/// worker waits.
fn claimable_types<'a>(wanted: &'a Wanted, options: &'a WorkerOptions) -> impl Iterator<Item = &'a JobType> {
    wanted.types.iter().filter(|job_type| {
        let type_options = options.job_types.resolve(job_type.as_str()).options;
        type_options.is_external && !type_options.is_out_of_service
    })
}

/// Claims jobs for a worker. Two kinds of claimed jobs aren't passed on to the worker: a job that has missed its start
/// deadline is cancelled, and a job whose payload isn't UTF-8 has its attempt recorded as failed. Others may be
/// withheld to isolate a suspect, or because their version among `deployed` has been replaced.
async fn grant(
    pool: Arc<PoolState>,
    claim: Claim,
    deployed: Vec<Arc<ExternalVersion>>,
) -> Result<(Granted, Claims, Handover), StoreError> {
    let worker = claim.worker.clone();
    let mut claims = pool.store.claim(claim).await?;
    pool.health.claimed(&claims);
    let mut granted = Granted { pool: pool.clone(), jobs: Vec::new() };
    if claims.jobs.is_empty() {
        return Ok((granted, claims, Handover::All));
    }

    let job_types = pool.job_types.load_full();
    let jobs = std::mem::take(&mut claims.jobs);
    let leases: Vec<Lease> = jobs.iter().map(|job| job.lease.clone()).collect();
    // The worker's attempts are read after the claim, so that of two concurrent claims at least one sees the other.
    let read = tokio::try_join!(
        pool.store.lease_states(leases.clone()),
        pool.store.attempts_of_same_worker(worker),
        pool.deployed.external.replaced(&*pool.store, &deployed, &jobs)
    );
    let (states, mut other, replaced) = match read {
        Ok(read) => read,
        Err(error) => {
            record::unclaim(&pool, leases).await;
            return Err(error);
        }
    };

    for (mut claimed, state) in jobs.into_iter().zip(states) {
        // A lease that is already over belongs to a job that was cancelled right after the claim.
        let LeaseState::Held(held) = state else { continue };
        if replaced.contains(&claimed.job_type) {
            record::unclaim(&pool, vec![claimed.lease]).await;
            continue;
        }
        let start_within = match deployed.iter().find(|version| version.job_type == claimed.job_type) {
            Some(version) => version.options.start_within,
            None => job_types.resolve(claimed.job_type.as_str()).options.start_within,
        };
        if claimed.is_expired(start_within) {
            record::expire(&pool, &claimed).await;
            continue;
        }
        let type_options = JobTypeOptions::of_attempt(&held);
        match std::mem::replace(&mut claimed.payload, Ok(String::new())) {
            Ok(payload) => granted.jobs.push(ExternalJob {
                payload,
                max_attempts: type_options.policy.last_attempt(
                    claimed.max_attempts,
                    claimed.resumed.forgiven,
                    claimed.attempt,
                ),
                timeout: type_options.timeout(claimed.timeout),
                held: *held,
                claimed,
            }),
            Err(error) => {
                _ = end(&pool, WriteContext::local(), &claimed.lease, &held, unreadable_payload(&error), &[]).await?
            }
        }
    }

    other.retain(|attempt| leases.iter().all(|lease| lease.job != attempt.job));
    let handover = granted.isolate_suspects(&other).await;
    Ok((granted, claims, handover))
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
        options.job_types.set_table(invoice.clone(), external);
        let store = Arc::new(MemoryStore::new());
        let (dispatcher, _inbox) = mpsc::unbounded_channel();
        let handlers = Arc::new(NativeHandlers::new());
        let pool = Arc::new(PoolState::new(store.clone(), handlers, options.job_types.clone(), dispatcher, None));
        let (_sender, options) = watch::channel(Arc::new(options));
        let claims = ExternalClaims::new(pool, options);
        let job = NewJob::new(invoice.clone(), Payload::parse("{}".into(), 9).unwrap());
        let id = job.id.clone();
        store.enqueue(WriteContext::local(), vec![job]).await.unwrap();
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
