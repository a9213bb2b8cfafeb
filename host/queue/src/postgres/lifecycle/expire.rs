//! Expiry: pending → cancelled, for jobs whose first attempt had to start by now.
//!
//! A job has a limit of its own (`start_by`, with an index), or its type has one, which counts from the time it was due.

use std::collections::BTreeMap;
use std::time::Duration;

use super::dependencies;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{AttemptWrite, Expired, JobRef, JobType, Lease, Timestamp};

/// Claims that run at the same time keep their jobs.
macro_rules! expire {
    ($which:literal) => {
        concat!(
            r#"UPDATE "jobs" SET status = 'cancelled', completed_at = $1, error = $2 WHERE seq = ANY (ARRAY("#,
            r#"SELECT seq FROM "jobs" WHERE status = 'pending' AND started_at IS NULL AND "#,
            $which,
            " LIMIT $3 FOR UPDATE SKIP LOCKED)) RETURNING seq, id, type"
        )
    };
}

const BY_OWN_LIMIT: &str = expire!("start_by IS NOT NULL AND start_by < $1 ORDER BY start_by");

const BY_TYPE: &str = expire!(
    "status IN ('pending', 'failed') AND group_key IS NULL AND type = $4 AND scheduled_at < $5 AND start_by IS NULL"
);

const BY_TYPE_IN_GROUPS: &str = expire!(
    "status IN ('pending', 'failed') AND group_key IS NOT NULL AND type = $4 AND scheduled_at < $5 AND start_by IS NULL"
);

const EXPIRE_CLAIMED: &str = r#"
UPDATE "jobs"
SET status = 'cancelled', completed_at = $4, error = $5, lease_until = NULL, worker = NULL, started_at = NULL
WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#;

/// Cancels at most `limit` jobs. `start_within`: how long after it is due a job of these types may start.
pub(crate) async fn expire(
    db: &Session,
    start_within: &BTreeMap<JobType, Duration>,
    limit: usize,
) -> Result<Vec<Expired>> {
    let read = |found: &tokio_postgres::Row| {
        Ok((row::reference(found, 0)?, Expired { id: row::id(found, 1)?, job_type: row::text(found, 2)? }))
    };
    let now = db.now();
    let capacity = |found: &Vec<(JobRef, Expired)>| row::number(limit.saturating_sub(found.len()));
    let mut expired = db.all(BY_OWN_LIMIT, &[&now, &Expired::ERROR, &row::number(limit)], read).await?;
    for (job_type, within) in start_within {
        let (name, due_before): (_, Timestamp) = (job_type.as_str(), now.before(*within));
        for sql in [BY_TYPE, BY_TYPE_IN_GROUPS] {
            let params: crate::postgres::db::connection::Params<'_> =
                &[&now, &Expired::ERROR, &capacity(&expired), &name, &due_before];
            expired.extend(db.all(sql, params, read).await?);
        }
    }
    for (job, _) in &expired {
        dependencies::parent_changed(db, *job).await?;
    }
    Ok(expired.into_iter().map(|(_, expired)| expired).collect())
}

/// running → cancelled, for a guest that has not started.
pub(crate) async fn expire_claimed(db: &Session, lease: &Lease) -> Result<AttemptWrite> {
    let (seq, token, worker) = row::fence(lease);
    let changed = db.execute(EXPIRE_CLAIMED, &[&seq, &token, &worker, &db.now(), &Expired::ERROR]).await?;
    if changed == 0 {
        return Ok(AttemptWrite::LeaseLost);
    }
    dependencies::parent_changed(db, lease.job).await?;
    Ok(AttemptWrite::Done)
}
