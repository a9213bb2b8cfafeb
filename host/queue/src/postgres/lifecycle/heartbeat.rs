//! What a heartbeat writes about running attempts: longer leases, log lines and progress.

use std::collections::HashMap;
use std::time::Duration;

use super::logs;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::{Lease, Progress, StaleLease, Status};

/// Renews leases even after they expired, as long as no daemon has rescued the jobs.
const RENEW: &str = r#"
UPDATE "jobs" AS job SET lease_until = $4
FROM unnest($1::bigint[], $2::bigint[], $3::text[]) AS held (seq, lease, worker)
WHERE job.seq = held.seq AND job.lease = held.lease AND job.worker = held.worker AND job.status = 'running'"#;

const STATUS: &str = r#"
SELECT job.seq, job.lease, job.worker, job.status
FROM unnest($1::bigint[], $2::bigint[], $3::text[]) AS held (seq, lease, worker)
JOIN "jobs" AS job ON job.seq = held.seq AND job.lease = held.lease AND job.worker = held.worker"#;

const ATTEMPTS: &str = r#"
SELECT attempts, status FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 FOR NO KEY UPDATE"#;

const PROGRESS: &str = r#"
UPDATE "jobs" SET progress_percent = $4, progress_message = $5
WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#;

/// The fences of leases, as three arrays. In the order of the jobs, in which all daemons lock rows.
fn fences(leases: &[Lease]) -> (Vec<i64>, Vec<i64>, Vec<&str>) {
    let mut fences: Vec<_> = leases.iter().map(row::fence).collect();
    fences.sort_unstable();
    let (seqs, rest): (Vec<_>, Vec<_>) = fences.into_iter().map(|(seq, token, worker)| (seq, (token, worker))).unzip();
    let (tokens, workers) = rest.into_iter().unzip();
    (seqs, tokens, workers)
}

pub(crate) async fn renew(db: &Session, leases: &[Lease], hold: Duration) -> Result<Vec<StaleLease>> {
    let (seqs, tokens, workers) = fences(leases);
    if db.execute(RENEW, &[&seqs, &tokens, &workers, &db.now().after(hold)]).await? == leases.len() {
        return Ok(Vec::new());
    }
    stale(db, leases).await
}

/// Extends one lease. Returns whether it is still valid.
pub(crate) async fn renew_one(db: &Session, lease: &Lease, hold: Duration) -> Result<bool> {
    let (seq, token, worker) = row::fence(lease);
    let until = db.now().after(hold);
    Ok(db.execute(RENEW, &[&[seq].as_slice(), &[token].as_slice(), &[worker].as_slice(), &until]).await? > 0)
}

/// The leases that are no longer valid.
pub(crate) async fn stale(db: &Session, leases: &[Lease]) -> Result<Vec<StaleLease>> {
    let (seqs, tokens, workers) = fences(leases);
    let found = db
        .all(STATUS, &[&seqs, &tokens, &workers], |found| {
            Ok((
                (found.try_get::<_, i64>(0)?, found.try_get::<_, i64>(1)?, row::text(found, 2)?),
                row::status(found, 3)?,
            ))
        })
        .await?;
    let found: HashMap<_, _> = found.into_iter().collect();
    let status = |lease: &Lease| {
        let (seq, token, worker) = row::fence(lease);
        found.get(&(seq, token, worker.to_owned())).copied()
    };
    let stale = leases.iter().filter(|lease| status(lease) != Some(Status::Running));
    Ok(stale
        .map(|lease| StaleLease { lease: lease.clone(), cancelled: status(lease) == Some(Status::Cancelled) })
        .collect())
}

/// Skips entries whose lease is stale. The log of a cancelled job goes on until its guest has ended.
pub(crate) async fn save_progress(db: &Session, entries: &[Progress]) -> Result<()> {
    for entry in entries {
        let lease = &entry.lease;
        let (seq, token, worker) = row::fence(lease);
        let read = |found: &tokio_postgres::Row| Ok((row::u32(found, 0)?, row::status(found, 1)?));
        let found = db.first(ATTEMPTS, &[&seq, &token, &worker], read).await?;
        let Some((attempts, Status::Running | Status::Cancelled)) = found else { continue };
        logs::append(db, lease, attempts.saturating_add(1), &entry.lines).await?;
        if let Some((percent, message)) = &entry.progress {
            db.execute(PROGRESS, &[&seq, &token, &worker, &i64::from(*percent), &AnyText(message)]).await?;
        }
    }
    Ok(())
}
