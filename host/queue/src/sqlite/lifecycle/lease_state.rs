//! Looks up the state of leases.

use rusqlite::Result;

use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{HeldJob, JobType, Lease, LeaseState, Outcome};

const HELD: &str = r#"
SELECT id, type, attempts, max_attempts, timeout_ms, scheduled_at, started_at, has_steps, group_key, tags, traceparent FROM "jobs"
WHERE seq = ?1 AND lease = ?2 AND worker = ?3 AND status = 'running'"#;

const LOGGED: &str = r#"
SELECT ifnull(sum(max(octet_length(message), ?3)), 0) FROM "jobs__logs" WHERE seq = ?1 AND lease = ?2"#;

const ENDED: &str = r#"SELECT outcome FROM "jobs__attempts" WHERE seq = ?1 AND lease = ?2"#;

pub(crate) fn states(db: &Session<'_>, leases: &[Lease]) -> Result<Vec<LeaseState>> {
    leases.iter().map(|lease| state(db, lease)).collect()
}

fn state(db: &Session<'_>, lease: &Lease) -> Result<LeaseState> {
    if let Some(job) = held(db, lease)? {
        return Ok(LeaseState::Held(Box::new(job)));
    }
    let outcome = db.first(ENDED, (lease.job.seq(), lease.token), |row| row::word(row, 0, Outcome::parse))?;
    Ok(outcome.map_or(LeaseState::Unknown, LeaseState::Ended))
}

fn held(db: &Session<'_>, lease: &Lease) -> Result<Option<HeldJob>> {
    let found = db.first(HELD, row::fence(lease), |row| {
        // A type that no worker can have claimed: another process has changed it.
        let Ok(job_type) = JobType::parse(&row::text(row, 1)?) else { return Ok(None) };
        Ok(Some(HeldJob {
            id: row::id(row, 0)?,
            job_type,
            attempt: row::u32(row, 2)?.saturating_add(1),
            max_attempts: row::optional_u32(row, 3)?,
            timeout: row::optional_duration(row, 4)?,
            scheduled_at: row::instant(row, 5)?,
            started_at: row::optional_instant(row, 6)?.unwrap_or(db.now()),
            has_steps: row.get(7)?,
            group: row::optional_text(row, 8)?,
            tags: row::tags(row, 9)?,
            trace_parent: row::trace_parent(row, 10)?,
            logged: 0,
        }))
    })?;
    let Some(mut job) = found.flatten() else { return Ok(None) };
    let min_line = i64::try_from(HeldJob::MIN_LINE).unwrap_or(i64::MAX);
    job.logged = db.first(LOGGED, (lease.job.seq(), lease.token, min_line), |row| row::u64(row, 0))?.unwrap_or(0);
    Ok(Some(job))
}
