//! The stages of one attempt, from its lease to its recorded outcome. Start with [`run_and_record`].
//!
//! A [`Source`] gives the attempt its handler and options. Guards hold what the attempt occupies, and release it even
//! after a panic. An [`Invocation`] calls the handler.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use jobq_queue::{Claimed, Digest, JobType, NewJob, Receipt};
use jobq_sandbox::{AttemptHandle, AttemptReport, Call, GuestOutcome, Limits, Reuse, Services};

use super::database_waits::DatabaseWaits;
use super::end::unreadable_payload;
use super::outbox::Outbox;
use super::steps::JobSteps;
use super::{log, record, room};
use crate::deployments::serving::Serving;
use crate::machine::dispatch::Event;
use crate::machine::leases::Start;
use crate::state::PoolState;
use crate::state::attempts::InFlightGuard;
use crate::telemetry::events::RunningGuard;
use crate::{Handler, JobTypeOptions, JobTypes};

/// How long an attempt keeps its slot after the host ran out of resources, such as memory, for its guest.
const SHORTAGE_PAUSE: Duration = Duration::from_secs(1);

/// Runs the handler of a claimed job and records the outcome. If the guest computes for long, the attempt moves to the
/// low-priority threads of `CpuRuntime`.
pub(crate) async fn attempt(pool: Arc<PoolState>, job: Claimed, source: Source) {
    let handle = Arc::new(AttemptHandle::default());
    // Box the future at once, because it is large and would be copied with each move.
    let attempt = Box::pin(run_and_record(pool.clone(), job, source, handle.clone()));
    pool.attempts.run(&handle, attempt).await;
}

/// Takes an attempt through its stages.
///
/// The order of the local variables matters. `slot` is declared after `_turn` so that it is dropped first, even after a
/// panic. The dispatcher must hear that the slot is free before it hears that a suspect's turn is over.
async fn run_and_record(pool: Arc<PoolState>, job: Claimed, source: Source, handle: Arc<AttemptHandle>) {
    // 1. Check that the job may still start.
    let _turn = SuspectTurn::begin_if_suspect(&pool, &job).await;
    let mut slot = Slot::new(&pool, &job);
    let lease = LeaseGuard::new(&pool, &job);
    let is_deployed = matches!(source, Source::Deployed(_));
    let Some(Resolved { handler, job_types }) = source.resolve(&pool, &job.job_type).await else {
        drop(slot);
        return record::unclaim(&pool, vec![job.lease.clone()]).await;
    };
    let type_options = job_types.resolve(job.job_type.as_str()).options;
    match lease.admit(type_options, &handle) {
        Admission::Start => slot.start_timing(),
        Admission::LeaseLost => return,
        Admission::MissedDeadline => {
            drop(slot);
            return record::expire(&pool, &job).await;
        }
        Admission::Unclaim => {
            drop(slot);
            return record::unclaim(&pool, vec![job.lease.clone()]).await;
        }
    }

    // 2. Announce the start. If tracing is on, the attempt's span becomes the trace parent of the guest's requests and
    // follow-up jobs.
    let _running = RunningAttempt::announce(&pool, &job, handler.digest());
    let span = pool.tracer.as_ref().map(|tracer| tracer.start(&job));
    let job = match &span {
        Some(span) => &Claimed { trace_parent: span.trace_parent(), ..job.clone() },
        None => &job,
    };

    // 3. Run the handler, and free the slot.
    let invocation = Invocation::new(&pool, &job_types, job, &*handler, type_options, &handle);
    let (AttemptReport { mut outcome, may_have_acted, .. }, mut receipt) = invocation.run(&handle).await;
    if !is_deployed {
        outcome.offer_worker(job.job_type.as_str());
    }
    let follow_ups = invocation.finish(&outcome, &mut receipt).await;
    if let GuestOutcome::HostShortage(reason) = &outcome {
        pause_after_shortage(job, reason, &handle).await;
    }
    if outcome.is_completed() {
        room::wait(&pool, &job.id, &follow_ups).await;
    }
    drop(slot);

    // 4. Decide what becomes of the job, and record that.
    let past = invocation.steps.past(may_have_acted).await;
    let end = record::conclude(&pool, &job.id, &mut receipt, past, outcome, type_options).await;
    if let Some(span) = span {
        span.end(&end);
    }
    record::record(&pool, &job.id, &receipt, &end, &follow_ups).await;
}

