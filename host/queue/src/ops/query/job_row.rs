//! Reads rows of the jobs table.

use crate::policy::expiry::Timing;
use crate::sql::{Result, Row};
use crate::{Job, Tags, TraceParent};

/// The expression for [`Job::stopped_at_wait`], over a row that is named `job`.
macro_rules! stopped_at_wait {
    () => {
        r#"(job.has_steps AND job.status = 'pending' AND EXISTS (
               SELECT 1 FROM "jobs__steps" AS step
               WHERE step.seq = job.seq AND step.lease = job.lease AND step.waits_for IS NOT NULL AND step.finished_at IS NULL))"#
    };
}
pub(super) use stopped_at_wait;

/// The expression for [`Job::forgiven`], over a row that is named `job`.
macro_rules! forgiven {
    () => {
        r#"coalesce(CASE WHEN job.has_steps THEN (
               SELECT step.attempt - 1 FROM "jobs__steps" AS step {sqlite: INDEXED BY "jobs__turns"}
               WHERE step.seq = job.seq AND step.turn IS NOT NULL ORDER BY step.turn DESC LIMIT 1) END, 0)"#
    };
}
pub(crate) use forgiven;

/// The expression for [`Job::stuck_since`], over a row that is named `job`.
macro_rules! stuck_since {
    () => {
        r#"CASE WHEN job.has_steps AND job.status = 'failed' THEN (
               SELECT since FROM "jobs__stuck" WHERE seq = job.seq AND lease = job.lease) END"#
    };
}
pub(super) use stuck_since;

/// Selects the columns that [`read`] needs. `whole` reads them in full. `summary` leaves out the payload and the
/// result, and shortens the error. `preview` is a summary with the first 300 characters of the payload.
macro_rules! select_job {
    (whole) => {
        select_job!("payload, result, error")
    };
    (summary) => {
        select_job!(summary, "''")
    };
    (preview) => {
        select_job!(summary, "substr({sqlite: payload} {postgres: payload::text}, 1, 300)")
    };
    (summary, $payload:literal) => {
        // A summary shows at most 300 characters of the error. This reads twice as many, because on PostgreSQL an
        // escaped character takes up two.
        select_job!(concat!($payload, " AS payload, NULL AS result, substr(error, 1, 600) AS error"))
    };
    ($large:expr) => {
        concat!(
            "SELECT seq, id, type, status, priority, attempts, max_attempts, timeout_ms, scheduled_at, started_at, \
             completed_at, created_at, coalesce(unique_key, next_key) AS unique_key, lease, lease_until, worker, \
             progress_percent, progress_message, group_key, tags, start_by, unique_until, traceparent, crashes, \
             blocked, cancelled_by, enqueued_by, ",
            super::job_row::stopped_at_wait!(),
            " AS stopped_at_wait, ",
            super::job_row::forgiven!(),
            " AS forgiven, ",
            super::job_row::stuck_since!(),
            " AS stuck_since, ",
            $large,
            r#" FROM "jobs" AS job "#
        )
    };
}
pub(super) use select_job;

pub(super) fn read(row: &dyn Row) -> Result<Job> {
    let percent =
        row.get::<Option<u32>>("progress_percent")?.map(|percent| u8::try_from(percent.min(100)).unwrap_or(100));
    let message = row.any_text("progress_message")?.unwrap_or_default();
    Ok(Job {
        reference: row.get("seq")?,
        id: row.get("id")?,
        job_type: row.get("type")?,
        payload: row.get("payload")?,
        status: row.get("status")?,
        blocked: row.get("blocked")?,
        stopped_at_wait: row.get("stopped_at_wait")?,
        cancelled_by: row.get("cancelled_by")?,
        priority: row.get("priority")?,
        attempts: row.get("attempts")?,
        forgiven: row.get("forgiven")?,
        stuck_since: row.get("stuck_since")?,
        crashes: row.get("crashes")?,
        max_attempts: row.get("max_attempts")?,
        timeout: row.get("timeout_ms")?,
        scheduled_at: row.get("scheduled_at")?,
        started_at: row.get("started_at")?,
        completed_at: row.get("completed_at")?,
        result: row.any_text("result")?,
        error: row.any_text("error")?,
        created_at: row.get("created_at")?,
        key: row.get("unique_key")?,
        group: row.get("group_key")?,
        unique_until: row.get("unique_until")?,
        tags: tags(row)?,
        start_by: row.get("start_by")?,
        trace_parent: trace_parent(row)?,
        enqueued_by: row.get("enqueued_by")?,
        lease: row.get("lease")?,
        lease_until: row.get("lease_until")?,
        worker: row.get("worker")?,
        progress: percent.map(|percent| (percent, message)),
    })
}

pub(crate) fn timing(row: &dyn Row) -> Result<Timing> {
    Ok(Timing {
        created_at: row.get("created_at")?,
        scheduled_at: row.get("scheduled_at")?,
        start_by: row.get("start_by")?,
    })
}

pub(crate) fn tags(row: &dyn Row) -> Result<Tags> {
    Ok(row.get::<Option<Tags>>("tags")?.unwrap_or_default())
}

/// Reads `traceparent`. An invalid value, which another program may have written, is treated as absent.
pub(crate) fn trace_parent(row: &dyn Row) -> Result<Option<TraceParent>> {
    Ok(row.get::<Option<String>>("traceparent")?.and_then(|text| TraceParent::parse(&text).ok()))
}
