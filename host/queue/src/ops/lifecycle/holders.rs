//! Finds a conflicting job: one with the same type and unique key, or from the same non-overlapping schedule.

use std::collections::{BTreeSet, HashMap};

use super::successors;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Id, JobRef, JobType, Lease, NewJob};

/// Builds a statement that runs a query for each type in `$1` and the corresponding key in `$2`. The query selects
/// `$columns` through `$index`, from the jobs that have that key in the column `$key` and meet `$rest`. Run it with
/// [`ByKey::read`].
macro_rules! for_each_key {
    ($columns:expr, $index:literal, $key:literal, $rest:literal) => {
        $crate::sql::sql!(
            "{postgres: SELECT found.* FROM unnest($1::text[], $2::text[]) AS wanted (type, key) CROSS JOIN LATERAL (}
            SELECT type, ",
            $key,
            " AS found_key, ",
            $columns,
            r#" FROM "jobs" {sqlite: INDEXED BY ""#,
            $index,
            r#""} WHERE type = {sqlite: $1} {postgres: wanted.type} AND "#,
            $key,
            " = {sqlite: $2} {postgres: wanted.key} ",
            $rest,
            "{postgres: ) AS found}"
        )
    };
}
pub(super) use for_each_key;

const UNFINISHED: Sql = for_each_key!(
    "id",
    "jobs__key",
    "unique_key",
    "AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed') LIMIT 1"
);

const COMPLETED: Sql = for_each_key!(
    "id",
    "jobs__unique_until",
    "unique_key",
    "AND unique_until > $now AND unique_until IS NOT NULL AND status = 'completed'
     ORDER BY unique_until DESC, seq DESC LIMIT 1"
);

/// Returns a row if the lease (`$1` to `$3`) is held on the job with the id `$4`, and completing that job now would
/// free its unique key.
const FREES_KEY: Sql = sql!(
    r#"
    SELECT 1 FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running' AND id = $4
      AND (unique_until IS NULL OR unique_until <= $now)"#
);

const LOCK_SCHEDULE: Sql = sql!(r#"{postgres: SELECT 1 FROM "jobs__schedules" WHERE name = $1 FOR NO KEY UPDATE}"#);

const OF_SCHEDULE: Sql = sql!(
    r#"
    SELECT id FROM "jobs" {sqlite: INDEXED BY "jobs__exclusive"}
    WHERE exclusive_schedule = $1 AND exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed')"#
);

const RIVAL: Sql = sql!(
    r#"
    SELECT id FROM "jobs" {sqlite: INDEXED BY "jobs__key"}
    WHERE unique_key = (SELECT unique_key FROM "jobs" WHERE seq = $1) AND type = (SELECT type FROM "jobs" WHERE seq = $1)
      AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
    UNION ALL
    SELECT id FROM (
        SELECT id FROM "jobs" {sqlite: INDEXED BY "jobs__unique_until"}
        WHERE unique_key = (SELECT unique_key FROM "jobs" WHERE seq = $1) AND type = (SELECT type FROM "jobs" WHERE seq = $1)
          AND unique_until > $now AND unique_until IS NOT NULL AND status = 'completed'
        ORDER BY unique_until DESC, seq DESC LIMIT 1) AS completed
    UNION ALL
    SELECT id FROM "jobs" {sqlite: INDEXED BY "jobs__exclusive"}
    WHERE exclusive_schedule = (SELECT exclusive_schedule FROM "jobs" WHERE seq = $1)
      AND exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed')"#
);

/// A unique key, with the job type to which it is scoped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct TypedKey<'a> {
    job_type: &'a str,
    key: &'a str,
}

impl<'a> TypedKey<'a> {
    pub(super) fn of(job: &'a NewJob) -> Option<Self> {
        Some(Self { job_type: job.job_type.as_str(), key: job.key.as_ref()?.as_str() })
    }
}

/// The rows that a [`for_each_key`] statement has found, by type and then by key.
pub(super) struct ByKey<T>(HashMap<String, HashMap<String, T>>);

impl<T> ByKey<T> {
    /// Runs `sql` for `keys`. They are sorted, so all daemons lock rows in the same order.
    pub(super) async fn read(
        tx: &dyn Tx,
        sql: Sql,
        keys: &BTreeSet<TypedKey<'_>>,
        read: impl Fn(&dyn Row) -> Result<T>,
    ) -> Result<Self> {
        let (types, keys): (Vec<&str>, Vec<&str>) = keys.iter().map(|key| (key.job_type, key.key)).unzip();
        let read = |row: &dyn Row| Ok((row.get("type")?, row.get("found_key")?, read(row)?));
        let mut found: HashMap<String, HashMap<String, T>> = HashMap::new();
        for (job_type, key, value) in tx.all(sql, &[&types, &keys], read).await? {
            found.entry(job_type).or_default().insert(key, value);
        }
        Ok(Self(found))
    }

    pub(super) fn get(&self, key: TypedKey<'_>) -> Option<&T> {
        self.0.get(key.job_type)?.get(key.key)
    }
}

/// Returns the job that holds `key`, or its successor if it has one.
///
/// If the holder is running under the lease `except`, and completing it would free the key, this returns `None`
/// instead. That lets a handler enqueue a follow-up job with its own key.
pub(crate) async fn of_key(tx: &dyn Tx, job_type: &JobType, key: &str, except: Option<&Lease>) -> Result<Option<Id>> {
    let Some(id) = current(tx, job_type, key).await? else { return Ok(None) };
    if let Some(successor) = successors::of_key(tx, job_type.as_str(), key).await? {
        return Ok(Some(successor));
    }
    let Some(Lease { job, token, worker }) = except else { return Ok(Some(id)) };
    if tx.exists(FREES_KEY, &[job, token, worker, &id]).await? {
        return Ok(None);
    }
    Ok(Some(id))
}

/// Returns the job that holds `key` now, whether it is unfinished or has completed.
pub(super) async fn current(tx: &dyn Tx, job_type: &JobType, key: &str) -> Result<Option<Id>> {
    let key = TypedKey { job_type: job_type.as_str(), key };
    let keys = BTreeSet::from([key]);
    match unfinished(tx, &keys).await?.get(key) {
        Some(holder) => Ok(Some(holder.clone())),
        None => Ok(completed(tx, &keys).await?.get(key).cloned()),
    }
}

pub(super) async fn unfinished(tx: &dyn Tx, keys: &BTreeSet<TypedKey<'_>>) -> Result<ByKey<Id>> {
    ByKey::read(tx, UNFINISHED, keys, |row| row.get("id")).await
}

/// Returns the completed jobs that still hold `keys` because of their `unique_for`.
pub(super) async fn completed(tx: &dyn Tx, keys: &BTreeSet<TypedKey<'_>>) -> Result<ByKey<Id>> {
    ByKey::read(tx, COMPLETED, keys, |row| row.get("id")).await
}

/// Returns the schedule's unfinished job, and locks the schedule so that nobody else enqueues one meanwhile.
pub(super) async fn of_schedule(tx: &dyn Tx, name: &str) -> Result<Option<Id>> {
    tx.execute(LOCK_SCHEDULE, &[&name]).await?;
    tx.first(OF_SCHEDULE, &[&name], |row| row.get("id")).await
}

/// Returns the job that now holds the unique key or the non-overlapping schedule of `job`. While such a job
/// exists, the finished `job` can't be run again.
pub(crate) async fn rival(tx: &dyn Tx, job: JobRef) -> Result<Option<Id>> {
    tx.first(RIVAL, &[&job], |row| row.get("id")).await
}
