//! Job dependencies.
//!
//! A blocked job is pending and due at the maximum timestamp, so claims skip it. [`parent_changed`] records a change of
//! a parent's status, and the next claim updates the children in batches ([`resolve`]). The result depends only on
//! stored state, so nothing is lost in a crash.

use rusqlite::{Result, params};

use crate::policy::dependency::{CYCLE, broken_error};
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Dependency, DependencyState, Id, JobRef, Relative, Relatives, Timestamp};

/// The most children that one claim updates: some milliseconds.
const MAX_UPDATED: usize = 500;

/// Of a parent that is given twice, both conditions hold.
const ADD: &str = r#"
INSERT INTO "jobs__after" (seq, parent, any_end) SELECT ?1, seq, ?3 FROM "jobs" WHERE id = ?2
ON CONFLICT (seq, parent) DO UPDATE SET any_end = min(any_end, excluded.any_end)"#;

const HAS_CHILDREN: &str = r#"SELECT 1 FROM "jobs__after" INDEXED BY "jobs__children" WHERE parent = ?1 LIMIT 1"#;

const HAS_WAITING_CHILDREN: &str =
    r#"SELECT 1 FROM "jobs__after" INDEXED BY "jobs__children" WHERE parent = ?1 AND state = 0 LIMIT 1"#;

const RECORD_CHANGE: &str = r#"INSERT OR IGNORE INTO "jobs__changed_parents" (parent) VALUES (?1)"#;

const NEXT_CHANGED: &str = r#"SELECT min(parent) FROM "jobs__changed_parents""#;

const CHANGE_DONE: &str = r#"DELETE FROM "jobs__changed_parents" WHERE parent = ?1"#;

const PARENT: &str = r#"SELECT id, status FROM "jobs" WHERE seq = ?1"#;

const OUTDATED: &str = r#"
SELECT seq, any_end FROM "jobs__after" INDEXED BY "jobs__children" WHERE parent = ?1 AND state = ?2 ORDER BY seq LIMIT ?3"#;

const SET_STATE: &str = r#"UPDATE "jobs__after" SET state = ?3 WHERE seq = ?1 AND parent = ?2"#;

/// Whether a dependency of the job is broken, whether one is waiting, and when the job is due without them.
const OF_CHILD: &str = r#"SELECT max(state = 2), max(state = 0), min(due_at) FROM "jobs__after" WHERE seq = ?1"#;

const CANCEL: &str = r#"
UPDATE "jobs" SET status = 'cancelled', completed_at = ?2, error = ?3
WHERE seq = ?1 AND status IN ('pending', 'failed') AND scheduled_at = 99999999999999"#;

/// Only jobs that [`CANCEL`] has cancelled have an error. Nothing happens if another job has taken the key.
const REVIVE: &str = r#"
UPDATE OR IGNORE "jobs" SET status = 'pending', completed_at = NULL, error = NULL
WHERE seq = ?1 AND status = 'cancelled' AND scheduled_at = 99999999999999 AND error IS NOT NULL"#;

const RELEASE: &str = r#"
UPDATE "jobs" SET scheduled_at = max(?2, ?3), deferred = ?2 > ?3
WHERE seq = ?1 AND status IN ('pending', 'failed') AND scheduled_at = 99999999999999"#;

/// A cycle has a dependency on a job that is not older. [`ADD`] never adds one.
const MAY_CLOSE_CYCLE: &str = r#"
SELECT 1 FROM "jobs__after" INDEXED BY "jobs__children" WHERE parent = ?1 AND state = 0 AND seq <= ?1 LIMIT 1"#;

const IS_OWN_ANCESTOR: &str = r#"
WITH RECURSIVE ancestors (seq) AS (
  SELECT parent FROM "jobs__after" WHERE seq = ?1 AND state = 0
  UNION
  SELECT after.parent FROM ancestors JOIN "jobs__after" AS after ON after.seq = ancestors.seq AND after.state = 0
  LIMIT 10000
)
SELECT 1 FROM ancestors WHERE seq = ?1"#;

