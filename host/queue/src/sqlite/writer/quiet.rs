//! Decides which transactions are committed quietly: those that leave no job for a worker to claim.
//!
//! A job that arrives alone takes two of them: one enqueues and leases it, and the other completes it. No worker
//! needs to hear of these at once; see `watch/alarm.rs`.
//!
//! Committing any other transaction quietly would delay a job by a moment, but never strand it.

use rusqlite::Result;

use crate::engine::backend::BatchOrder;
use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;

const LAST_JOB: Sql = sql!(r#"SELECT coalesce(max(seq), 0) FROM "jobs""#);

/// Whether there are jobs after the job `?1`, and all of them are running.
const ALL_LEASED: Sql = sql!(r#"SELECT coalesce(min(status = 'running'), 0) FROM "jobs" WHERE seq > ?1"#);

/// Whether other jobs may have been waiting for one to end, because they are its children or because of a limit.
const MAY_RELEASE_JOBS: Sql =
    sql!(r#"SELECT EXISTS (SELECT 1 FROM "jobs__changed_parents") OR EXISTS (SELECT 1 FROM "jobs__types")"#);

/// A batch that only enqueues, completes, claims and counts jobs, and so may turn out to be quiet.
pub(super) struct Candidate {
    /// The last job before the batch, if the batch adds any.
    last_job: Option<i64>,
}

impl Candidate {
    /// Looks at the `orders` of a batch before it runs. Returns `None` if it can't be quiet.
    pub(super) fn of(db: &Session<'_>, orders: impl IntoIterator<Item = BatchOrder>) -> Result<Option<Self>> {
        let mut enqueues = false;
        let mut claims = false;
        for order in orders {
            match order {
                BatchOrder::Enqueue => enqueues = true,
                BatchOrder::Last => claims = true,
                BatchOrder::Complete => {}
                BatchOrder::First | BatchOrder::Row(_) | BatchOrder::Alone => return Ok(None),
            }
        }
        if enqueues && !claims {
            return Ok(None);
        }
        let last_job = if enqueues { db.first(LAST_JOB, [], |row| row.get(0))? } else { None };
        Ok(Some(Self { last_job }))
    }

    /// Decides once the batch has run.
    pub(super) fn is_quiet(&self, db: &Session<'_>) -> Result<bool> {
        if db.has_released_children.get() {
            return Ok(false);
        }
        if let Some(last_job) = self.last_job
            && db.first(ALL_LEASED, [last_job], |row| row.get(0))? != Some(true)
        {
            return Ok(false);
        }
        Ok(db.first(MAY_RELEASE_JOBS, [], |row| row.get(0))? == Some(false))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use super::*;
    use crate::engine::backend::BatchOrder::{Complete, Enqueue, First, Last};
    use crate::sqlite::db::open;
    use crate::sqlite::dispatch::claim;
    use crate::sqlite::options::QueueOptions;
    use crate::{Claim, JobType, OpenMode, Want, WorkerName};

    const ADD: &str = "INSERT INTO jobs (type) VALUES ('work');";

    /// Whether a batch with these `orders` is quiet, if its effect is `sql`. `Last` claims up to two jobs of `work`.
    fn is_quiet(orders: &[BatchOrder], sql: &str) -> bool {
        let directory = tempfile::tempdir().unwrap();
        let options = QueueOptions::new(directory.path().join("queue.db"));
        let connection = open::writer(&options, OpenMode::Create).unwrap();
        connection.execute("INSERT INTO jobs (type) VALUES ('earlier')", []).unwrap();
        let db = Session::new(&connection, &options.table);

        let Some(candidate) = Candidate::of(&db, orders.iter().copied()).unwrap() else { return false };
        connection.execute_batch(sql).unwrap();
        // SQLite rounds a job's default due time, so it can be ahead of the session's clock.
        connection.execute("UPDATE jobs SET scheduled_at = 1000000000000", []).unwrap();
        if orders.contains(&Last) {
            let wants = vec![Want { job_type: JobType::parse("work").unwrap(), slots: 2, ahead: 0 }];
            let worker = WorkerName::new("worker");
            let request = Claim { wants, slots: 2, lease: Duration::from_secs(60), rules: Arc::default(), worker };
            claim::claim(&db, &request).unwrap();
        }
        candidate.is_quiet(&db).unwrap()
    }

    #[test]
    fn the_transactions_of_a_lone_job_are_quiet() {
        assert!(is_quiet(&[Enqueue, Last], ADD));
        assert!(is_quiet(&[Complete], ""));
        assert!(is_quiet(&[Enqueue, Complete, Last], ADD));
    }

    #[test]
    fn an_enqueue_is_not_quiet_unless_all_its_jobs_are_leased() {
        assert!(!is_quiet(&[Enqueue], ADD));
        assert!(!is_quiet(&[Enqueue, Last], &ADD.repeat(3)));
        assert!(!is_quiet(&[Enqueue, Last], &format!("INSERT INTO jobs (type) VALUES ('other'); {ADD}")));
        assert!(!is_quiet(&[Enqueue, Last], "UPDATE jobs SET payload = '\"replaced\"'"));
    }

    #[test]
    fn a_completion_that_others_may_wait_for_is_not_quiet() {
        let has_children = "INSERT INTO jobs__changed_parents VALUES (1)";
        assert!(!is_quiet(&[Complete], has_children));
        assert!(!is_quiet(&[Complete, Last], has_children));
        assert!(!is_quiet(&[Complete], "INSERT INTO jobs__types (type, max_running) VALUES ('work', 1)"));
    }

    #[test]
    fn no_other_write_is_quiet() {
        assert!(!is_quiet(&[First, Complete], ""));
    }
}
