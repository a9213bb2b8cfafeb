//! Inserts the rows of new jobs.

use std::collections::HashMap;

use crate::sql::{Error, OnRow, Result, Row, Sql, Tx, column, sql};
use crate::{Id, JobRef, NewJob};

macro_rules! insert {
    () => {
        r#"
        INSERT INTO "jobs" (id, type, payload, priority, max_attempts, timeout_ms, scheduled_at, unique_key, group_key,
            tags, start_by, unique_until, traceparent, exclusive_schedule, enqueued_by, created_at
            {sqlite: , deferred})
        {sqlite: VALUES {rows: ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $now, $7 > $now)}}
        {postgres: SELECT *, $now FROM unnest($1::text[], $2::text[], $3::json[], $4::bigint[], $5::bigint[],
            $6::bigint[], $7::timestamptz[], $8::text[], $9::text[], $10::jsonb[], $11::timestamptz[],
            $12::timestamptz[], $13::text[], $14::text[], $15::text[])}"#
    };
}

const INSERT: Sql = sql!(insert!());

const INSERT_UNLESS_HELD: Sql = sql!(
    insert!(),
    "
    ON CONFLICT (type, unique_key) WHERE unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed') DO NOTHING
    RETURNING id, seq"
);

/// Inserts jobs in order. Fails if a key is held.
pub(super) async fn all(tx: &dyn Tx, jobs: &[&NewJob]) -> Result<()> {
    if jobs.is_empty() || run(tx, INSERT, jobs, None).await? == jobs.len() {
        Ok(())
    } else {
        Err(Error::skipped_by_trigger())
    }
}

/// Inserts jobs in order, except those whose unique key an unfinished job holds. Returns the inserted rows by id.
pub(super) async fn unless_held(tx: &dyn Tx, jobs: &[&NewJob]) -> Result<HashMap<Id, JobRef>> {
    let mut inserted = HashMap::new();
    let mut on_row = |row: &dyn Row| {
        inserted.insert(row.get("id")?, row.get("seq")?);
        Ok(())
    };
    run(tx, INSERT_UNLESS_HELD, jobs, Some(&mut on_row)).await?;
    Ok(inserted)
}

async fn run(tx: &dyn Tx, sql: Sql, jobs: &[&NewJob], on_row: Option<OnRow<'_>>) -> Result<usize> {
    let now = tx.now();
    tx.run(
        sql,
        &[
            &column(jobs, |job| &job.id),
            &column(jobs, |job| &job.job_type),
            &column(jobs, |job| &job.payload),
            &column(jobs, |job| job.priority),
            &column(jobs, |job| job.max_attempts),
            &column(jobs, |job| job.timeout_millis()),
            &column(jobs, |job| job.due.instant(now)),
            &column(jobs, |job| &job.key),
            &column(jobs, |job| &job.group),
            &column(jobs, |job| job.tags.to_json()),
            &column(jobs, |job| job.start_by(job.due.instant(now), now)),
            &column(jobs, |job| job.unique_until(now)),
            &column(jobs, |job| &job.trace_parent),
            &column(jobs, |job| &job.exclusive_schedule),
            &column(jobs, |job| &job.enqueued_by),
        ],
        on_row.map(|on_row| on_row as OnRow<'_>),
    )
    .await
}
