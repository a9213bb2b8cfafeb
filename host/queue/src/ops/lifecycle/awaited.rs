//! The jobs that a handler waits for.
//!
//! Each becomes a [dependency](super::dependencies) of the waiting job until the wait is over, marked as `awaited`.
//! The rules for dependencies then block the job, release it once, and keep the awaited jobs from being deleted.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::acted_on;
use crate::ops::query::origins;
use crate::policy::wait::{self, BLOCKED, Candidate};
use crate::sql::{LocalFuture, Result, Row, Sql, Tx, sql};
use crate::{FinishedJob, Id, JobRef, JobType, Relatives, Status, WaitOutcome, WaitReply, WaitTarget};

/// Reads the jobs with the ids `$2`, which the handler of the job `$1` wants to wait for.
///
/// `is_dependency` is true if the listed job is already a parent of `$1`, not counting parents that a wait has added.
///
/// `is_child` is true if `$1` enqueued the listed job. Ids can be reused after a deletion, so `enqueued_by` alone
/// doesn't prove that. The listed job must also have been inserted after `$1`.
const CANDIDATES: Sql = sql!(
    r#"
    SELECT job.seq, job.id, job.type, job.status,
        coalesce(octet_length(job.result), 0) + coalesce(octet_length(job.error), 0) AS size,
        coalesce(job.seq > $1 AND job.enqueued_by = (SELECT id FROM "jobs" WHERE seq = $1), false) AS is_child,
        EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = $1 AND parent = job.seq AND NOT awaited) AS is_dependency
    FROM "jobs" AS job WHERE job.id = ANY ($2)"#
);

/// Finds the job `$1` and the jobs that wait for it, directly or indirectly. If `$1` waited for any of these, the jobs
/// would form a cycle.
///
/// The search stops at 10,000 jobs, including `$1`, so it can miss a cycle. A later claim checks for cycles again, but
/// with the same limit: it catches only a cycle within the job's nearest 10,000 ancestors.
///
/// `OFFSET 0` keeps PostgreSQL from reading all dependencies, as it would with a plan that was made while there were
/// few.
const DEPENDENTS: Sql = sql!(
    r#"
    WITH RECURSIVE dependents (seq) AS (
        SELECT $1::bigint
        UNION
        SELECT after.seq FROM dependents
        {sqlite: JOIN "jobs__after" AS after ON after.parent = dependents.seq AND after.state = 'waiting'}
        {postgres: , LATERAL (SELECT seq FROM "jobs__after" WHERE parent = dependents.seq AND state = 'waiting' OFFSET 0) AS after}
        WHERE (SELECT status FROM "jobs" WHERE seq = after.seq) IN ('pending', 'running', 'failed'))
    SELECT seq FROM dependents LIMIT 10000"#
);

const RESULTS: Sql = sql!(r#"SELECT id, status, result, error FROM "jobs" WHERE id = ANY ($1)"#);

/// Makes the job `$1` wait for the jobs with the ids `$2` by adding them as its parents, unless they already are. The
/// new dependencies are met once the parents have finished, even if they are dead or cancelled.
const ADD: Sql = sql!(
    r#"
    INSERT INTO "jobs__after" (seq, parent, any_end, awaited) SELECT $1, job.seq, true, true FROM "jobs" AS job
    WHERE job.id = ANY ($2) AND NOT EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = $1 AND parent = job.seq)"#
);

