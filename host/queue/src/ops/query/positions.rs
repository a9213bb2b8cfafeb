//! Finds the next rows of a list, filtering only by status and type.
//!
//! A list in insertion order can usually fill its page from the newest rows of the table, so those are scanned first.
//! If they aren't enough, the index for each wanted status is read. Without a status filter, the scan continues
//! instead. The caller passes a type only with unfinished states, whose indexes have it.
//!
//! A list by finish time reads an index in order. A list by due time has to sort the entries of the waiting jobs'
//! indexes.

use std::time::Duration;

use crate::ops::indexes::{ByStatus, by_status, from_index, has_type};
use crate::sql::{Params, Result, Row, Sql, Tx, sql};
use crate::{Filter, JobTime, Order, Position, Status, Timestamp};

const END: Sql = sql!(r#"SELECT coalesce(max(seq), 0) + 1 AS seq FROM "jobs""#);

/// A listing in creation order first scans this many of the newest rows, and looks further only if they don't fill the
/// page. Scanning this many rows takes a few milliseconds.
const NEWEST: i64 = 10_000;

/// Lists up to `$5` jobs whose `seq` is in `$1..$2`, newest first, without using an index. `$4` is a type, or NULL for
/// all types. `$3` is a string that lists the wanted states. A substring search in it is enough, because no status's
/// name contains another's.
const INSERTED: Sql = sql!(
    r#"
    SELECT seq, NULL AS at FROM "jobs" {sqlite: NOT INDEXED}
    WHERE seq >= $1 AND seq < $2 AND {sqlite: instr} {postgres: strpos} ($3, status) > 0 AND"#,
    has_type!("$4"),
    "ORDER BY seq DESC LIMIT $5"
);

/// Lists up to `$5` jobs with the status `$1` and the type `$2` whose `seq` is in `$3..$4`, newest first. Writing
/// `seq + 0` keeps PostgreSQL from using the primary key, which would read the rows of all other states too.
static INSERTED_BY_STATUS: ByStatus =
    by_status!("SELECT seq, NULL AS at", "AND seq + 0 >= $3 AND seq + 0 < $4 ORDER BY seq + 0 DESC LIMIT $5");

/// A search by creation time assumes that `created_at` grows with `seq`. A clock change or a long transaction can upset
/// that order, so the search widens its period by this much at each end.
const DISORDER: Duration = Duration::from_secs(3600);

const CREATED_FROM: Sql = sql!(r#"SELECT seq, created_at FROM "jobs" WHERE seq >= $1 ORDER BY seq LIMIT 1"#);

/// Lists up to `$5` jobs by due time, continuing after the job whose `scheduled_at` and `seq` are `$3` and `$4`. Only
/// waiting jobs are listed in this order, so the query for finished jobs is empty.
static SCHEDULED: ByStatus = by_status!(
    "SELECT seq, scheduled_at AS at",
    "AND (scheduled_at, seq) > ($3, $4) ORDER BY scheduled_at, seq LIMIT $5",
    finished = sql!("")
);

/// Lists up to `$6` jobs with the status `$1` that finished at or after `$5`, latest first. `$2` is a type, or NULL for
/// all types. The list continues after the job whose `completed_at` and `seq` are `$3` and `$4`.
const ENDED: Sql = sql!(
    "SELECT seq, completed_at AS at",
    from_index!(done),
    "AND status = $1 AND",
    has_type!("$2"),
    "AND (completed_at, seq) < ($3, $4) AND completed_at >= $5 ORDER BY completed_at DESC, seq DESC LIMIT $6"
);

const EARLIEST: Timestamp = Timestamp::from_millis(i64::MIN);

/// Returns the positions of the next `filter.limit` jobs in the filter's order. Jobs are selected by their `status`
/// column, so the result can include `running` jobs that the caller will show as pending because they haven't started.
pub(super) async fn next(tx: &dyn Tx, filter: &Filter) -> Result<Vec<Position>> {
    let states: Vec<Status> = filter.stored_states().collect();
    let mut found = match filter.order {
        Order::Created => by_insertion(tx, filter, &states).await?,
        Order::Ended => by_end(tx, filter, &states).await?,
        Order::Scheduled => by_schedule(tx, filter, &states).await?,
    };
    found.sort_by(|one, other| one.cmp_in(other, filter.order));
    found.truncate(filter.limit);
    Ok(found)
}

async fn by_insertion(tx: &dyn Tx, filter: &Filter, states: &[Status]) -> Result<Vec<Position>> {
    let Filter { job_type, limit, .. } = filter;
    let (first, end) = rows_created(tx, filter).await?;
    let end = filter.after.map_or(end, |after| end.min(after.job.seq()));
    let from = end.saturating_sub(NEWEST).max(first);
    let words = states.iter().map(|status| status.as_str()).collect::<Vec<_>>().join(" ");
    let newest = read(tx, INSERTED, &[&from, &end, &words, job_type, limit]).await?;
    if newest.len() >= *limit || from <= first.max(0) {
        return Ok(newest);
    }
    if filter.states.is_empty() {
        return read(tx, INSERTED, &[&first, &end, &words, job_type, limit]).await;
    }
    let mut found = Vec::new();
    for (sql, status) in INSERTED_BY_STATUS.of(states) {
        found.extend(read(tx, sql, &[&status, job_type, &first, &end, limit]).await?);
    }
    Ok(found)
}

/// Returns a half-open range of `seq` that covers the jobs created in the filter's period. If the filter doesn't limit
/// the creation time, the range covers all jobs.
async fn rows_created(tx: &dyn Tx, filter: &Filter) -> Result<(i64, i64)> {
    let end = tx.first(END, &[], |row| row.get("seq")).await?.unwrap_or(1);
    if filter.by != JobTime::Created || filter.since.or(filter.until).is_none() {
        return Ok((i64::MIN, end));
    }
    let (since, until) = filter.period(tx.now());
    let first = first_created_from(tx, since.before(DISORDER), end).await?;
    let end = first_created_from(tx, until.after(DISORDER), end).await?;
    Ok((first, end))
}

/// Finds the `seq` of the first job that was created at or after `time`, by binary search over `0..end`.
async fn first_created_from(tx: &dyn Tx, time: Timestamp, end: i64) -> Result<i64> {
    let read = |row: &dyn Row| Ok((row.get::<i64>("seq")?, row.get::<Timestamp>("created_at")?));
    let mut low = 0;
    let mut high = end;
    while low < high {
        let middle = low + (high - low) / 2;
        match tx.first(CREATED_FROM, &[&middle], read).await? {
            Some((seq, created_at)) if created_at < time => low = seq + 1,
            _ => high = middle,
        }
    }
    Ok(low)
}

async fn by_end(tx: &dyn Tx, filter: &Filter, states: &[Status]) -> Result<Vec<Position>> {
    let (first, last) = match filter.by {
        JobTime::Ended | JobTime::Latest => filter.period(tx.now()),
        JobTime::Created | JobTime::Started => (EARLIEST, Timestamp::from_millis(i64::MAX)),
    };
    let at = filter.after.map_or(last, |after| after.at.unwrap_or(first));
    let before = filter.after.map_or(i64::MAX, |after| after.job.seq());
    let mut found = Vec::new();
    for status in states {
        found.extend(read(tx, ENDED, &[status, &filter.job_type, &at, &before, &first, &filter.limit]).await?);
    }
    Ok(found)
}

async fn by_schedule(tx: &dyn Tx, filter: &Filter, states: &[Status]) -> Result<Vec<Position>> {
    let at = filter.after.and_then(|after| after.at).unwrap_or(EARLIEST);
    let after = filter.after.map_or(i64::MIN, |after| after.job.seq());
    let mut found = Vec::new();
    for (sql, status) in SCHEDULED.of(states) {
        found.extend(read(tx, sql, &[&status, &filter.job_type, &at, &after, &filter.limit]).await?);
    }
    Ok(found)
}

/// Runs a query that returns `seq` and `at`.
pub(super) async fn read(tx: &dyn Tx, sql: Sql, params: Params<'_>) -> Result<Vec<Position>> {
    tx.all(sql, params, |row| Ok(Position { at: row.get("at")?, job: row.get("seq")? })).await
}
