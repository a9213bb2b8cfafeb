//! Looks up the state of leases.

use super::{resumed, rules_column};
use crate::ops::query::job_row::{tags, trace_parent};
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{HeldJob, JobType, Lease, LeaseState, Resumed, Timestamp};

/// Reads a job if the lease (`$1` to `$3`) on it is still held. `logged` is the size of the attempt's log in bytes,
/// with each line counted as at least `$4`.
const HELD: Sql = sql!(
    r#"
    SELECT id, type, attempts, max_attempts, timeout_ms, scheduled_at, started_at, has_steps, group_key, tags, traceparent,
        rules,
        (SELECT coalesce(sum(greatest(octet_length(message), $4)), 0) FROM "jobs__logs" WHERE seq = $1 AND lease = $2) AS logged
    FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#
);

const ENDED: Sql = sql!(r#"SELECT outcome FROM "jobs__attempts" WHERE seq = $1 AND lease = $2"#);

pub(crate) async fn states(tx: &dyn Tx, leases: &[Lease]) -> Result<Vec<LeaseState>> {
    let mut states = Vec::with_capacity(leases.len());
    for Lease { job, token, worker } in leases {
        let held = tx.first(HELD, &[job, token, worker, &HeldJob::MIN_LINE], |row| read(row, tx.now())).await?;
        if let Some(mut held) = held.flatten() {
            if held.has_steps {
                held.resumed = resumed::of_job(tx, *job).await?;
            }
            states.push(LeaseState::Held(Box::new(held)));
            continue;
        }
        let outcome = tx.first(ENDED, &[job, token], |row| row.get("outcome")).await?;
        states.push(outcome.map_or(LeaseState::Unknown, LeaseState::Ended));
    }
    Ok(states)
}

/// Returns `None` if another program has changed the job's type to an invalid name.
fn read(row: &dyn Row, now: Timestamp) -> Result<Option<HeldJob>> {
    let Ok(job_type) = JobType::parse(&row.get::<String>("type")?) else { return Ok(None) };
    Ok(Some(HeldJob {
        id: row.get("id")?,
        job_type,
        attempt: row.get::<u32>("attempts")?.saturating_add(1),
        max_attempts: row.get("max_attempts")?,
        timeout: row.get("timeout_ms")?,
        scheduled_at: row.get("scheduled_at")?,
        started_at: row.get::<Option<_>>("started_at")?.unwrap_or(now),
        rules: rules_column::read(row)?,
        has_steps: row.get("has_steps")?,
        resumed: Resumed::default(),
        group: row.get("group_key")?,
        tags: tags(row)?,
        trace_parent: trace_parent(row)?,
        logged: row.get("logged")?,
    }))
}
