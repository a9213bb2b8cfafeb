//! Lists of jobs, a page at a time: first the positions of the page's rows, then their columns.
//!
//! In order of insertion, the newest rows fill most pages, so those are scanned first. If they don't, the indexes of the states
//! are used. Only a rare type without a state scans the whole table. In order of end, an index has the jobs in that order. In order
//! of schedule, the waiting jobs are sorted.
//!
//! A filter with more than states and a type is compared with the jobs in that order ([`Search`]), in chunks, unless an
//! index finds the few jobs that can match.

use std::collections::HashMap;
use std::time::Duration;

use tokio_postgres::Row;

use super::by_state::{ByState, by_state, from_index};
use super::job_row::{job_columns, summary_columns};
use super::search::{Search, SortKey};
use super::{job_row, search};
use crate::liveness::started::StartNotes;
use crate::model::job::Leased;
use crate::postgres::db::connection::Params;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{Filter, Job, JobRef, JobSummary, JobTime, Order, Page, Position, Status, Timestamp};

const LAST: &str = r#"SELECT coalesce(max(seq), 0) FROM "jobs""#;

/// Rows that are scanned before an index is used: a few milliseconds.
const NEWEST: i64 = 10_000;

const INSERTED: &str = r#"
SELECT seq, NULL::timestamptz FROM "jobs"
WHERE seq >= $1 AND seq < $2 AND status = ANY($3) AND ($4::text IS NULL OR type = $4)
ORDER BY seq DESC LIMIT $5"#;

/// Rows that are compared with a filter, and rows that are read, at once.
const CHUNK_SIZE: usize = 1_000;

/// Rows that a call compares with a filter, so that its snapshot is short.
const MAX_COMPARED: usize = 20_000;

/// Rows are numbered in the order of their creation, except after the clock was set back, by no more than this. Those of a
/// transaction that was open for longer may be missed.
const CLOCK_CHANGE: Duration = Duration::from_secs(3600);

/// The first row that was created at or after an instant, by halving the numbers.
const FIRST_CREATED: &str = r#"
WITH RECURSIVE halves (low, high) AS (
  SELECT 0::bigint, $2::bigint
  UNION ALL
  SELECT CASE WHEN next.created_at < $1 THEN next.seq + 1 ELSE low END,
         CASE WHEN next.created_at < $1 THEN high ELSE middle END
  FROM halves
    CROSS JOIN LATERAL (SELECT low + (high - low) / 2 AS middle OFFSET 0) AS half
    LEFT JOIN LATERAL (SELECT seq, created_at FROM "jobs" WHERE seq >= middle ORDER BY seq LIMIT 1) AS next ON true
  WHERE low < high
)
SELECT max(low) FROM halves"#;

/// The sums keep PostgreSQL from walking over the rows of other states in the order of the numbers.
static INSERTED_IN: ByState =
    by_state!("seq + 0 AS seq, NULL::timestamptz", "AND seq + 0 < $3 AND seq + 0 >= $5", " ORDER BY seq DESC LIMIT $4");

static SCHEDULED: ByState =
    by_state!("seq, scheduled_at", "AND (scheduled_at, seq) > ($3, $4)", " ORDER BY scheduled_at, seq LIMIT $5");

/// Of one state, so that the index has the order.
const ENDED: &str = r#"
SELECT seq, completed_at FROM "jobs"
WHERE status IN ('completed', 'dead', 'cancelled') AND lease >= 0 AND status = $1 AND ($2::text IS NULL OR type = $2)
  AND (completed_at, seq) < ($3, $4) AND completed_at >= $6
ORDER BY completed_at DESC, seq DESC LIMIT $5"#;

static MATCHING: ByState = by_state!("seq", "", " LIMIT $3");

const MATCHING_OF_TYPE: &str = r#"SELECT seq FROM "jobs" WHERE type = $1 LIMIT $2"#;

const MATCHING_ANY: &str = r#"SELECT seq FROM "jobs" LIMIT $1"#;