const REMOVE: Sql = sql!(r#"DELETE FROM "jobs__after" WHERE seq = $1 AND awaited"#);

const LOCK_CREATORS: Sql = sql!(r#"SELECT seq, id FROM "jobs" WHERE id = ANY ($1) {postgres: FOR NO KEY UPDATE}"#);

const FORGET_CREATORS: Sql = sql!(r#"UPDATE "jobs" SET enqueued_by = NULL WHERE seq = ANY ($1)"#);

const WAITERS: Sql = sql!(r#"SELECT seq, parent FROM "jobs__after" WHERE parent = ANY ($1) AND awaited"#);

const UPDATE_BLOCKED: Sql = sql!(
    r#"UPDATE "jobs" SET blocked = EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = $1 AND state = 'waiting') WHERE seq = $1"#
);

/// Locks and lists the jobs that the job `$1` awaits and that have to be cancelled along with it.
///
/// The list has the awaited jobs that are unfinished. It also has those that were cancelled because of one of their own
/// parents. Cancelling these again overwrites `cancelled_by`, so that retrying that parent won't revive them.
const CANCELLABLE: Sql = sql!(
    r#"
    SELECT job.seq, job.id, job.status, EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = job.seq AND awaited) AS is_waiter
    FROM "jobs__after" AS after CROSS JOIN "jobs" AS job WHERE after.seq = $1 AND awaited AND job.seq = after.parent
      AND (job.completed_at IS NULL OR job.cancelled_by = 'parent')
    ORDER BY after.parent {postgres: FOR NO KEY UPDATE OF job}"#
);

const COUNT: Sql = sql!(
    r#"
    SELECT count(*) AS total, count(*) - count(job.completed_at) AS unfinished
    FROM "jobs__after" AS after CROSS JOIN "jobs" AS job WHERE after.seq = $1 AND awaited AND job.seq = after.parent"#
);

const UNFINISHED: Sql = sql!(
    r#"
    SELECT job.id, job.type, job.status
    FROM "jobs__after" AS after CROSS JOIN "jobs" AS job WHERE after.seq = $1 AND awaited AND job.seq = after.parent
      AND job.completed_at IS NULL
    ORDER BY after.parent LIMIT $2"#
);

/// Decides the outcome of `job`'s wait for `ids`, and blocks `job` if the wait isn't over. The caller must have locked
/// `job`.
pub(super) async fn wait(
    tx: &dyn Tx,
    job: JobRef,
    ids: &[Id],
    readable: &BTreeSet<JobType>,
    max_size: usize,
) -> Result<WaitReply> {
    let distinct: Vec<&Id> = ids.iter().collect::<BTreeSet<_>>().into_iter().collect();
    let dependents: HashSet<JobRef> = tx.all(DEPENDENTS, &[&job], |row| row.get("seq")).await?.into_iter().collect();
    let read = |row: &dyn Row| {
        let candidate = Candidate {
            job_type: row.get("type")?,
            status: row.get("status")?,
            size: row.get("size")?,
            is_child: row.get("is_child")?,
            is_dependency: row.get("is_dependency")?,
            is_dependent: dependents.contains(&row.get("seq")?),
        };
        Ok((row.get("id")?, candidate))
    };
    let candidates = tx.all(CANDIDATES, &[&job, &distinct], read).await?.into_iter().collect();

    let reply = match wait::for_jobs(ids, &candidates, readable, max_size) {
        Some(reply) => reply,
        None => match results(tx, ids, &distinct).await? {
            Some(outcome) => wait::done(&outcome, max_size),
            None => BLOCKED,
        },
    };
    if matches!(reply, WaitReply::Done(_) | WaitReply::Suspend(_)) {
        release(tx, job).await?;
    }
    if reply == BLOCKED {
        tx.execute(ADD, &[&job, &distinct]).await?;
    }
    Ok(reply)
}

/// Reads the results of the awaited jobs. Returns `None` if a concurrent transaction has just retried or deleted any of
/// them.
async fn results(tx: &dyn Tx, ids: &[Id], distinct: &[&Id]) -> Result<Option<WaitOutcome>> {
    // Marking comes first, so that a concurrent revival either sees the mark or has committed before the read.
    acted_on::mark(tx, distinct).await?;
    let read = |row: &dyn Row| {
        let id: Id = row.get("id")?;
        let status: Status = row.get("status")?;
        if !status.is_terminal() {
            return Ok(None);
        }
        let job = FinishedJob::new(&id, status, row.any_text("result")?, row.any_text("error")?);
        Ok(Some((id, job)))
    };
    let finished: HashMap<Id, FinishedJob> = tx.all(RESULTS, &[&distinct], read).await?.into_iter().flatten().collect();
    Ok(ids.iter().map(|id| finished.get(id).cloned()).collect::<Option<_>>().map(WaitOutcome::Jobs))
}

/// Removes the dependencies that a wait has added to `job`, which must be locked.
pub(super) async fn release(tx: &dyn Tx, job: JobRef) -> Result<()> {
    if tx.execute(REMOVE, &[&job]).await? > 0 {
        tx.execute(UPDATE_BLOCKED, &[&job]).await?;
    }
    Ok(())
}

/// Detaches each job in `creators` from the job that enqueued it. If that creator is waiting for the job, it is woken,
/// and its wait is refused when the handler repeats it.
pub(super) async fn disown(tx: &dyn Tx, creators: &BTreeMap<JobRef, &Id>) -> Result<()> {
    let (children, ids): (Vec<JobRef>, Vec<&Id>) = creators.iter().unzip();
    // Starting a wait takes this lock too, so a concurrent wait has either committed, and is found below, or will see
    // the change.
    let locked = tx.all(LOCK_CREATORS, &[&ids], |row| Ok((row.get("seq")?, row.get("id")?))).await?;
    let locked: HashMap<JobRef, Id> = locked.into_iter().collect();
    tx.execute_on(children.len(), FORGET_CREATORS, &[&children]).await?;

    let mut waiting = BTreeSet::new();
    for (waiter, child) in tx.all(WAITERS, &[&children], |row| Ok((row.get("seq")?, row.get("parent")?))).await? {
        if locked.get(&waiter) == creators.get(&child).copied() {
            waiting.insert(waiter);
        }
    }
    tx.pipeline(waiting.into_iter().map(|creator| Box::pin(release(tx, creator)) as LocalFuture<'_, _>).collect()).await
}

/// An awaited job that is cancelled together with the job that waits for it.
pub(super) struct Cancellable {
    pub(super) job: JobRef,
    pub(super) id: Id,
    pub(super) status: Status,
    /// Whether this job is itself waiting for other jobs, which are then cancelled too.
    pub(super) is_waiter: bool,
}

pub(super) async fn lock_cancellable(tx: &dyn Tx, job: JobRef) -> Result<Vec<Cancellable>> {
    tx.all(CANCELLABLE, &[&job], |row| {
        let status = row.get("status")?;
        let is_waiter = row.get("is_waiter")?;
        Ok(Cancellable { job: row.get("seq")?, id: row.get("id")?, status, is_waiter })
    })
    .await
}

/// Returns the jobs that `job` is waiting for, or `None` if they have all finished.
pub(super) async fn target(tx: &dyn Tx, job: JobRef) -> Result<Option<WaitTarget>> {
    let counts = tx.first(COUNT, &[&job], |row| Ok((row.get("total")?, row.get("unfinished")?))).await?;
    let Some((total, unfinished @ 1..)) = counts else { return Ok(None) };
    let listed = tx.all(UNFINISHED, &[&job, &Relatives::LISTED], origins::link).await?;
    Ok(Some(WaitTarget::Jobs { total, unfinished, listed }))
}
