//! The writes that end an attempt: recording its outcome, or unclaiming a job that never started.
//!
//! A full disk or a locked database must not lose an outcome, so both are retried until they succeed or fail
//! permanently.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::policy::stuck;
use jobq_queue::{
    AttemptFailure, AttemptWrite, Claimed, Id, Lease, NewJob, Next, Outcome, Receipt, Resumed, StoreError, Tries,
    WriteContext,
};
use jobq_sandbox::GuestOutcome;

use super::end::{AttemptEnd, decide};
use super::{interruption, log};
use crate::JobTypeOptions;
use crate::retry::retry_transient;
use crate::state::PoolState;

/// What decides the fate of a job, besides the outcome of its attempt.
pub(crate) struct Past {
    /// The job's own limit of attempts, if it overrides its type's.
    pub(crate) max_attempts: Option<u32>,
    /// What the earlier attempts mean for this one, now that it has ended.
    pub(crate) resumed: Resumed,
    /// Whether the version that has run is known to have written the job's whole history.
    pub(crate) is_own_history: bool,
    /// Whether the handler may have had effects in this attempt.
    pub(crate) may_have_acted: bool,
}

/// Decides how an attempt of job `id` ends.
///
/// If the failure delays the other jobs of the job's group too, the length of that delay is set in `receipt`.
pub(crate) async fn conclude(
    pool: &PoolState,
    id: &Id,
    receipt: &mut Receipt,
    past: Past,
    outcome: GuestOutcome,
    type_options: &JobTypeOptions,
) -> AttemptEnd {
    let Past { max_attempts, resumed: Resumed { forgiven, stuck_since, .. }, is_own_history, may_have_acted } = past;
    if let Some(failure) = interruption::unrepeatable(pool, &receipt.lease, &outcome)
        && may_have_acted
        && !type_options.policy.may_repeat(max_attempts)
    {
        return AttemptEnd::Fail(failure);
    }
    match &outcome {
        GuestOutcome::Failed { after, .. } => receipt.group_hold = type_options.group_hold(*after),
        GuestOutcome::Continued(reason) => log::note(receipt, reason.note()),
        GuestOutcome::Diverged(error) if !is_own_history => {
            let stuck_for = stuck_since.map_or(Duration::ZERO, |since| pool.store.now().since(since));
            return AttemptEnd::Fail(stuck::failure(error.clone(), stuck_for));
        }
        _ => {}
    }

    // Loading the earlier outcomes costs a query, so skip it unless the retry policy has rules for specific outcomes.
    let has_failed = !outcome.is_completed();
    let needs_earlier = has_failed && receipt.attempt > 1 && !type_options.policy.by_outcome.is_empty();
    let earlier = if needs_earlier { earlier_outcomes(pool, id, forgiven).await } else { Vec::new() };

    let tries = Tries { attempt: receipt.attempt, forgiven, max_attempts, earlier: &earlier, warm: receipt.warm };
    let mut end = decide(outcome, tries, type_options, fastrand::f64());
    if let AttemptEnd::Fail(failure @ AttemptFailure { outcome: Outcome::TimedOut, next: Next::Dead, .. }) = &mut end {
        interruption::give_up_on_losers(pool, id, &receipt.lease, failure).await;
    }
    end
}

/// Returns how the earlier attempts of a job ended, except the first `forgiven`.
///
/// If the store fails permanently, this returns an empty list without logging the error. Recording the attempt's
/// outcome will then fail too, and the error is logged there.
async fn earlier_outcomes(pool: &PoolState, id: &Id, forgiven: u32) -> Vec<Outcome> {
    let report = |error: &StoreError| {
        if error.is_transient() {
            pool.health.store_failed(format_args!("read the earlier attempts of job {id}"), error);
        }
    };
    let mut outcomes = Vec::new();
    let mut after = None;
    loop {
        let page = retry_transient(|| pool.store.attempt_page(id, after), report).await;
        let Ok(page) = page else { return Vec::new() };
        let counted = page.attempts.iter().filter(|attempt| attempt.attempt > forgiven);
        outcomes.extend(counted.map(|attempt| attempt.outcome));
        after = page.next;
        if after.is_none() {
            return outcomes;
        }
    }
}

