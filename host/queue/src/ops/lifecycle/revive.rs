//! Revives the jobs that were [cancelled together](super::cancel) with a job, when that job is retried.
//!
//! They go through the same rules as the dependents of a retried parent, so one stays cancelled if its key is taken or
//! another job has acted on its end.

use std::collections::BTreeMap;

use super::{aliases, children, dependencies};
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{DropSteps, Id, JobRef};

/// Locks and lists the jobs that the job `$1` with the id `$2` has enqueued, and that a cascade has cancelled.
const CREATED: Sql = sql!(
    r#"
    SELECT seq, id FROM "jobs" {sqlite: INDEXED BY "jobs__enqueued_by"}
    WHERE enqueued_by = $2 AND seq > $1 AND cancelled_by = 'cascade' ORDER BY seq {postgres: FOR NO KEY UPDATE}"#
);

/// Like [`CREATED`], for the jobs that `$1` awaits. A shared child is cancelled with the last job that waits for it.
const AWAITED: Sql = sql!(
    r#"
    SELECT job.seq, job.id FROM "jobs__after" AS after CROSS JOIN "jobs" AS job
    WHERE after.seq = $1 AND after.awaited AND job.seq = after.parent AND job.cancelled_by = 'cascade'
    ORDER BY after.parent {postgres: FOR NO KEY UPDATE OF job}"#
);

const KEEP_CANCELLED: Sql = sql!(r#"UPDATE "jobs" SET cancelled_by = 'operator' WHERE seq = ANY ($1)"#);

/// Mends the dependencies of the jobs `$1` on other jobs that a cascade has cancelled, so that a chain is revived at
/// once. Returns those other jobs.
const MEND: Sql = sql!(
    r#"
    UPDATE "jobs__after" AS after SET state = 'waiting'
    WHERE seq = ANY ($1) AND state = 'broken' AND (SELECT cancelled_by FROM "jobs" WHERE seq = after.parent) = 'cascade'
    RETURNING parent"#
);

/// Makes the jobs `$1` subject to the rules for dependents. A workflow is due at once, because it may have missed the end
/// of a wait.
const RELEASE: Sql = sql!(
    r#"
    UPDATE "jobs" SET cancelled_by = 'parent', scheduled_at = CASE WHEN has_steps THEN $now ELSE scheduled_at END,
        deferred = deferred AND NOT has_steps
    WHERE seq = ANY ($1)"#
);

const REVIVED_WORKFLOWS: Sql =
    sql!(r#"SELECT seq, id FROM "jobs" WHERE seq = ANY ($1) AND has_steps AND status = 'pending'"#);

/// Keeps the children of the steps that a retry is about to drop cancelled for good, because those steps will enqueue
/// new ones.
pub(super) async fn exclude_repeated(tx: &dyn Tx, job: JobRef, id: &Id, steps: &DropSteps) -> Result<()> {
    if *steps == DropSteps::None {
        return Ok(());
    }
    let mut created = tx.all(CREATED, &[&job, id], read).await?;
    if let DropSteps::From(first) = steps {
        let repeated = aliases::created_from(tx, job, first).await?;
        created.retain(|(_, id)| repeated.contains(id));
    }
    let jobs: Vec<JobRef> = created.into_iter().map(|(job, _)| job).collect();
    tx.execute(KEEP_CANCELLED, &[&jobs]).await.map(drop)
}

/// Revives the children of `job`, which is being retried, and then their children in turn.
pub(super) async fn descendants(tx: &dyn Tx, job: JobRef, id: &Id) -> Result<()> {
    let mut revived = vec![(job, id.clone())];
    while let Some((job, id)) = revived.pop() {
        let mut found = BTreeMap::from_iter(tx.all(CREATED, &[&job, &id], read).await?);
        found.extend(tx.all(AWAITED, &[&job], read).await?);
        let jobs: Vec<JobRef> = found.into_keys().collect();
        if jobs.is_empty() {
            continue;
        }

        let parents: Vec<JobRef> = tx.all(MEND, &[&jobs], |row| row.get("parent")).await?;
        tx.execute(RELEASE, &[&jobs]).await?;
        children::revive(tx, &jobs).await?;
        // A parent that has stayed cancelled breaks its dependency again.
        dependencies::parents_changed(tx, &parents).await?;
        revived.extend(tx.all(REVIVED_WORKFLOWS, &[&jobs], read).await?);
    }
    Ok(())
}

fn read(row: &dyn Row) -> Result<(JobRef, Id)> {
    Ok((row.get("seq")?, row.get("id")?))
}
