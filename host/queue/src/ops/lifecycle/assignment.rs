//! An update of one job that may leave its row unchanged.
//!
//! A trigger is free to skip such an update, as PostgreSQL's `suppress_redundant_updates_trigger` does, so the row
//! count alone doesn't show whether the update was lost.

use crate::sql::{Error, Params, Result, Sql, Tx};

/// An `UPDATE` of one job, paired with a query that checks whether the job already has the new values. If the update
/// changes no row, the query shows whether a trigger has skipped a real change.
///
/// Both statements must list the same columns and values. `$1` is the job, which the caller has locked.
pub(super) struct Assignment {
    pub(super) update: Sql,
    /// Returns a row if the job already has the values. PostgreSQL compares them as text, because it has no equality
    /// for `json`.
    pub(super) is_in_effect: Sql,
}

impl Assignment {
    /// Runs the update. Fails if a trigger skipped it, unless the row already has these values.
    pub(super) async fn apply(&self, tx: &dyn Tx, params: Params<'_>) -> Result<()> {
        let is_in_effect = tx.execute(self.update, params).await? > 0 || tx.exists(self.is_in_effect, params).await?;
        if is_in_effect { Ok(()) } else { Err(Error::skipped_by_trigger()) }
    }
}
