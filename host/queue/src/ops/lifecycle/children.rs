//! Releases, cancels and revives the children of parents that have changed.
//!
//! Each claim does a bounded amount of this work. The result depends only on stored state, so a crash loses nothing.
//! The owners of the parents take turns, so that one tenant's long chain doesn't hold up the others.

use std::collections::BTreeMap;

use super::dependencies::{self, NewDependency};
use super::{acted_on, awaited, holders, successors};
use crate::ops::locks;
use crate::ops::query::job_row::timing;
use crate::ops::set_aside::{self, not_set_aside};
use crate::policy::dependency::{ACTED_ON, CYCLE, Consequence, broken_error};
use crate::policy::expiry::Timing;
use crate::policy::replace::superseded_error;
use crate::sql::{Params, Result, Row, Sql, Tx, column, sql};
use crate::{CancelledBy, DependencyState, Id, JobRef, Status};

/// The maximum number of parents and children, combined, that one claim processes.
const BUDGET: usize = 500;

/// How much of [`BUDGET`] a job uses on PostgreSQL if it needs round trips of its own. Lease renewals wait for the
/// claim, so it must stay short even if the server is far away.
const REMOTE_COST: usize = 16;

/// Finds and locks the first changed parent after the owner `$1` and the parent `$2`. Skips the parents that another
/// transaction has locked, but not those that have been deleted.
///
/// The lock ensures that no change to the parent's status is missed. If the change has already committed, this claim
/// sees it. Otherwise, the transaction that makes the change has to wait for this claim. It then sees all the children
/// that the claim saw, and so adds the parent to `jobs__changed_parents` again.
const NEXT_CHANGED: Sql = sql!(
    r#"
    SELECT owner, parent FROM "jobs__changed_parents" AS changed WHERE (owner, parent) > ($1, $2)
    {postgres: AND (EXISTS (SELECT 1 FROM "jobs" WHERE seq = changed.parent FOR SHARE SKIP LOCKED)
                    OR (SELECT seq FROM "jobs" WHERE seq = changed.parent) IS NULL)}
    ORDER BY owner, parent LIMIT 1"#
);