/// Keeps the slot occupied for a moment, so that fewer guests ask for memory while the host recovers.
async fn pause_after_shortage(job: &Claimed, reason: &str, handle: &AttemptHandle) {
    let id = &job.id;
    let job_type = &job.job_type;
    tracing::warn!("the host has ended an attempt of job {id} of type `{job_type}`: {reason}");
    _ = tokio::time::timeout(SHORTAGE_PAUSE, handle.wait_for_stop()).await;
}

/// What served a job's type when the job got its slot.
pub(crate) enum Source {
    /// One of the pool's [`Handlers`](crate::Handlers).
    Local(Arc<dyn Handler>),
    Deployed(Arc<Serving>),
}

/// The handler of an attempt, and the options that belong to it.
struct Resolved {
    handler: Arc<dyn Handler>,
    job_types: Arc<JobTypes>,
}

impl Source {
    /// Returns what serves `job_type` now.
    pub(crate) fn of(pool: &PoolState, job_type: &JobType) -> Option<Self> {
        match pool.handlers.current(job_type.as_str()) {
            Some(handler) => Some(Self::Local(handler)),
            None => pool.deployed.serving(job_type.as_str()).map(Self::Deployed),
        }
    }

    /// Returns what to run. A local handler that has been replaced gives way to its replacement. For a deployed version
    /// that has been replaced, this returns `None`, because the new one has yet to be loaded.
    async fn resolve(self, pool: &PoolState, job_type: &JobType) -> Option<Resolved> {
        let starting = pool.reloads.begin_start().await;
        match self {
            Self::Local(handler) => {
                let handler = pool.handlers.current(job_type.as_str()).unwrap_or(handler);
                Some(Resolved { handler, job_types: pool.job_types.load_full() })
            }
            Self::Deployed(serving) => {
                drop(starting);
                if !confirm(&serving, pool).await {
                    return None;
                }
                Some(Resolved { handler: serving.handler.clone(), job_types: serving.job_types.clone() })
            }
        }
    }
}

/// Returns whether an attempt may start on a deployed version. If not, requests a reload of its type.
async fn confirm(serving: &Arc<Serving>, pool: &PoolState) -> bool {
    let is_newest = serving.is_newest(&*pool.store, pool.deployed.last_claim()).await.unwrap_or_else(|error| {
        pool.health.store_failed("check which version of a deployment to run", &error);
        false
    });
    if !is_newest || !serving.basis.is_current(&pool.job_types.load(), &serving.job_type) {
        pool.deployed.outdate_version(serving);
        return false;
    }
    serving.attempts.fetch_add(1, Ordering::Relaxed);
    true
}

/// The longest time that a suspect delays its start while other attempts record their outcomes.
///
/// The dispatcher starts a suspect as soon as the other attempts have freed their slots. They may not be over by then,
/// because an attempt frees its slot before it records its outcome.
const RECORDING_WAIT: Duration = Duration::from_millis(500);

/// The turn of a job that is suspected of crashing the daemon. Only one suspect runs at a time, and dropping the turn
/// lets the next one start.
struct SuspectTurn<'a>(&'a PoolState);

impl<'a> SuspectTurn<'a> {
    /// If `job` is a suspect, waits up to `RECORDING_WAIT` until no other attempt is in progress, and then begins the
    /// suspect's turn. Returns `None` at once for any other job.
    async fn begin_if_suspect(pool: &'a PoolState, job: &Claimed) -> Option<Self> {
        if !job.crashes.is_suspect() {
            return None;
        }
        _ = tokio::time::timeout(RECORDING_WAIT, pool.attempts.in_flight().emptied()).await;
        Some(Self(pool))
    }
}

