//! An update of jobs that may leave their rows unchanged.
//!
//! A trigger is free to skip such an update, as PostgreSQL's `suppress_redundant_updates_trigger` does, so the row
//! count alone doesn't show whether the update was lost.

use crate::sql::{Error, Params, Result, Sql, Tx};

/// An `UPDATE` of jobs, paired with a query that checks whether they already have the new values. If the update
/// misses a row, the query shows whether a trigger has skipped a real change.
///
/// Both statements must list the same columns and values. `$1` is the job or the list of jobs, which the caller has
/// locked.
pub(super) struct Assignment {
    pub(super) update: Sql,
    /// Returns a row for each job that has the values. PostgreSQL compares them as text, because it has no equality
    /// for `json`.
    pub(super) is_in_effect: Sql,
}

impl Assignment {
    /// Runs the update on as many rows as `jobs`. Fails if a trigger skipped one that doesn't have these values.
    pub(super) async fn apply(&self, tx: &dyn Tx, jobs: usize, params: Params<'_>) -> Result<()> {
        let is_in_effect = tx.execute(self.update, params).await? == jobs
            || tx.all(self.is_in_effect, params, |_| Ok(())).await?.len() == jobs;
        if is_in_effect { Ok(()) } else { Err(Error::skipped_by_trigger()) }
    }
}
