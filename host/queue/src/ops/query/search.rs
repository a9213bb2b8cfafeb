//! Filter conditions other than status and type. They are checked for each job, unless an index narrows the candidates.

use std::collections::HashSet;

use super::job_row::{stopped_at_wait, stuck_since};
use crate::ops::indexes::has_type;
use crate::sql::{AnyText, Params, Result, Row, Sql, Tx, column, sql};
use crate::{DigestPrefix, Filter, JobRef, JobTime, Position, Search, Status, Timestamp, Waiting};

/// An index is used to narrow a filter down only if it finds at most this many jobs. Otherwise, jobs are read in the
/// list's order and each is compared with the filter.
const MAX_CANDIDATES: usize = 10_000;

/// Finds those of the jobs `$1` that meet a filter's conditions. A condition whose parameter is NULL is left out.
///
/// `$2` is the unique key, `$3` a lowercase part of the error, and `$4` the tags. `$5` is a prefix of the digest of a
/// plugin that has run the job. `$6` says which of the job's times must be between `$7` and `$8`. `$9` is the group,
/// `$10` a prefix of the id, and `$11` the job that enqueued it. `$12` is the name of a [`Waiting`].
///
/// Error messages are compared ignoring ASCII case only. `COLLATE "C"` makes PostgreSQL's `lower` behave like SQLite's.
const MATCHING: Sql = sql!(
    r#"
    SELECT seq FROM "jobs" AS job WHERE seq = ANY ($1)
      AND ($2::text IS NULL OR coalesce(unique_key, next_key) = $2)
      AND ($3::text IS NULL OR {sqlite: instr(lower(error), $3)} {postgres: strpos(lower(error COLLATE "C"), $3)} > 0)
      AND ($4::jsonb IS NULL OR {postgres: tags @> $4} {sqlite: NOT EXISTS (
              SELECT 1 FROM json_each($4) AS tag WHERE json_extract(job.tags, '$."' || tag.key || '"') IS NOT tag.value)})
      AND ($5::text IS NULL OR EXISTS (
              SELECT 1 FROM "jobs__attempts"
              WHERE seq = job.seq AND {sqlite: hex(digest)} {postgres: encode(digest, 'hex')} LIKE $5 || '%'))
      AND ($6::text IS NULL OR CASE $6 WHEN 'created' THEN created_at WHEN 'started' THEN started_at
              WHEN 'ended' THEN completed_at ELSE coalesce(completed_at, created_at) END BETWEEN $7 AND $8)
      AND ($9::text IS NULL OR group_key = $9)
      AND ($10::text IS NULL OR substr(id, 1, length($10)) = $10)
      AND ($11::text IS NULL OR enqueued_by = $11)
      AND ($12::text IS NULL OR $12 = CASE WHEN "#,
    stuck_since!(),
    " IS NOT NULL THEN 'stuck' WHEN NOT blocked AND scheduled_at <= $now THEN 'due' WHEN ",
    stopped_at_wait!(),
    "THEN 'suspended' WHEN blocked THEN 'blocked' ELSE 'scheduled' END)"
);

const IN_PAYLOAD: Sql = sql!(
    r#"
    SELECT seq FROM "jobs" WHERE seq = ANY ($1)
      AND {sqlite: instr(lower(payload), $2)} {postgres: strpos(lower(payload::text COLLATE "C"), $2)} > 0"#
);

/// Finds those of the jobs `$1` that have the lowercase text `$2` in their payload, id, key, group, error or tags.
const IN_ANY_FIELD: Sql = sql!(
    r#"
    SELECT seq FROM "jobs" AS job WHERE seq = ANY ($1) AND (
         {sqlite: instr(lower(payload), $2)} {postgres: strpos(lower(payload::text COLLATE "C"), $2)} > 0
      OR {sqlite: instr(lower(id), $2)} {postgres: strpos(lower(id COLLATE "C"), $2)} > 0
      OR {sqlite: instr(lower(unique_key), $2)} {postgres: strpos(lower(unique_key COLLATE "C"), $2)} > 0
      OR {sqlite: instr(lower(next_key), $2)} {postgres: strpos(lower(next_key COLLATE "C"), $2)} > 0
      OR {sqlite: instr(lower(group_key), $2)} {postgres: strpos(lower(group_key COLLATE "C"), $2)} > 0
      OR {sqlite: instr(lower(error), $2)} {postgres: strpos(lower(error COLLATE "C"), $2)} > 0
      OR tags IS NOT NULL AND EXISTS (SELECT 1 FROM
             {sqlite: json_each(job.tags) AS tag WHERE instr(lower(tag.key || '=' || tag.value), $2) > 0}
             {postgres: jsonb_each_text(job.tags) AS tag WHERE strpos(lower(tag.key || '=' || tag.value COLLATE "C"), $2) > 0}))"#
);

const BY_ORIGIN: Sql =
    sql!(r#"SELECT seq FROM "jobs" {sqlite: INDEXED BY "jobs__enqueued_by"} WHERE enqueued_by = $1 LIMIT $2"#);

/// Lists up to `$3` jobs whose id begins with `$1`. `$2` is that prefix followed by the highest character.
const BY_ID: Sql = sql!(r#"SELECT seq FROM "jobs" WHERE id >= $1 AND id < $2 LIMIT $3"#);

const BY_KEY: Sql = sql!(
    r#"
    SELECT seq FROM "jobs" {sqlite: INDEXED BY "jobs__key"}
    WHERE unique_key = $1 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
    UNION ALL
    SELECT seq FROM "jobs" WHERE next_key = $1"#
);

const DEAD_OF_TYPE: Sql = sql!(
    r#"SELECT seq FROM "jobs" {sqlite: INDEXED BY "jobs__dead"} WHERE status = 'dead' AND"#,
    has_type!("$1"),
    "LIMIT $2"
);

const OF_TYPE: Sql = sql!(r#"SELECT seq FROM "jobs" WHERE seq = ANY ($1) AND"#, has_type!("$2"));

const CANDIDATES: Sql = sql!(
    r#"
    SELECT seq, status, completed_at, scheduled_at FROM "jobs" WHERE seq = ANY ($1) AND"#,
    has_type!("$2")
);

/// Keeps those of `positions` whose jobs have the filter's type, if that has to be compared.
pub(super) async fn retain_type(tx: &dyn Tx, filter: &Filter, positions: &mut Vec<Position>) -> Result<()> {
    if filter.compares_type() {
        let matching = rows(tx, OF_TYPE, &[&column(positions, |position| position.job), &filter.job_type]).await?;
        positions.retain(|position| matching.contains(&position.job));
    }
    Ok(())
}

/// Keeps those of `positions` whose jobs meet the filter's conditions other than status and type.
pub(super) async fn retain_matching(tx: &dyn Tx, filter: &Filter, positions: &mut Vec<Position>) -> Result<()> {
    if !filter.compares_each() {
        return Ok(());
    }
    let (first, last) = filter.period(tx.now());
    let by = match filter.by {
        _ if filter.since.is_none() && filter.until.is_none() => None,
        JobTime::Created => Some("created"),
        JobTime::Started => Some("started"),
        JobTime::Ended => Some("ended"),
        JobTime::Latest => Some("latest"),
    };
    let error = filter.error.as_deref().map(str::to_ascii_lowercase);
    let error = error.as_deref().map(AnyText);
    let key = filter.key.as_deref().map(AnyText);
    let group = filter.group.as_deref().map(AnyText);
    let id = filter.id.as_deref().map(AnyText);
    let tags = filter.tags.to_json();
    let digest = filter.digest.as_ref().map(DigestPrefix::as_str);
    let jobs = column(positions, |position| position.job);
    let waiting = filter.waiting.map(Waiting::as_str);
    let params: Params<'_> =
        &[&jobs, &key, &error, &tags, &digest, &by, &first, &last, &group, &id, &filter.enqueued_by, &waiting];

    let mut matching = rows(tx, MATCHING, params).await?;
    if let Some(search) = &filter.search {
        matching = containing(tx, search, &Vec::from_iter(matching)).await?;
    }
    positions.retain(|position| matching.contains(&position.job));
    Ok(())
}

async fn containing(tx: &dyn Tx, search: &Search, jobs: &[JobRef]) -> Result<HashSet<JobRef>> {
    let mut found = rows(tx, IN_ANY_FIELD, &[&jobs, &AnyText(search.as_str())]).await?;
    for text in search.escaped() {
        found.extend(rows(tx, IN_PAYLOAD, &[&jobs, &AnyText(&text)]).await?);
    }
    Ok(found)
}

async fn rows(tx: &dyn Tx, sql: Sql, params: Params<'_>) -> Result<HashSet<JobRef>> {
    Ok(tx.all(sql, params, |row| row.get("seq")).await?.into_iter().collect())
}

/// A job that may match a filter, with the columns that a list can be ordered by.
pub(super) struct Candidate {
    pub(super) job: JobRef,
    pub(super) status: Status,
    pub(super) completed_at: Option<Timestamp>,
    pub(super) scheduled_at: Timestamp,
}

/// Returns a short list of jobs that includes every match of the filter. These are the jobs in `filter.among`, or those
/// that an index finds for the filter's id, key, `enqueued_by` or tags, or among the dead jobs of its type. Jobs of the wrong type are left out. Returns
/// `None` if no index applies, or if each finds too many jobs.
pub(super) async fn candidates(tx: &dyn Tx, filter: &Filter) -> Result<Option<Vec<Candidate>>> {
    let Some(jobs) = from_index(tx, filter).await? else { return Ok(None) };
    let read = |row: &dyn Row| {
        let completed_at = row.get("completed_at")?;
        let scheduled_at = row.get("scheduled_at")?;
        Ok(Candidate { job: row.get("seq")?, status: row.get("status")?, completed_at, scheduled_at })
    };
    tx.all(CANDIDATES, &[&jobs, &filter.job_type], read).await.map(Some)
}

async fn from_index(tx: &dyn Tx, filter: &Filter) -> Result<Option<Vec<JobRef>>> {
    if filter.among.is_some() {
        return Ok(filter.among.clone());
    }
    let read = |row: &dyn Row| row.get("seq");
    let limit = MAX_CANDIDATES + 1;
    let are_unfinished = !filter.states.is_empty() && !filter.states.iter().copied().any(Status::is_terminal);
    // The index of unique keys contains only unfinished jobs, so it can't be used if finished jobs may match.
    if are_unfinished && let Some(key) = &filter.key {
        return tx.all(BY_KEY, &[&AnyText(key)], read).await.map(Some);
    }
    if let Some(id) = &filter.id {
        let found = tx.all(BY_ID, &[&AnyText(id), &AnyText(&format!("{id}{}", char::MAX)), &limit], read).await?;
        if found.len() < limit {
            return Ok(Some(found));
        }
    }
    if let Some(origin) = &filter.enqueued_by {
        let found = tx.all(BY_ORIGIN, &[origin, &limit], read).await?;
        if found.len() < limit {
            return Ok(Some(found));
        }
    }
    if filter.job_type.is_some() && filter.states == [Status::Dead] {
        let found = tx.all(DEAD_OF_TYPE, &[&filter.job_type, &limit], read).await?;
        if found.len() < limit {
            return Ok(Some(found));
        }
    }
    if filter.tags.is_empty() { Ok(None) } else { tx.tagged(&filter.tags, MAX_CANDIDATES).await }
}
