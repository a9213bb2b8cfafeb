//! Statements that find jobs by their state. PostgreSQL uses a partial index only if the statement has its condition in so many
//! words, so there is one statement for each group of states.

use crate::Status;

/// The same query for each group of states.
pub(crate) struct ByState {
    /// Pending and failed jobs, from the indexes of those with and without a group.
    pub(crate) waiting: &'static str,
    pub(crate) running: &'static str,
    pub(crate) ended: &'static str,
}

/// Jobs in one of the states `$1`, and of the type `$2` if it isn't null, from one index.
macro_rules! from_index {
    ($select:literal, $states:literal, $which:literal) => {
        concat!(
            "SELECT ",
            $select,
            r#" FROM "jobs" WHERE "#,
            $states,
            " AND status = ANY($1) AND ($2::text IS NULL OR type = $2) ",
            $which
        )
    };
}
pub(crate) use from_index;

/// A [`ByState`] from the columns to select, further conditions, and order and limit.
macro_rules! by_state {
    ($select:literal, $which:literal, $order:literal) => {
        $crate::postgres::query::by_state::ByState {
            waiting: concat!(
                from_index!($select, "status IN ('pending', 'failed') AND group_key IS NULL", $which),
                " UNION ALL ",
                from_index!($select, "status IN ('pending', 'failed') AND group_key IS NOT NULL", $which),
                $order
            ),
            running: concat!(from_index!($select, "status = 'running' AND lease >= 0", $which), $order),
            ended: concat!(
                from_index!($select, "status IN ('completed', 'dead', 'cancelled') AND lease >= 0", $which),
                $order
            ),
        }
    };
}
pub(crate) use by_state;

impl ByState {
    /// The statements that find jobs in these states, each with the states that it is for.
    pub(crate) fn of(&self, states: impl IntoIterator<Item = Status>) -> Vec<(&'static str, Vec<&'static str>)> {
        let mut found: Vec<(&'static str, Vec<&'static str>)> = Vec::new();
        for status in states {
            let sql = match status {
                Status::Pending | Status::Failed => self.waiting,
                Status::Running => self.running,
                Status::Completed | Status::Dead | Status::Cancelled => self.ended,
            };
            match found.iter_mut().find(|(known, _)| *known == sql) {
                Some((_, words)) => words.push(status.as_str()),
                None => found.push((sql, vec![status.as_str()])),
            }
        }
        found
    }
}
