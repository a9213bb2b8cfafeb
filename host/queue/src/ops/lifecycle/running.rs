//! Reads the attempts that are running on any worker.

use super::rules_column;
use crate::ops::indexes::from_index;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{ExternalAttempt, ExternalName, Lease, RunningAttempt, Timestamp, WorkerName};

const ALL: Sql = sql!(
    "SELECT seq, lease, worker, started_at, timeout_ms, lease_until, rules",
    from_index!(running),
    "AND worker IS NOT NULL"
);

/// Reads the attempts of the workers whose name starts with `$1`.
const OF_WORKERS: Sql = sql!(
    "SELECT seq, worker, started_at, crashes",
    from_index!(running),
    "AND substr(worker, 1, length($1::text)) = $1::text"
);

pub(crate) async fn all(tx: &dyn Tx) -> Result<Vec<RunningAttempt>> {
    let mut attempts = tx.all(ALL, &[], |row| read(row, tx.now())).await?;
    attempts.sort_by_key(|attempt| attempt.lease.job);
    Ok(attempts)
}

fn read(row: &dyn Row, now: Timestamp) -> Result<RunningAttempt> {
    let worker = WorkerName::new(row.get::<String>("worker")?);
    let lease = Lease { job: row.get("seq")?, token: row.get("lease")?, worker };
    let started_at = row.get::<Option<Timestamp>>("started_at")?.unwrap_or(now);
    let rules = rules_column::read(row)?;
    let timeout = row.get("timeout_ms")?;
    let is_overdue = rules.is_overdue(started_at, timeout, now);
    let is_abandoned = is_overdue && rules.was_silent_at_deadline(started_at, timeout, row.get("lease_until")?);
    Ok(RunningAttempt { lease, is_overdue, is_abandoned })
}

/// Returns the attempts of the external worker that made the claim named `claim`, in the order of their jobs.
pub(crate) async fn of_same_worker(tx: &dyn Tx, claim: &WorkerName) -> Result<Vec<ExternalAttempt>> {
    let Some(worker) = ExternalName::parse(claim.as_str()) else { return Ok(Vec::new()) };
    let read = |row: &dyn Row| {
        if ExternalName::parse(&row.get::<String>("worker")?) != Some(worker) {
            return Ok(None);
        }
        let started_at = row.get::<Option<Timestamp>>("started_at")?.unwrap_or(tx.now());
        let age = tx.now().since(started_at);
        Ok(Some(ExternalAttempt { job: row.get("seq")?, crashes: row.get("crashes")?, age }))
    };
    let found = tx.all(OF_WORKERS, &[&worker.prefix()], read).await?;
    let mut attempts: Vec<ExternalAttempt> = found.into_iter().flatten().collect();
    attempts.sort_by_key(|attempt| attempt.job);
    Ok(attempts)
}
