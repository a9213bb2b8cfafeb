//! The partial indexes that together cover every job. A query can use one only if it repeats the index's condition.

use crate::Status;
use crate::sql::Sql;

/// `FROM … WHERE …` for the rows of one index, with the table named `job`.
///
/// Each waiting job is in exactly one of four indexes. `blocked` has the jobs that wait for a parent, and `deferred`
/// has the jobs that are [due later](super::dispatch::deferred). The remaining jobs are in `grouped` if they have a
/// group, and in `claim` otherwise. A job that may miss its own start deadline is also in `start_by`.
macro_rules! from_index {
    (claim) => {
        r#" FROM "jobs" AS job {sqlite: INDEXED BY "jobs__claim"}
            WHERE status IN ('pending', 'failed') AND group_key IS NULL
              AND {sqlite: deferred = 0 AND blocked = 0} {postgres: NOT blocked} "#
    };
    (grouped) => {
        r#" FROM "jobs" AS job {sqlite: INDEXED BY "jobs__grouped"}
            WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL
              AND {sqlite: deferred = 0 AND blocked = 0} {postgres: NOT deferred AND NOT blocked} "#
    };
    (deferred) => {
        r#" FROM "jobs" AS job {sqlite: INDEXED BY "jobs__deferred"}
            WHERE status IN ('pending', 'failed')
              AND {sqlite: deferred = 1 AND blocked = 0} {postgres: group_key IS NOT NULL AND deferred AND NOT blocked} "#
    };
    (blocked) => {
        r#" FROM "jobs" AS job {sqlite: INDEXED BY "jobs__blocked"}
            WHERE status IN ('pending', 'failed') AND blocked {sqlite: = 1} "#
    };
    (start_by) => {
        r#" FROM "jobs" AS job {sqlite: INDEXED BY "jobs__start_by"}
            WHERE start_by IS NOT NULL AND status = 'pending' AND started_at IS NULL
              AND {sqlite: blocked = 0} {postgres: NOT blocked} "#
    };
    (running) => {
        r#" FROM "jobs" AS job {sqlite: INDEXED BY "jobs__lease"} WHERE status = 'running' {postgres: AND lease >= 0} "#
    };
    (done) => {
        r#" FROM "jobs" AS job {sqlite: INDEXED BY "jobs__done"}
            WHERE {sqlite: (status = 'completed' OR status = 'dead' OR status = 'cancelled')}
                  {postgres: status IN ('completed', 'dead', 'cancelled') AND lease >= 0} "#
    };
}
pub(crate) use from_index;

/// A condition that a job's type matches the parameter `$type`: a job type, a prefix that ends in `*`, or NULL for all
/// types.
macro_rules! has_type {
    ($type:literal) => {
        concat!(
            " (",
            $type,
            "::text IS NULL OR type = ",
            $type,
            " OR (substr(",
            $type,
            ", length(",
            $type,
            ")) = '*'",
            " AND substr(type, 1, length(",
            $type,
            ") - 1) || '*' = ",
            $type,
            ")) "
        )
    };
}
pub(crate) use has_type;

/// Builds an array of three queries, one each for the `claim`, `grouped` and `deferred` indexes. Each query is
/// `$select`, then the index's `FROM … WHERE …`, then `$rest`. Any `$more` statements are appended to the array.
macro_rules! of_unblocked {
    ($select:expr, $rest:expr $(, $more:expr)*) => {
        [
            $crate::sql::sql!($select, $crate::ops::indexes::from_index!(claim), $rest),
            $crate::sql::sql!($select, $crate::ops::indexes::from_index!(grouped), $rest),
            $crate::sql::sql!($select, $crate::ops::indexes::from_index!(deferred), $rest),
            $($more),*
        ]
    };
}
pub(crate) use of_unblocked;

/// A query that is split into one statement for each index, so that together they can find jobs in any status.
///
/// In each statement, `$1` is the status to find. The `waiting` statements also accept NULL, which means both `pending`
/// and `failed`. `$2` is the parameter of [`has_type`].
pub(crate) struct ByStatus {
    pub(crate) waiting: [Sql; 4],
    pub(crate) running: Sql,
    pub(crate) finished: Sql,
}

/// Builds a [`ByStatus`]. Each of its statements is `$select`, then an index's `FROM … WHERE …`, then `$rest`.
///
/// An optional last argument changes the statement for finished jobs. `finished: SELECT, REST` replaces its `$select`
/// and `$rest`, and `finished = SQL` replaces the whole statement.
macro_rules! by_status {
    ($select:literal, $rest:literal) => {
        by_status!($select, $rest, finished: $select, $rest)
    };
    ($select:literal, $rest:literal, finished: $select_finished:literal, $rest_finished:literal) => {
        by_status!($select, $rest, finished = $crate::sql::sql!(
            $select_finished,
            $crate::ops::indexes::from_index!(done),
            "AND status = $1 AND", $crate::ops::indexes::has_type!("$2"),
            $rest_finished
        ))
    };
    ($select:literal, $rest:literal, finished = $finished:expr) => {{
        use $crate::ops::indexes::{ByStatus, from_index, has_type, of_unblocked};
        ByStatus {
            waiting: of_unblocked!(
                $select,
                concat!("AND ($1::text IS NULL OR status = $1) AND", has_type!("$2"), $rest),
                $crate::sql::sql!(
                    $select,
                    from_index!(blocked),
                    "AND ($1::text IS NULL OR status = $1) AND", has_type!("$2"),
                    $rest
                )
            ),
            running: $crate::sql::sql!($select, from_index!(running), "AND $1 = 'running' AND", has_type!("$2"), $rest),
            finished: $finished,
        }
    }};
}
pub(crate) use by_status;

impl ByStatus {
    /// Returns the queries that find the jobs in `states`, each with the status to pass as its `$1`.
    pub(crate) fn of(&self, states: &[Status]) -> Vec<(Sql, Option<Status>)> {
        let has_both = states.contains(&Status::Pending) && states.contains(&Status::Failed);
        let mut queries = Vec::new();
        for &status in states {
            match status {
                Status::Pending if has_both => queries.extend(self.waiting.map(|sql| (sql, None))),
                Status::Failed if has_both => {}
                Status::Pending | Status::Failed => queries.extend(self.waiting.map(|sql| (sql, Some(status)))),
                Status::Running => queries.push((self.running, Some(status))),
                Status::Completed | Status::Dead | Status::Cancelled => queries.push((self.finished, Some(status))),
            }
        }
        queries
    }
}
