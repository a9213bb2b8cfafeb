//! Job dependencies.
//!
//! A blocked job is pending and due at the maximum timestamp, so claims skip it. [`parents_changed`] records a change of
//! a parent's status, and the next claim updates the children in batches ([`resolve`]). The result depends only on
//! stored state, so nothing is lost in a crash.

use super::holders;
use crate::ops::locks;
use crate::policy::dependency::{CYCLE, broken_error};
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{DependencyState, Id, JobRef, Relative, Relatives, Status, Timestamp};

/// The most children that one claim updates: some milliseconds.
const MAX_UPDATED: usize = 500;

/// Of a parent that is given twice, both conditions hold.
const ADD: Sql = sql!(
    r#"
    INSERT INTO "jobs__after" AS after (seq, parent, any_end)
    SELECT child.seq, parent.seq, $3 FROM "jobs" AS child, "jobs" AS parent WHERE child.id = $1 AND parent.id = $2
    ON CONFLICT (seq, parent) DO UPDATE SET any_end = after.any_end AND excluded.any_end"#
);

const RECORD_CHANGES: Sql = sql!(
    r#"
    INSERT {sqlite: OR IGNORE} INTO "jobs__changed_parents" (parent) SELECT changed.parent
    FROM {sqlite: (SELECT $1 AS parent) AS changed} {postgres: unnest($1::bigint[]) AS changed (parent)}
    WHERE EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = changed.parent)"#
);