const WAIT_AGAIN: &str = r#"
UPDATE "jobs__after" SET state = 0
WHERE seq = ?1 AND state = 2 AND parent IN (
  SELECT seq FROM "jobs" WHERE seq = "jobs__after".parent AND status IN ('pending', 'running', 'failed'))"#;

const PARK: &str = r#"
UPDATE "jobs" SET scheduled_at = 99999999999999, deferred = 1 WHERE seq = ?1 AND status IN ('pending', 'failed')"#;

const SET_DUE: &str = r#"
UPDATE "jobs__after" SET due_at = ?2
WHERE seq = ?1 AND EXISTS (SELECT 1 FROM "jobs__after" AS other WHERE other.seq = ?1 AND other.state = 0)"#;

const PARENTS: &str = r#"
SELECT job.id, job.status, after.state FROM "jobs__after" AS after JOIN "jobs" AS job ON job.seq = after.parent
WHERE after.seq = (SELECT seq FROM "jobs" WHERE id = ?1) ORDER BY after.parent LIMIT ?2"#;

const CHILDREN: &str = r#"
SELECT job.id, job.status, after.state
FROM "jobs__after" AS after INDEXED BY "jobs__children" JOIN "jobs" AS job ON job.seq = after.seq
WHERE after.parent = (SELECT seq FROM "jobs" WHERE id = ?1) AND after.state = ?2 ORDER BY after.seq LIMIT ?3"#;

/// Makes a new job wait for another one. `false` if there is none with this id.
pub(crate) fn add(db: &Session<'_>, job: JobRef, dependency: &Dependency) -> Result<bool> {
    let added = db.execute(ADD, params![job.seq(), dependency.parent.as_str(), dependency.any_end])?;
    Ok(added > 0)
}

/// Notes that the state of a job has changed, if others depend on it.
pub(crate) fn parent_changed(db: &Session<'_>, job: JobRef) -> Result<()> {
    if db.first(HAS_CHILDREN, [job.seq()], |_| Ok(()))?.is_some() {
        db.execute(RECORD_CHANGE, [job.seq()])?;
    }
    Ok(())
}

/// Whether jobs wait for this one.
pub(crate) fn has_waiting_children(db: &Session<'_>, job: JobRef) -> Result<bool> {
    Ok(db.first(HAS_WAITING_CHILDREN, [job.seq()], |_| Ok(()))?.is_some())
}

/// Releases, cancels or revives the children of parents that have changed. Stops after [`MAX_UPDATED`]; the next
/// claim continues.
pub(crate) fn resolve(db: &Session<'_>) -> Result<()> {
    let mut left = MAX_UPDATED;
    while left > 0 {
        let next = db.first(NEXT_CHANGED, [], |row| row.get::<_, Option<i64>>(0))?;
        let Some(parent) = next.flatten() else { return Ok(()) };
        // Before the update, which may cancel the parent itself.
        db.execute(CHANGE_DONE, [parent])?;
        let updated = update_children(db, parent, left)?;
        if updated == left {
            db.execute(RECORD_CHANGE, [parent])?;
        }
        left -= updated;
    }
    Ok(())
}

/// Updates at most `max_rows` children of a parent. Returns how many.
fn update_children(db: &Session<'_>, parent: i64, max_rows: usize) -> Result<usize> {
    let found = db.first(PARENT, [parent], |row| Ok((row::id(row, 0)?, row::status(row, 1)?)))?;
    let status = found.as_ref().map(|(_, status)| *status);
    let error = broken_error(found.as_ref().map(|(id, status)| (id, *status)));
    let mut updated = 0;
    for state in DependencyState::outdated(status) {
        let limit = i64::try_from(max_rows - updated).unwrap_or(i64::MAX);
        let children = db.all(OUTDATED, params![parent, to_column(*state), limit], |row| {
            Ok((row.get::<_, i64>(0)?, row.get::<_, bool>(1)?))
        })?;
        for (child, any_end) in children {
            db.execute(SET_STATE, params![child, parent, to_column(state.after(status, any_end))])?;
            update_child(db, child, &error)?;
            updated += 1;
        }
    }
    if status.is_some_and(|status| !status.is_terminal()) {
        cancel_if_in_cycle(db, parent)?;
    }
    Ok(updated)
}

