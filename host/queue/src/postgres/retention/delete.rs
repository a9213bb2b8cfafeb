//! Deletes jobs by request, with their attempts and logs.

use std::collections::BTreeMap;

use tokio_postgres::Row;

use super::prune;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::postgres::lifecycle::changes;
use crate::{Deleted, JobRef, Status};

const FIND: &str = r#"SELECT seq, status, type, id FROM "jobs" WHERE seq = ANY($1) ORDER BY seq FOR UPDATE"#;

pub(crate) async fn delete_many(db: &Session, jobs: &[JobRef], from: &[Status]) -> Result<Deleted> {
    let seqs: Vec<i64> = jobs.iter().map(|job| job.seq()).collect();
    let read = |found: &Row| {
        let (status, job_type, id) = (row::status(found, 1)?, found.try_get::<_, String>(2)?, row::id(found, 3)?);
        Ok((row::reference(found, 0)?, (status, format!("{status} job {id} of type {job_type}"))))
    };
    let mut found: BTreeMap<JobRef, (Status, String)> = db.all(FIND, &[&seqs], read).await?.into_iter().collect();
    found.retain(|_, (status, _)| *status != Status::Running && from.contains(status));
    let may_go: Vec<JobRef> = found.keys().copied().collect();
    let deletion = prune::delete(db, &may_go).await?;
    let details: Vec<String> =
        deletion.deleted.iter().filter_map(|job| found.remove(job)).map(|(_, detail)| detail).collect();
    changes::add_without_jobs(db, "deleted", &details).await?;
    Ok(Deleted {
        deleted: deletion.deleted.len(),
        gone: jobs.len() - may_go.len(),
        kept: may_go.len() - deletion.deleted.len(),
        obstacles: deletion.obstacles,
    })
}
