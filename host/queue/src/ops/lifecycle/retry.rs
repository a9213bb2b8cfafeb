//! Manual retry: failed, dead, cancelled → pending.

use super::target::Target;
use super::{
    awaited, changes, dependencies, edit, holders, revive, stale_signals, steps, stuck, successors, wait_state,
};
use crate::model::manual_change::retry_detail;
use crate::ops::set_aside;
use crate::policy::rerun;
use crate::sql::{Result, Sql, Tx, sql};
use crate::{BulkResult, DropSteps, Edit, Event, Id, JobRef, Payload, Retried, Status};

const RETRY: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'pending', scheduled_at = $now, completed_at = NULL, start_by = NULL,
        cancelled_by = NULL, acted_on = false, deferred = false
    WHERE seq = $1"#
);

pub(crate) async fn one(tx: &dyn Tx, id: &Id, steps: &DropSteps) -> Result<Retried> {
    retry(tx, Target::by_id(tx, id).await?, steps).await
}

/// Like [`one`], but also gives the job a new payload.
pub(crate) async fn with_payload(tx: &dyn Tx, id: &Id, steps: &DropSteps, payload: &Payload) -> Result<Retried> {
    let target = Target::by_id(tx, id).await?;
    if let Some(Target { job, status, .. }) = target
        && status.after(Event::Retry).is_some()
        && stale_signals::would_outdate(tx, job, Some(payload)).await?
        && let Some(name) = edit::first_replayed_signal(tx, job, id, steps).await?
    {
        return Ok(Retried::Signalled(name));
    }

    let retried = retry(tx, target, steps).await?;
    if matches!(retried, Retried::From(_)) {
        edit::edit(tx, id, &Edit { payload: Some(payload.clone()), ..Edit::default() }).await?;
    }
    Ok(retried)
}

pub(crate) async fn each(tx: &dyn Tx, ids: &[Id], steps: &DropSteps) -> Result<Vec<Retried>> {
    let mut results = Vec::with_capacity(ids.len());
    for id in ids {
        results.push(one(tx, id, steps).await?);
    }
    Ok(results)
}

pub(crate) async fn many(tx: &dyn Tx, jobs: &[JobRef], from: &[Status], steps: &DropSteps) -> Result<BulkResult> {
    let mut result = BulkResult::default();
    for &job in jobs {
        let target = Target::selected(tx, job, from).await?;
        // A replaced job would take the key from its successor, and run with an outdated payload.
        if target.is_some() && successors::is_replaced(tx, job).await? {
            result.key_taken += 1;
            continue;
        }
        // Only a retry by id may run a job without its parent.
        let is_finished = target.as_ref().is_some_and(|target| target.status.is_terminal());
        if is_finished && dependencies::would_waive(tx, job).await? {
            result.parent_failed += 1;
            continue;
        }
        match retry(tx, target, steps).await? {
            Retried::From(_) => result.moved += 1,
            Retried::KeyTaken(_) => result.key_taken += 1,
            Retried::NoStep(_) | Retried::HiddenBy(_) => result.no_step += 1,
            Retried::Forbidden(_) | Retried::Signalled(_) | Retried::NotFound => result.gone += 1,
        }
    }
    Ok(result)
}

async fn retry(tx: &dyn Tx, target: Option<Target>, steps: &DropSteps) -> Result<Retried> {
    let Some(Target { job, id, status, .. }) = target else {
        return Ok(Retried::NotFound);
    };
    if status.after(Event::Retry).is_none() {
        return Ok(Retried::Forbidden(status));
    }
    if status.is_terminal()
        && let Some(holder) = holders::rival(tx, job).await?
    {
        return Ok(Retried::KeyTaken(holder));
    }
    if let DropSteps::From(name) = steps
        && let Some(refusal) = rerun::refusal(&steps::of_job(tx, &id).await?, name)
    {
        return Ok(refusal);
    }

    revive::exclude_repeated(tx, job, &id, steps).await?;
    steps::drop_for_retry(tx, job, steps).await?;
    if *steps == DropSteps::All {
        stale_signals::delete(tx, job, &tx.author()).await?;
    }
    set_aside::naming(tx, job, tx.execute_on(1, RETRY, &[&job])).await?;
    stuck::forget(tx, job).await?;
    if status == Status::Cancelled {
        revive::descendants(tx, job, &id).await?;
    }
    // If the job's handler was waiting for other jobs, remove the dependencies that the wait added, because the next
    // attempt may not wait for those jobs. If it does wait for them, the dependencies are added again.
    awaited::release(tx, job).await?;
    wait_state::reopen(tx, job, &id).await?;
    if status.is_terminal() {
        dependencies::rejoin(tx, job).await?;
    }
    changes::add(tx, job, "retried", &retry_detail(status, steps)).await?;
    Ok(Retried::From(status))
}
