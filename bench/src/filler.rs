//! Fills a queue with rows that shouldn't affect its speed, using plain SQL.

use jobq_queue::sqlite::rusqlite::{Connection, Result, params};

/// The number of rows per transaction. Larger transactions would only grow the write-ahead log.
const BATCH: u32 = 100_000;

/// A type that no pool serves.
const UNSERVED: &str = "not-served";

/// A year from now, in milliseconds.
const NEXT_YEAR: &str = "(unixepoch() + 365 * 86400) * 1000";

/// The kind of rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Filler {
    /// Completed in one attempt.
    Finished,
    /// Due in a year, with ten priorities.
    Future,
    /// Due in a year, with every priority from 0 up.
    FuturePriorities,
    /// Due, of a type that no pool serves.
    Unserved,
    /// Due, all with priority 0.
    Waiting,
}

impl Filler {
    /// Adds `rows` jobs of `job_type` to the empty queue that `sql` has open.
    pub(crate) fn fill(self, sql: &Connection, job_type: &str, rows: u32) -> Result<()> {
        let job_type = if self == Self::Unserved { UNSERVED } else { job_type };
        for first in (1..=rows).step_by(BATCH as usize) {
            let last = rows.min(first.saturating_add(BATCH - 1));
            let transaction = sql.unchecked_transaction()?;
            transaction.execute(&self.jobs(), params![first, last, job_type])?;
            if self == Self::Finished {
                transaction.execute(&numbered(ATTEMPTS), params![first, last])?;
            }
            transaction.commit()?;
        }
        Ok(())
    }

    fn jobs(self) -> String {
        let (priority, due) = match self {
            Self::Finished => return numbered(FINISHED),
            Self::Future => ("n % 10", NEXT_YEAR),
            Self::FuturePriorities => ("n % 32768", NEXT_YEAR),
            Self::Unserved => ("n % 10", "unixepoch() * 1000"),
            Self::Waiting => ("0", "unixepoch() * 1000"),
        };
        numbered(&format!("INSERT INTO jobs (seq, type, priority, scheduled_at) SELECT n, ?3, {priority}, {due}"))
    }
}

const FINISHED: &str =
    "INSERT INTO jobs (seq, type, status, priority, attempts, lease, started_at, completed_at, result)
SELECT n, ?3, 'completed', n % 10, 1, 1, unixepoch() * 1000, unixepoch() * 1000, ''";

const ATTEMPTS: &str = "INSERT INTO jobs__attempts (seq, lease, attempt, outcome, started_at, duration_ms)
SELECT n, 1, 1, 'completed', unixepoch() * 1000, 0";

/// Completes an `INSERT … SELECT`, so that it inserts one row for each number `n` from `?1` to `?2`.
fn numbered(insert: &str) -> String {
    format!("WITH numbers(n) AS (SELECT ?1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ?2) {insert} FROM numbers")
}