/// Records the outcome of an attempt of job `id`, retrying transient errors for as long as they last.
pub(crate) async fn record(pool: &PoolState, id: &Id, receipt: &Receipt, end: &AttemptEnd, follow_ups: &[NewJob]) {
    let write = move || try_record(pool, WriteContext::local(), id, receipt, end, follow_ups);
    let mut waiting = None;
    let report = |error: &StoreError| {
        pool.health.store_failed(format_args!("record the outcome of job {id}"), error);
        if matches!(error, StoreError::Full(_)) {
            waiting.get_or_insert_with(|| pool.attempts.wait_for_room());
        }
    };
    _ = retry_transient(write, report).await;
}

/// Records the outcome of an attempt of job `id`, and logs it. If the database refuses the completion, the attempt
/// [ends in another way](AttemptEnd::refused).
///
/// # Errors
///
/// Returns any error from the store, in which case nothing was recorded.
pub(crate) async fn try_record(
    pool: &PoolState,
    context: &WriteContext,
    id: &Id,
    receipt: &Receipt,
    end: &AttemptEnd,
    follow_ups: &[NewJob],
) -> Result<AttemptWrite, StoreError> {
    let mut end = Cow::Borrowed(end);
    let written = loop {
        end = match write(pool, context, receipt.clone(), end.as_ref().clone(), follow_ups).await {
            Err(StoreError::Refused(reason)) if end.outcome() == Outcome::Completed => Cow::Owned(end.refused(&reason)),
            written => break written?,
        };
    };

    pool.store.ended(&receipt.lease);
    match written {
        AttemptWrite::Done => {
            pool.attempts.count_recorded();
            pool.events.recorded(id, receipt, &end);
        }
        AttemptWrite::LeaseLost => tracing::debug!("an attempt of job {id} ended after its lease was lost"),
    }
    Ok(written)
}

async fn write(
    pool: &PoolState,
    context: &WriteContext,
    receipt: Receipt,
    end: AttemptEnd,
    follow_ups: &[NewJob],
) -> Result<AttemptWrite, StoreError> {
    match end {
        AttemptEnd::Complete(result) => {
            with_follow_ups(pool, follow_ups, pool.store.complete(receipt, result, follow_ups.to_vec())).await
        }
        AttemptEnd::Withhold(reason) => {
            let write = pool.store.complete_without_result(receipt, reason, follow_ups.to_vec());
            with_follow_ups(pool, follow_ups, write).await
        }
        AttemptEnd::Fail(failure) => pool.store.fail(context, receipt, failure).await,
        AttemptEnd::Snooze(delay) => pool.store.snooze(context, receipt, delay).await,
        AttemptEnd::Continue(_) => pool.store.continue_later(context, receipt).await,
        AttemptEnd::Requeue => pool.store.requeue(receipt).await,
    }
}

/// Runs `write`, a store call that enqueues `follow_ups`, and then wakes the dispatcher so that it claims the new jobs.
/// A large write first waits until no other large write is running.
pub(crate) async fn with_follow_ups<T>(
    pool: &PoolState,
    follow_ups: &[NewJob],
    write: impl Future<Output = Result<T, StoreError>>,
) -> Result<T, StoreError> {
    let _turn = pool.follow_ups.turn_to_write(follow_ups).await;
    let written = write.await?;
    if !follow_ups.is_empty() {
        pool.wakeups.wake_dispatcher();
    }
    Ok(written)
}

/// Unclaims leases whose guests never started: their jobs are pending again, and no attempt is counted.
pub(crate) async fn unclaim(pool: &PoolState, leases: Vec<Lease>) {
    let write = || pool.store.unclaim(leases.clone());
    let report = |error: &StoreError| pool.health.store_failed(format_args!("unclaim {} jobs", leases.len()), error);
    if retry_transient(write, report).await.is_ok() {
        pool.events.unclaimed(leases.len());
    }

    let mut held = pool.leases();
    for lease in &leases {
        held.remove(lease);
    }
}

/// Runs [`unclaim`] in a task that a shutdown waits for.
pub(crate) fn spawn_unclaim(pool: &Arc<PoolState>, leases: Vec<Lease>) {
    let shared = pool.clone();
    pool.attempts.spawn(async move { unclaim(&shared, leases).await });
}

/// Cancels a claimed job that has missed its start deadline.
pub(crate) async fn expire(pool: &PoolState, job: &Claimed) {
    let write = || pool.store.expire_claimed(job.lease.clone());
    let report =
        |error: &StoreError| pool.health.store_failed(format_args!("cancel the expired job {}", job.id), error);
    if let Ok(AttemptWrite::Done) = retry_transient(write, report).await {
        pool.events.expired(&job.id, job.job_type.as_str());
    }
}
