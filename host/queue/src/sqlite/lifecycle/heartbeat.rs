//! What a heartbeat writes about running attempts: longer leases, log lines and progress.

use std::time::Duration;

use rusqlite::{Result, params};

use super::logs;
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Lease, Progress, StaleLease, Status};

/// Renews a lease even after it expired, as long as no daemon has rescued the job.
const RENEW: &str = r#"
UPDATE "jobs" SET lease_until = ?4 WHERE seq = ?1 AND lease = ?2 AND worker = ?3 AND status = 'running'"#;

const STATUS: &str = r#"SELECT status FROM "jobs" WHERE seq = ?1 AND lease = ?2 AND worker = ?3"#;

const ATTEMPTS: &str = r#"SELECT attempts, status FROM "jobs" WHERE seq = ?1 AND lease = ?2 AND worker = ?3"#;

const PROGRESS: &str = r#"
UPDATE "jobs" SET progress_percent = ?4, progress_message = ?5
WHERE seq = ?1 AND lease = ?2 AND worker = ?3 AND status = 'running'"#;

pub(crate) fn renew(db: &Session<'_>, leases: &[Lease], hold: Duration) -> Result<Vec<StaleLease>> {
    for lease in leases {
        renew_one(db, lease, hold)?;
    }
    stale(db, leases)
}

/// Extends one lease. Returns whether it is still valid.
pub(crate) fn renew_one(db: &Session<'_>, lease: &Lease, hold: Duration) -> Result<bool> {
    let (seq, token, worker) = row::fence(lease);
    Ok(db.execute(RENEW, params![seq, token, worker, db.now().after(hold).as_millis()])? > 0)
}

/// The leases that are no longer valid.
pub(crate) fn stale(db: &Session<'_>, leases: &[Lease]) -> Result<Vec<StaleLease>> {
    let mut stale = Vec::new();
    for lease in leases {
        let status = db.first(STATUS, row::fence(lease), |row| row::status(row, 0))?;
        if status != Some(Status::Running) {
            stale.push(StaleLease { lease: lease.clone(), cancelled: status == Some(Status::Cancelled) });
        }
    }
    Ok(stale)
}

/// Skips entries whose lease is stale. The log of a cancelled job goes on until its guest has ended.
pub(crate) fn save_progress(db: &Session<'_>, entries: &[Progress]) -> Result<()> {
    for entry in entries {
        let lease = &entry.lease;
        let (seq, token, worker) = row::fence(lease);
        let found = db.first(ATTEMPTS, (seq, token, worker), |row| Ok((row::u32(row, 0)?, row::status(row, 1)?)))?;
        let Some((attempts, Status::Running | Status::Cancelled)) = found else { continue };
        logs::append(db, lease, attempts.saturating_add(1), &entry.lines)?;
        if let Some((percent, message)) = &entry.progress {
            db.execute(PROGRESS, params![seq, token, worker, percent, message])?;
        }
    }
    Ok(())
}
