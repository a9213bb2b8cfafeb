//! An update of one job that may leave its row unchanged.
//!
//! A trigger is free to skip such an update, as PostgreSQL's `suppress_redundant_updates_trigger` does, so the row count
//! alone doesn't show whether the update was lost.

use crate::sql::{Error, Params, Result, Sql, Tx};

/// Create one with [`assignment!`]. `$1` is the job, which the caller has locked.
pub(super) struct Assignment {
    pub(super) update: Sql,
    pub(super) is_in_effect: Sql,
}

/// Assigns a list of values to a list of columns.
macro_rules! assignment {
    ($columns:literal, $values:literal) => {
        $crate::ops::lifecycle::assignment::Assignment {
            update: $crate::sql::sql!(r#"UPDATE "jobs" SET ("#, $columns, ") = (", $values, ") WHERE seq = $1"),
            // PostgreSQL has no equality for `json`.
            is_in_effect: $crate::sql::sql!(
                r#"SELECT 1 FROM "jobs" WHERE seq = $1 AND ("#,
                $columns,
                "){postgres: ::text =} {sqlite: IS} (",
                $values,
                "){postgres: ::text}"
            ),
        }
    };
}
pub(super) use assignment;

impl Assignment {
    /// Runs the update. Fails if a trigger skipped it, unless the row already has these values.
    pub(super) async fn apply(&self, tx: &dyn Tx, params: Params<'_>) -> Result<()> {
        let is_in_effect = tx.execute(self.update, params).await? > 0 || tx.exists(self.is_in_effect, params).await?;
        if is_in_effect { Ok(()) } else { Err(Error::skipped_by_trigger()) }
    }
}
