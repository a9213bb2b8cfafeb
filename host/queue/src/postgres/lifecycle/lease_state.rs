//! Looks up the state of leases.

use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{HeldJob, JobType, Lease, LeaseState, Outcome};

const HELD: &str = r#"
SELECT id, type, attempts, max_attempts, timeout_ms, scheduled_at, started_at, has_steps, group_key, tags::text,
  (SELECT coalesce(sum(greatest(octet_length(message), $4)), 0)::bigint FROM "jobs__logs" WHERE seq = $1 AND lease = $2),
  traceparent
FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#;

const ENDED: &str = r#"SELECT outcome FROM "jobs__attempts" WHERE seq = $1 AND lease = $2"#;

pub(crate) async fn states(db: &Session, leases: &[Lease]) -> Result<Vec<LeaseState>> {
    let mut states = Vec::with_capacity(leases.len());
    for lease in leases {
        states.push(state(db, lease).await?);
    }
    Ok(states)
}

async fn state(db: &Session, lease: &Lease) -> Result<LeaseState> {
    if let Some(job) = held(db, lease).await? {
        return Ok(LeaseState::Held(Box::new(job)));
    }
    let ended = [lease.job.seq(), lease.token];
    let outcome = db.first(ENDED, &[&ended[0], &ended[1]], |found| row::word(found, 0, Outcome::parse)).await?;
    Ok(outcome.map_or(LeaseState::Unknown, LeaseState::Ended))
}

async fn held(db: &Session, lease: &Lease) -> Result<Option<HeldJob>> {
    let (seq, token, worker) = row::fence(lease);
    let min_line = i32::try_from(HeldJob::MIN_LINE).unwrap_or(i32::MAX);
    let read = |found: &tokio_postgres::Row| {
        // A type that no worker can have claimed: another process has changed it.
        let Ok(job_type) = JobType::parse(&row::text(found, 1)?) else { return Ok(None) };
        Ok(Some(HeldJob {
            id: row::id(found, 0)?,
            job_type,
            attempt: row::u32(found, 2)?.saturating_add(1),
            max_attempts: row::optional_u32(found, 3)?,
            timeout: row::optional_duration(found, 4)?,
            scheduled_at: row::instant(found, 5)?,
            started_at: row::optional_instant(found, 6)?.unwrap_or(db.now()),
            has_steps: found.try_get(7)?,
            group: row::optional_text(found, 8)?,
            tags: row::tags(found, 9)?,
            logged: row::u64(found, 10)?,
            trace_parent: row::trace_parent(found, 11)?,
        }))
    };
    Ok(db.first(HELD, &[&seq, &token, &worker, &min_line], read).await?.flatten())
}