impl Drop for SuspectTurn<'_> {
    fn drop(&mut self) {
        self.0.wakeups.send_event(Event::SuspectEnded);
    }
}

/// The slot that the dispatcher gave to an attempt. Dropping it tells the dispatcher that the slot is free.
struct Slot<'a> {
    pool: &'a PoolState,
    job: &'a Claimed,
    /// When the guest started, or `None` if it hasn't.
    started: Option<Instant>,
}

impl<'a> Slot<'a> {
    fn new(pool: &'a PoolState, job: &'a Claimed) -> Self {
        Self { pool, job, started: None }
    }

    /// Notes that the guest starts now. The dispatcher uses the duration to decide how many jobs to prefetch.
    fn start_timing(&mut self) {
        self.started = Some(Instant::now());
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        let job_type = self.job.job_type.clone();
        let event = match self.started {
            Some(started) => Event::Ended { job_type, took: started.elapsed() },
            None => Event::NotStarted(job_type),
        };
        self.pool.wakeups.send_event(event);
    }
}

/// The lease of an attempt, which the heartbeat renews until this guard is dropped.
///
/// After a panic, the lease therefore expires, and the attempt counts as lost.
struct LeaseGuard<'a> {
    pool: &'a PoolState,
    job: &'a Claimed,
}

/// Whether the guest of a claimed job may start.
enum Admission {
    /// The guest may start, and the heartbeat can stop it from now on.
    Start,
    /// The job has missed its start deadline, and must be cancelled.
    MissedDeadline,
    /// The lease has run out or the pool is shutting down, so the job must be unclaimed.
    Unclaim,
    /// The job was cancelled or taken over, so there is nothing to write.
    LeaseLost,
}

impl<'a> LeaseGuard<'a> {
    fn new(pool: &'a PoolState, job: &'a Claimed) -> Self {
        Self { pool, job }
    }

    /// Decides whether the guest may start and, if so, registers its `handle` with the lease.
    fn admit(&self, type_options: &JobTypeOptions, handle: &Arc<AttemptHandle>) -> Admission {
        if self.job.is_expired(type_options.start_within) {
            return Admission::MissedDeadline;
        }
        match self.pool.leases().start(&self.job.lease, handle, Instant::now()) {
            Start::Go => Admission::Start,
            Start::Lost => Admission::LeaseLost,
            Start::TooLate => Admission::Unclaim,
        }
    }
}

impl Drop for LeaseGuard<'_> {
    fn drop(&mut self) {
        self.pool.leases().remove(&self.job.lease);
        // A drain ends only when no lease is left, so the dispatcher has to check again.
        if self.pool.lifecycle.is_drain_requested() {
            self.pool.wakeups.wake_dispatcher();
        }
    }
}

/// Makes an attempt visible to the crash handler and to the shutdown log until it is dropped.
struct RunningAttempt<'a> {
    _in_flight: InFlightGuard<'a>,
    _listed: RunningGuard<'a>,
}

impl<'a> RunningAttempt<'a> {
    /// Announces that the guest of `job` is about to start on the plugin version `digest`.
    ///
    /// The store also records that the guest has started, so that the attempt counts if this process dies (I15).
    /// Dropping the guard doesn't clear that record; writing the attempt's outcome does.
    fn announce(pool: &'a PoolState, job: &Claimed, digest: Option<Digest>) -> Self {
        let listed = pool.events.started(job);
        let in_flight = pool.attempts.in_flight().enter(job, digest);
        pool.store.started(&job.lease);
        Self { _in_flight: in_flight, _listed: listed }
    }
}

/// The error after a panic in the engine or a host function. It omits the panic's message, which could quote a secret.
const HOST_PANIC: &str = "the host panicked while running this job: see the daemon's log, and please report this bug";

/// One call of a handler, with the steps and follow-up jobs that the handler creates.
struct Invocation<'a> {
    job: &'a Claimed,
    handler: &'a dyn Handler,
    type_options: &'a JobTypeOptions,
    steps: Arc<JobSteps>,
    outbox: Arc<Outbox>,
}

