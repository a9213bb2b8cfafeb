//! Keeps the deletion of jobs within the room that SQLite's log has, because deleted data is overwritten through it.

use crate::JobRef;
use crate::sql::{Result, Row, Sql, Tx, sql};

/// What deleting a job or a line of its log writes besides its text, in bytes.
const JOB_OVERHEAD: u64 = 4096;
const LINE_OVERHEAD: u64 = 64;

/// The bytes of a job's log that one transaction deletes. Short lines share pages, and those pages are written even if
/// nothing is overwritten. So a longer log is deleted in slices, before its job.
const LOG_SLICE: u64 = 1 << 20;

const SIZE: Sql = sql!(
    r#"{sqlite:
    SELECT octet_length(payload) + coalesce(octet_length(result), 0) + coalesce(octet_length(error), 0)
        + (SELECT coalesce(sum(octet_length(error)), 0) FROM "jobs__attempts" WHERE seq = $1)
        + (SELECT coalesce(sum(octet_length(value)), 0) FROM "jobs__steps" WHERE seq = $1)
        + (SELECT coalesce(sum(octet_length(value)), 0) FROM "jobs__signals" WHERE seq = $1) AS size
    FROM "jobs" WHERE seq = $1}"#
);

const FIRST_LINES: Sql = sql!(
    r#"{sqlite: SELECT line, octet_length(message) AS size FROM "jobs__logs" WHERE seq = $1 ORDER BY line LIMIT $2}"#
);

const DELETE_LINES: Sql = sql!(r#"{sqlite: DELETE FROM "jobs__logs" WHERE seq = $1 AND line <= $2}"#);

/// Returns whether this transaction may delete `job`. If not, the caller asks again in another one.
///
/// Call this only for a job that will be deleted, because it may delete part of the job's log.
pub(crate) async fn make_for(tx: &dyn Tx, job: JobRef) -> Result<bool> {
    let read = |row: &dyn Row| Ok((row.get::<i64>("line")?, row.get::<u64>("size")?));
    let mut log = 0;
    for (line, size) in tx.all(FIRST_LINES, &[&job, &(LOG_SLICE / LINE_OVERHEAD)], read).await? {
        log += size + LINE_OVERHEAD;
        if log >= LOG_SLICE {
            if tx.reserve_for_deletion(log)? {
                tx.execute(DELETE_LINES, &[&job, &line]).await?;
            }
            return Ok(false);
        }
    }
    let size = tx.first(SIZE, &[&job], |row| row.get::<u64>("size")).await?.unwrap_or(0);
    tx.reserve_for_deletion(size + log + JOB_OVERHEAD)
}
