//! Lists jobs a page at a time. It first finds which rows are on the page, and then reads their columns.
//!
//! If a filter has conditions other than state and type, jobs are checked against it in order, in chunks, unless an
//! index narrows them down to a few candidates.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use super::job_row::{self, select_job};
use super::search::Candidate;
use super::{positions, search};
use crate::liveness::started::StartNotes;
use crate::ops::indexes::{ByStatus, by_status};
use crate::sql::{Result, Sql, Tx, column, sql};
use crate::{Filter, Job, JobRef, JobSummary, Order, Page, Position, Status};

/// How many rows one statement reads or compares with a filter.
const CHUNK_SIZE: usize = 1_000;

/// A partial page is returned once this many rows have been compared with a filter, so that the read transaction
/// doesn't stay open for long.
const MAX_COMPARED: usize = 20_000;

/// How many payloads one statement searches. This is small because each payload may be megabytes long.
const SEARCH_CHUNK_SIZE: usize = 100;

/// A text search returns a partial page once it has run for this long.
const SEARCH_TIME: Duration = Duration::from_millis(500);

const JOBS: Sql = sql!(select_job!(whole), "WHERE seq = ANY ($1)");

const SUMMARIES: Sql = sql!(select_job!(summary), "WHERE seq = ANY ($1)");

const PREVIEWS: Sql = sql!(select_job!(preview), "WHERE seq = ANY ($1)");

static WITH_STATUS: ByStatus = by_status!("SELECT seq", "LIMIT $3");

const COUNT_OF_TYPE: Sql = sql!(
    r#"
    SELECT count(*) AS count FROM (SELECT 1 FROM "jobs" {sqlite: NOT INDEXED} WHERE type = $1 LIMIT $2) AS first"#
);

const COUNT: Sql = sql!(r#"SELECT count(*) AS count FROM (SELECT 1 FROM "jobs" LIMIT $1) AS first"#);

pub(crate) async fn jobs(tx: &dyn Tx, notes: &StartNotes<'_>, filter: &Filter) -> Result<Page<Job>> {
    page(tx, notes, filter, JOBS).await
}

pub(crate) async fn summaries(tx: &dyn Tx, notes: &StartNotes<'_>, filter: &Filter) -> Result<Page<JobSummary>> {
    let sql = if filter.previews { PREVIEWS } else { SUMMARIES };
    let Page { jobs, next, compared } = page(tx, notes, filter, sql).await?;
    Ok(Page { jobs: jobs.iter().map(JobSummary::from).collect(), next, compared })
}

async fn page(tx: &dyn Tx, notes: &StartNotes<'_>, filter: &Filter, sql: Sql) -> Result<Page<Job>> {
    let candidates = search::candidates(tx, filter).await?.map(|candidates| in_order(filter, candidates));
    let mut page = Page { jobs: Vec::new(), next: None, compared: 0 };
    let mut rest = filter.clone();
    let started = Instant::now();
    let chunk_size = if filter.search.is_some() { SEARCH_CHUNK_SIZE } else { usize::MAX };
    loop {
        rest.limit = if filter.compares_each() { CHUNK_SIZE } else { filter.limit.saturating_sub(page.jobs.len()) };
        let positions = match &candidates {
            Some(candidates) => candidates.clone(),
            None => positions::next(tx, &rest).await?,
        };
        let is_last = candidates.is_some() || positions.len() < rest.limit;
        rest.after = if is_last { None } else { positions.last().copied() };

        for chunk in positions.chunks(chunk_size) {
            fill(tx, notes, filter, sql, chunk.to_vec(), &mut page).await?;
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

/// Adds the jobs at `positions` that match the filter to `page`. Sets `page.next` if that fills the page.
async fn fill(
    tx: &dyn Tx,
    notes: &StartNotes<'_>,
    filter: &Filter,
    sql: Sql,
    mut positions: Vec<Position>,
    page: &mut Page<Job>,
) -> Result<()> {
    if filter.compares_each() {
        page.compared += positions.len();
    }
    search::retain_matching(tx, filter, &mut positions).await?;
    for chunk in positions.chunks(filter.limit.clamp(1, CHUNK_SIZE)) {
        let jobs = tx.all(sql, &[&column(chunk, |position| position.job)], job_row::read).await?;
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
    }
    Ok(())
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
    if filter.compares_each() {
        return count_by_listing(tx, notes, filter, limit).await;
    }
    if filter.states.is_empty() && filter.order == Order::Created {
        let count = match &filter.job_type {
            Some(job_type) => tx.first(COUNT_OF_TYPE, &[job_type, &limit], |row| row.get("count")).await?,
            None => tx.first(COUNT, &[&limit], |row| row.get("count")).await?,
        };
        return Ok(count.unwrap_or(0));
    }
    let mut found = 0;
    for (sql, status) in WITH_STATUS.of(&filter.stored_states().collect::<Vec<_>>()) {
        // A job with the status `running` is shown as pending until its guest starts. Such rows therefore have to be
        // read and checked one by one. That is cheap, because there are few of them.
        let is_running = status == Some(Status::Running);
        let left = if is_running { usize::MAX } else { limit.saturating_sub(found) };
        let jobs: Vec<JobRef> = tx.all(sql, &[&status, &filter.job_type, &left], |row| row.get("seq")).await?;
        found += if is_running {
            let running = tx.all(SUMMARIES, &[&jobs], job_row::read).await?;
            running.into_iter().map(|job| notes.show(job).status).filter(|status| filter.names(*status)).count()
        } else {
            jobs.len()
        };
    }
    Ok(found.min(limit))
}

async fn count_by_listing(tx: &dyn Tx, notes: &StartNotes<'_>, filter: &Filter, limit: usize) -> Result<usize> {
    let mut found = 0;
    let mut rest = Filter { after: None, ..filter.clone() };
    while found < limit {
        rest.limit = limit - found;
        let page = page(tx, notes, &rest, SUMMARIES).await?;
        found += page.jobs.len();
        rest.after = page.next;
        if rest.after.is_none() {
            break;
        }
    }
    Ok(found)
}
