//! Lists jobs a page at a time. It first finds which rows are on the page, and then reads their columns.
//!
//! If no index has the jobs that match a filter, jobs are checked against it in order, in chunks, and a page covers only
//! a bounded number of them.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use super::job_row::{self, select_job};
use super::search::Candidate;
use super::{positions, search};
use crate::liveness::started::StartNotes;
use crate::model::page_size::{JOB_BYTES, fitting};
use crate::ops::indexes::{ByStatus, by_status};
use crate::sql::{Result, Row, Sql, Tx, column, sql};
use crate::{Filter, Job, JobRef, JobSummary, Order, Page, Position, Status};

/// How many rows one statement reads or compares with a filter.
const CHUNK_SIZE: usize = 1_000;

/// A partial page is returned once this many rows have been compared with a filter, so that the read transaction
/// doesn't stay open for long.
const MAX_COMPARED: usize = 20_000;

/// How many payloads one statement searches. This is small because each payload may be megabytes long.
const SEARCH_CHUNK_SIZE: usize = 100;

/// The number of jobs whose sizes one statement reads. This is small because PostgreSQL reads a payload to measure it.
const WHOLE_CHUNK_SIZE: usize = 100;

/// A text search returns a partial page once it has run for this long.
const SEARCH_TIME: Duration = Duration::from_millis(500);

const JOBS: Sql = sql!(select_job!(whole), "WHERE seq = ANY ($1)");

const SUMMARIES: Sql = sql!(select_job!(summary), "WHERE seq = ANY ($1)");

const PREVIEWS: Sql = sql!(select_job!(preview), "WHERE seq = ANY ($1)");

const SIZES: Sql = sql!(
    r#"
    SELECT seq, octet_length({sqlite: payload} {postgres: payload::text}) AS payload,
        coalesce(octet_length(result), 0) AS result, coalesce(octet_length(error), 0) AS error
    FROM "jobs" WHERE seq = ANY ($1)"#
);

static WITH_STATUS: ByStatus = by_status!("SELECT seq", "LIMIT $3");

const COUNT: Sql = sql!(r#"SELECT count(*) AS count FROM (SELECT 1 FROM "jobs" LIMIT $1) AS first"#);

/// Which columns of each job to read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Columns {
    Whole,
    Preview,
    Summary,
}

impl Columns {
    const fn sql(self) -> Sql {
        match self {
            Self::Whole => JOBS,
            Self::Preview => PREVIEWS,
            Self::Summary => SUMMARIES,
        }
    }
}

pub(crate) async fn jobs(tx: &dyn Tx, notes: &StartNotes<'_>, filter: &Filter) -> Result<Page<Job>> {
    page(tx, notes, filter, Columns::Whole).await
}

pub(crate) async fn summaries(tx: &dyn Tx, notes: &StartNotes<'_>, filter: &Filter) -> Result<Page<JobSummary>> {
    let columns = if filter.previews { Columns::Preview } else { Columns::Summary };
    let Page { jobs, next, compared } = page(tx, notes, filter, columns).await?;
    Ok(Page { jobs: jobs.into_iter().map(JobSummary::from).collect(), next, compared })
}

async fn page(tx: &dyn Tx, notes: &StartNotes<'_>, filter: &Filter, columns: Columns) -> Result<Page<Job>> {
    let candidates = search::candidates(tx, filter).await?.map(|candidates| in_order(filter, candidates));
    let mut page = Page { jobs: Vec::new(), next: None, compared: 0 };
    let job_type = if filter.compares_type() { None } else { filter.job_type.clone() };
    let mut rest = Filter { job_type, ..filter.clone() };
    let started = Instant::now();
    let chunk_size = if filter.search.is_some() { SEARCH_CHUNK_SIZE } else { usize::MAX };
    loop {
        rest.limit = next_chunk_size(filter, &page);
        let positions = match &candidates {
            Some(candidates) => candidates.clone(),
            None => positions::next(tx, &rest).await?,
        };
        let is_last = candidates.is_some() || positions.len() < rest.limit;
        rest.after = if is_last { None } else { positions.last().copied() };

        for chunk in positions.chunks(chunk_size) {
            fill(tx, notes, filter, columns, chunk.to_vec(), &mut page).await?;
            if filter.search.is_some() && started.elapsed() > SEARCH_TIME {
                page.next = page.next.or(chunk.last().copied());
            }
            if page.next.is_some() {
                return Ok(page);
            }
        }
        if rest.after.is_none() || page.compared >= MAX_COMPARED {
            return Ok(Page { next: rest.after, ..page });
        }
    }
}

/// Returns how many more jobs to read for `page`.
fn next_chunk_size(filter: &Filter, page: &Page<Job>) -> usize {
    let missing = filter.limit.saturating_sub(page.jobs.len());
    if filter.compares_each() {
        CHUNK_SIZE
    } else if filter.compares_type() {
        // A common type fills the page from the first few rows, so the chunks start small and double.
        missing.max(page.compared).clamp(1, CHUNK_SIZE)
    } else {
        missing
    }
}

