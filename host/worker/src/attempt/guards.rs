//! What an attempt occupies while it runs. Each guard releases its part when it is dropped, even after a panic.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::{Claimed, Digest};
use jobq_sandbox::AttemptHandle;

use crate::JobTypeOptions;
use crate::machine::dispatch::Event;
use crate::machine::leases::Start;
use crate::state::PoolState;
use crate::state::in_flight::InFlightGuard;
use crate::telemetry::events::RunningGuard;

/// The longest time that a suspect delays its start while other attempts record their outcomes.
///
/// The dispatcher starts a suspect as soon as the other attempts have freed their slots. They may not be over by then,
/// because an attempt frees its slot before it records its outcome.
const RECORDING_WAIT: Duration = Duration::from_millis(500);

/// The turn of a job that is suspected of crashing the daemon. Only one suspect runs at a time, and dropping the turn
/// lets the next one start.
pub(super) struct SuspectTurn<'a>(&'a PoolState);

impl<'a> SuspectTurn<'a> {
    /// If `job` is a suspect, waits up to `RECORDING_WAIT` until no other attempt is in progress, and then begins the
    /// suspect's turn. Returns `None` at once for any other job.
    pub(super) async fn begin_if_suspect(pool: &'a PoolState, job: &Claimed) -> Option<Self> {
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
pub(super) struct Slot<'a> {
    pool: &'a PoolState,
    job: &'a Claimed,
    /// When the guest started, or `None` if it hasn't.
    started: Option<Instant>,
}

impl<'a> Slot<'a> {
    pub(super) fn new(pool: &'a PoolState, job: &'a Claimed) -> Self {
        Self { pool, job, started: None }
    }

    /// Notes that the guest starts now. The dispatcher uses the duration to decide how many jobs to prefetch.
    pub(super) fn start_timing(&mut self) {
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
pub(super) struct LeaseGuard<'a> {
    pool: &'a PoolState,
    job: &'a Claimed,
}

/// Whether the guest of a claimed job may start.
pub(super) enum Admission {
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
    pub(super) fn new(pool: &'a PoolState, job: &'a Claimed) -> Self {
        Self { pool, job }
    }

    /// Decides whether the guest may start and, if so, registers its `handle` with the lease.
    pub(super) fn admit(&self, type_options: &JobTypeOptions, handle: &Arc<AttemptHandle>) -> Admission {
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
pub(super) struct RunningAttempt<'a> {
    _in_flight: InFlightGuard<'a>,
    _listed: RunningGuard<'a>,
}

impl<'a> RunningAttempt<'a> {
    /// Announces that the guest of `job` is about to start on the plugin version `digest`.
    ///
    /// The store also records that the guest has started, so that the attempt counts if this process dies (I15).
    /// Dropping the guard doesn't clear that record; writing the attempt's outcome does.
    pub(super) fn announce(pool: &'a PoolState, job: &Claimed, digest: Option<Digest>) -> Self {
        let listed = pool.events.started(job);
        let in_flight = pool.attempts.in_flight().enter(job, digest);
        pool.store.started(&job.lease);
        Self { _in_flight: in_flight, _listed: listed }
    }
}
