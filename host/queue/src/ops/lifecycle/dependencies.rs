//! The dependencies between jobs.
//!
//! A job is `blocked` while one of its dependencies is waiting, and claims skip it. Blocking takes effect immediately,
//! in the transaction that adds a dependency or makes a parent unfinished again. Everything else happens later:
//! [`parents_changed`] records the parent, and the next claim updates its [`children`](super::children).

use std::collections::{BTreeMap, HashSet};

use super::successors;
use crate::ops::query::origins;
use crate::sql::{Error, Result, Row, Sql, Tx, column, sql};
use crate::{DependencyState, Id, JobRef, Relative, Relatives};

/// Makes each job with an id in `$1` wait for the corresponding job in `$2`. If `$3` is true, a dead or cancelled
/// parent also meets the dependency.
///
/// The insert fires a trigger that blocks the child. A later claim releases it if the parent has already finished.
const ADD: Sql = sql!(
    r#"
    INSERT INTO "jobs__after" (seq, parent, any_end)
    {sqlite: SELECT child.seq, parent.seq, $3 FROM "jobs" AS child, "jobs" AS parent WHERE child.id = $1 AND parent.id = $2}
    {postgres: SELECT (SELECT seq FROM "jobs" WHERE id = new.child), (SELECT seq FROM "jobs" WHERE id = new.parent), any_end
               FROM unnest($1::text[], $2::text[], $3::boolean[]) AS new (child, parent, any_end)
               WHERE (SELECT seq FROM "jobs" WHERE id = new.parent) IS NOT NULL}"#
);

/// Removes the dependency of each job with an id in `$1` on the corresponding job in `$2`.
const REMOVE: Sql = sql!(
    r#"
    DELETE FROM "jobs__after"
    {sqlite: WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1) AND parent = (SELECT seq FROM "jobs" WHERE id = $2)
             RETURNING $1 AS child_id, $2 AS parent_id, any_end}
    {postgres: USING unnest($1::text[], $2::text[]) AS old (child_id, parent_id)
               WHERE seq = (SELECT seq FROM "jobs" WHERE id = child_id) AND parent = (SELECT seq FROM "jobs" WHERE id = parent_id)
               RETURNING child_id, parent_id, any_end}"#
);

