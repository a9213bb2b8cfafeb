//! Tracks which of the jobs selected for deletion are deleted, and why the others are kept.

use std::collections::{BTreeSet, HashSet};

use crate::JobRef;
use crate::policy::dependency::{CHILDREN_WAIT, PARENT_REMAINS};
use crate::policy::key::KEY_IS_HELD;
use crate::policy::wait::CREATOR_REMAINS;
use crate::sql::{Error, Result, Sql, Tx, sql};

/// Finds those of the jobs `$1` that can't be deleted, because one of their children still needs them.
///
/// An unfinished child needs all of its parents. A child that was cancelled because of a parent may still be revived.
/// It therefore needs each parent that it is still waiting for, and each parent that has completed.
const AWAITED: Sql = sql!(
    r#"
    SELECT seq FROM "jobs" AS job WHERE seq = ANY ($1) AND EXISTS (
        SELECT 1 FROM "jobs__after" AS after CROSS JOIN "jobs" AS child
        WHERE after.parent = job.seq AND child.seq = after.seq AND (child.completed_at IS NULL
            OR child.cancelled_by = 'parent' AND (after.state = 'waiting' OR job.status = 'completed')))"#
);

/// Finds those of the jobs `$1` that were cancelled because of a parent that still exists. Retrying that parent would
/// revive them.
const REVIVABLE: Sql = sql!(
    r#"
    SELECT seq FROM "jobs" AS job WHERE seq = ANY ($1) AND cancelled_by = 'parent' AND EXISTS (
        SELECT 1 FROM "jobs__after" AS after CROSS JOIN "jobs" AS parent
        WHERE after.seq = job.seq AND after.state = 'broken' AND parent.seq = after.parent)"#
);

/// Finds those of the jobs `$1` whose result may still be read by their creator, the job that enqueued them. A creator
/// can wait for its follow-ups until it has finished. If `$2` is true, a dead or cancelled creator counts too, because
/// it may be retried.
const READABLE: Sql = sql!(
    r#"
    SELECT job.seq FROM "jobs" AS job CROSS JOIN "jobs" AS creator
    WHERE job.seq = ANY ($1) AND creator.id = job.enqueued_by AND creator.seq < job.seq
      AND (creator.completed_at IS NULL OR $2::boolean AND creator.status <> 'completed')"#
);

/// Finds those of the jobs `$1` that have completed, but still hold their unique key.
const HOLDERS: Sql = sql!(
    r#"
    SELECT seq FROM "jobs" WHERE seq = ANY ($1) AND status = 'completed' AND unique_key IS NOT NULL AND unique_until > $now"#
);

const REMAINING: Sql = sql!(r#"SELECT seq FROM "jobs" WHERE seq = ANY ($1)"#);

#[derive(Default)]
pub(crate) struct Deletion {
    pub(crate) deleted: Vec<JobRef>,
    /// The reasons why some of the selected jobs are kept.
    pub(crate) obstacles: BTreeSet<String>,
}

impl Deletion {
    /// Returns those of `jobs` that no other job needs, for the backend to delete.
    pub(crate) async fn unneeded(&mut self, tx: &dyn Tx, jobs: &[JobRef]) -> Result<Vec<JobRef>> {
        self.unneeded_by_others(tx, jobs, false).await
    }

    async fn unneeded_by_others(&mut self, tx: &dyn Tx, jobs: &[JobRef], expects_retries: bool) -> Result<Vec<JobRef>> {
        let unneeded = self.keep(tx, jobs, AWAITED, CHILDREN_WAIT).await?;
        let readable = tx.all(READABLE, &[&unneeded, &expects_retries], |row| row.get("seq")).await?;
        Ok(self.without(&unneeded, readable, CREATOR_REMAINS))
    }

    /// Returns those of `jobs` that retention may delete. A job is kept while a child needs it, while the job that
    /// enqueued it could wait for it, while it holds its unique key, or while retrying its parent would revive it.
    pub(crate) async fn prunable(&mut self, tx: &dyn Tx, jobs: &[JobRef]) -> Result<Vec<JobRef>> {
        let unneeded = self.unneeded_by_others(tx, jobs, true).await?;
        let unneeded = self.keep(tx, &unneeded, HOLDERS, KEY_IS_HELD).await?;
        self.keep(tx, &unneeded, REVIVABLE, PARENT_REMAINS).await
    }

    /// Records which of `jobs` a `DELETE` has removed, given its row count `rows`. Any job that still exists was
    /// skipped by a trigger.
    pub(crate) async fn record(&mut self, tx: &dyn Tx, jobs: &[JobRef], rows: usize) -> Result<()> {
        if rows == jobs.len() {
            self.deleted.extend(jobs);
        } else {
            let deleted = self.keep(tx, jobs, REMAINING, &Error::skipped_by_trigger().to_string()).await?;
            self.deleted.extend(deleted);
        }
        Ok(())
    }

    /// Runs `sql` to find which of `jobs` have to be kept, and returns the jobs that can still be deleted. If any job is
    /// kept, adds `reason` to `obstacles`.
    async fn keep(&mut self, tx: &dyn Tx, jobs: &[JobRef], sql: Sql, reason: &str) -> Result<Vec<JobRef>> {
        let kept = tx.all(sql, &[&jobs], |row| row.get("seq")).await?;
        Ok(self.without(jobs, kept, reason))
    }

    fn without(&mut self, jobs: &[JobRef], kept: Vec<JobRef>, reason: &str) -> Vec<JobRef> {
        let kept: HashSet<JobRef> = kept.into_iter().collect();
        if !kept.is_empty() {
            self.obstacles.insert(reason.to_owned());
        }
        jobs.iter().copied().filter(|job| !kept.contains(job)).collect()
    }

    /// Records that a job is kept because a table of the application refers to it.
    pub(crate) fn referenced_by(&mut self, table: &str) {
        self.obstacles
            .insert(format!("table `{table}` refers to them by a foreign key without ON DELETE SET NULL or CASCADE"));
    }
}
