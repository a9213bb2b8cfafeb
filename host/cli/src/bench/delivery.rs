//! Checks after a measurement that each job was done exactly once, according to its row and its attempts.

use std::path::PathBuf;

use jobq_queue::sqlite::rusqlite::{Connection, OptionalExtension};
use serde::{Serialize, Serializer};

use super::error::BenchError;
use super::workload::Workload;

/// Returns three counts for the job type `?1`: all jobs, completed jobs, and jobs that completed in exactly one
/// recorded attempt.
const AUDIT: &str = "SELECT count(*),
       count(*) FILTER (WHERE status = 'completed'),
       count(*) FILTER (WHERE status = 'completed' AND attempts = 1 AND 'completed' = (
         SELECT group_concat(outcome) FROM jobs__attempts AS attempt WHERE attempt.seq = job.seq))
FROM jobs AS job WHERE type = ?1";

const DEAD_ERROR: &str = "SELECT error FROM jobs WHERE type = ?1 AND status = 'dead' LIMIT 1";

/// What the queue holds after a measurement: how many jobs there are, and how many of them completed.
pub(super) struct Audit {
    pub(super) all: i64,
    pub(super) completed: i64,
    /// The jobs that completed in exactly one attempt.
    pub(super) once: i64,
    /// The error of one dead job, if there are any.
    pub(super) dead_error: Option<String>,
}

impl Audit {
    /// Checks that the queue holds exactly `jobs` jobs, and that each of them completed in exactly one attempt.
    pub(super) fn judge(self, jobs: i64) -> Delivery {
        let Self { all, completed, once, dead_error } = self;
        if all == jobs && once == jobs {
            return Delivery { problem: None };
        }
        let dead_error = dead_error.map_or(String::new(), |error| format!("; a dead job's error: {error}"));
        let problem =
            format!("{jobs} enqueued, {all} stored, {completed} completed, {once} in one attempt{dead_error}");
        Delivery { problem: Some(problem) }
    }
}

/// The result of the check. It serialises as whether every job ran exactly once.
#[derive(Clone, Debug)]
pub(crate) struct Delivery {
    /// Describes the discrepancy, if the check found one.
    problem: Option<String>,
}

impl Delivery {
    /// Checks that `jobs` jobs were enqueued for `workload`, and that each was done exactly once.
    pub(crate) async fn check(database: PathBuf, workload: &Workload, jobs: usize) -> anyhow::Result<Self> {
        let job_type = workload.job_type.clone();
        let jobs = i64::try_from(jobs)?;
        let audit = move || -> anyhow::Result<Self> {
            let sql = Connection::open(database)?;
            let job_type = [job_type.as_str()];
            let (all, completed, once): (i64, i64, i64) =
                sql.query_row(AUDIT, job_type, |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)))?;
            let dead_error = sql.query_row(DEAD_ERROR, job_type, |row| row.get(0)).optional()?;
            Ok(Audit { all, completed, once, dead_error }.judge(jobs))
        };
        tokio::task::spawn_blocking(audit).await?
    }

    /// Combines several checks, keeping the first problem.
    pub(crate) fn of_all(deliveries: impl IntoIterator<Item = Self>) -> Self {
        Self { problem: deliveries.into_iter().find_map(|delivery| delivery.problem) }
    }

    const fn is_once(&self) -> bool {
        self.problem.is_none()
    }

    /// Returns whether every job ran exactly once, as a word for a table.
    pub(crate) const fn yes_or_no(&self) -> &'static str {
        if self.is_once() { "yes" } else { "NO" }
    }

    /// Returns the verdict as the last line of a report.
    pub(crate) fn text(&self) -> String {
        format!("every job done exactly once: {}", self.yes_or_no())
    }

    /// Fails unless every job ran exactly once. Call it after printing the figures.
    pub(crate) fn require(&self) -> anyhow::Result<()> {
        match &self.problem {
            None => Ok(()),
            Some(problem) => Err(BenchError::NotDeliveredOnce(problem.clone()).into()),
        }
    }
}

impl Serialize for Delivery {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bool(self.is_once())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use jobq_queue::{
        AttemptFailure, Claim, Durability, Next, Outcome, Receipt, Turns, Want, WorkerName, WriteContext,
    };

    use super::*;
    use crate::bench::pool;
    use crate::bench::workload::filler;

    #[tokio::test]
    async fn a_job_that_is_missing_or_not_done_exactly_once_is_reported() {
        let dir = tempfile::tempdir().unwrap();
        let store = pool::open(dir.path(), Durability::Normal).unwrap();
        let workload = Workload::noop(filler(2).unwrap()).unwrap();
        store.enqueue(WriteContext::local(), (0..3).map(|_| workload.job()).collect()).await.unwrap();
        let wants = vec![Want { job_type: workload.job_type.clone(), slots: 3, ahead: 0 }];
        let claim = Claim {
            turns: Turns::default(),
            wants,
            slots: 3,
            lease: Duration::from_secs(60),
            rules: Default::default(),
            worker: WorkerName::new("test"),
            changes: 0,
        };
        let jobs = store.claim(claim).await.unwrap().jobs;
        for job in &jobs[..2] {
            store.complete(Receipt::of(job, Duration::ZERO), String::new(), Vec::new()).await.unwrap();
        }
        let check = async |jobs| Delivery::check(pool::database(dir.path()), &workload, jobs).await.unwrap();
        assert!(!check(3).await.is_once(), "one has not ended");

        let failure = AttemptFailure { outcome: Outcome::Failed, error: "no paper".into(), next: Next::Dead };
        store.fail(WriteContext::local(), Receipt::of(&jobs[2], Duration::ZERO), failure).await.unwrap();
        let problem = Delivery::of_all([Delivery { problem: None }, check(3).await]).require().unwrap_err().to_string();
        assert!(problem.contains("3 enqueued, 3 stored, 2 completed") && problem.contains("no paper"), "{problem}");

        let sql = Connection::open(pool::database(dir.path())).unwrap();
        sql.execute_batch("DELETE FROM jobs WHERE status = 'dead'").unwrap();
        assert!(!check(3).await.is_once(), "one is missing");

        for (change, undo) in [
            ("UPDATE jobs SET attempts = 2 WHERE seq = 1", "UPDATE jobs SET attempts = 1 WHERE seq = 1"),
            (
                "UPDATE jobs__attempts SET outcome = 'failed' WHERE seq = 2",
                "UPDATE jobs__attempts SET outcome = 'completed' WHERE seq = 2",
            ),
        ] {
            assert!(check(2).await.is_once());
            sql.execute_batch(change).unwrap();
            assert!(!check(2).await.is_once(), "{change}");
            sql.execute_batch(undo).unwrap();
        }
        store.close().await;
    }
}