impl<'a> Invocation<'a> {
    fn new(
        pool: &Arc<PoolState>,
        job_types: &Arc<JobTypes>,
        job: &'a Claimed,
        handler: &'a dyn Handler,
        type_options: &'a Arc<JobTypeOptions>,
        handle: &Arc<AttemptHandle>,
    ) -> Self {
        let waits = DatabaseWaits::new(handle.clone(), type_options.timeout(job.timeout), type_options.max_timeout);
        let digest = handler.digest();
        let is_plugin = digest.is_some();
        let outbox = Arc::new(Outbox::new(pool.clone(), job_types.clone(), job, is_plugin, waits.clone()));
        let steps = Arc::new(JobSteps::new(pool.clone(), outbox.clone(), job, digest, job_types, waits));
        Self { job, handler, type_options, steps, outbox }
    }

    /// Runs the handler. A panic in the host ends only this attempt, as a trap.
    async fn run(&self, handle: &Arc<AttemptHandle>) -> (AttemptReport, Receipt) {
        let call = match &self.job.payload {
            Ok(payload) => self.call(payload.clone()),
            Err(error) => {
                let report = AttemptReport::unmeasured(unreadable_payload(error), Duration::ZERO);
                return (report, Receipt::of(self.job, Duration::ZERO));
            }
        };
        let timeout = self.type_options.timeout(self.job.timeout);
        let limits = Limits { timeout, ..self.type_options.limits.clone() };
        let services = Services { follow_ups: self.outbox.clone(), steps: self.steps.clone() };

        let started = Instant::now();
        let running = self.handler.run(call, &limits, &self.type_options.grants, handle.clone(), services);
        // `AssertUnwindSafe` is sound here, because unwinding drops the guest's wasmtime `Store`, so nothing uses the
        // guest's state after a panic.
        let report = AssertUnwindSafe(running).catch_unwind().await.unwrap_or_else(|_| {
            let outcome = GuestOutcome::Trapped(HOST_PANIC.to_owned());
            AttemptReport::unmeasured(outcome, started.elapsed())
        });

        let mut receipt = Receipt::of(self.job, report.duration);
        receipt.computed = report.computed;
        receipt.fuel = report.fuel;
        if report.peak_memory > 0 {
            receipt.peak_memory = Some(report.peak_memory);
        }
        receipt.warm = report.warm;
        receipt.digest = self.handler.digest();
        receipt.lines = log::take_lines(handle).await;
        (report, receipt)
    }

    /// Returns the follow-up jobs that are to be committed together with the job's completion. They are returned
    /// whatever the `outcome`, but are only enqueued if the caller goes on to complete the job.
    ///
    /// If `outcome` is `Completed`, this also updates `receipt`. It sets whether the job's steps are to be deleted, and
    /// adds a log line about follow-up jobs whose step never finished.
    async fn finish(&self, outcome: &GuestOutcome, receipt: &mut Receipt) -> Vec<NewJob> {
        let (follow_ups, dropped) = self.outbox.jobs().take();
        if outcome.is_completed() {
            log::note_dropped_follow_ups(receipt, dropped.len());
            receipt.drops_steps = !self.type_options.keep_steps && self.steps.has_any().await;
        }
        follow_ups
    }

    fn call(&self, payload: String) -> Call {
        let job = self.job;
        let version = self.handler.digest().map(|digest| digest.0);
        let reuse = if self.type_options.reuse { Some(Reuse { version, group: job.group.clone() }) } else { None };
        Call {
            id: job.id.to_string(),
            job_type: job.job_type.to_string(),
            payload,
            attempt: job.attempt,
            max_attempts: self.type_options.policy.last_attempt(job.max_attempts, job.resumed.forgiven, job.attempt),
            has_started: job.has_started,
            enqueued_at: job.created_at.into(),
            scheduled_at: job.scheduled_at.into(),
            trace_parent: job.trace_parent.as_ref().map(ToString::to_string),
            command: Arc::clone(&self.type_options.command),
            reuse,
        }
    }
}