/// Adds the jobs at `positions` that match the filter to `page`. Sets `page.next` if that fills the page.
async fn fill(
    tx: &dyn Tx,
    notes: &StartNotes<'_>,
    filter: &Filter,
    columns: Columns,
    mut positions: Vec<Position>,
    page: &mut Page<Job>,
) -> Result<()> {
    if filter.needs_search() {
        page.compared += positions.len();
    }
    search::retain_type(tx, filter, &mut positions).await?;
    search::retain_matching(tx, filter, &mut positions).await?;
    let max_chunk_size = if columns == Columns::Whole { WHOLE_CHUNK_SIZE } else { CHUNK_SIZE };
    for chunk in positions.chunks(filter.limit.clamp(1, max_chunk_size)) {
        let room = if columns == Columns::Whole { room_for(tx, chunk, &page.jobs).await? } else { chunk.len() };
        let is_full = room < chunk.len();
        // Read at least one job even if none fits, because the next page starts after the last job that was read.
        let chunk = &chunk[..room.max(1)];

        let jobs = tx.all(columns.sql(), &[&column(chunk, |position| position.job)], job_row::read).await?;
        let mut jobs: HashMap<JobRef, Job> = jobs.into_iter().map(|job| (job.reference, job)).collect();
        for position in chunk {
            let job = jobs.remove(&position.job).map(|job| notes.show(job));
            if let Some(job) = job
                && filter.names(job.status)
            {
                page.jobs.push(job);
            }
            if page.jobs.len() >= filter.limit {
                page.next = Some(*position);
                return Ok(());
            }
        }
        if is_full {
            page.next = chunk.last().copied();
            return Ok(());
        }
    }
    Ok(())
}

/// Returns how many of the jobs at `positions` fit into a page that already has the jobs `listed`.
async fn room_for(tx: &dyn Tx, positions: &[Position], listed: &[Job]) -> Result<usize> {
    let read = |row: &dyn Row| {
        let size = row.get::<usize>("payload")? + row.get::<usize>("result")? + row.get::<usize>("error")?;
        Ok((row.get("seq")?, size))
    };
    let sizes = tx.all(SIZES, &[&column(positions, |position| position.job)], read).await?;
    let sizes: HashMap<JobRef, usize> = sizes.into_iter().collect();
    let new_sizes = positions.iter().map(|position| sizes.get(&position.job).copied().unwrap_or(0));
    let rows = fitting(listed.iter().map(Job::size).chain(new_sizes), JOB_BYTES);
    Ok(rows.saturating_sub(listed.len()))
}

/// Sorts the candidates into the filter's order, and drops those that have the wrong status or belong to earlier pages.
fn in_order(filter: &Filter, candidates: Vec<Candidate>) -> Vec<Position> {
    let position = |Candidate { job, completed_at, scheduled_at, .. }| match filter.order {
        Order::Created => Position { at: None, job },
        Order::Ended => Position { at: completed_at, job },
        Order::Scheduled => Position { at: Some(scheduled_at), job },
    };
    let has_status = |candidate: &Candidate| filter.stored_states().any(|status| status == candidate.status);
    let mut found: Vec<Position> = candidates.into_iter().filter(has_status).map(position).collect();
    found.retain(|position| filter.after.is_none_or(|after| position.cmp_in(&after, filter.order).is_gt()));
    found.sort_by(|one, other| one.cmp_in(other, filter.order));
    found
}

/// Counts the jobs that match the filter, up to `limit`.
pub(crate) async fn count(tx: &dyn Tx, notes: &StartNotes<'_>, filter: &Filter, limit: usize) -> Result<usize> {
    if filter.needs_search() {
        return count_by_listing(tx, notes, filter, limit).await;
    }
    if filter.states.is_empty() && filter.order == Order::Created {
        return Ok(tx.first(COUNT, &[&limit], |row| row.get("count")).await?.unwrap_or(0));
    }
    let mut found = 0;
    for (sql, status) in WITH_STATUS.of(&filter.stored_states().collect::<Vec<_>>()) {
        // A job with the status `running` is shown as pending until its guest starts. Such rows therefore have to be
        // read and checked one by one. That is cheap, because there are few of them.
        let is_running = status == Some(Status::Running);
        let left = if is_running { usize::MAX } else { limit.saturating_sub(found) };
        let jobs: Vec<JobRef> = tx.all(sql, &[&status, &filter.job_type, &left], |row| row.get("seq")).await?;
        found += if is_running { count_shown(tx, notes, filter, &jobs).await? } else { jobs.len() };
    }
    Ok(found.min(limit))
}

/// Counts those of the running `jobs` that are shown with a status that the filter names.
async fn count_shown(tx: &dyn Tx, notes: &StartNotes<'_>, filter: &Filter, jobs: &[JobRef]) -> Result<usize> {
    let shown_status = |row: &dyn Row| Ok(notes.show(job_row::read(row)?).status);
    let mut found = 0;
    for chunk in jobs.chunks(CHUNK_SIZE) {
        let states = tx.all(SUMMARIES, &[&chunk], shown_status).await?;
        found += states.into_iter().filter(|status| filter.names(*status)).count();
    }
    Ok(found)
}

async fn count_by_listing(tx: &dyn Tx, notes: &StartNotes<'_>, filter: &Filter, limit: usize) -> Result<usize> {
    let mut found = 0;
    let mut rest = Filter { after: None, ..filter.clone() };
    while found < limit {
        rest.limit = limit - found;
        let page = page(tx, notes, &rest, Columns::Summary).await?;
        found += page.jobs.len();
        rest.after = page.next;
        if rest.after.is_none() {
            break;
        }
    }
    Ok(found)
}