const JOBS: &str = concat!("SELECT ", job_columns!(), r#" FROM "jobs" WHERE seq = ANY($1)"#);

const SUMMARIES: &str = concat!("SELECT ", summary_columns!(), r#" FROM "jobs" WHERE seq = ANY($1)"#);

pub(crate) async fn jobs(db: &Session, notes: &StartNotes<'_>, filter: &Filter) -> Result<Page<Job>> {
    page(db, notes, filter, JOBS, job_row::job).await
}

pub(crate) async fn summaries(db: &Session, notes: &StartNotes<'_>, filter: &Filter) -> Result<Page<JobSummary>> {
    page(db, notes, filter, SUMMARIES, job_row::summary).await
}

async fn page<J: Leased>(
    db: &Session,
    notes: &StartNotes<'_>,
    filter: &Filter,
    sql: &'static str,
    read: fn(&Row) -> Result<J>,
) -> Result<Page<J>> {
    let search = Search::of(filter, db.now());
    let few = match search::few(db, filter).await? {
        Some(few) => Some(in_order(db, filter, &few).await?),
        None => None,
    };
    let (mut page, mut rest) = (Page { jobs: Vec::new(), next: None, compared: 0 }, filter.clone());
    loop {
        rest.limit = if search.is_some() { CHUNK_SIZE } else { filter.limit.saturating_sub(page.jobs.len()) };
        let mut positions = match &few {
            Some(few) => few.clone(),
            None => positions(db, &rest).await?,
        };
        let is_last = few.is_some() || positions.len() < rest.limit;
        rest.after = positions.last().copied().filter(|_| !is_last);
        if let Some(search) = &search {
            page.compared += positions.len();
            search.retain_matching(db, &mut positions, |position| position.job).await?;
        }
        let mut positions = &positions[..];
        while !positions.is_empty() {
            let capacity = filter.limit.saturating_sub(page.jobs.len()).clamp(1, CHUNK_SIZE);
            let (next, others) = positions.split_at(capacity.min(positions.len()));
            positions = others;
            let mut found = by_reference(db, sql, read, next).await?;
            for position in next {
                let shown = found.remove(&position.job).map(|job| notes.show(job));
                page.jobs.extend(shown.filter(|job| filter.names(job.status())));
                if page.jobs.len() >= filter.limit {
                    return Ok(Page { next: Some(*position), ..page });
                }
            }
        }
        if rest.after.is_none() || page.compared >= MAX_COMPARED {
            return Ok(Page { next: rest.after, ..page });
        }
    }
}

async fn by_reference<J: Leased>(
    db: &Session,
    sql: &'static str,
    read: fn(&Row) -> Result<J>,
    positions: &[Position],
) -> Result<HashMap<JobRef, J>> {
    let seqs: Vec<i64> = positions.iter().map(|position| position.job.seq()).collect();
    let jobs = db.all(sql, &[&seqs], read).await?;
    Ok(jobs.into_iter().map(|job| (job.attempt().0, job)).collect())
}

/// Those of the given jobs that a list can have, in its order.
async fn in_order(db: &Session, filter: &Filter, jobs: &[JobRef]) -> Result<Vec<Position>> {
    let states: Vec<Status> = filter.stored_states().collect();
    let position = |sort_key: SortKey| {
        let at = match filter.order {
            Order::Created => None,
            Order::Ended => sort_key.completed_at,
            Order::Scheduled => Some(sort_key.scheduled_at),
        };
        Position { at, job: sort_key.job }
    };
    let mut found: Vec<Position> =
        search::sort_keys(db, filter, &states, jobs).await?.into_iter().map(position).collect();
    found.retain(|position| filter.after.is_none_or(|after| position.cmp_in(&after, filter.order).is_gt()));
    found.sort_by(|one, other| one.cmp_in(other, filter.order));
    Ok(found)
}

/// The next rows by their stored state. A few may be shown in another state.
async fn positions(db: &Session, filter: &Filter) -> Result<Vec<Position>> {
    let mut found = match filter.order {
        Order::Created => by_insertion(db, filter).await?,
        Order::Ended => by_end(db, filter).await?,
        Order::Scheduled => by_schedule(db, filter).await?,
    };
    found.sort_by(|one, other| one.cmp_in(other, filter.order));
    found.truncate(filter.limit);
    Ok(found)
}

async fn by_insertion(db: &Session, filter: &Filter) -> Result<Vec<Position>> {
    let end = 1 + db.first(LAST, &[], |found| Ok(found.try_get::<_, i64>(0)?)).await?.unwrap_or(0);
    let (first, before) = rows_created(db, filter, end).await?;
    let before = filter.after.map_or(before, |after| before.min(after.job.seq()));
    let from = before.saturating_sub(NEWEST).max(first);
    let (states, limit) = (words(filter.stored_states()), row::number(filter.limit));
    let newest = read(db, INSERTED, &[&from, &before, &states, &filter.job_type, &limit]).await?;
    if newest.len() >= filter.limit || from <= first {
        return Ok(newest);
    }
    if filter.states.is_empty() {
        return read(db, INSERTED, &[&first, &before, &states, &filter.job_type, &limit]).await;
    }
    let mut found = Vec::new();
    for (sql, states) in INSERTED_IN.of(filter.stored_states()) {
        found.extend(read(db, sql, &[&states, &filter.job_type, &before, &limit, &first]).await?);
    }
    Ok(found)
}

/// The rows that were created in the period of the filter: from the first to before the second number. No row reaches `end`.
async fn rows_created(db: &Session, filter: &Filter, end: i64) -> Result<(i64, i64)> {
    if filter.by != JobTime::Created || (filter.since.is_none() && filter.until.is_none()) {
        return Ok((0, end));
    }
    let (since, until) = filter.period(db.now());
    let first = async |instant: Timestamp| {
        let found = db.first(FIRST_CREATED, &[&instant, &end], |found| Ok(found.try_get::<_, i64>(0)?)).await?;
        Ok::<_, crate::postgres::db::error::Error>(found.unwrap_or(end))
    };
    Ok((first(since.before(CLOCK_CHANGE)).await?, first(until.after(CLOCK_CHANGE)).await?))
}

async fn by_end(db: &Session, filter: &Filter) -> Result<Vec<Position>> {
    let period = matches!(filter.by, JobTime::Ended | JobTime::Latest).then(|| filter.period(db.now()));
    let (first, last) = period.unwrap_or((Timestamp::from_millis(i64::MIN), Timestamp::from_millis(i64::MAX)));
    let (at, before) = match filter.after {
        Some(Position { at, job }) => (at.unwrap_or(first), job.seq()),
        None => (last, i64::MAX),
    };
    let mut found = Vec::new();
    for status in filter.stored_states() {
        let limit = row::number(filter.limit);
        found.extend(read(db, ENDED, &[&status.as_str(), &filter.job_type, &at, &before, &limit, &first]).await?);
    }
    Ok(found)
}

async fn by_schedule(db: &Session, filter: &Filter) -> Result<Vec<Position>> {
    let beginning = Timestamp::from_millis(i64::MIN);
    let (at, after) = match filter.after {
        Some(Position { at, job }) => (at.unwrap_or(beginning), job.seq()),
        None => (beginning, i64::MIN),
    };
    let mut found = Vec::new();
    for (sql, states) in SCHEDULED.of(filter.stored_states()) {
        let limit = row::number(filter.limit);
        found.extend(read(db, sql, &[&states, &filter.job_type, &at, &after, &limit]).await?);
    }
    Ok(found)
}

/// The number of jobs that match the filter, at most `max_rows`. Running jobs are few and are read one by one.
pub(crate) async fn matching(db: &Session, notes: &StartNotes<'_>, filter: &Filter, max_rows: usize) -> Result<usize> {
    if filter.compares_each() {
        return compared(db, notes, filter, max_rows).await;
    }
    let limit = row::number(max_rows);
    if filter.states.is_empty() && filter.order == Order::Created {
        let found = match &filter.job_type {
            Some(job_type) => db.all(MATCHING_OF_TYPE, &[job_type, &limit], |_| Ok(())).await?,
            None => db.all(MATCHING_ANY, &[&limit], |_| Ok(())).await?,
        };
        return Ok(found.len());
    }
    let mut found = 0;
    for (sql, states) in MATCHING.of(filter.stored_states()) {
        let capacity = row::number(max_rows.saturating_sub(found));
        let jobs = db.all(sql, &[&states, &filter.job_type, &capacity], |found| row::reference(found, 0)).await?;
        if states != [Status::Running.as_str()] {
            found += jobs.len();
            continue;
        }
        let seqs: Vec<i64> = jobs.into_iter().map(JobRef::seq).collect();
        let running = db.all(SUMMARIES, &[&seqs], job_row::summary).await?;
        found += running.into_iter().filter(|job| filter.names(notes.show(job.clone()).status)).count();
    }
    Ok(found.min(max_rows))
}

/// The same for a filter that each job is compared with.
async fn compared(db: &Session, notes: &StartNotes<'_>, filter: &Filter, max_rows: usize) -> Result<usize> {
    let (mut found, mut rest) = (0, Filter { after: None, ..filter.clone() });
    while found < max_rows {
        rest.limit = max_rows - found;
        let page = summaries(db, notes, &rest).await?;
        found += page.jobs.len();
        rest.after = page.next;
        if rest.after.is_none() {
            break;
        }
    }
    Ok(found)
}

async fn read(db: &Session, sql: &'static str, params: Params<'_>) -> Result<Vec<Position>> {
    let position = |found: &Row| Ok(Position { at: row::optional_instant(found, 1)?, job: row::reference(found, 0)? });
    db.all(sql, params, position).await
}

fn words(states: impl Iterator<Item = Status>) -> Vec<&'static str> {
    states.map(Status::as_str).collect()
}
