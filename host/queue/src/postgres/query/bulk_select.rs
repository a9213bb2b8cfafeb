//! Selects the rows for a bulk operation from the per-status indexes, in one snapshot.

use tokio_postgres::Row;

use super::search;
use super::search::Search;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{Filter, JobRef, JobTime, Selected, Status};

const RUNNING: &str = r#"
SELECT seq FROM "jobs"
WHERE status = 'running' AND lease >= 0 AND status = $1 AND ($2::text IS NULL OR type = $2)
  AND ($3::timestamptz IS NULL OR created_at BETWEEN $3 AND $4)
ORDER BY lease_until LIMIT $5"#;

const WAITING: &str = r#"
SELECT seq FROM "jobs"
WHERE status IN ('pending', 'failed') AND group_key IS NULL AND status = $1 AND ($2::text IS NULL OR type = $2)
  AND ($3::timestamptz IS NULL OR created_at BETWEEN $3 AND $4)
ORDER BY type, priority DESC, scheduled_at, seq LIMIT $5"#;

const GROUPED: &str = r#"
SELECT seq FROM "jobs"
WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND status = $1 AND ($2::text IS NULL OR type = $2)
  AND ($3::timestamptz IS NULL OR created_at BETWEEN $3 AND $4)
ORDER BY type, priority DESC, group_key, scheduled_at, seq LIMIT $5"#;

const ENDED: &str = r#"
SELECT seq FROM "jobs"
WHERE status IN ('completed', 'dead', 'cancelled') AND lease >= 0 AND status = $1 AND ($2::text IS NULL OR type = $2)
  AND ($3::timestamptz IS NULL OR completed_at BETWEEN $3 AND $4)
ORDER BY completed_at, seq LIMIT $5"#;

const IDS: &str = r#"SELECT seq, id FROM "jobs" WHERE seq = ANY($1)"#;

/// Jobs that are compared with a filter at once.
const CHUNK_SIZE: usize = 10_000;

/// The jobs that fit a filter: of each state, those that ended or are due first before the others.
pub(crate) async fn select(db: &Session, filter: &Filter) -> Result<Selected> {
    let states: Vec<Status> =
        Status::ALL.into_iter().filter(|status| filter.states.is_empty() || filter.states.contains(status)).collect();
    if let Some(few) = search::few(db, filter).await? {
        let mut sort_keys = search::sort_keys(db, filter, &states, &few).await?;
        sort_keys.sort_unstable_by_key(|sort_key| {
            (sort_key.status, sort_key.completed_at.unwrap_or(sort_key.scheduled_at), sort_key.job)
        });
        let jobs = sort_keys.into_iter().map(|sort_key| sort_key.job).collect();
        return with_first_ids(db, compared(db, filter, jobs, filter.limit).await?).await;
    }
    let (period, rest) = match filter.by {
        JobTime::Latest if filter.since.is_some() || filter.until.is_some() => {
            (Some(filter.period(db.now())), Filter { since: None, until: None, ..filter.clone() })
        }
        _ => (None, filter.clone()),
    };
    let (first, last) = (period.map(|(first, _)| first), period.map(|(_, last)| last));
    let mut jobs: Vec<JobRef> = Vec::new();
    for status in states {
        for sql in of_state(status) {
            let capacity = filter.limit.saturating_sub(jobs.len());
            let limit = row::number(if rest.compares_each() { usize::MAX } else { capacity });
            let wanted = db
                .all(sql, &[&status.as_str(), &filter.job_type, &first, &last, &limit], |found| {
                    row::reference(found, 0)
                })
                .await?;
            jobs.extend(compared(db, &rest, wanted, capacity).await?);
        }
    }
    with_first_ids(db, jobs).await
}

/// The first `limit` of `jobs` that fit what no state and type decide.
async fn compared(db: &Session, filter: &Filter, mut jobs: Vec<JobRef>, limit: usize) -> Result<Vec<JobRef>> {
    if let Some(search) = Search::of(filter, db.now()) {
        let mut fitting = Vec::new();
        for chunk in jobs.chunks(CHUNK_SIZE) {
            let mut chunk = chunk.to_vec();
            search.retain_matching(db, &mut chunk, |job| *job).await?;
            fitting.append(&mut chunk);
            if fitting.len() >= limit {
                break;
            }
        }
        jobs = fitting;
    }
    jobs.truncate(limit);
    Ok(jobs)
}

/// Adds the ids of the first few.
pub(crate) async fn with_first_ids(db: &Session, jobs: Vec<JobRef>) -> Result<Selected> {
    let seqs: Vec<i64> = jobs.iter().take(Selected::FIRST).map(|job| job.seq()).collect();
    let mut first = db.all(IDS, &[&seqs], |found: &Row| Ok((row::reference(found, 0)?, row::id(found, 1)?))).await?;
    first.sort_by_key(|(job, _)| seqs.iter().position(|seq| *seq == job.seq()));
    Ok(Selected { jobs, first: first.into_iter().map(|(_, id)| id).collect() })
}

/// One statement for each index that has jobs of this state.
const fn of_state(status: Status) -> &'static [&'static str] {
    match status {
        Status::Running => &[RUNNING],
        Status::Pending | Status::Failed => &[WAITING, GROUPED],
        Status::Completed | Status::Dead | Status::Cancelled => &[ENDED],
    }
}