/// Brings a job in line with the states of its dependencies.
fn update_child(db: &Session<'_>, child: i64, error: &str) -> Result<()> {
    let read = |row: &rusqlite::Row<'_>| {
        Ok((row.get::<_, Option<bool>>(0)?, row.get::<_, Option<bool>>(1)?, row.get::<_, Option<i64>>(2)?))
    };
    let Some((Some(is_broken), Some(is_waiting), due_at)) = db.first(OF_CHILD, [child], read)? else { return Ok(()) };
    let now = db.now().as_millis();
    let has_changed =
        if is_broken { db.execute(CANCEL, params![child, now, error])? > 0 } else { db.execute(REVIVE, [child])? > 0 };
    if !is_broken && !is_waiting {
        db.execute(RELEASE, params![child, due_at.unwrap_or(now), now])?;
    }
    if has_changed {
        parent_changed(db, JobRef::from_seq(child))?;
    }
    Ok(())
}

/// Jobs that wait for one another would wait forever. Only another process can make such a cycle.
fn cancel_if_in_cycle(db: &Session<'_>, job: i64) -> Result<()> {
    if db.first(MAY_CLOSE_CYCLE, [job], |_| Ok(()))?.is_some()
        && db.first(IS_OWN_ANCESTOR, [job], |_| Ok(()))?.is_some()
        && db.execute(CANCEL, params![job, db.now().as_millis(), CYCLE])? > 0
    {
        parent_changed(db, JobRef::from_seq(job))?;
    }
    Ok(())
}

/// For a manual retry: a job whose parents are retried too waits for them again. Otherwise it runs without them.
pub(crate) fn wait_again(db: &Session<'_>, job: JobRef) -> Result<()> {
    if db.execute(WAIT_AGAIN, [job.seq()])? > 0 {
        db.execute(PARK, [job.seq()])?;
    }
    Ok(())
}

/// Sets when a job that waits for its parents may run after them. `false` if it doesn't wait.
pub(crate) fn set_due(db: &Session<'_>, job: JobRef, due: Timestamp) -> Result<bool> {
    Ok(db.execute(SET_DUE, params![job.seq(), due.as_millis()])? > 0)
}

/// The parents and children of a job.
pub(crate) fn relatives(db: &Session<'_>, id: &Id) -> Result<Relatives> {
    let max_rows = Relatives::LISTED;
    let mut relatives =
        Relatives { parents: db.all(PARENTS, params![id.as_str(), max_rows as i64], relative)?, children: Vec::new() };
    for state in [DependencyState::Waiting, DependencyState::Broken, DependencyState::Met] {
        let limit = (max_rows - relatives.children.len()) as i64;
        relatives.children.extend(db.all(CHILDREN, params![id.as_str(), to_column(state), limit], relative)?);
    }
    Ok(relatives)
}

fn relative(row: &rusqlite::Row<'_>) -> Result<Relative> {
    Ok(Relative { id: row::id(row, 0)?, status: row::status(row, 1)?, dependency: from_column(row.get(2)?) })
}

const fn to_column(state: DependencyState) -> i64 {
    match state {
        DependencyState::Waiting => 0,
        DependencyState::Met => 1,
        DependencyState::Broken => 2,
    }
}

const fn from_column(state: i64) -> DependencyState {
    match state {
        1 => DependencyState::Met,
        2 => DependencyState::Broken,
        _ => DependencyState::Waiting,
    }
}
