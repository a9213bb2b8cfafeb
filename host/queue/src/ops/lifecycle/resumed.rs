//! Reads what a workflow's earlier attempts mean for its running one.

use std::collections::HashMap;
use std::time::Duration;

use crate::ops::query::job_row::forgiven;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Claimed, JobRef, Outcome, Resumed, Timestamp};

/// Reads the jobs `$1`, each with its latest attempt that has ended.
const OF_JOBS: Sql = sql!(
    "SELECT job.seq, latest.outcome, latest.started_at, latest.duration_ms, ",
    forgiven!(),
    r#" AS forgiven, (SELECT since FROM "jobs__stuck" WHERE seq = job.seq) AS stuck_since
    FROM "jobs" AS job LEFT JOIN "jobs__attempts" AS latest
      ON latest.seq = job.seq AND latest.lease = (SELECT max(lease) FROM "jobs__attempts" WHERE seq = job.seq)
    WHERE job.seq = ANY ($1)"#
);

pub(super) async fn of_job(tx: &dyn Tx, job: JobRef) -> Result<Resumed> {
    Ok(of_jobs(tx, &[job]).await?.remove(&job).unwrap_or_default())
}

/// Fills in [`Claimed::resumed`].
pub(crate) async fn add_to(tx: &dyn Tx, claimed: &mut [Claimed]) -> Result<()> {
    let jobs: Vec<JobRef> = claimed.iter().filter(|job| job.has_steps).map(|job| job.lease.job).collect();
    if jobs.is_empty() {
        return Ok(());
    }
    let mut found = of_jobs(tx, &jobs).await?;
    for job in claimed {
        job.resumed = found.remove(&job.lease.job).unwrap_or_default();
    }
    Ok(())
}

async fn of_jobs(tx: &dyn Tx, jobs: &[JobRef]) -> Result<HashMap<JobRef, Resumed>> {
    Ok(tx.all(OF_JOBS, &[&jobs], |row| Ok((row.get("seq")?, read(row)?))).await?.into_iter().collect())
}

fn read(row: &dyn Row) -> Result<Resumed> {
    let mut continued_at = None;
    if row.get::<Option<Outcome>>("outcome")? == Some(Outcome::Continued) {
        continued_at = Some(row.get::<Timestamp>("started_at")?.after(row.get::<Duration>("duration_ms")?));
    }
    Ok(Resumed { forgiven: row.get("forgiven")?, stuck_since: row.get("stuck_since")?, continued_at })
}