const NEXT_CHANGED: Sql = sql!(r#"SELECT min(parent) AS parent FROM "jobs__changed_parents""#);

const CHANGE_DONE: Sql = sql!(r#"DELETE FROM "jobs__changed_parents" WHERE parent = $1"#);

const PARENT: Sql = sql!(r#"SELECT id, status FROM "jobs" WHERE seq = $1"#);

const OUTDATED: Sql =
    sql!(r#"SELECT seq, any_end FROM "jobs__after" WHERE parent = $1 AND state = $2 ORDER BY seq LIMIT $3"#);

const SET_STATE: Sql = sql!(r#"UPDATE "jobs__after" SET state = $3 WHERE seq = $1 AND parent = $2"#);

const OF_CHILD: Sql = sql!(r#"SELECT state, due_at FROM "jobs__after" WHERE seq = $1"#);

const CANCEL: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'cancelled', completed_at = $now, error = $3
    WHERE seq = $1 AND status IN ('pending', 'failed') AND scheduled_at = $2"#
);

/// Only jobs that [`CANCEL`] has cancelled have an error.
const REVIVE: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'pending', completed_at = NULL, error = NULL
    WHERE seq = $1 AND status = 'cancelled' AND scheduled_at = $2 AND error IS NOT NULL"#
);

const RELEASE: Sql = sql!(
    r#"
    UPDATE "jobs" SET scheduled_at = $3 {sqlite: , deferred = $3 > $now}
    WHERE seq = $1 AND status IN ('pending', 'failed') AND scheduled_at = $2"#
);

/// A cycle has a dependency on a job that is not older. [`ADD`] never adds one.
const MAY_CLOSE_CYCLE: Sql =
    sql!(r#"SELECT 1 FROM "jobs__after" WHERE parent = $1 AND state = 0 AND seq <= $1 LIMIT 1"#);

const IS_OWN_ANCESTOR: Sql = sql!(
    r#"
    WITH RECURSIVE ancestors (seq) AS (
        SELECT parent FROM "jobs__after" WHERE seq = $1 AND state = 0
        UNION
        SELECT after.parent FROM ancestors JOIN "jobs__after" AS after ON after.seq = ancestors.seq AND after.state = 0
    )
    SELECT 1 FROM (SELECT seq FROM ancestors LIMIT 10000) AS nearest WHERE seq = $1"#
);

const WAIT_AGAIN: Sql = sql!(
    r#"
    UPDATE "jobs__after" AS after SET state = 0
    WHERE seq = $1 AND state = 2
      AND EXISTS (SELECT 1 FROM "jobs" WHERE seq = after.parent AND status IN ('pending', 'running', 'failed'))"#
);

const PARK: Sql = sql!(
    r#"
    UPDATE "jobs" SET scheduled_at = $2 {sqlite: , deferred = 1} WHERE seq = $1 AND status IN ('pending', 'failed')"#
);

const SET_DUE: Sql = sql!(
    r#"
    UPDATE "jobs__after" SET due_at = $2 WHERE seq = $1 AND EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = $1 AND state = 0)"#
);

const PARENTS: Sql = sql!(
    r#"
    SELECT job.id, job.status, after.state FROM "jobs__after" AS after JOIN "jobs" AS job ON job.seq = after.parent
    WHERE after.seq = (SELECT seq FROM "jobs" WHERE id = $1) ORDER BY after.parent LIMIT $2"#
);

const CHILDREN: Sql = sql!(
    r#"
    SELECT job.id, job.status, after.state FROM "jobs__after" AS after JOIN "jobs" AS job ON job.seq = after.seq
    WHERE after.parent = (SELECT seq FROM "jobs" WHERE id = $1) AND after.state = $2 ORDER BY after.seq LIMIT $3"#
);

/// The states by their number in the table.
const STATES: [DependencyState; 3] = [DependencyState::Waiting, DependencyState::Met, DependencyState::Broken];

/// Makes a job wait for another one. `false` if there is none with this id.
pub(crate) async fn add(tx: &dyn Tx, child: &Id, parent: &Id, any_end: bool) -> Result<bool> {
    Ok(tx.execute(ADD, &[child, parent, &any_end]).await? > 0)
}

/// Notes that the state of these jobs has changed, if others depend on them. Comes after the change.
pub(crate) async fn parents_changed(tx: &dyn Tx, jobs: &[JobRef]) -> Result<()> {
    tx.execute(RECORD_CHANGES, &[&jobs]).await.map(drop)
}

/// Releases, cancels or revives the children of parents that have changed. Stops after [`MAX_UPDATED`].
pub(crate) async fn resolve(tx: &dyn Tx) -> Result<()> {
    tx.execute(locks::DEPENDENCIES, &[]).await?;
    let mut left = MAX_UPDATED;
    while left > 0 {
        let Some(Some(parent)) = tx.first(NEXT_CHANGED, &[], |row| row.get("parent")).await? else { return Ok(()) };
        // Before the update, which may cancel the parent itself.
        tx.execute(CHANGE_DONE, &[&parent]).await?;
        let updated = update_children(tx, parent, left).await?;
        if updated == left {
            parents_changed(tx, &[parent]).await?;
        }
        left -= updated;
    }
    Ok(())
}

async fn update_children(tx: &dyn Tx, parent: JobRef, limit: usize) -> Result<usize> {
    let found = tx.first(PARENT, &[&parent], |row| Ok((row.get::<Id>("id")?, row.get::<Status>("status")?))).await?;
    let status = found.as_ref().map(|(_, status)| *status);
    let error = broken_error(found.as_ref().map(|(id, status)| (id, *status)));
    let mut updated = 0;
    for &state in DependencyState::outdated(status) {
        let read = |row: &dyn Row| Ok((row.get("seq")?, row.get("any_end")?));
        for (child, any_end) in tx.all(OUTDATED, &[&parent, &(state as i64), &(limit - updated)], read).await? {
            tx.execute(SET_STATE, &[&child, &parent, &(state.after(status, any_end) as i64)]).await?;
            update_child(tx, child, &error).await?;
            updated += 1;
        }
    }
    if status.is_some_and(|status| !status.is_terminal())
        && tx.exists(MAY_CLOSE_CYCLE, &[&parent]).await?
        && tx.exists(IS_OWN_ANCESTOR, &[&parent]).await?
        && tx.execute(CANCEL, &[&parent, &Timestamp::LATEST_DUE, &CYCLE]).await? > 0
    {
        parents_changed(tx, &[parent]).await?;
    }
    Ok(updated)
}

async fn update_child(tx: &dyn Tx, child: JobRef, error: &str) -> Result<()> {
    let read = |row: &dyn Row| Ok((state(row)?, row.get::<Timestamp>("due_at")?));
    let (states, due): (Vec<_>, Vec<_>) = tx.all(OF_CHILD, &[&child], read).await?.into_iter().unzip();
    let (is_broken, parked) = (states.contains(&DependencyState::Broken), Timestamp::LATEST_DUE);
    let has_changed = if is_broken {
        tx.execute(CANCEL, &[&child, &parked, &error]).await? > 0
    } else {
        holders::rival(tx, child).await?.is_none() && tx.execute(REVIVE, &[&child, &parked]).await? > 0
    };
    if !is_broken && !states.contains(&DependencyState::Waiting) {
        tx.execute(RELEASE, &[&child, &parked, &due.into_iter().min().max(Some(tx.now()))]).await?;
    }
    if has_changed { parents_changed(tx, &[child]).await } else { Ok(()) }
}

/// For a manual retry: a job whose parents are retried too waits for them again. Otherwise it runs without them.
pub(crate) async fn wait_again(tx: &dyn Tx, job: JobRef) -> Result<()> {
    if tx.execute(WAIT_AGAIN, &[&job]).await? > 0 {
        tx.execute(PARK, &[&job, &Timestamp::LATEST_DUE]).await?;
    }
    Ok(())
}

/// Sets when a job that waits for its parents may run after them. `false` if it doesn't wait.
pub(crate) async fn set_due(tx: &dyn Tx, job: JobRef, due: Timestamp) -> Result<bool> {
    Ok(tx.execute(SET_DUE, &[&job, &due]).await? > 0)
}

pub(crate) async fn relatives(tx: &dyn Tx, id: &Id) -> Result<Relatives> {
    let read = |row: &dyn Row| Ok(Relative { id: row.get("id")?, status: row.get("status")?, dependency: state(row)? });
    let (parents, mut children) = (tx.all(PARENTS, &[id, &Relatives::LISTED], read).await?, Vec::new());
    for state in [DependencyState::Waiting, DependencyState::Broken, DependencyState::Met] {
        children.extend(tx.all(CHILDREN, &[id, &(state as i64), &(Relatives::LISTED - children.len())], read).await?);
    }
    Ok(Relatives { parents, children })
}

fn state(row: &dyn Row) -> Result<DependencyState> {
    Ok(STATES[row.get::<usize>("state")?])
}
