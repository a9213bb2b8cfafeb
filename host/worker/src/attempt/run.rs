//! One attempt, from its lease to its outcome.

use std::panic::AssertUnwindSafe;
use std::str::Utf8Error;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use jobq_queue::{Claimed, Lease, LogLine, LogSource, Receipt, Timestamp};
use jobq_sandbox::{AttemptHandle, AttemptReport, Call, GuestOutcome, Limits, Services};

use super::outbox::Outbox;
use super::record;
use super::steps::JobSteps;
use crate::machine::dispatch::Event;
use crate::machine::leases::Start;
use crate::maintenance::heartbeat;
use crate::state::{DispatcherMessage, PoolState, counted_versions};
use crate::{Handler, JobTypeOptions};

/// How long an attempt keeps its slot if the host had no room for its guest.
const SHORTAGE_PAUSE: Duration = Duration::from_secs(1);

/// How long a suspect waits for the outcomes of other attempts to be recorded. Their slots are free before that.
const RECORDING_WAIT: Duration = Duration::from_millis(500);

/// The error after a panic in the engine or a host function. It omits the panic's message, which could quote a secret.
const HOST_PANIC: &str = "the host panicked while running this job: see the daemon's log, and please report this bug";

/// The maximum number of names of steps in one log line.
const LISTED_STEPS: usize = 10;

/// Runs the handler of a claimed job and records the outcome. A long computation moves to the CPU runtime. `lease` is how long
/// a renewed lease holds.
pub(crate) async fn attempt(pool: Arc<PoolState>, job: Claimed, handler: Arc<dyn Handler>, lease: Duration) {
    let handle = Arc::new(AttemptHandle::default());
    // Boxed at once, because the future is large and would be copied with each move.
    let attempt = Box::pin(run_and_record(pool.clone(), job, handler, handle.clone(), lease));
    pool.cpu_runtime.run(&handle, attempt).await;
}

async fn run_and_record(
    pool: Arc<PoolState>,
    job: Claimed,
    handler: Arc<dyn Handler>,
    handle: Arc<AttemptHandle>,
    lease: Duration,
) {
    let _turn = if job.crashes.is_suspect() { Some(SuspectTurn::begin(&pool).await) } else { None };
    let mut slot = SlotGuard { pool: &pool, job: &job, started: None };
    let _lease = LeaseGuard { pool: &pool, lease: &job.lease };
    let job_types = pool.job_types.load_full();
    let type_options = job_types.of(job.job_type.as_str());
    if job.is_expired(type_options.start_within) {
        drop(slot);
        return record::expire(&pool, &job).await;
    }
    let start = pool.leases().start(&job.lease, &handle, Instant::now());
    match start {
        Start::Go => slot.started = Some(Instant::now()),
        Start::Lost => return,
        Start::TooLate => {
            drop(slot);
            return record::unclaim(&pool, vec![job.lease.clone()]).await;
        }
    }
    let _running = pool.events.started(&job);
    let _in_flight = pool.in_flight.enter(&job, handler.digest());
    pool.store.started(&job.lease);
    let span = pool.tracer.as_ref().map(|tracer| tracer.start(&job));
    let job = match &span {
        Some(span) => &Claimed { trace_parent: span.trace_parent(), ..job.clone() },
        None => &job,
    };
    // Before the guest starts: its version may be quarantined while it runs.
    let trial = pool.counted_versions.attempt(job, handler.digest(), type_options);
    let outbox = Arc::new(Outbox::new(pool.clone(), job_types.clone(), job, handler.digest().is_some()));
    let steps = JobSteps::new(pool.clone(), outbox.clone(), job, handler.digest(), lease, type_options);
    let steps = Arc::new(steps);
    let services = Services { follow_ups: outbox.clone(), steps: steps.clone() };
    let (outcome, mut receipt) = run(job, &*handler, type_options, handle.clone(), services).await;
    let (follow_ups, dropped) = outbox.jobs().take();
    if let GuestOutcome::Completed(_) = &outcome {
        if !dropped.is_empty() {
            log(
                &mut receipt,
                format!("jobs that weren't enqueued, because their step didn't finish: {}", dropped.len()),
            );
        }
        receipt.drops_steps = !type_options.keep_steps && steps.has_any().await;
        log_unreached(&steps, &mut receipt).await;
    }
    if let GuestOutcome::Failed { after, .. } = &outcome {
        receipt.group_hold = type_options.group_hold(*after);
    }
    if let GuestOutcome::HostShortage(reason) = &outcome {
        let id = &job.id;
        let job_type = &job.job_type;
        tracing::warn!("job {id} of type `{job_type}` will run again later, without counting this attempt: {reason}");
        // Fewer guests that ask for memory give the host time to recover.
        _ = tokio::time::timeout(SHORTAGE_PAUSE, handle.wait_for_stop()).await;
    } else {
        receipt.trial = trial;
    }
    drop(slot);
    let end = record::conclude(&pool, &job.id, &receipt, job.max_attempts, outcome, type_options).await;
    if receipt.trial.is_none() {
        receipt.trial = counted_versions::comparison(job, handler.digest(), end.outcome(), type_options);
    }
    if let Some(span) = span {
        span.end(&end);
    }
    if record::record(&pool, &job.id, &receipt, &end, &follow_ups).await && receipt.trial.is_some() {
        pool.counted_versions.counted.notify_one();
    }
}

