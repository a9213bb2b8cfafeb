//! Lists of jobs, a page at a time: first the positions of the page's rows, then their columns.
//!
//! In order of insertion, the newest rows fill most pages, so those are scanned first. If they don't, the index of each
//! state is used. Only a rare type without a state scans the whole table. In order of end, an index has the jobs in that
//! order. In order of schedule, the indexes of waiting jobs are sorted, without reading rows.
//!
//! A filter with more than states and a type is compared with each job in that order ([`Search`]), in chunks, unless an
//! index finds the few jobs that can match.

use std::time::Duration;

use rusqlite::{Params, Result, Row, params};

use super::search;
use super::search::{Search, SortKey};
use crate::liveness::started::StartNotes;
use crate::liveness::workers::Workers;
use crate::model::job::Leased;
use crate::sqlite::db::row;
use crate::sqlite::db::row::{job_columns, summary_columns};
use crate::sqlite::db::session::Session;
use crate::{Filter, Job, JobRef, JobSummary, JobTime, Order, Page, Position, Status, Timestamp};

const LAST: &str = r#"SELECT coalesce(max(seq), 0) FROM "jobs""#;

/// Rows that are scanned before an index is used: a few milliseconds.
const NEWEST: i64 = 10_000;

const INSERTED: &str = r#"
SELECT seq, NULL FROM "jobs" NOT INDEXED
WHERE seq >= ?1 AND seq < ?2 AND instr(?3, ' ' || status || ' ') AND (?4 IS NULL OR type = ?4)
ORDER BY seq DESC LIMIT ?5"#;

/// Rows that are compared with a filter at once.
const CHUNK_SIZE: usize = 1_000;

/// Rows that a call compares with a filter, so that its snapshot is short.
const MAX_COMPARED: usize = 20_000;

/// Rows are numbered in the order of their creation, except after the clock was set back, by no more than this.
const CLOCK_CHANGE: Duration = Duration::from_secs(3600);

const CREATED_FROM: &str = r#"SELECT seq, created_at FROM "jobs" WHERE seq >= ?1 ORDER BY seq LIMIT 1"#;

/// Jobs of the state `?1` and the type `?2`, from one of the indexes that a job of the state can be in.
macro_rules! from_index {
    ($select:literal, claim, $rest:literal) => {
        from_index!(
            $select,
            "jobs__claim",
            "status IN ('pending', 'failed') AND deferred = 0 AND group_key IS NULL",
            $rest
        )
    };
    ($select:literal, grouped, $rest:literal) => {
        from_index!(
            $select,
            "jobs__grouped",
            "status IN ('pending', 'failed') AND deferred = 0 AND group_key IS NOT NULL",
            $rest
        )
    };
    ($select:literal, deferred, $rest:literal) => {
        from_index!($select, "jobs__deferred", "status IN ('pending', 'failed') AND deferred = 1", $rest)
    };
    ($select:literal, lease, $rest:literal) => {
        from_index!($select, "jobs__lease", "status = 'running'", $rest)
    };
    ($select:literal, done, $rest:literal) => {
        from_index!($select, "jobs__done", "(status = 'completed' OR status = 'dead' OR status = 'cancelled')", $rest)
    };
    ($select:literal, $index:literal, $states:literal, $rest:literal) => {
        concat!(
            "SELECT ",
            $select,
            r#" FROM "jobs" INDEXED BY ""#,
            $index,
            r#"" WHERE "#,
            $states,
            " AND status = ?1 AND (?2 IS NULL OR type = ?2) ",
            $rest
        )
    };
}

