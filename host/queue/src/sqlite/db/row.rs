//! Reads columns as the types of the queue. Whatever another process stored is read as the nearest valid value.

use std::time::Duration;

use rusqlite::types::{FromSqlError, Type};
use rusqlite::{Result, Row};

use crate::{Crashes, Id, Job, JobRef, JobSummary, Lease, Status, Tags, Timestamp, TraceParent};

/// The columns that [`job`] reads.
macro_rules! job_columns {
    () => {
        "seq, id, type, payload, status, priority, attempts, max_attempts, timeout_ms, scheduled_at, started_at, \
         completed_at, result, error, created_at, unique_key, lease, lease_until, worker, \
         progress_percent, progress_message, group_key, tags, start_by, unique_until, traceparent, crashes"
    };
}
pub(crate) use job_columns;

pub(crate) fn job(row: &Row<'_>) -> Result<Job> {
    Ok(Job {
        reference: reference(row, 0)?,
        id: id(row, 1)?,
        job_type: text(row, 2)?,
        payload: text(row, 3)?,
        status: status(row, 4)?,
        priority: row.get(5)?,
        attempts: u32(row, 6)?,
        max_attempts: optional_u32(row, 7)?,
        timeout: optional_duration(row, 8)?,
        scheduled_at: instant(row, 9)?,
        started_at: optional_instant(row, 10)?,
        completed_at: optional_instant(row, 11)?,
        result: optional_text(row, 12)?,
        error: optional_text(row, 13)?,
        created_at: instant(row, 14)?,
        key: optional_text(row, 15)?,
        lease: row.get(16)?,
        lease_until: optional_instant(row, 17)?,
        worker: optional_text(row, 18)?,
        progress: progress(row, 19)?,
        group: optional_text(row, 21)?,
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
         substr(error, 1, 300), lease, lease_until, worker, progress_percent, progress_message, timeout_ms, created_at, \
         unique_key, group_key, unique_until, tags, start_by, traceparent"
    };
}
pub(crate) use summary_columns;

pub(crate) fn summary(row: &Row<'_>) -> Result<JobSummary> {
    Ok(JobSummary {
        reference: reference(row, 0)?,
        id: id(row, 1)?,
        job_type: text(row, 2)?,
        status: status(row, 3)?,
        priority: row.get(4)?,
        attempts: u32(row, 5)?,
        max_attempts: optional_u32(row, 6)?,
        scheduled_at: instant(row, 7)?,
        started_at: optional_instant(row, 8)?,
        completed_at: optional_instant(row, 9)?,
        error: optional_text(row, 10)?,
        lease: row.get(11)?,
        lease_until: optional_instant(row, 12)?,
        worker: optional_text(row, 13)?,
        progress: progress(row, 14)?,
        timeout: optional_duration(row, 16)?,
        created_at: instant(row, 17)?,
        key: optional_text(row, 18)?,
        group: optional_text(row, 19)?,
        unique_until: optional_instant(row, 20)?,
        tags: tags(row, 21)?,
        start_by: optional_instant(row, 22)?,
        trace_parent: trace_parent(row, 23)?,
    })
}

pub(crate) fn reference(row: &Row<'_>, column: usize) -> Result<JobRef> {
    row.get(column).map(JobRef::from_seq)
}

/// The fence of a worker's write, as its first three parameters.
pub(crate) fn fence(lease: &Lease) -> (i64, i64, &str) {
    (lease.job.seq(), lease.token, lease.worker.as_str())
}

/// Text, with U+FFFD for bytes that are not UTF-8.
pub(crate) fn text(row: &Row<'_>, column: usize) -> Result<String> {
    Ok(String::from_utf8_lossy(row.get_ref(column)?.as_bytes()?).into_owned())
}

pub(crate) fn optional_text(row: &Row<'_>, column: usize) -> Result<Option<String>> {
    let bytes = row.get_ref(column)?.as_bytes_or_null()?;
    Ok(bytes.map(|bytes| String::from_utf8_lossy(bytes).into_owned()))
}

pub(crate) fn id(row: &Row<'_>, column: usize) -> Result<Id> {
    Ok(Id::stored(&String::from_utf8_lossy(row.get_ref(column)?.as_bytes()?)))
}

pub(crate) fn status(row: &Row<'_>, column: usize) -> Result<Status> {
    word(row, column, Status::parse)
}

/// One of a fixed list of words.
pub(crate) fn word<T>(row: &Row<'_>, column: usize, parse: fn(&str) -> Option<T>) -> Result<T> {
    let word = row.get_ref(column)?.as_str()?;
    parse(word).ok_or(rusqlite::Error::FromSqlConversionFailure(
        column,
        Type::Text,
        Box::new(FromSqlError::InvalidType),
    ))
}

/// A count, clamped to 32 bits.
pub(crate) fn u32(row: &Row<'_>, column: usize) -> Result<u32> {
    row.get(column).map(clamp)
}

pub(crate) fn optional_u32(row: &Row<'_>, column: usize) -> Result<Option<u32>> {
    Ok(row.get::<_, Option<i64>>(column)?.map(clamp))
}

/// A number; negative ones read as 0.
pub(crate) fn u64(row: &Row<'_>, column: usize) -> Result<u64> {
    row.get(column).map(unsigned)
}

pub(crate) fn optional_u64(row: &Row<'_>, column: usize) -> Result<Option<u64>> {
    Ok(row.get::<_, Option<i64>>(column)?.map(unsigned))
}

fn unsigned(number: i64) -> u64 {
    u64::try_from(number).unwrap_or(0)
}

fn clamp(number: i64) -> u32 {
    u32::try_from(number.max(0)).unwrap_or(u32::MAX)
}

pub(crate) fn instant(row: &Row<'_>, column: usize) -> Result<Timestamp> {
    row.get(column).map(Timestamp::from_millis)
}

pub(crate) fn optional_instant(row: &Row<'_>, column: usize) -> Result<Option<Timestamp>> {
    Ok(row.get::<_, Option<i64>>(column)?.map(Timestamp::from_millis))
}

pub(crate) fn optional_duration(row: &Row<'_>, column: usize) -> Result<Option<Duration>> {
    Ok(optional_u64(row, column)?.map(Duration::from_millis))
}

pub(crate) fn tags(row: &Row<'_>, column: usize) -> Result<Tags> {
    Ok(optional_text(row, column)?.map(|tags| Tags::stored(&tags)).unwrap_or_default())
}

/// What isn't valid is no trace.
pub(crate) fn trace_parent(row: &Row<'_>, column: usize) -> Result<Option<TraceParent>> {
    Ok(optional_text(row, column)?.and_then(|text| TraceParent::parse(&text).ok()))
}

fn progress(row: &Row<'_>, column: usize) -> Result<Option<(u8, String)>> {
    let percent: Option<i64> = row.get(column)?;
    let Some(percent) = percent else { return Ok(None) };
    let percent = u8::try_from(percent.clamp(0, 100)).unwrap_or(100);
    Ok(Some((percent, optional_text(row, column + 1)?.unwrap_or_default())))
}

/// A duration in milliseconds, as the table stores it.
pub(crate) fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}