const EXISTING: Sql = sql!(r#"SELECT id FROM "jobs" WHERE id = ANY ($1)"#);

/// Returns a row if no job with a `seq` from `$1` to `$2` has children, in which case `RECORD_CHANGES` can be skipped.
/// This helps on SQLite, which runs `RECORD_CHANGES` once for each job in a list. PostgreSQL handles the whole list in
/// one statement, so this check is empty there.
const CHILDLESS: Sql =
    sql!(r#"{sqlite: SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM "jobs__after" WHERE parent BETWEEN $1 AND $2)}"#);

/// Adds those of the jobs `$1` that have children to `jobs__changed_parents`. The row count includes the jobs that were
/// there already.
const RECORD_CHANGES: Sql = sql!(
    r#"
    {sqlite: INSERT OR REPLACE INTO "jobs__changed_parents" (parent) SELECT parent FROM "jobs__after" WHERE parent = $1 LIMIT 1}
    {postgres: INSERT INTO "jobs__changed_parents" (parent) SELECT parent FROM unnest($1::bigint[]) AS changed (parent)
               WHERE EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = changed.parent)}"#
);

const WAIT_AGAIN: Sql = sql!(
    r#"
    UPDATE "jobs__after" SET state = 'waiting' WHERE parent = ANY ($1) AND state IN ('met', 'waived')
    RETURNING seq, race IS NULL AS is_blocking"#
);

const SET_BLOCKED: Sql = sql!(r#"UPDATE "jobs" SET blocked = $2 WHERE seq = ANY ($1)"#);

const OF_CHILD: Sql = sql!(
    r#"
    SELECT parent, any_end, state, (SELECT status FROM "jobs" WHERE seq = after.parent) AS status
    FROM "jobs__after" AS after WHERE seq = $1"#
);

const SET_STATE: Sql = sql!(r#"UPDATE "jobs__after" SET state = $3 WHERE seq = $1 AND parent = $2"#);

/// A condition that holds if `job` might be part of a cycle. This is much cheaper than searching the job's ancestors.
///
/// A parent is normally inserted before its child, so going from child to parent leads to ever lower values of `seq`.
/// To come back to `job`, a cycle needs a dependency that goes the other way, with `child <= job <= parent`. Such
/// dependencies are rare, and have an index of their own.
macro_rules! may_be_in_cycle {
    () => {
        r#"EXISTS (SELECT 1 FROM "jobs__after" {sqlite: INDEXED BY "jobs__backward"}
                   WHERE seq <= parent AND state = 'waiting' AND parent >= job.seq AND seq + 0 <= job.seq)"#
    };
}
pub(super) use may_be_in_cycle;

/// Lists those of the jobs `$1` that wait for themselves, directly or indirectly. Only the nearest 10,000 ancestors of
/// each are searched.
///
/// The search follows only the dependencies of unfinished jobs, because a cancelled job keeps its `waiting`
/// dependencies in case it is retried. `OFFSET 0` keeps PostgreSQL from reading all dependencies for each ancestor, as
/// it would with a plan that was made while there were few.
const IN_CYCLES: Sql = sql!(
    r#"SELECT seq FROM "jobs" AS job WHERE seq = ANY ($1) AND CASE WHEN "#,
    may_be_in_cycle!(),
    r#" THEN EXISTS (
        WITH RECURSIVE ancestors (seq) AS (
            SELECT parent FROM "jobs__after" WHERE seq = job.seq AND state = 'waiting'
            UNION
            SELECT after.parent FROM ancestors
            {sqlite: JOIN "jobs__after" AS after ON after.seq = ancestors.seq AND after.state = 'waiting'}
            {postgres: , LATERAL (SELECT parent FROM "jobs__after" WHERE seq = ancestors.seq AND state = 'waiting' OFFSET 0) AS after}
            WHERE (SELECT status FROM "jobs" WHERE seq = ancestors.seq) IN ('pending', 'running', 'failed'))
        SELECT 1 FROM (SELECT seq FROM ancestors LIMIT 10000) AS nearest WHERE nearest.seq = job.seq) END"#
);

const PARENTS: Sql = sql!(
    r#"
    SELECT job.id, job.status, after.state FROM "jobs__after" AS after JOIN "jobs" AS job ON job.seq = after.parent
    WHERE after.seq = (SELECT seq FROM "jobs" WHERE id = $1) AND NOT awaited ORDER BY after.parent LIMIT $2"#
);

const ANY_WAIVED: Sql = sql!(
    r#"SELECT 1 FROM "jobs__after" WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1) AND state = 'waived' LIMIT 1"#
);

const CHILDREN: Sql = sql!(
    r#"
    SELECT job.id, job.status, after.state FROM "jobs__after" AS after JOIN "jobs" AS job ON job.seq = after.seq
    WHERE after.parent = (SELECT seq FROM "jobs" WHERE id = $1) AND after.state = $2 AND NOT awaited
    ORDER BY after.seq LIMIT $3"#
);

/// A dependency to add.
pub(super) struct NewDependency<'a> {
    pub(super) child: &'a Id,
    pub(super) parent: &'a Id,
    pub(super) any_end: bool,
}

