//! Reads the due jobs of a type that have no group, in claim order and no further than the claim needs them.
//!
//! The index is ordered by type, priority and due time, so the scan seeks from one priority to the next and leaves each
//! at its first future job (I8). Future jobs are normally [deferred](crate::ops::dispatch::deferred) and not in this
//! index, but an application's `INSERT` doesn't defer them.

use rusqlite::{Result, Row, params};

use crate::ops::dispatch::backend::{ClaimPosition, Scan};
use crate::ops::dispatch::deferred::MAX_MOVED;
use crate::ops::set_aside::not_set_aside;
use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;
use crate::{Priority, Timestamp, Want};

/// Finds the next job in claim order among the jobs of type `?1` that have no group and a priority below `?2`. The job
/// may not be due yet.
const NEXT_PRIORITY: Sql = sql!(
    r#"
SELECT priority, scheduled_at, seq FROM "jobs" AS job INDEXED BY "jobs__claim"
WHERE status IN ('pending', 'failed') AND deferred = 0 AND blocked = 0 AND group_key IS NULL AND type = ?1 AND priority < ?2"#,
    not_set_aside!(sqlite),
    r#"ORDER BY priority DESC, scheduled_at, seq LIMIT 1"#
);

/// Finds the first `?3` jobs in claim order that have type `?1`, priority `?2` and no group. A repeated read needs no
/// offset, because the jobs of the previous read have been leased and so have left the index.
const OF_PRIORITY: Sql = sql!(
    r#"
SELECT priority, scheduled_at, seq FROM "jobs" AS job INDEXED BY "jobs__claim"
WHERE status IN ('pending', 'failed') AND deferred = 0 AND blocked = 0 AND group_key IS NULL AND type = ?1 AND priority = ?2"#,
    not_set_aside!(sqlite),
    r#"ORDER BY scheduled_at, seq LIMIT ?3"#
);

/// How far a scan has come.
pub(super) struct ScanState {
    /// The priority being read. All higher priorities have no due job left.
    priority: i64,
    /// Whether `priority` may have more due jobs.
    has_more: bool,
    /// The `LIMIT` of the latest read. It starts at 1 and doubles with each read. Jobs of other types may take most of
    /// the claim's slots, so a large first read would often be wasted.
    batch_size: usize,
}

impl Default for ScanState {
    fn default() -> Self {
        Self { priority: i64::from(Priority::MAX) + 1, has_more: false, batch_size: 1 }
    }
}

/// Reads until the scan has a due job or is complete. The jobs of earlier reads must have been leased.
pub(super) fn fill(db: &Session<'_>, want: &Want, scan: &mut Scan<ScanState>, free_slots: usize) -> Result<()> {
    let job_type = want.job_type.as_str();
    while scan.due.is_empty() && !scan.is_complete {
        let state = &mut scan.state;
        let found = if state.has_more {
            state.batch_size = (state.batch_size * 2).min(want.limit(free_slots)).max(1);
            let limit = i64::try_from(state.batch_size).unwrap_or(i64::MAX);
            db.all(OF_PRIORITY, params![job_type, state.priority, limit], read_position)?
        } else {
            state.batch_size = 1;
            db.all(NEXT_PRIORITY, params![job_type, state.priority], read_position)?
        };
        scan.is_complete = found.is_empty() && !state.has_more;
        state.has_more = found.len() == state.batch_size;

        for position in found {
            scan.state.priority = position.priority();
            if position.scheduled_at > db.now() {
                scan.note_future_job(position.scheduled_at);
                if scan.to_defer.len() < MAX_MOVED {
                    scan.to_defer.push(position.job());
                }
                scan.state.has_more = false;
                break;
            }
            scan.due.push_back(position);
        }
    }
    Ok(())
}

fn read_position(row: &Row<'_>) -> Result<ClaimPosition> {
    let priority: i64 = row.get(0)?;
    let scheduled_at = Timestamp::from_millis(row.get(1)?);
    Ok(ClaimPosition { inverse_priority: -priority, scheduled_at, seq: row.get(2)? })
}
