//! Deletes jobs on request.

use std::collections::BTreeMap;

use super::deletion::Deletion;
use crate::ops::lifecycle::changes;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Deleted, JobRef, Status};

const FIND: Sql =
    sql!(r#"SELECT seq, status, type, id FROM "jobs" WHERE seq = ANY ($1) {postgres: ORDER BY seq FOR UPDATE}"#);

/// Deletes those of `jobs` that are in one of the states `from` and not running. `delete_rows` is the backend's part.
pub(crate) async fn many(
    tx: &dyn Tx,
    jobs: &[JobRef],
    from: &[Status],
    delete_rows: impl AsyncFnOnce(&[JobRef], &mut Deletion) -> Result<()>,
) -> Result<Deleted> {
    let read = |row: &dyn Row| {
        let (status, job_type, id): (Status, String, String) = (row.get("status")?, row.get("type")?, row.get("id")?);
        let may_go = status != Status::Running && from.contains(&status);
        Ok(may_go.then_some((row.get("seq")?, format!("{status} job {id} of type {job_type}"))))
    };
    let mut found: BTreeMap<JobRef, String> = tx.all(FIND, &[&jobs], read).await?.into_iter().flatten().collect();
    let requested = found.keys().copied().collect::<Vec<_>>();
    let mut deletion = Deletion::default();
    let unneeded = deletion.unneeded(tx, &requested).await?;
    delete_rows(&unneeded, &mut deletion).await?;
    let details: Vec<String> = deletion.deleted.iter().filter_map(|job| found.remove(job)).collect();
    changes::add_to_queue(tx, "deleted", &details).await?;
    Ok(Deleted {
        deleted: details.len(),
        gone: jobs.len() - requested.len(),
        kept: found.len(),
        obstacles: deletion.obstacles,
    })
}
