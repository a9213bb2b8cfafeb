//! Filter conditions other than status and type. They are checked per job unless an index narrows the candidates.

use rusqlite::{Result, Row, params};

use super::tag_indexes;
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Filter, JobRef, JobTime, Status, Timestamp};

/// The most jobs that are looked up one by one. More are read in the order that is asked for.
const MAX_POINT_LOOKUPS: usize = 10_000;

/// `error` comes after payload and result, so it is read only if the filter has one.
const FITS: &str = r#"
SELECT 1 FROM "jobs" AS job
WHERE seq = ?1
  AND (?2 IS NULL OR unique_key = ?2)
  AND (?3 IS NULL OR instr(lower(error), ?3))
  AND NOT EXISTS (SELECT 1 FROM json_each(?4) AS tag
                  WHERE json_extract(job.tags, '$."' || tag.key || '"') IS NOT tag.value)
  AND (?5 IS NULL OR EXISTS (SELECT 1 FROM "jobs__attempts" AS attempt
                             WHERE attempt.seq = job.seq AND lower(hex(digest)) GLOB ?5 || '*'))
  AND (?6 IS NULL OR CASE ?6 WHEN 'created' THEN created_at
                             WHEN 'started' THEN started_at
                             WHEN 'ended' THEN completed_at
                             ELSE ifnull(completed_at, created_at) END BETWEEN ?7 AND ?8)
  AND (?9 IS NULL OR group_key = ?9)
  AND (?10 IS NULL OR substr(id, 1, length(?10)) = ?10)"#;

const BY_ID: &str = r#"SELECT seq FROM "jobs" WHERE id >= ?1 AND id < ?1 || char(0x10ffff) LIMIT ?2"#;

const HOLDER: &str = r#"
SELECT seq FROM "jobs" INDEXED BY "jobs__key"
WHERE unique_key = ?1 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')"#;

const SORT_KEY: &str = r#"SELECT status, type, completed_at, scheduled_at FROM "jobs" WHERE seq = ?1"#;

/// What each job is compared with, as parameters of [`FITS`].
pub(crate) struct Search {
    id: Option<String>,
    key: Option<String>,
    group: Option<String>,
    error: Option<String>,
    tags: Option<String>,
    digest: Option<String>,
    by: Option<&'static str>,
    first: i64,
    last: i64,
}

impl Search {
    /// `None` if there is nothing to compare.
    pub(crate) fn of(db: &Session<'_>, filter: &Filter) -> Option<Self> {
        let (first, last) = filter.period(db.now());
        let has_period = filter.since.is_some() || filter.until.is_some();
        filter.compares_each().then(|| Self {
            id: filter.id.clone(),
            key: filter.key.clone(),
            group: filter.group.clone(),
            error: filter.error.as_deref().map(str::to_ascii_lowercase),
            tags: filter.tags.to_json(),
            digest: filter.digest.as_ref().map(|digest| digest.as_str().to_owned()),
            by: has_period.then_some(match filter.by {
                JobTime::Created => "created",
                JobTime::Started => "started",
                JobTime::Ended => "ended",
                JobTime::Latest => "latest",
            }),
            first: first.as_millis(),
            last: last.as_millis(),
        })
    }

    pub(crate) fn fits(&self, db: &Session<'_>, job: JobRef) -> Result<bool> {
        let Self { id, key, group, error, tags, digest, by, first, last } = self;
        let wanted = params![job.seq(), key, error, tags, digest, by, first, last, group, id];
        Ok(db.first(FITS, wanted, |_| Ok(()))?.is_some())
    }
}

/// The jobs that an index finds for the id, the key or a tag of the filter; `None` if there is no such index, or they are many. They
/// may not fit the other parts of the filter.
pub(crate) fn few(db: &Session<'_>, filter: &Filter) -> Result<Option<Vec<JobRef>>> {
    let are_unfinished = !filter.states.is_empty() && !filter.states.iter().copied().any(Status::is_terminal);
    if let Some(key) = filter.key.as_ref().filter(|_| are_unfinished) {
        return db.all(HOLDER, [key], |row| row::reference(row, 0)).map(Some);
    }
    if let Some(id) = &filter.id {
        let found = db.all(BY_ID, params![id, MAX_POINT_LOOKUPS as i64 + 1], |row| row::reference(row, 0))?;
        if found.len() <= MAX_POINT_LOOKUPS {
            return Ok(Some(found));
        }
    }
    for (name, value) in filter.tags.iter() {
        if let Some(found) = tag_indexes::find(db, name, value, MAX_POINT_LOOKUPS + 1)?
            && found.len() <= MAX_POINT_LOOKUPS
        {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// What puts a job in order among others.
pub(crate) struct SortKey {
    pub(crate) job: JobRef,
    pub(crate) status: Status,
    pub(crate) completed_at: Option<Timestamp>,
    pub(crate) scheduled_at: Option<Timestamp>,
}

/// The sort keys of the given jobs that match the filter's states and type.
pub(crate) fn sort_keys(
    db: &Session<'_>,
    filter: &Filter,
    states: &[Status],
    jobs: Vec<JobRef>,
) -> Result<Vec<SortKey>> {
    let mut sort_keys = Vec::new();
    for job in jobs {
        let read = |row: &Row<'_>| {
            let (completed_at, scheduled_at) = (row::optional_instant(row, 2)?, row::optional_instant(row, 3)?);
            Ok((SortKey { job, status: row::status(row, 0)?, completed_at, scheduled_at }, row::text(row, 1)?))
        };
        let Some((sort_key, job_type)) = db.first(SORT_KEY, [job.seq()], read)? else { continue };
        if states.contains(&sort_key.status) && filter.job_type.as_ref().is_none_or(|name| *name == job_type) {
            sort_keys.push(sort_key);
        }
    }
    Ok(sort_keys)
}