/// Makes jobs wait for others. If a child already depends on the same parent, the stricter of the two conditions
/// applies. Fails if a parent doesn't exist.
pub(super) async fn add(tx: &dyn Tx, new: &[NewDependency<'_>]) -> Result<()> {
    let read = |row: &dyn Row| Ok((row.get::<Id>("child_id")?, row.get::<Id>("parent_id")?, row.get("any_end")?));
    let children = column(new, |new| new.child);
    let parents = column(new, |new| new.parent);
    let removed = tx.all(REMOVE, &[&children, &parents], read).await?;

    let mut strictest: BTreeMap<(&Id, &Id), bool> = BTreeMap::new();
    let old = removed.iter().map(|(child, parent, any_end)| (child, parent, *any_end));
    for (child, parent, any_end) in new.iter().map(|new| (new.child, new.parent, new.any_end)).chain(old) {
        *strictest.entry((child, parent)).or_insert(true) &= any_end;
    }
    let (pairs, any_ends): (Vec<(&Id, &Id)>, Vec<bool>) = strictest.into_iter().unzip();
    let added = tx.execute(ADD, &[&column(&pairs, |pair| pair.0), &column(&pairs, |pair| pair.1), &any_ends]).await?;
    if added == pairs.len() {
        return Ok(());
    }

    let existing: HashSet<Id> = tx.all(EXISTING, &[&parents], |row| row.get("id")).await?.into_iter().collect();
    match parents.iter().find(|parent| !existing.contains(*parent)) {
        Some(parent) => Err(no_such_parent(parent)),
        None => Err(Error::skipped_by_trigger()),
    }
}

pub(super) fn no_such_parent(parent: &Id) -> Error {
    Error::Refused(format!("there is no job `{parent}` to wait for"))
}

/// Adds those of `jobs` that have children to `jobs__changed_parents`, so that a claim will update the children. Call
/// this after changing the status of `jobs`.
///
/// A [successor](successors) is a child that can't wait for that claim, because its key must never be free in between.
pub(crate) async fn parents_changed(tx: &dyn Tx, jobs: &[JobRef]) -> Result<()> {
    if jobs.len() > 1 && tx.exists(CHILDLESS, &[&jobs.iter().min(), &jobs.iter().max()]).await? {
        return Ok(());
    }
    if tx.execute(RECORD_CHANGES, &[&jobs]).await? > 0 {
        successors::pass_keys(tx, jobs).await?;
    }
    Ok(())
}

/// Blocks the children of `jobs` again. Call this when `jobs` had finished, but have now been retried or revived.
pub(super) async fn parents_reopened(tx: &dyn Tx, jobs: &[JobRef]) -> Result<()> {
    let read = |row: &dyn Row| if row.get("is_blocking")? { row.get::<JobRef>("seq").map(Some) } else { Ok(None) };
    let children: Vec<JobRef> = tx.all(WAIT_AGAIN, &[&jobs], read).await?.into_iter().flatten().collect();
    tx.execute(SET_BLOCKED, &[&children, &true]).await?;
    parents_changed(tx, jobs).await
}

/// Returns each parent of the finished `job`, with the state of the dependency before and after a retry.
async fn around_retry(tx: &dyn Tx, job: JobRef) -> Result<Vec<(JobRef, DependencyState, DependencyState)>> {
    let read = |row: &dyn Row| {
        let state: DependencyState = row.get("state")?;
        Ok((row.get::<JobRef>("parent")?, state, state.after_retry(row.get("status")?, row.get("any_end")?)))
    };
    tx.all(OF_CHILD, &[&job], read).await
}

/// Returns whether retrying the finished `job` would run it without a parent that it still needs.
pub(super) async fn would_waive(tx: &dyn Tx, job: JobRef) -> Result<bool> {
    Ok(around_retry(tx, job).await?.iter().any(|(_, old, new)| old != new && *new == DependencyState::Waived))
}

/// Prepares a finished job for running again: updates its own dependencies, and blocks its children.
pub(super) async fn rejoin(tx: &dyn Tx, job: JobRef) -> Result<()> {
    let dependencies = around_retry(tx, job).await?;
    for (parent, _, new) in dependencies.iter().filter(|(_, old, new)| old != new) {
        tx.execute(SET_STATE, &[&job, parent, new]).await?;
        // The parent isn't locked, so its status may change before this transaction commits. Marking the parent as
        // changed makes the next claim check the dependency again.
        parents_changed(tx, &[*parent]).await?;
    }
    if !dependencies.is_empty() {
        let is_blocked = dependencies.iter().any(|(.., new)| *new == DependencyState::Waiting);
        tx.execute(SET_BLOCKED, &[&vec![job], &is_blocked]).await?;
    }
    parents_reopened(tx, &[job]).await
}

/// Returns those of `jobs` that wait for themselves. Checks only the nearest 10,000 ancestors of each.
pub(super) async fn in_cycles(tx: &dyn Tx, jobs: &[JobRef]) -> Result<Vec<JobRef>> {
    tx.all(IN_CYCLES, &[&jobs], |row| row.get("seq")).await
}

pub(crate) async fn relatives(tx: &dyn Tx, id: &Id) -> Result<Relatives> {
    let read =
        |row: &dyn Row| Ok(Relative { id: row.get("id")?, status: row.get("status")?, dependency: row.get("state")? });
    let parents = tx.all(PARENTS, &[id, &Relatives::LISTED], read).await?;
    let mut children = Vec::new();
    for state in DependencyState::ALL {
        children.extend(tx.all(CHILDREN, &[id, &state, &(Relatives::LISTED - children.len())], read).await?);
    }
    let lacks_parent = tx.exists(ANY_WAIVED, &[id]).await?;
    Ok(Relatives { parents, lacks_parent, children, follow_ups: origins::follow_ups(tx, id).await? })
}
