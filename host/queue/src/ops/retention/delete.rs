//! Deletes jobs on request.

use std::collections::BTreeMap;

use super::deletion::Deletion;
use crate::ops::lifecycle::changes;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Deleted, JobRef, Status};

const FIND: Sql =
    sql!(r#"SELECT seq, status, type, id FROM "jobs" WHERE seq = ANY ($1) {postgres: ORDER BY seq FOR UPDATE}"#);

/// Deletes each of `jobs` that has one of the states `from`, isn't running, and isn't needed by another job. The
/// backend supplies `delete_rows`, which runs the `DELETE`.
pub(crate) async fn many(
    tx: &dyn Tx,
    jobs: &[JobRef],
    from: &[Status],
    delete_rows: impl AsyncFnOnce(&[JobRef], &mut Deletion) -> Result<()>,
) -> Result<Deleted> {
    let read = |row: &dyn Row| {
        let status: Status = row.get("status")?;
        if status == Status::Running || !from.contains(&status) {
            return Ok(None);
        }
        let job_type: String = row.get("type")?;
        let id: String = row.get("id")?;
        Ok(Some((row.get("seq")?, format!("{status} job {id} of type {job_type}"))))
    };
    let mut found: BTreeMap<JobRef, String> = tx.all(FIND, &[&jobs], read).await?.into_iter().flatten().collect();
    let requested = found.keys().copied().collect::<Vec<_>>();

    let mut deletion = Deletion::default();
    let unneeded = deletion.unneeded(tx, &requested).await?;
    delete_rows(&unneeded, &mut deletion).await?;

    let mut details = Vec::new();
    for job in &deletion.deleted {
        if let Some(detail) = found.remove(job) {
            details.push(detail);
        }
    }
    changes::add_to_queue(tx, "deleted", &details).await?;
    Ok(Deleted {
        deleted: details.len(),
        gone: jobs.len() - requested.len(),
        kept: found.len(),
        obstacles: deletion.obstacles,
    })
}
