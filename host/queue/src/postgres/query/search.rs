//! Filter conditions other than status and type. They are checked per job unless an index narrows the candidates.

use std::collections::HashSet;

use tokio_postgres::Row;

use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::{Filter, JobRef, JobTime, Status, Timestamp};

/// The most jobs that are looked up one by one. More are read in the order that is asked for.
const MAX_POINT_LOOKUPS: usize = 10_000;

/// Without its collation, `lower` would change other letters than those of ASCII.
const MATCHING: &str = r#"
SELECT seq FROM "jobs" AS job
WHERE seq = ANY($1)
  AND ($2::text IS NULL OR unique_key = $2)
  AND ($3::text IS NULL OR strpos(lower(error COLLATE "C"), $3) > 0)
  AND ($4::text IS NULL OR tags @> $4::text::jsonb)
  AND ($5::text IS NULL OR EXISTS (SELECT 1 FROM "jobs__attempts" AS attempt
                                   WHERE attempt.seq = job.seq AND starts_with(encode(digest, 'hex'), $5)))
  AND ($6::text IS NULL OR CASE $6 WHEN 'created' THEN created_at
                                   WHEN 'started' THEN started_at
                                   WHEN 'ended' THEN completed_at
                                   ELSE coalesce(completed_at, created_at) END BETWEEN $7 AND $8)
  AND ($9::text IS NULL OR group_key = $9)
  AND ($10::text IS NULL OR starts_with(id, $10))"#;

const BY_ID: &str = r#"SELECT seq FROM "jobs" WHERE id >= $1 AND id < $1 || chr(1114111) LIMIT $2"#;

const HOLDER: &str = r#"
SELECT seq FROM "jobs"
WHERE unique_key = $1 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')"#;

const TAGGED: &str = r#"SELECT seq FROM "jobs" WHERE tags @> $1::text::jsonb AND tags IS NOT NULL LIMIT $2"#;

const SORT_KEYS: &str = r#"
SELECT seq, status, completed_at, scheduled_at FROM "jobs"
WHERE seq = ANY($1) AND status = ANY($2) AND ($3::text IS NULL OR type = $3)"#;

/// What jobs are compared with, as parameters of [`MATCHING`].
pub(crate) struct Search<'f> {
    filter: &'f Filter,
    error: Option<String>,
    tags: Option<String>,
    by: Option<&'static str>,
    first: Timestamp,
    last: Timestamp,
}

impl<'f> Search<'f> {
    /// `None` if there is nothing to compare.
    pub(crate) fn of(filter: &'f Filter, now: Timestamp) -> Option<Self> {
        let (first, last) = filter.period(now);
        let has_period = filter.since.is_some() || filter.until.is_some();
        filter.compares_each().then(|| Self {
            filter,
            error: filter.error.as_deref().map(str::to_ascii_lowercase),
            tags: filter.tags.to_json(),
            by: has_period.then_some(match filter.by {
                JobTime::Created => "created",
                JobTime::Started => "started",
                JobTime::Ended => "ended",
                JobTime::Latest => "latest",
            }),
            first,
            last,
        })
    }

    /// Leaves those of `items` whose jobs fit.
    pub(crate) async fn retain_matching<T>(
        &self,
        db: &Session,
        items: &mut Vec<T>,
        job: impl Fn(&T) -> JobRef,
    ) -> Result<()> {
        let Self { filter, error, tags, by, first, last } = self;
        let Filter { id, key, group, digest, .. } = filter;
        let seqs: Vec<i64> = items.iter().map(|item| job(item).seq()).collect();
        let [error, key, group, id] = [error, key, group, id].map(|text| text.as_deref().map(AnyText));
        let digest = digest.as_ref().map(|digest| digest.as_str());
        let fitting: HashSet<JobRef> = db
            .all(MATCHING, &[&seqs, &key, &error, tags, &digest, by, first, last, &group, &id], |found| {
                row::reference(found, 0)
            })
            .await?
            .into_iter()
            .collect();
        items.retain(|item| fitting.contains(&job(item)));
        Ok(())
    }
}

/// The jobs that an index finds for the id, the key or the tags of the filter; `None` if there is no such index, or they are many.
/// They may not fit the other parts of the filter.
pub(crate) async fn few(db: &Session, filter: &Filter) -> Result<Option<Vec<JobRef>>> {
    let reference = |found: &Row| row::reference(found, 0);
    let limit = row::number(MAX_POINT_LOOKUPS + 1);
    let are_unfinished = !filter.states.is_empty() && !filter.states.iter().copied().any(Status::is_terminal);
    if let Some(key) = filter.key.as_ref().filter(|_| are_unfinished) {
        return db.all(HOLDER, &[&AnyText(key)], reference).await.map(Some);
    }
    if let Some(id) = &filter.id {
        let found = db.all(BY_ID, &[&AnyText(id), &limit], reference).await?;
        if found.len() <= MAX_POINT_LOOKUPS {
            return Ok(Some(found));
        }
    }
    if let Some(tags) = filter.tags.to_json() {
        let found = db.all(TAGGED, &[&tags, &limit], reference).await?;
        if found.len() <= MAX_POINT_LOOKUPS {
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
    pub(crate) scheduled_at: Timestamp,
}

/// The sort keys of the given jobs that match the filter's states and type.
pub(crate) async fn sort_keys(
    db: &Session,
    filter: &Filter,
    states: &[Status],
    jobs: &[JobRef],
) -> Result<Vec<SortKey>> {
    let seqs: Vec<i64> = jobs.iter().map(|job| job.seq()).collect();
    let states: Vec<&str> = states.iter().map(|status| status.as_str()).collect();
    let sort_key = |found: &Row| {
        Ok(SortKey {
            job: row::reference(found, 0)?,
            status: row::status(found, 1)?,
            completed_at: row::optional_instant(found, 2)?,
            scheduled_at: row::instant(found, 3)?,
        })
    };
    db.all(SORT_KEYS, &[&seqs, &states, &filter.job_type], sort_key).await
}
