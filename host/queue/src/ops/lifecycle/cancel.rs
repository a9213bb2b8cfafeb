//! Cancel: pending, failed, running → cancelled.

use super::attempts::Interrupted;
use super::awaited::Cancellable;
use super::target::Target;
use super::{awaited, changes, children, dependencies};
use crate::ops::set_aside;
use crate::policy::wait::{abandoned_error, orphaned_error};
use crate::sql::{Result, Sql, Tx, column, sql};
use crate::{BulkResult, Cancelled, CancelledBy, Cascade, Event, Id, JobRef, Outcome, Status};

/// Cancels the job `$1`. If it is a [successor](super::successors), it stops being one.
const CANCEL: Sql = sql!(
    r#"UPDATE "jobs" SET status = 'cancelled', cancelled_by = 'operator', completed_at = coalesce(completed_at, $now),
           lease_until = NULL, error = CASE WHEN status <> 'cancelled' THEN error END,
           unique_key = coalesce(unique_key, next_key), next_key = NULL
       WHERE seq = $1"#
);

pub(crate) async fn one(tx: &dyn Tx, id: &Id, cascade: Cascade) -> Result<Cancelled> {
    cancel(tx, Target::by_id(tx, id).await?, cascade).await
}

pub(crate) async fn many(tx: &dyn Tx, jobs: &[JobRef], from: &[Status], cascade: Cascade) -> Result<BulkResult> {
    let mut result = BulkResult::default();
    for &job in jobs {
        match cancel(tx, Target::selected(tx, job, from).await?, cascade).await? {
            Cancelled::From(_) => result.moved += 1,
            Cancelled::Forbidden(_) | Cancelled::NotFound => result.gone += 1,
        }
    }
    Ok(result)
}

/// Cancels a job and, recursively, the jobs that `cascade` selects.
async fn cancel(tx: &dyn Tx, target: Option<Target>, cascade: Cascade) -> Result<Cancelled> {
    let Some(target) = target else { return Ok(Cancelled::NotFound) };
    let cancelled = cancel_alone(tx, &target).await?;
    if !matches!(cancelled, Cancelled::From(_)) {
        return Ok(cancelled);
    }

    let mut parents = vec![(target.job, target.id)];
    while let Some((parent, id)) = parents.pop() {
        if cascade == Cascade::Children {
            let started = awaited::lock_started(tx, parent, &id).await?;
            parents.extend(cancel_children(tx, started, &orphaned_error(&id)).await?);
        }
        let abandoned = awaited::lock_cancellable(tx, parent).await?;
        parents.extend(cancel_children(tx, abandoned, &abandoned_error(&id)).await?);
    }
    Ok(cancelled)
}

/// Cancels `jobs` with `error`, and returns those from which the cancellation may spread further.
async fn cancel_children(tx: &dyn Tx, jobs: Vec<Cancellable>, error: &str) -> Result<Vec<(JobRef, Id)>> {
    for child in jobs.iter().filter(|child| child.status == Status::Running) {
        if let Some(running) = Target::by_id(tx, &child.id).await? {
            cancel_alone(tx, &running).await?;
        }
    }
    children::cancel(tx, &column(&jobs, |child| child.job), CancelledBy::Cascade, error).await?;
    Ok(jobs.into_iter().filter(|child| child.has_children).map(|child| (child.job, child.id)).collect())
}

/// Cancels one job, but not the jobs that it awaits. If the job is running, its attempt ends here, and its worker later
/// finds that the lease is stale.
async fn cancel_alone(tx: &dyn Tx, target: &Target) -> Result<Cancelled> {
    let Target { job, ref job_type, status, token, attempts, started_at, cancelled_by, .. } = *target;
    // A job that was cancelled because of another may be cancelled again by hand, so that retrying the other won't
    // revive it.
    if status.after(Event::Cancel).is_none() && !cancelled_by.is_some_and(CancelledBy::is_revivable) {
        return Ok(Cancelled::Forbidden(status));
    }
    set_aside::naming(tx, job, tx.execute_on(1, CANCEL, &[&job])).await?;
    dependencies::parents_changed(tx, &[job]).await?;
    if status == Status::Running {
        Interrupted { job, job_type, token, attempts, started_at }.add(tx, Outcome::Cancelled, None).await?;
    }
    changes::add(tx, job, "cancelled", &format!("was {status}")).await?;
    Ok(Cancelled::From(status))
}
