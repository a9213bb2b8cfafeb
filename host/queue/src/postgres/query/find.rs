//! One job, by its id or by the key it holds.

use super::job_row;
use super::job_row::job_columns;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{Id, Job, JobType, Lease, Resolved};

const BY_ID: &str = concat!("SELECT ", job_columns!(), r#" FROM "jobs" WHERE id = $1"#);

/// Ids that begin with a text: a range of their index.
const BY_PREFIX: &str = r#"SELECT id FROM "jobs" WHERE id >= $1 AND id < $1 || chr(1114111) ORDER BY id LIMIT $2"#;

/// The unfinished job that holds a key or, if there is none, a completed one; and whether it is the excepted one.
const HOLDER: &str = r#"
SELECT id, is_excepted FROM (
  SELECT id, 1 AS rank, coalesce(seq = $3 AND lease = $4 AND worker = $5 AND status = 'running'
                                 AND (unique_until IS NULL OR unique_until <= $2), false) AS is_excepted
  FROM "jobs" WHERE type = $6 AND unique_key = $1 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
  UNION ALL
  SELECT id, 2, false FROM "jobs"
  WHERE type = $6 AND unique_key = $1 AND unique_until > $2 AND unique_until IS NOT NULL AND status = 'completed'
) AS holder ORDER BY rank LIMIT 1"#;

pub(crate) async fn find(db: &Session, id: &Id) -> Result<Option<Job>> {
    db.first(BY_ID, &[&id.as_str()], job_row::job).await
}

/// The job whose id this is, or begins with it.
pub(crate) async fn resolve(db: &Session, id: &Id) -> Result<Resolved> {
    let candidates =
        db.all(BY_PREFIX, &[&id.as_str(), &row::number(Resolved::LISTED)], |found| row::id(found, 0)).await?;
    if candidates.first() == Some(id) {
        return Ok(Resolved::Job(id.clone()));
    }
    if id.as_str().chars().count() < Resolved::MIN_PREFIX {
        return Ok(Resolved::NotFound);
    }
    Ok(Resolved::of_candidates(candidates))
}

/// The job of this type that holds `key`, unless it is the one with lease `except` and its key is free once it completes.
pub(crate) async fn holder(db: &Session, job_type: &JobType, key: &str, except: Option<&Lease>) -> Result<Option<Id>> {
    let fence = except.map(row::fence);
    let (seq, token, worker) = (fence.map(|fence| fence.0), fence.map(|fence| fence.1), fence.map(|fence| fence.2));
    let read = |found: &tokio_postgres::Row| Ok((row::id(found, 0)?, found.try_get::<_, bool>(1)?));
    let holder = db.first(HOLDER, &[&key, &db.now(), &seq, &token, &worker, &job_type.as_str()], read).await?;
    Ok(holder.and_then(|(id, is_excepted)| (!is_excepted).then_some(id)))
}
