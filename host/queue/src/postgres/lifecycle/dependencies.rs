//! Job dependencies.
//!
//! A blocked job is pending and due at the maximum timestamp, so claims skip it. [`parent_changed`] records a change of
//! a parent's status, and the next claim updates the children in batches ([`resolve`]). The result depends only on
//! stored state, so nothing is lost in a crash.

use super::holders::blocker_of_job;
use crate::policy::dependency::{CYCLE, broken_error};
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::{Dependency, DependencyState, JobRef, Timestamp};

/// The most children that one claim updates: some milliseconds.
const MAX_UPDATED: usize = 500;

/// Of a parent that is given twice, both conditions hold.
const ADD: &str = r#"
INSERT INTO "jobs__after" AS after (seq, parent, any_end) SELECT $1, seq, $3 FROM "jobs" WHERE id = $2
ON CONFLICT (seq, parent) DO UPDATE SET any_end = after.any_end AND excluded.any_end
RETURNING 1"#;

const EXISTS: &str = r#"SELECT 1 FROM "jobs" WHERE id = $1"#;

/// If others depend on them.
const RECORD_CHANGES: &str = r#"
INSERT INTO "jobs__changed_parents" (parent)
SELECT parent FROM unnest($1::bigint[]) AS changed (parent)
WHERE EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = changed.parent)"#;

/// Until the end of the transaction: two daemons that update one child each see what the other has decided.
const LOCK: &str = "SELECT pg_advisory_xact_lock(1785684594, hashtext('{schema}.{jobs}'))";

const NEXT_CHANGED: &str = r#"SELECT parent FROM "jobs__changed_parents" ORDER BY number LIMIT 1"#;

const CHANGE_DONE: &str = r#"DELETE FROM "jobs__changed_parents" WHERE parent = $1"#;

const PARENT: &str = r#"SELECT id, status FROM "jobs" WHERE seq = $1"#;

/// Gives the dependencies in a state the one that follows from the parent's, depending on `any_end`.
const UPDATE_STATES: &str = r#"
UPDATE "jobs__after" SET state = CASE WHEN any_end THEN $3::bigint ELSE $4::bigint END
WHERE parent = $1 AND seq = ANY (ARRAY(
  SELECT seq FROM "jobs__after" WHERE parent = $1 AND state = $2 ORDER BY seq LIMIT $5))
RETURNING seq"#;

/// What the states of its dependencies mean for each of some children.
macro_rules! of_children {
    ($update:literal) => {
        concat!(
            r#"WITH child AS (
  SELECT seq, bool_or(state = 2) AS is_broken, bool_or(state = 0) AS is_waiting, min(due_at) AS due_at
  FROM "jobs__after" WHERE seq = ANY ($1::bigint[]) GROUP BY seq ORDER BY seq)
"#,
            $update
        )
    };
}

const CANCEL: &str = of_children!(
    r#"UPDATE "jobs" AS job SET status = 'cancelled', completed_at = $2, error = $3
FROM child WHERE job.seq = child.seq AND is_broken
  AND status IN ('pending', 'failed') AND scheduled_at = '5138-11-16 09:46:39.999+00'
RETURNING job.seq"#
);

/// Only jobs that [`CANCEL`] has cancelled have an error. Nothing happens if another job has taken the key.
const REVIVE: &str = concat!(
    of_children!(
        r#"UPDATE "jobs" AS job SET status = 'pending', completed_at = NULL, error = NULL
FROM child WHERE job.seq = child.seq AND NOT is_broken
  AND status = 'cancelled' AND scheduled_at = '5138-11-16 09:46:39.999+00' AND error IS NOT NULL
  AND NOT EXISTS "#
    ),
    blocker_of_job!(),
    " RETURNING job.seq"
);

const RELEASE: &str = of_children!(
    r#"UPDATE "jobs" AS job SET scheduled_at = greatest(child.due_at, $2)
FROM child WHERE job.seq = child.seq AND NOT is_broken AND NOT is_waiting
  AND status IN ('pending', 'failed') AND scheduled_at = '5138-11-16 09:46:39.999+00'"#
);

/// A cycle has a dependency on a job that is not older. [`ADD`] never adds one.
const MAY_CLOSE_CYCLE: &str = r#"SELECT 1 FROM "jobs__after" WHERE parent = $1 AND state = 0 AND seq <= $1 LIMIT 1"#;

const IS_OWN_ANCESTOR: &str = r#"
WITH RECURSIVE ancestors (seq) AS (
  SELECT parent FROM "jobs__after" WHERE seq = $1 AND state = 0
  UNION
  SELECT after.parent FROM ancestors JOIN "jobs__after" AS after ON after.seq = ancestors.seq AND after.state = 0
)
SELECT 1 FROM (SELECT seq FROM ancestors LIMIT 10000) AS nearest WHERE seq = $1"#;

const CANCEL_ONE: &str = r#"
UPDATE "jobs" SET status = 'cancelled', completed_at = $2, error = $3
WHERE seq = $1 AND status IN ('pending', 'failed') AND scheduled_at = '5138-11-16 09:46:39.999+00'"#;

const WAIT_AGAIN: &str = r#"
UPDATE "jobs__after" AS after SET state = 0
WHERE seq = $1 AND state = 2 AND EXISTS (
  SELECT 1 FROM "jobs" WHERE seq = after.parent AND status IN ('pending', 'running', 'failed'))"#;

