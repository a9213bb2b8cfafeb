//! Selects the rows for a bulk operation from the per-status indexes, in one snapshot.

use rusqlite::{Result, params};

use super::search;
use super::search::Search;
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Filter, JobRef, JobTime, Selected, Status};

/// The time comes last: without it, SQLite need not read the row.
const RUNNING: &str = r#"
SELECT seq FROM "jobs" INDEXED BY "jobs__lease"
WHERE status = 'running' AND ?1 = 'running' AND (?2 IS NULL OR type = ?2)
  AND (?3 IS NULL OR created_at BETWEEN ?3 AND ?4)
ORDER BY ifnull(lease_until, 0) LIMIT ?5"#;

const WAITING: &str = r#"
SELECT seq FROM "jobs" INDEXED BY "jobs__claim"
WHERE status IN ('pending', 'failed') AND deferred = 0 AND group_key IS NULL AND status = ?1
  AND (?2 IS NULL OR type = ?2) AND (?3 IS NULL OR created_at BETWEEN ?3 AND ?4)
ORDER BY type, priority DESC, scheduled_at, seq LIMIT ?5"#;

const GROUPED: &str = r#"
SELECT seq FROM "jobs" INDEXED BY "jobs__grouped"
WHERE status IN ('pending', 'failed') AND deferred = 0 AND group_key IS NOT NULL AND status = ?1
  AND (?2 IS NULL OR type = ?2) AND (?3 IS NULL OR created_at BETWEEN ?3 AND ?4)
ORDER BY type, priority DESC, group_key, scheduled_at, seq LIMIT ?5"#;

const DEFERRED: &str = r#"
SELECT seq FROM "jobs" INDEXED BY "jobs__deferred"
WHERE status IN ('pending', 'failed') AND deferred = 1 AND status = ?1 AND (?2 IS NULL OR type = ?2)
  AND (?3 IS NULL OR created_at BETWEEN ?3 AND ?4)
ORDER BY type, scheduled_at, seq LIMIT ?5"#;

const ENDED: &str = r#"
SELECT seq FROM "jobs" INDEXED BY "jobs__done"
WHERE (status = 'completed' OR status = 'dead' OR status = 'cancelled') AND status = ?1
  AND (?3 IS NULL OR completed_at BETWEEN ?3 AND ?4) AND (?2 IS NULL OR type = ?2)
ORDER BY completed_at LIMIT ?5"#;

const ID: &str = r#"SELECT id FROM "jobs" WHERE seq = ?1"#;

/// The jobs that fit a filter: of each state, those that ended or are due first before the others.
pub(crate) fn select(db: &Session<'_>, filter: &Filter) -> Result<Selected> {
    let states = || Status::ALL.into_iter().filter(|status| filter.states.is_empty() || filter.states.contains(status));
    if let Some(few) = search::few(db, filter)? {
        let mut sort_keys = search::sort_keys(db, filter, &states().collect::<Vec<_>>(), few)?;
        sort_keys.sort_unstable_by_key(|sort_key| {
            (sort_key.status, sort_key.completed_at.or(sort_key.scheduled_at), sort_key.job)
        });
        let jobs = sort_keys.into_iter().map(|sort_key| sort_key.job).collect();
        return with_first_ids(db, compared(db, filter, jobs, filter.limit)?);
    }
    let (period, rest) = match filter.by {
        JobTime::Latest if filter.since.is_some() || filter.until.is_some() => {
            (Some(filter.period(db.now())), Filter { since: None, until: None, ..filter.clone() })
        }
        _ => (None, filter.clone()),
    };
    let (first, last) = (period.map(|(first, _)| first.as_millis()), period.map(|(_, last)| last.as_millis()));
    let mut jobs: Vec<JobRef> = Vec::new();
    for status in states() {
        for sql in of_state(status) {
            let capacity = filter.limit.saturating_sub(jobs.len());
            let limit = i64::try_from(if rest.compares_each() { usize::MAX } else { capacity }).unwrap_or(i64::MAX);
            let wanted = params![status.as_str(), filter.job_type, first, last, limit];
            let found = db.all(sql, wanted, |row| row::reference(row, 0))?;
            jobs.extend(compared(db, &rest, found, capacity)?);
        }
    }
    with_first_ids(db, jobs)
}

/// The first `limit` of `jobs` that fit what no state and type decide.
fn compared(db: &Session<'_>, filter: &Filter, mut jobs: Vec<JobRef>, limit: usize) -> Result<Vec<JobRef>> {
    let Some(search) = Search::of(db, filter) else {
        jobs.truncate(limit);
        return Ok(jobs);
    };
    let fits = |job: JobRef| search.fits(db, job).map(|fits| fits.then_some(job)).transpose();
    jobs.into_iter().filter_map(fits).take(limit).collect()
}

/// Adds the ids of the first few.
pub(crate) fn with_first_ids(db: &Session<'_>, jobs: Vec<JobRef>) -> Result<Selected> {
    let mut first = Vec::new();
    for job in jobs.iter().take(Selected::FIRST) {
        first.extend(db.first(ID, [job.seq()], |row| row::id(row, 0))?);
    }
    Ok(Selected { jobs, first })
}

/// One statement for each index that has jobs of this state.
const fn of_state(status: Status) -> &'static [&'static str] {
    match status {
        Status::Running => &[RUNNING],
        Status::Pending | Status::Failed => &[WAITING, GROUPED, DEFERRED],
        Status::Completed | Status::Dead | Status::Cancelled => &[ENDED],
    }
}
