//! Rows of the jobs table, whole and without what may be large.

use tokio_postgres::Row;

use crate::postgres::db::error::Result;
use crate::postgres::db::row::{
    id, instant, optional_duration, optional_instant, optional_text, optional_u32, reference, status, tags, text,
    trace_parent, u32,
};
use crate::{Crashes, Job, JobSummary, Priority};

/// The columns that [`job`] reads.
macro_rules! job_columns {
    () => {
        "seq, id, type, payload::text, status, priority, attempts, max_attempts, timeout_ms, scheduled_at, started_at, \
         completed_at, result, error, created_at, unique_key, lease, lease_until, worker, \
         progress_percent, progress_message, group_key, tags::text, start_by, unique_until, traceparent, crashes"
    };
}
pub(crate) use job_columns;

pub(crate) fn job(row: &Row) -> Result<Job> {
    Ok(Job {
        reference: reference(row, 0)?,
        id: id(row, 1)?,
        job_type: row.try_get(2)?,
        payload: row.try_get(3)?,
        status: status(row, 4)?,
        priority: priority(row, 5)?,
        attempts: u32(row, 6)?,
        max_attempts: optional_u32(row, 7)?,
        timeout: optional_duration(row, 8)?,
        scheduled_at: instant(row, 9)?,
        started_at: optional_instant(row, 10)?,
        completed_at: optional_instant(row, 11)?,
        result: optional_text(row, 12)?,
        error: optional_text(row, 13)?,
        created_at: instant(row, 14)?,
        key: row.try_get(15)?,
        lease: row.try_get(16)?,
        lease_until: optional_instant(row, 17)?,
        worker: row.try_get(18)?,
        progress: progress(row, 19)?,
        group: row.try_get(21)?,
        tags: tags(row, 22)?,
        start_by: optional_instant(row, 23)?,
        unique_until: optional_instant(row, 24)?,
        trace_parent: trace_parent(row, 25)?,
        crashes: Crashes(u32(row, 26)?),
    })
}

/// The columns that [`summary`] reads: nothing large.
macro_rules! summary_columns {
    () => {
        "seq, id, type, status, priority, attempts, max_attempts, scheduled_at, started_at, completed_at, \
         left(error, 300), lease, lease_until, worker, progress_percent, progress_message, timeout_ms, created_at, \
         unique_key, group_key, unique_until, tags::text, start_by, traceparent"
    };
}
pub(crate) use summary_columns;

pub(crate) fn summary(row: &Row) -> Result<JobSummary> {
    Ok(JobSummary {
        reference: reference(row, 0)?,
        id: id(row, 1)?,
        job_type: row.try_get(2)?,
        status: status(row, 3)?,
        priority: priority(row, 4)?,
        attempts: u32(row, 5)?,
        max_attempts: optional_u32(row, 6)?,
        scheduled_at: instant(row, 7)?,
        started_at: optional_instant(row, 8)?,
        completed_at: optional_instant(row, 9)?,
        error: optional_text(row, 10)?,
        lease: row.try_get(11)?,
        lease_until: optional_instant(row, 12)?,
        worker: row.try_get(13)?,
        progress: progress(row, 14)?,
        timeout: optional_duration(row, 16)?,
        created_at: instant(row, 17)?,
        key: row.try_get(18)?,
        group: row.try_get(19)?,
        unique_until: optional_instant(row, 20)?,
        tags: tags(row, 21)?,
        start_by: optional_instant(row, 22)?,
        trace_parent: trace_parent(row, 23)?,
    })
}

/// The column has a constraint.
fn priority(row: &Row, column: usize) -> Result<Priority> {
    Ok(Priority::try_from(row.try_get::<_, i64>(column)?).unwrap_or_default())
}

fn progress(row: &Row, column: usize) -> Result<Option<(u8, String)>> {
    let Some(percent) = optional_u32(row, column)? else { return Ok(None) };
    let percent = u8::try_from(percent.min(100)).unwrap_or(100);
    Ok(Some((percent, text(row, column + 1)?)))
}
