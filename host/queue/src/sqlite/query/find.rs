//! One job, by its id or by the key it holds.

use rusqlite::{Result, params};

use crate::sqlite::db::row;
use crate::sqlite::db::row::job_columns;
use crate::sqlite::db::session::Session;
use crate::sqlite::lifecycle::holders;
use crate::{Id, Job, JobType, Lease, Resolved};

const BY_ID: &str = concat!("SELECT ", job_columns!(), r#" FROM "jobs" WHERE id = ?1"#);

/// Ids that begin with a text: a range of their index.
const BY_PREFIX: &str = r#"SELECT id FROM "jobs" WHERE id >= ?1 AND id < ?1 || char(0x10ffff) ORDER BY id LIMIT ?2"#;

const HAS_ID: &str = r#"SELECT 1 FROM "jobs" WHERE id = ?1"#;

const HOLDS: &str = r#"
SELECT 1 FROM "jobs"
WHERE seq = ?1 AND lease = ?2 AND worker = ?3 AND status = 'running' AND id = ?4 AND ifnull(unique_until, 0) <= ?5"#;

pub(crate) fn find(db: &Session<'_>, id: &Id) -> Result<Option<Job>> {
    db.first(BY_ID, [id.as_str()], row::job)
}

/// The job whose id this is, or begins with it.
pub(crate) fn resolve(db: &Session<'_>, id: &Id) -> Result<Resolved> {
    if db.first(HAS_ID, [id.as_str()], |_| Ok(()))?.is_some() {
        return Ok(Resolved::Job(id.clone()));
    }
    if id.as_str().chars().count() < Resolved::MIN_PREFIX {
        return Ok(Resolved::NotFound);
    }
    let candidates = db.all(BY_PREFIX, params![id.as_str(), Resolved::LISTED as i64], |row| row::id(row, 0))?;
    Ok(Resolved::of_candidates(candidates))
}

/// The job of this type that holds `key`, unless it is the one with lease `except` and its key is free once it completes.
pub(crate) fn holder(db: &Session<'_>, job_type: &JobType, key: &str, except: Option<Lease>) -> Result<Option<Id>> {
    let Some(id) = holders::unfinished(db, job_type, key)? else { return holders::completed(db, job_type, key) };
    let Some(lease) = except else { return Ok(Some(id)) };
    let (seq, token, worker) = row::fence(&lease);
    let excepted = db.first(HOLDS, (seq, token, worker, id.as_str(), db.now().as_millis()), |_| Ok(()))?;
    Ok(excepted.is_none().then_some(id))
}