/// Logs the steps that earlier attempts have stored and this one has completed without.
async fn log_unreached(steps: &JobSteps, receipt: &mut Receipt) {
    let names = steps.unreached().await;
    if names.is_empty() {
        return;
    }
    let listed: Vec<String> = names.iter().take(LISTED_STEPS).map(|name| format!("`{name}`")).collect();
    let more = names.len().saturating_sub(LISTED_STEPS);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    log(
        receipt,
        format!("the job completed without reaching these steps from earlier attempts: {}{more}", listed.join(", ")),
    );
}

fn log(receipt: &mut Receipt, message: String) {
    receipt.lines.push(LogLine {
        attempt: receipt.attempt,
        lease: receipt.lease.token,
        time: Timestamp::now(),
        source: LogSource::Log,
        level: Some("info"),
        message,
    });
}

async fn run(
    job: &Claimed,
    handler: &dyn Handler,
    type_options: &JobTypeOptions,
    handle: Arc<AttemptHandle>,
    services: Services,
) -> (GuestOutcome, Receipt) {
    let mut receipt = Receipt::of(job, Duration::ZERO);
    let payload = match &job.payload {
        Ok(payload) => payload.clone(),
        Err(error) => {
            return (unreadable(error), receipt);
        }
    };
    let call = Call {
        id: job.id.to_string(),
        job_type: job.job_type.to_string(),
        payload,
        attempt: job.attempt,
        max_attempts: job.max_attempts.unwrap_or(type_options.policy.max_attempts),
        enqueued_at: job.created_at.into(),
        scheduled_at: job.scheduled_at.into(),
        trace_parent: job.trace_parent.as_ref().map(ToString::to_string),
        command: Arc::clone(&type_options.command),
    };
    let limits = limits(job, type_options);
    let started = Instant::now();
    let running = handler.run(call, &limits, &type_options.grants, handle.clone(), services);
    // Unwinding drops the guest's store, so nothing uses its state afterwards.
    let report = AssertUnwindSafe(running).catch_unwind().await.unwrap_or_else(|_| {
        let outcome = GuestOutcome::Trapped(HOST_PANIC.to_owned());
        AttemptReport { outcome, duration: started.elapsed(), fuel: None, peak_memory: 0 }
    });
    receipt.duration = report.duration;
    receipt.fuel = report.fuel;
    receipt.peak_memory = Some(report.peak_memory).filter(|peak| *peak > 0);
    receipt.digest = handler.digest();
    receipt.lines = heartbeat::lines(&handle);
    (report.outcome, receipt)
}

/// The outcome of a job whose payload another process has stored.
pub(crate) fn unreadable(error: &Utf8Error) -> GuestOutcome {
    let message = format!("the payload is not UTF-8 text, so no handler can read it: {error}");
    GuestOutcome::Failed { message, after: None }
}

/// The limits of the type. The job's own timeout replaces the type's, up to `max_timeout`.
fn limits(job: &Claimed, type_options: &JobTypeOptions) -> Limits {
    Limits { timeout: type_options.timeout(job.timeout), ..type_options.limits.clone() }
}

/// The turn of a suspect. Dropping it lets the next suspect start.
struct SuspectTurn<'a>(&'a PoolState);

impl<'a> SuspectTurn<'a> {
    async fn begin(pool: &'a PoolState) -> Self {
        _ = tokio::time::timeout(RECORDING_WAIT, pool.in_flight.emptied()).await;
        Self(pool)
    }
}

impl Drop for SuspectTurn<'_> {
    fn drop(&mut self) {
        _ = self.0.dispatcher.send(DispatcherMessage::Event(Event::SuspectEnded));
    }
}

/// The slot of an attempt. Dropping it frees the slot, even after a panic.
struct SlotGuard<'a> {
    pool: &'a PoolState,
    job: &'a Claimed,
    /// When the guest started.
    started: Option<Instant>,
}

impl Drop for SlotGuard<'_> {
    fn drop(&mut self) {
        let job_type = self.job.job_type.clone();
        let event = match self.started {
            Some(started) => Event::Ended { job_type, took: started.elapsed() },
            None => Event::NotStarted(job_type),
        };
        // Fails only when the dispatcher has ended.
        _ = self.pool.dispatcher.send(DispatcherMessage::Event(event));
    }
}

/// A lease that is renewed until this is dropped. After a panic it expires, and the attempt counts as lost.
struct LeaseGuard<'a> {
    pool: &'a PoolState,
    lease: &'a Lease,
}

impl Drop for LeaseGuard<'_> {
    fn drop(&mut self) {
        self.pool.leases().remove(self.lease);
        if self.pool.drain_requested.is_cancelled() {
            self.pool.wake.notify_one();
        }
    }
}
