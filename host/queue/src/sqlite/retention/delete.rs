//! Deletes jobs by request, with their attempts and logs.

use rusqlite::{Result, Row};

use super::foreign_keys::Referrers;
use super::prune;
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::sqlite::lifecycle::changes;
use crate::{Deleted, JobRef, Status};

const FIND: &str = r#"SELECT status, type, id FROM "jobs" WHERE seq = ?1"#;

pub(crate) fn delete_many(db: &Session<'_>, jobs: &[JobRef], from: &[Status]) -> Result<Deleted> {
    let referrers = Referrers::find(db)?;
    let mut deleted = Deleted::default();
    for job in jobs {
        let read = |row: &Row<'_>| Ok((row::status(row, 0)?, row::text(row, 1)?, row::id(row, 2)?));
        let found = db.first(FIND, [job.seq()], read)?;
        let may_go = |status| status != Status::Running && from.contains(&status);
        let Some((status, job_type, id)) = found.filter(|(status, ..)| may_go(*status)) else {
            deleted.gone += 1;
            continue;
        };
        match prune::delete(db, &referrers, *job)? {
            None => {
                changes::add_without_job(db, "deleted", format!("{status} job {id} of type {job_type}"))?;
                deleted.deleted += 1;
            }
            Some(obstacle) => {
                deleted.kept += 1;
                deleted.obstacles.insert(obstacle);
            }
        }
    }
    Ok(deleted)
}
