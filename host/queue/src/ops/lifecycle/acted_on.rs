//! Finds the dead and cancelled jobs whose end another job has acted on. Only a manual retry may run them again.
//!
//! A job has acted on its parent's end once it has started, or once its handler's wait has returned the parent's
//! status. The dependency shows the first. The column `acted_on` records the second, and also the first when a trigger
//! finds that the dependent is being deleted.

use std::collections::HashSet;

use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Id, JobRef};

const MARK: Sql = sql!(r#"UPDATE "jobs" SET acted_on = true WHERE id = ANY ($1) AND status IN ('dead', 'cancelled')"#);

const MARKED: Sql = sql!(r#"SELECT seq FROM "jobs" WHERE seq = ANY ($1) AND acted_on"#);

/// Lists the children that no longer wait for the jobs `$1`. The lock keeps a claim from starting one of them before
/// this transaction has blocked it again.
const RELEASED: Sql = sql!(
    r#"
    SELECT after.parent, child.started_at IS NOT NULL AS has_started
    FROM "jobs__after" AS after CROSS JOIN "jobs" AS child
    WHERE after.parent = ANY ($1) AND after.state IN ('met', 'waived') AND NOT awaited AND child.seq = after.seq
    {postgres: FOR NO KEY UPDATE OF child}"#
);

/// Records that a handler is about to learn the status of those of the jobs `ids` that are dead or cancelled.
pub(super) async fn mark(tx: &dyn Tx, ids: &[&Id]) -> Result<()> {
    tx.execute(MARK, &[&ids]).await.map(drop)
}

/// Returns those of `jobs` whose end another job has acted on. The caller must have locked `jobs`.
pub(super) async fn among(tx: &dyn Tx, jobs: &[JobRef]) -> Result<HashSet<JobRef>> {
    let mut found = HashSet::new();
    if jobs.is_empty() {
        return Ok(found);
    }
    found.extend(tx.all(MARKED, &[&jobs], |row| row.get::<JobRef>("seq")).await?);
    let read = |row: &dyn Row| Ok((row.get::<JobRef>("parent")?, row.get::<bool>("has_started")?));
    for (parent, has_started) in tx.all(RELEASED, &[&jobs], read).await? {
        if has_started {
            found.insert(parent);
        }
    }
    Ok(found)
}
