//! What becomes of jobs that are to be deleted.

use std::collections::{BTreeSet, HashSet};

use crate::JobRef;
use crate::policy::dependency::CHILDREN_WAIT;
use crate::sql::{Result, Sql, Tx, sql};

const AWAITED: Sql = sql!(
    r#"
    SELECT seq FROM "jobs" AS job
    WHERE seq = ANY ($1) AND EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = job.seq AND state = 0)"#
);

#[derive(Default)]
pub(crate) struct Deletion {
    pub(crate) deleted: Vec<JobRef>,
    /// Why the others are kept.
    pub(crate) obstacles: BTreeSet<String>,
}

impl Deletion {
    /// Returns those of `jobs` that no other job needs, for the backend to delete.
    pub(crate) async fn unneeded(&mut self, tx: &dyn Tx, jobs: &[JobRef]) -> Result<Vec<JobRef>> {
        let awaited: HashSet<JobRef> = tx.all(AWAITED, &[&jobs], |row| row.get("seq")).await?.into_iter().collect();
        if !awaited.is_empty() {
            self.obstacles.insert(CHILDREN_WAIT.to_owned());
        }
        Ok(jobs.iter().copied().filter(|job| !awaited.contains(job)).collect())
    }

    /// Records that a job is kept because a table of the application refers to it.
    pub(crate) fn referenced_by(&mut self, table: &str) {
        self.obstacles
            .insert(format!("table `{table}` refers to them by a foreign key without ON DELETE SET NULL or CASCADE"));
    }
}