/// Removes many changed parents at once if they need no work, because they are unfinished, their children are all
/// waiting, and they can't be in a cycle. Every new dependency on an unfinished job leaves such a parent. They are
/// locked for the same reason as in [`NEXT_CHANGED`].
const DROP_UNCHANGED: Sql = sql!(
    r#"
    {postgres: DELETE FROM "jobs__changed_parents" WHERE parent = ANY (ARRAY(
        SELECT seq FROM "jobs" AS job
        WHERE seq = ANY (ARRAY(SELECT parent FROM "jobs__changed_parents" ORDER BY parent LIMIT 2000))
          AND completed_at IS NULL
          AND NOT EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = job.seq AND state IN ('met', 'broken', 'waived'))
          AND NOT (blocked AND "#,
    dependencies::may_be_in_cycle!(),
    ") FOR SHARE SKIP LOCKED))}"
);

const ANY_CHANGED: Sql = sql!(r#"{postgres: SELECT 1 FROM "jobs__changed_parents" LIMIT 1}"#);

const PARENT: Sql = sql!(
    r#"
    SELECT id, status, blocked,
        completed_at IS NOT NULL
            AND (SELECT seq FROM "jobs" WHERE next_key = job.unique_key AND type = job.type) IS NOT NULL AS owes_key
    FROM "jobs" AS job WHERE seq = $1"#
);

const CHANGE_DONE: Sql = sql!(r#"DELETE FROM "jobs__changed_parents" WHERE parent = $1"#);

/// Lists up to `$3` children of the parent `$1` whose dependency on it has the state `$2`. The caller uses this to find
/// the dependencies that are out of date, such as those that are still `waiting` for a completed parent.
const OUTDATED: Sql = sql!(
    r#"SELECT seq FROM "jobs__after" AS job WHERE parent = $1 AND state = $2"#,
    not_set_aside!(),
    "ORDER BY seq LIMIT $3"
);

/// Changes the state of the dependency that each of the children `$1` has on the parent `$2`, if that state is still
/// `$3`. The new state is `$4` if the child may run whether or not the parent succeeds (`any_end`). It is `$5` if the
/// child needs the parent to complete.
const UPDATE_STATES: Sql = sql!(
    r#"
    UPDATE "jobs__after" SET state = CASE WHEN any_end THEN $4 ELSE $5 END WHERE seq = ANY ($1) AND parent = $2 AND state = $3"#
);

/// `OFFSET 0` keeps PostgreSQL from reading all dependencies into a hash table, as it would with a plan that was made
/// while there were few.
const CHILDREN: Sql = sql!(
    r#"
    SELECT seq, status, cancelled_by, blocked, created_at, scheduled_at, start_by,
        coalesce(unique_key, exclusive_schedule) IS NOT NULL AS is_exclusive, next_key IS NOT NULL AS is_successor,
        EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = job.seq AND state = 'waiting' AND race IS NULL {postgres: OFFSET 0})
            AS is_waiting,
        EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = job.seq AND state = 'broken' {postgres: OFFSET 0}) AS is_broken
    FROM "jobs" AS job WHERE seq = ANY ($1)"#
);

/// Cancels the jobs `$1`. A [successor](super::successors) among them stops being one.
const CANCEL: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'cancelled', completed_at = coalesce(completed_at, $now), cancelled_by = $2, error = $3,
        unique_key = coalesce(unique_key, next_key), next_key = NULL
    WHERE seq = ANY ($1)"#
);

const REVIVE: Sql = sql!(
    r#"UPDATE "jobs" SET status = 'pending', completed_at = NULL, cancelled_by = NULL, error = NULL WHERE seq = ANY ($1)"#
);

const WAIVE: Sql = sql!(r#"UPDATE "jobs__after" SET state = 'waived' WHERE seq = ANY ($1) AND state = 'broken'"#);

/// Sets whether each of the jobs `$1` is blocked, when it is due, and its start deadline. The four parameters are lists
/// with one element per job.
const SET_BLOCKED: Sql = sql!(
    r#"
    {sqlite: UPDATE "jobs" SET blocked = $2, scheduled_at = $3, start_by = $4, deferred = $3 > $now WHERE seq = $1}
    {postgres: UPDATE "jobs" AS job SET blocked = new.blocked, scheduled_at = new.scheduled_at, start_by = new.start_by
               FROM unnest($1::bigint[], $2::boolean[], $3::timestamptz[], $4::timestamptz[])
                   AS new (seq, blocked, scheduled_at, start_by)
               WHERE job.seq = new.seq}"#
);

/// What [`update`] has achieved.
#[derive(Debug, Default)]
pub(crate) struct Update {
    /// Whether any child was updated.
    pub(crate) has_changed: bool,
    /// Whether the budget ran out, so that more work may remain.
    pub(crate) has_more: bool,
    /// Whether work remains because another transaction has locked a parent or a child.
    pub(crate) has_locked: bool,
}

/// The order in which one claim visits the changed parents: each owner's oldest one, in turn.
struct Rotation {
    /// The owner whose turn it was last.
    owner: String,
    /// Each owner's newest parent that this claim has had to skip.
    skipped: BTreeMap<String, JobRef>,
}

impl Rotation {
    /// Finds and locks the oldest parent of the next owner that has one.
    async fn next(&mut self, tx: &dyn Tx) -> Result<Option<JobRef>> {
        let mut found = self.first_after(tx, &self.owner, JobRef::from_seq(i64::MAX)).await?;
        if found.is_none() {
            found = self.first_after(tx, "", JobRef::from_seq(i64::MIN)).await?;
        }
        let Some((owner, parent)) = found else { return Ok(None) };
        self.owner = owner;
        Ok(Some(parent))
    }

    async fn first_after(&self, tx: &dyn Tx, owner: &str, parent: JobRef) -> Result<Option<(String, JobRef)>> {
        let read = |row: &dyn Row| Ok((row.get::<String>("owner")?, row.get("parent")?));
        let mut found = tx.first(NEXT_CHANGED, &[&owner, &parent], read).await?;
        while let Some((owner, parent)) = &found
            && let Some(skipped) = self.skipped.get(owner)
            && parent <= skipped
        {
            found = tx.first(NEXT_CHANGED, &[owner, skipped], read).await?;
        }
        Ok(found)
    }

    /// Leaves `parent`, which [`Self::next`] has just returned, to a later claim.
    fn skip(&mut self, parent: JobRef) {
        self.skipped.insert(self.owner.clone(), parent);
    }
}

/// Updates the children of the parents in `jobs__changed_parents`. `owner` is whose turn it was last, before and after.
pub(crate) async fn update(tx: &dyn Tx, owner: &mut String) -> Result<Update> {
    let mut rotation = Rotation { owner: std::mem::take(owner), skipped: BTreeMap::new() };
    let done = update_in_turn(tx, &mut rotation).await;
    *owner = rotation.owner;
    done
}

async fn update_in_turn(tx: &dyn Tx, rotation: &mut Rotation) -> Result<Update> {
    let mut done = Update::default();
    if tx.exists(locks::DEPENDENCIES_ARE_TAKEN, &[]).await? {
        return Ok(done);
    }
    tx.execute(DROP_UNCHANGED, &[]).await?;

    let cost = if tx.is_remote() { REMOTE_COST } else { 1 };
    let mut left = BUDGET;
    while left > 0 {
        let Some(job) = rotation.next(tx).await? else {
            done.has_locked = tx.exists(ANY_CHANGED, &[]).await?;
            return Ok(done);
        };
        let parent = tx.first(PARENT, &[&job], Parent::read).await?;
        let revives = may_revive(tx, job, parent.as_ref()).await?;
        let cost_of_child = if revives { cost } else { 1 };

        // If the update below is abandoned to avoid waiting for a lock, `progress` keeps this initial value, and the
        // parent is skipped.
        let mut progress = Progress { updated: 0, has_locked: true };
        let update = async {
            progress = update_children(tx, job, parent.as_ref(), left.div_ceil(cost_of_child)).await?;
            Ok(())
        };
        // Reviving a child may have to wait for a transaction that has taken the child's unique key, or has locked the
        // child's own children. A claim must never wait (I22), so the update is abandoned in that case.
        // The same goes for giving a successor its key.
        if revives || parent.as_ref().is_some_and(|parent| parent.owes_key) {
            tx.unless_blocked(Box::pin(update)).await?;
        } else {
            update.await?;
        }

        done.has_changed |= progress.updated > 0;
        left = left.saturating_sub(progress.updated * cost_of_child);
        if progress.has_locked {
            // Skip this parent without counting it against the budget. Otherwise, many locked jobs could use up the
            // budget of every claim, and the parents after them would never be reached.
            rotation.skip(job);
        } else {
            left = left.saturating_sub(cost);
        }
    }
    done.has_more = true;
    Ok(done)
}

struct Parent {
    id: Id,
    status: Status,
    is_blocked: bool,
    /// Whether the parent has finished, and a successor still waits for its key.
    owes_key: bool,
}

impl Parent {
    fn read(row: &dyn Row) -> Result<Self> {
        Ok(Self {
            id: row.get("id")?,
            status: row.get("status")?,
            is_blocked: row.get("blocked")?,
            owes_key: row.get("owes_key")?,
        })
    }
}

async fn may_revive(tx: &dyn Tx, job: JobRef, parent: Option<&Parent>) -> Result<bool> {
    let broken = DependencyState::Broken;
    let is_outdated = DependencyState::outdated(parent.map(|parent| parent.status)).contains(&broken);
    Ok(is_outdated && tx.exists(OUTDATED, &[&job, &broken, &1_usize]).await?)
}

struct Progress {
    /// How many children were updated.
    updated: usize,
    /// Whether any child was skipped because another transaction has locked it.
    has_locked: bool,
}

/// Updates up to `limit` children of `job`, whose status has changed. `parent` is the row of `job`, or `None` if `job`
/// has been deleted. If more children may need an update, `job` stays in `jobs__changed_parents`.
async fn update_children(tx: &dyn Tx, job: JobRef, parent: Option<&Parent>, limit: usize) -> Result<Progress> {
    // Remove the parent from `jobs__changed_parents` first. If the parent is part of a cycle, the code below cancels it
    // and adds it to that table again. Removing it at the end would lose that new entry.
    tx.execute(CHANGE_DONE, &[&job]).await?;
    let status = parent.map(|parent| parent.status);
    let if_any_end = DependencyState::of(status, true);
    let otherwise = DependencyState::of(status, false);

    let mut children = Vec::new();
    let mut has_locked = false;
    for state in DependencyState::outdated(status) {
        let outdated: Vec<JobRef> =
            tx.all(OUTDATED, &[&job, state, &(limit - children.len())], |row| row.get("seq")).await?;
        // Every transaction that changes a job's dependencies also locks the job. Locking the children first therefore
        // ensures that `reconcile` sees all earlier changes. `locked` lists the children that couldn't be locked,
        // because another transaction holds them.
        let locked = locks::try_lock_jobs(tx, &outdated).await?;
        children.extend(outdated.into_iter().filter(|child| !locked.contains(child)).map(|child| (child, state)));
        has_locked |= !locked.is_empty();
    }

    let error = broken_error(parent.map(|parent| (&parent.id, parent.status)));
    let update = async |children: &[(JobRef, &DependencyState)]| {
        for same in children.chunk_by(|one, other| one.1 == other.1) {
            let jobs = column(same, |(child, _)| child);
            tx.execute(UPDATE_STATES, &[&jobs, &job, same[0].1, &if_any_end, &otherwise]).await?;
        }
        let jobs = column(children, |(child, _)| *child);
        reconcile(tx, &jobs, &error).await?;
        awaited::wake(tx, &jobs, job).await?;
        Ok(Vec::<()>::new())
    };
    set_aside::each(tx, "update it after its parent changed", &children, |(child, _)| *child, update).await?;

    let waits = |parent: &Parent| parent.is_blocked && parent.status.is_waiting();
    if parent.is_some_and(waits) && !dependencies::in_cycles(tx, &[job]).await?.is_empty() {
        set_aside::one(tx, "cancel it", job, cancel(tx, &[job], CancelledBy::Queue, CYCLE)).await?;
    }
    if has_locked || children.len() == limit {
        dependencies::parents_changed(tx, &[job]).await?;
    }
    Ok(Progress { updated: children.len(), has_locked })
}

struct Child {
    job: JobRef,
    status: Status,
    consequence: Consequence,
    was_blocked: bool,
    is_blocked: bool,
    /// Whether the child has a unique key or a non-overlapping schedule, which another job may have taken meanwhile.
    is_exclusive: bool,
    is_successor: bool,
    timing: Timing,
}

/// Revives those of `jobs` that were cancelled by a parent and have no broken dependency. The caller must have locked them.
pub(super) async fn revive(tx: &dyn Tx, jobs: &[JobRef]) -> Result<()> {
    // All of them are cancelled already, so none needs an error.
    reconcile(tx, jobs, "").await
}

/// Blocks, releases, cancels or revives jobs according to the states of their dependencies. Cancelled jobs get `error`.
async fn reconcile(tx: &dyn Tx, jobs: &[JobRef], error: &str) -> Result<()> {
    let mut children = tx.all(CHILDREN, &[&jobs], read_child).await?;
    children.sort_by_key(|child| child.job);
    let revivable = children.iter().filter(|child| child.consequence == Consequence::Revive);
    let acted_on = acted_on::among(tx, &revivable.map(|child| child.job).collect::<Vec<_>>()).await?;
    let mut cancelled = Vec::new();
    let mut waived = Vec::new();
    let mut revived = Vec::new();
    let mut to_revive = Vec::new();
    let mut changed = Vec::new();
    for child in children {
        let Child { job, consequence, was_blocked, mut is_blocked, timing, .. } = child;
        let mut is_revived = false;
        match consequence {
            Consequence::Cancel => cancelled.push(job),
            Consequence::Waive => waived.push(job),
            Consequence::Revive if acted_on.contains(&job) => cancel(tx, &[job], CancelledBy::Queue, ACTED_ON).await?,
            Consequence::Revive if child.is_exclusive => {
                is_revived = take_key(tx, job).await?;
                if is_revived {
                    revived.push(job);
                }
            }
            Consequence::Revive => {
                is_revived = true;
                to_revive.push(job);
            }
            Consequence::Nothing => {}
        }

        let waits = consequence == Consequence::Nothing && child.status.is_waiting();
        if child.is_successor && waits && !is_blocked {
            is_blocked = must_wait_for_key(tx, job).await?;
        }
        let is_released = !is_blocked && (is_revived || (waits && was_blocked));
        let new_timing = if is_released { timing.released(tx.now()) } else { timing };
        if is_blocked != was_blocked || new_timing != timing {
            changed.push((job, is_blocked, new_timing));
        }
    }

    let rows: Params<'_> = &[
        &column(&changed, |(job, ..)| job),
        &column(&changed, |(_, is_blocked, _)| is_blocked),
        &column(&changed, |(.., timing)| timing.scheduled_at),
        &column(&changed, |(.., timing)| timing.start_by),
    ];
    tx.execute(WAIVE, &[&waived]).await?;
    tx.execute_on(changed.len(), SET_BLOCKED, rows).await?;
    cancel(tx, &cancelled, CancelledBy::Parent, error).await?;
    tx.execute_on(to_revive.len(), REVIVE, &[&to_revive]).await?;
    revived.append(&mut to_revive);
    dependencies::parents_reopened(tx, &revived).await
}

/// Revives a job that has a unique key or a non-overlapping schedule, and returns whether that succeeded. Such jobs are
/// revived one at a time, so that a sibling with the same key finds the key taken. If another job already holds the
/// key, `job` stays cancelled and is never revived automatically.
async fn take_key(tx: &dyn Tx, job: JobRef) -> Result<bool> {
    if let Some(holder) = holders::rival(tx, job).await? {
        cancel(tx, &[job], CancelledBy::Replacement, &superseded_error(&holder)).await?;
        return Ok(false);
    }
    tx.execute_on(1, REVIVE, &[&vec![job]]).await?;
    Ok(true)
}

/// Gives a successor the key that its holder hasn't passed on, because an application finished the holder with an
/// `UPDATE`. If another job has taken the key since, makes the successor wait for that job instead, and returns `true`.
async fn must_wait_for_key(tx: &dyn Tx, job: JobRef) -> Result<bool> {
    let Some(held) = successors::take_key_unless_held(tx, job).await? else { return Ok(false) };
    dependencies::add(tx, &[NewDependency { child: &held.successor, parent: &held.holder, any_end: true }]).await?;
    Ok(true)
}

/// Cancels jobs that aren't running. The caller must have locked them.
pub(super) async fn cancel(tx: &dyn Tx, jobs: &[JobRef], by: CancelledBy, error: &str) -> Result<()> {
    tx.execute_on(jobs.len(), CANCEL, &[&jobs, &by, &error]).await?;
    dependencies::parents_changed(tx, jobs).await
}

fn read_child(row: &dyn Row) -> Result<Child> {
    let status = row.get("status")?;
    Ok(Child {
        job: row.get("seq")?,
        status,
        consequence: Consequence::of(status, row.get("cancelled_by")?, row.get("is_broken")?),
        was_blocked: row.get("blocked")?,
        is_blocked: row.get("is_waiting")?,
        is_exclusive: row.get("is_exclusive")?,
        is_successor: row.get("is_successor")?,
        timing: timing(row)?,
    })
}
