//! The running attempts of external workers. All their state is in the queue, so any daemon can end them. It
//! follows the rules that the claim stored, even if it has no settings for their type.

use std::collections::BTreeMap;
use std::sync::Arc;

use jobq_queue::{
    AttemptWrite, ExternalName, HeldJob, Lease, LeaseState, NewJob, Receipt, RunningAttempt, StoreError, WriteContext,
};
use jobq_sandbox::GuestOutcome;

use crate::JobTypeOptions;
use crate::attempt::end::timed_out;
use crate::attempt::record::{self, Past};
use crate::state::PoolState;

/// Returns the [owner](crate::Wanted::owner) that an external worker's lease was claimed for.
///
/// The owner is part of the worker's name, which the store compares on every write. A lease with a forged owner is
/// stale.
pub fn lease_owner(lease: &Lease) -> Option<&str> {
    ExternalName::parse(lease.worker.as_str())?.owner
}

/// Returns the name that an external worker gave itself, from its name in the queue. `None` for a daemon.
pub fn external_name(worker: &str) -> Option<&str> {
    ExternalName::parse(worker).map(|external| external.name)
}

/// Returns whether this lease belongs to an external worker.
pub fn is_external(lease: &Lease) -> bool {
    ExternalName::parse(lease.worker.as_str()).is_some()
}

/// Decides from `outcome` what becomes of an external worker's job, and records that. The write is tried only once.
///
/// # Errors
///
/// Returns any error from the store, in which case nothing was recorded.
pub(crate) async fn end(
    pool: &PoolState,
    context: &WriteContext,
    lease: &Lease,
    job: &HeldJob,
    outcome: GuestOutcome,
    follow_ups: &[NewJob],
) -> Result<AttemptWrite, StoreError> {
    let type_options = JobTypeOptions::of_attempt(job);
    let mut receipt = Receipt {
        lease: lease.clone(),
        job_type: job.job_type.clone(),
        scheduled_at: job.resumed.continued_at.unwrap_or(job.scheduled_at),
        attempt: job.attempt,
        duration: pool.store.now().since(job.started_at),
        computed: None,
        fuel: None,
        peak_memory: None,
        warm: false,
        digest: None,
        lines: Vec::new(),
        drops_steps: job.has_steps && !type_options.keep_steps,
        was_stuck: job.resumed.stuck_since.is_some(),
        trace_parent: job.trace_parent.clone(),
        group_hold: None,
    };
    // The daemon can't see which version of the handler a worker runs.
    let past =
        Past { max_attempts: job.max_attempts, resumed: job.resumed, is_own_history: false, may_have_acted: true };
    let end = record::conclude(pool, &job.id, &mut receipt, past, outcome, &type_options).await;
    record::try_record(pool, context, &job.id, &receipt, &end, follow_ups).await
}

/// Restarts the timeout of an attempt if `error` says that its write has to wait for disk space.
pub(crate) fn note_error(pool: &PoolState, lease: &Lease, job: &HeldJob, error: &StoreError) {
    if matches!(error, StoreError::Full(_)) {
        let timeout = JobTypeOptions::of_attempt(job).timeout(job.timeout);
        pool.refused_for_room.restart_timeout(lease, timeout.max(job.rules.lease));
    }
}

/// Renews the leases of all external workers. They renew their leases through a daemon, so this is called when they may
/// have had no chance to: after a start or a clock jump.
pub(crate) async fn renew_all(pool: &PoolState) {
    let renewal = async {
        let leases: Vec<Lease> = running(pool).await?.into_iter().map(|attempt| attempt.lease).collect();
        if leases.is_empty() { Ok(Vec::new()) } else { pool.store.renew(leases).await }
    };
    if let Err(error) = renewal.await {
        tracing::warn!("cannot renew the leases of external workers, so their jobs may run again: {error}");
    }
}

/// Ends the attempts that have reached their timeout. If a write fails, the next call tries that attempt again.
///
/// # Errors
///
/// Returns any error from the store.
pub(crate) async fn time_out(pool: &Arc<PoolState>) -> Result<(), StoreError> {
    let late = to_time_out(&running(pool).await?);
    if late.is_empty() {
        return Ok(());
    }
    let states = pool.store.lease_states(late.clone()).await?;
    for (lease, state) in late.into_iter().zip(states) {
        let LeaseState::Held(job) = state else { continue };
        if pool.refused_for_room.has_time_left(&lease) {
            continue;
        }
        let outcome = timed_out(JobTypeOptions::of_attempt(&job).timeout(job.timeout));
        let shared = pool.clone();
        // The attempts are ended concurrently, so that the writes share a commit.
        pool.attempts.spawn(async move {
            if let Err(error) = end(&shared, WriteContext::local(), &lease, &job, outcome, &[]).await {
                tracing::warn!("cannot end the timed-out attempt of job {}: {error}", job.id);
            }
        });
    }
    Ok(())
}

/// Returns the leases of the overdue `attempts`, except those whose worker seems to have crashed with several jobs.
/// Those leases are about to expire, and a rescue then spares the attempts, whereas a timeout would count against each.
fn to_time_out(attempts: &[RunningAttempt]) -> Vec<Lease> {
    fn worker(attempt: &RunningAttempt) -> Option<ExternalName<'_>> {
        ExternalName::parse(attempt.lease.worker.as_str())
    }
    let mut held: BTreeMap<Option<ExternalName<'_>>, usize> = BTreeMap::new();
    for attempt in attempts {
        *held.entry(worker(attempt)).or_default() += 1;
    }

    let mut late = Vec::new();
    for attempt in attempts.iter().filter(|attempt| attempt.is_overdue) {
        let has_neighbours = held.get(&worker(attempt)).is_some_and(|count| *count > 1);
        let is_left_to_rescue = attempt.is_abandoned && has_neighbours;
        if !is_left_to_rescue {
            late.push(attempt.lease.clone());
        }
    }
    late
}

/// Returns the running attempts of all external workers.
async fn running(pool: &PoolState) -> Result<Vec<RunningAttempt>, StoreError> {
    let mut attempts = pool.store.running_attempts().await?;
    attempts.retain(|attempt| is_external(&attempt.lease));
    Ok(attempts)
}
