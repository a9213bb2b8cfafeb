//! Selects the jobs for a bulk operation, from one snapshot.

use super::{positions, search};
use crate::ops::indexes::{ByStatus, by_status};
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Filter, Id, JobRef, JobTime, Position, Selected, Status};

/// Lists up to `$5` jobs with the status `$1` and the type `$2`. Finished jobs are ordered by when they finished, and
/// other jobs by when they are due.
///
/// `$3` and `$4` are the start and end of a period, or NULL for no period. A finished job must have finished in that
/// period, and an unfinished job must have been created in it. This condition comes last in the `WHERE` clause, so that
/// SQLite can answer from the index alone when `$3` is NULL.
static EARLIEST: ByStatus = by_status!(
    "SELECT seq, scheduled_at AS at",
    "AND ($3::timestamptz IS NULL OR created_at BETWEEN $3 AND $4) ORDER BY scheduled_at, seq LIMIT $5",
    finished: "SELECT seq, completed_at AS at",
    "AND ($3::timestamptz IS NULL OR completed_at BETWEEN $3 AND $4) ORDER BY completed_at, seq LIMIT $5"
);

const IDS: Sql = sql!(r#"SELECT seq, id FROM "jobs" WHERE seq = ANY ($1)"#);

/// How many jobs are compared with a filter in one statement.
const CHUNK_SIZE: usize = 10_000;

/// Returns the jobs that match a filter, grouped by status. Finished jobs are ordered by when they finished, and other
/// jobs by when they are due.
pub(crate) async fn select(tx: &dyn Tx, filter: &Filter) -> Result<Selected> {
    let candidates = search::candidates(tx, filter).await?;

    // If the filter's period applies to `JobTime::Latest`, the `EARLIEST` query can check it. The period is then passed
    // to that query and removed from `rest`, which holds the conditions that are checked separately.
    let mut rest = filter.clone();
    let mut period = None;
    if candidates.is_none() && filter.by == JobTime::Latest && filter.since.or(filter.until).is_some() {
        period = Some(filter.period(tx.now()));
        rest.since = None;
        rest.until = None;
    }
    let (first, last) = period.unzip();

    let mut jobs = Vec::new();
    for status in Status::ALL.into_iter().filter(|status| filter.allows(*status)) {
        let mut found = Vec::new();
        if let Some(candidates) = &candidates {
            for candidate in candidates.iter().filter(|candidate| candidate.status == status) {
                let at = candidate.completed_at.unwrap_or(candidate.scheduled_at);
                found.push(Position { at: Some(at), job: candidate.job });
            }
        } else if jobs.len() < filter.limit {
            let limit = if rest.compares_each() { usize::MAX } else { filter.limit - jobs.len() };
            for (sql, status) in EARLIEST.of(&[status]) {
                found.extend(positions::read(tx, sql, &[&status, &filter.job_type, &first, &last, &limit]).await?);
            }
        }
        found.sort_by_key(|position| (position.at, position.job));

        for chunk in found.chunks(CHUNK_SIZE) {
            if jobs.len() < filter.limit {
                let mut chunk = chunk.to_vec();
                search::retain_matching(tx, &rest, &mut chunk).await?;
                jobs.extend(chunk.iter().map(|position| position.job).take(filter.limit - jobs.len()));
            }
        }
    }
    with_first_ids(tx, jobs).await
}

/// Builds a `Selected` from `jobs`, looking up the ids of the first `Selected::FIRST` of them.
pub(crate) async fn with_first_ids(tx: &dyn Tx, jobs: Vec<JobRef>) -> Result<Selected> {
    let first = &jobs[..jobs.len().min(Selected::FIRST)];
    let read = |row: &dyn Row| Ok((row.get::<JobRef>("seq")?, row.get::<Id>("id")?));
    let mut ids = tx.all(IDS, &[&first], read).await?;
    ids.sort_by_key(|(job, _)| first.iter().position(|listed| listed == job));
    Ok(Selected { jobs, first: ids.into_iter().map(|(_, id)| id).collect() })
}
