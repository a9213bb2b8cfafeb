//! The stages of one attempt, from its lease to its recorded outcome. Start with [`run_and_record`].

use std::sync::Arc;
use std::time::Duration;

use jobq_queue::Claimed;
use jobq_sandbox::{AttemptHandle, GuestOutcome};

use super::guards::{Admission, LeaseGuard, RunningAttempt, Slot, SuspectTurn};
use super::invocation::Invocation;
use super::record;
use super::source::{Resolved, Source};
use crate::state::PoolState;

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
    let (mut outcome, mut receipt) = invocation.run(&handle).await;
    if !is_deployed {
        outcome.offer_worker(job.job_type.as_str());
    }
    let follow_ups = invocation.finish(&outcome, &mut receipt).await;
    if let GuestOutcome::HostShortage(reason) = &outcome {
        pause_after_shortage(job, reason, &handle).await;
    }
    drop(slot);

    // 4. Decide what becomes of the job, and record that.
    let end = record::conclude(&pool, &job.id, &mut receipt, job.max_attempts, outcome, type_options).await;
    if let Some(span) = span {
        span.end(&end);
    }
    record::record(&pool, &job.id, &receipt, &end, &follow_ups).await;
}

/// Keeps the slot occupied for a moment, so that fewer guests ask for memory while the host recovers.
async fn pause_after_shortage(job: &Claimed, reason: &str, handle: &AttemptHandle) {
    let id = &job.id;
    let job_type = &job.job_type;
    tracing::warn!("job {id} of type `{job_type}` will run again later, without counting this attempt: {reason}");
    _ = tokio::time::timeout(SHORTAGE_PAUSE, handle.wait_for_stop()).await;
}
