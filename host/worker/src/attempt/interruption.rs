//! Ends the attempts that the handler didn't end itself: what must not be repeated isn't, and the loser of a race can't
//! kill its job.

use std::time::Duration;

use jobq_queue::policy::race::hanging_losers;
use jobq_queue::policy::retry::not_repeated;
use jobq_queue::{AttemptFailure, Id, Lease, Next, NextTry, Outcome, StepFail, StepWrite, StoreError, WriteContext};
use jobq_sandbox::{GuestOutcome, StepFailure};

use crate::retry::retry_transient;
use crate::state::PoolState;

/// Returns the failure of a job that must not be repeated, if `outcome` would run it again without counting.
pub(super) fn unrepeatable(pool: &PoolState, lease: &Lease, outcome: &GuestOutcome) -> Option<AttemptFailure> {
    let cause = match outcome {
        GuestOutcome::HostShortage(reason) => reason,
        GuestOutcome::Stopped if crate::is_external(lease) => {
            "its worker shut down, and the attempt outlasted the worker's grace period"
        }
        GuestOutcome::Stopped if pool.lifecycle.stopping.is_cancelled() => {
            "its daemon shut down, and the attempt outlasted `worker.shutdown_grace`"
        }
        GuestOutcome::Stopped => "its daemon couldn't renew the lease",
        _ => return None,
    };
    Some(AttemptFailure { outcome: Outcome::Lost, error: not_repeated(cause), next: Next::Dead })
}

/// Takes the `failure` of an attempt whose timeout would make job `id` dead. If only steps that may have lost a race
/// were running, fails those steps instead, so that the next attempt can go on without them.
pub(super) async fn give_up_on_losers(pool: &PoolState, id: &Id, lease: &Lease, failure: &mut AttemptFailure) {
    let report = |error: &StoreError| pool.health.store_failed(format_args!("fail the steps of job {id}"), error);
    let Ok(steps) = retry_transient(|| pool.store.steps(id), report).await else { return };
    let stored = StepFailure::interrupted("it was still running when the job's last attempt timed out");
    for step in hanging_losers(&steps, lease.token) {
        let request = StepFail {
            lease: lease.clone(),
            name: step.name.clone(),
            error: stored.to_string(),
            details: serde_json::json!(stored).to_string(),
            next: NextTry::Never,
            group_hold: None,
        };
        let fail = || pool.store.fail_step(WriteContext::local(), request.clone());
        if matches!(retry_transient(fail, report).await, Ok(StepWrite::Done)) {
            failure.error +=
                &format!("\nstep `{}` may have lost a race, so it fails, and the job continues", step.name);
            failure.next = Next::Retry(Duration::ZERO);
        }
    }
}