const PARK: &str = r#"
UPDATE "jobs" SET scheduled_at = '5138-11-16 09:46:39.999+00' WHERE seq = $1 AND status IN ('pending', 'failed')"#;

const SET_DUE: &str = r#"
UPDATE "jobs__after" SET due_at = $2
WHERE seq = $1 AND EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = $1 AND state = 0)"#;

/// Makes a new job wait for another one. `false` if there is none with this id.
pub(crate) async fn add(db: &Session, job: JobRef, dependency: &Dependency) -> Result<bool> {
    let parent = dependency.parent.as_str();
    let is_added = db.first(ADD, &[&job.seq(), &parent, &dependency.any_end], |_| Ok(())).await?.is_some();
    Ok(is_added || db.first(EXISTS, &[&parent], |_| Ok(())).await?.is_some())
}

/// Notes that the state of a job has changed, if others depend on it. Comes after the change: who adds a child locks its parent,
/// so that one of the two sees the other.
pub(crate) async fn parent_changed(db: &Session, job: JobRef) -> Result<()> {
    parents_changed(db, &[job.seq()]).await
}

/// The same for several jobs.
pub(crate) async fn parents_changed(db: &Session, jobs: &[i64]) -> Result<()> {
    db.execute(RECORD_CHANGES, &[&jobs]).await.map(drop)
}

/// Releases, cancels or revives the children of parents that have changed. Stops after [`MAX_UPDATED`]; the next
/// claim continues.
pub(crate) async fn resolve(db: &Session) -> Result<()> {
    db.first(LOCK, &[], |_| Ok(())).await?;
    let mut left = MAX_UPDATED;
    while left > 0 {
        let next = db.first(NEXT_CHANGED, &[], |found| Ok(found.try_get::<_, i64>(0)?)).await?;
        let Some(parent) = next else { return Ok(()) };
        // Before the update, which may cancel the parent itself.
        db.execute(CHANGE_DONE, &[&parent]).await?;
        let updated = update_children(db, parent, left).await?;
        if updated == left {
            parents_changed(db, &[parent]).await?;
        }
        left -= updated;
    }
    Ok(())
}

/// Updates at most `max_rows` children of a parent. Returns how many.
async fn update_children(db: &Session, parent: i64, max_rows: usize) -> Result<usize> {
    let found = db.first(PARENT, &[&parent], |found| Ok((row::id(found, 0)?, row::status(found, 1)?))).await?;
    let status = found.as_ref().map(|(_, status)| *status);
    let mut children = Vec::new();
    for state in DependencyState::outdated(status) {
        let [any_end, completed] = [true, false].map(|any_end| to_column(state.after(status, any_end)));
        let limit = row::number(max_rows - children.len());
        let params: [&(dyn tokio_postgres::types::ToSql + Sync); 5] =
            [&parent, &to_column(*state), &any_end, &completed, &limit];
        children.extend(db.all(UPDATE_STATES, &params, |found| Ok(found.try_get::<_, i64>(0)?)).await?);
    }
    if !children.is_empty() {
        let error = broken_error(found.as_ref().map(|(id, status)| (id, *status)));
        reconcile(db, &children, &error).await?;
    }
    if status.is_some_and(|status| !status.is_terminal()) {
        cancel_if_in_cycle(db, parent).await?;
    }
    Ok(children.len())
}

/// Brings jobs in line with the states of their dependencies.
async fn reconcile(db: &Session, children: &[i64], error: &str) -> Result<()> {
    let (now, read) = (db.now(), |found: &tokio_postgres::Row| Ok(found.try_get::<_, i64>(0)?));
    let mut changed = db.all(CANCEL, &[&children, &now, &AnyText(error)], read).await?;
    changed.extend(db.all(REVIVE, &[&children], read).await?);
    db.execute(RELEASE, &[&children, &now]).await?;
    if changed.is_empty() { Ok(()) } else { parents_changed(db, &changed).await }
}

/// Jobs that wait for one another would wait forever. Only another process can make such a cycle.
async fn cancel_if_in_cycle(db: &Session, job: i64) -> Result<()> {
    if db.first(MAY_CLOSE_CYCLE, &[&job], |_| Ok(())).await?.is_some()
        && db.first(IS_OWN_ANCESTOR, &[&job], |_| Ok(())).await?.is_some()
        && db.execute(CANCEL_ONE, &[&job, &db.now(), &CYCLE]).await? > 0
    {
        parents_changed(db, &[job]).await?;
    }
    Ok(())
}

/// For a manual retry: a job whose parents are retried too waits for them again. Otherwise it runs without them.
pub(crate) async fn wait_again(db: &Session, job: JobRef) -> Result<()> {
    if db.execute(WAIT_AGAIN, &[&job.seq()]).await? > 0 {
        db.execute(PARK, &[&job.seq()]).await?;
    }
    Ok(())
}

/// Sets when a job that waits for its parents may run after them. `false` if it doesn't wait.
pub(crate) async fn set_due(db: &Session, job: JobRef, due: Timestamp) -> Result<bool> {
    Ok(db.execute(SET_DUE, &[&job.seq(), &due]).await? > 0)
}

pub(crate) const fn to_column(state: DependencyState) -> i64 {
    match state {
        DependencyState::Waiting => 0,
        DependencyState::Met => 1,
        DependencyState::Broken => 2,
    }
}