/// A statement for each index that a job of a state can be in.
struct ByState {
    waiting: [&'static str; 3],
    running: [&'static str; 1],
    ended: [&'static str; 1],
}

macro_rules! by_state {
    ($select:literal, $rest:literal) => {
        ByState {
            waiting: [
                from_index!($select, claim, $rest),
                from_index!($select, grouped, $rest),
                from_index!($select, deferred, $rest),
            ],
            running: [from_index!($select, lease, $rest)],
            ended: [from_index!($select, done, $rest)],
        }
    };
}

static INSERTED_IN: ByState = by_state!("seq, NULL", "AND seq < ?3 AND seq >= ?5 ORDER BY seq DESC LIMIT ?4");

static SCHEDULED: ByState = by_state!(
    "seq, scheduled_at",
    "AND scheduled_at >= ?3 AND (scheduled_at > ?3 OR seq > ?4) ORDER BY scheduled_at, seq LIMIT ?5"
);

const ENDED: &str = from_index!(
    "seq, completed_at",
    done,
    "AND completed_at <= ?3 AND (completed_at < ?3 OR seq < ?4) AND completed_at >= ?6 \
     ORDER BY completed_at DESC, seq DESC LIMIT ?5"
);

/// Only other programs leave such jobs. They come last.
const ENDED_AT_NO_TIME: &str =
    from_index!("seq, completed_at", done, "AND completed_at IS NULL AND seq < ?3 ORDER BY seq DESC LIMIT ?4");

static MATCHING: ByState = by_state!("seq", "LIMIT ?3");

const MATCHING_OF_TYPE: &str = r#"SELECT seq FROM "jobs" NOT INDEXED WHERE type = ?1 LIMIT ?2"#;

const ALL: &str = r#"SELECT count(*) FROM "jobs""#;

const JOB: &str = concat!("SELECT ", job_columns!(), r#" FROM "jobs" WHERE seq = ?1"#);

const SUMMARY: &str = concat!("SELECT ", summary_columns!(), r#" FROM "jobs" WHERE seq = ?1"#);

impl ByState {
    fn of(&'static self, status: Status) -> &'static [&'static str] {
        match status {
            Status::Pending | Status::Failed => &self.waiting,
            Status::Running => &self.running,
            Status::Completed | Status::Dead | Status::Cancelled => &self.ended,
        }
    }
}

pub(crate) fn jobs(db: &Session<'_>, workers: &Workers, filter: &Filter) -> Result<Page<Job>> {
    page(db, workers, filter, |job| db.first(JOB, [job.seq()], row::job))
}

pub(crate) fn summaries(db: &Session<'_>, workers: &Workers, filter: &Filter) -> Result<Page<JobSummary>> {
    page(db, workers, filter, |job| db.first(SUMMARY, [job.seq()], row::summary))
}

fn page<J: Leased>(
    db: &Session<'_>,
    workers: &Workers,
    filter: &Filter,
    read: impl Fn(JobRef) -> Result<Option<J>>,
) -> Result<Page<J>> {
    let (notes, search) = (StartNotes::of(workers), Search::of(db, filter));
    let few = search::few(db, filter)?.map(|few| in_order(db, filter, few)).transpose()?;
    let (mut page, mut rest) = (Page { jobs: Vec::new(), next: None, compared: 0 }, filter.clone());
    loop {
        rest.limit = if search.is_some() { CHUNK_SIZE } else { filter.limit.saturating_sub(page.jobs.len()) };
        let positions = few.clone().map_or_else(|| positions(db, &rest), Ok)?;
        let is_last = few.is_some() || positions.len() < rest.limit;
        rest.after = positions.last().copied().filter(|_| !is_last);
        for position in positions {
            if let Some(search) = &search {
                page.compared += 1;
                if !search.fits(db, position.job)? {
                    continue;
                }
            }
            let shown = read(position.job)?.map(|job| notes.show(job));
            page.jobs.extend(shown.filter(|job| filter.names(job.status())));
            if page.jobs.len() >= filter.limit {
                return Ok(Page { next: Some(position), ..page });
            }
        }
        if rest.after.is_none() || page.compared >= MAX_COMPARED {
            return Ok(Page { next: rest.after, ..page });
        }
    }
}

/// Those of the given jobs that a list can have, in its order.
fn in_order(db: &Session<'_>, filter: &Filter, jobs: Vec<JobRef>) -> Result<Vec<Position>> {
    let states: Vec<Status> = filter.stored_states().collect();
    let position = |sort_key: SortKey| {
        let at = match filter.order {
            Order::Created => None,
            Order::Ended => sort_key.completed_at,
            Order::Scheduled => sort_key.scheduled_at,
        };
        Position { at, job: sort_key.job }
    };
    let mut found: Vec<Position> = search::sort_keys(db, filter, &states, jobs)?.into_iter().map(position).collect();
    found.retain(|position| filter.after.is_none_or(|after| position.cmp_in(&after, filter.order).is_gt()));
    found.sort_by(|one, other| one.cmp_in(other, filter.order));
    Ok(found)
}

/// The next rows by their stored state. A few may be shown in another state.
fn positions(db: &Session<'_>, filter: &Filter) -> Result<Vec<Position>> {
    match filter.order {
        Order::Created => by_insertion(db, filter),
        Order::Ended => by_end(db, filter),
        Order::Scheduled => by_schedule(db, filter),
    }
}

fn by_insertion(db: &Session<'_>, filter: &Filter) -> Result<Vec<Position>> {
    let last = db.first(LAST, [], |row| row.get::<_, i64>(0))?.unwrap_or(0);
    let (first, end) = rows_created(db, filter, last)?;
    let before = filter.after.map_or(end, |after| after.job.seq());
    let from = before.min(last.saturating_add(1)).saturating_sub(NEWEST).max(first);
    let states: String = filter.stored_states().map(|status| format!(" {status} ")).collect();
    let inserted = |from: i64| read(db, INSERTED, params![from, before, states, filter.job_type, limit(filter.limit)]);
    let newest = inserted(from)?;
    if newest.len() >= filter.limit || from <= first.max(0) {
        return Ok(newest);
    }
    if filter.states.is_empty() {
        return inserted(first);
    }
    let mut found = Vec::new();
    for status in filter.stored_states() {
        for sql in INSERTED_IN.of(status) {
            let wanted = params![status.as_str(), filter.job_type, before, limit(filter.limit), first];
            found.extend(read(db, sql, wanted)?);
        }
    }
    found.sort_by(|one, other| one.cmp_in(other, filter.order));
    found.truncate(filter.limit);
    Ok(found)
}

/// The rows that were created in the period of the filter: from the first to before the second number. Row `last` is the last.
fn rows_created(db: &Session<'_>, filter: &Filter, last: i64) -> Result<(i64, i64)> {
    if filter.by != JobTime::Created || (filter.since.is_none() && filter.until.is_none()) {
        return Ok((i64::MIN, i64::MAX));
    }
    let (since, until) = filter.period(db.now());
    let first_after = |instant: Timestamp| -> Result<i64> {
        let (mut low, mut high) = (0, last.saturating_add(1));
        while low < high {
            let middle = low + (high - low) / 2;
            match db.first(CREATED_FROM, [middle], |row| Ok((row.get::<_, i64>(0)?, row::instant(row, 1)?)))? {
                Some((seq, created_at)) if created_at < instant => low = seq + 1,
                _ => high = middle,
            }
        }
        Ok(low)
    };
    Ok((first_after(since.before(CLOCK_CHANGE))?, first_after(until.after(CLOCK_CHANGE))?))
}

fn by_end(db: &Session<'_>, filter: &Filter) -> Result<Vec<Position>> {
    let has_period = filter.since.is_some() || filter.until.is_some();
    let period = matches!(filter.by, JobTime::Ended | JobTime::Latest).then(|| filter.period(db.now()));
    let (first, last) = period.map_or((i64::MIN, i64::MAX), |(first, last)| (first.as_millis(), last.as_millis()));
    let (at, before) = match filter.after {
        Some(Position { at, job }) => (at.map(Timestamp::as_millis), job.seq()),
        None => (Some(last), i64::MAX),
    };
    let mut found = Vec::new();
    for status in filter.stored_states() {
        let mut of_state = Vec::new();
        if let Some(at) = at {
            let wanted = params![status.as_str(), filter.job_type, at, before, limit(filter.limit), first];
            of_state = read(db, ENDED, wanted)?;
        }
        let capacity = filter.limit.saturating_sub(of_state.len());
        if capacity > 0 && !has_period {
            let before = if at.is_some() { i64::MAX } else { before };
            let wanted = params![status.as_str(), filter.job_type, before, limit(capacity)];
            of_state.extend(read(db, ENDED_AT_NO_TIME, wanted)?);
        }
        found.extend(of_state);
    }
    found.sort_by(|one, other| one.cmp_in(other, filter.order));
    found.truncate(filter.limit);
    Ok(found)
}

fn by_schedule(db: &Session<'_>, filter: &Filter) -> Result<Vec<Position>> {
    let (at, after) = match filter.after {
        Some(Position { at, job }) => (at.map_or(i64::MIN, Timestamp::as_millis), job.seq()),
        None => (i64::MIN, i64::MIN),
    };
    let mut found = Vec::new();
    for status in filter.stored_states() {
        for sql in SCHEDULED.of(status) {
            let wanted = params![status.as_str(), filter.job_type, at, after, limit(filter.limit)];
            found.extend(read(db, sql, wanted)?);
        }
    }
    found.sort_by(|one, other| one.cmp_in(other, filter.order));
    found.truncate(filter.limit);
    Ok(found)
}

/// The number of jobs that match the filter, at most `max_rows`. Running jobs are few and are read one by one.
pub(crate) fn matching(db: &Session<'_>, workers: &Workers, filter: &Filter, max_rows: usize) -> Result<usize> {
    if filter.compares_each() {
        return compared(db, workers, filter, max_rows);
    }
    if filter.states.is_empty() && filter.order == Order::Created {
        let Some(job_type) = &filter.job_type else {
            return Ok(db
                .first(ALL, [], |row| row.get(0))?
                .map_or(0, |all: i64| usize::try_from(all).unwrap_or(0).min(max_rows)));
        };
        return Ok(db.all(MATCHING_OF_TYPE, params![job_type, limit(max_rows)], |_| Ok(()))?.len());
    }
    let notes = StartNotes::of(workers);
    let mut found = 0;
    for status in filter.stored_states() {
        for sql in MATCHING.of(status) {
            let capacity = limit(max_rows.saturating_sub(found));
            let jobs =
                db.all(sql, params![status.as_str(), filter.job_type, capacity], |row| row::reference(row, 0))?;
            if status != Status::Running {
                found += jobs.len();
                continue;
            }
            for job in jobs {
                let job = db.first(SUMMARY, [job.seq()], row::summary)?.map(|job| notes.show(job));
                found += usize::from(job.is_some_and(|job| filter.names(job.status)));
            }
        }
    }
    Ok(found.min(max_rows))
}

/// The same for a filter that each job is compared with.
fn compared(db: &Session<'_>, workers: &Workers, filter: &Filter, max_rows: usize) -> Result<usize> {
    let (mut found, mut rest) = (0, Filter { after: None, ..filter.clone() });
    while found < max_rows {
        rest.limit = max_rows - found;
        let page = summaries(db, workers, &rest)?;
        found += page.jobs.len();
        rest.after = page.next;
        if rest.after.is_none() {
            break;
        }
    }
    Ok(found)
}

fn read(db: &Session<'_>, sql: &'static str, wanted: impl Params) -> Result<Vec<Position>> {
    let position = |row: &Row<'_>| Ok(Position { at: row::optional_instant(row, 1)?, job: row::reference(row, 0)? });
    db.all(sql, wanted, position)
}

fn limit(limit: usize) -> i64 {
    i64::try_from(limit).unwrap_or(i64::MAX)
}
