//! Enqueue.

use std::collections::HashMap;

use super::{dependencies, holders, replace};
use crate::postgres::db::error::{Error, Result};
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{Dependency, Enqueued, Group, Id, JobRef, Key, NewJob, OnHeldKey, TraceParent};

/// Inserts nothing if an unfinished job holds the key.
const INSERT: &str = r#"
INSERT INTO "jobs" (id, type, payload, priority, max_attempts, timeout_ms, scheduled_at, created_at, unique_key, group_key,
  tags, start_by, unique_until, traceparent, exclusive_schedule)
VALUES ($1, $2, $3::text::json, $4, $5, $6, $7, $8, $9, $10, $11::text::jsonb, $12, $13, $14, $15)
ON CONFLICT (type, unique_key) WHERE unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed') DO NOTHING
RETURNING seq"#;

/// The same for jobs without a key, in their order.
const INSERT_MANY: &str = r#"
INSERT INTO "jobs" (id, type, payload, priority, max_attempts, timeout_ms, scheduled_at, created_at, group_key, tags, start_by,
  traceparent)
SELECT id, type, payload::json, priority, max_attempts, timeout_ms, scheduled_at, $1, group_key, tags::jsonb, start_by, traceparent
FROM unnest($2::text[], $3::text[], $4::text[], $5::bigint[], $6::bigint[], $7::bigint[], $8::timestamptz[], $9::text[],
  $10::text[], $11::timestamptz[], $12::text[])
  AS new (id, type, payload, priority, max_attempts, timeout_ms, scheduled_at, group_key, tags, start_by, traceparent)"#;

const UNDO_INSERT: &str = r#"DELETE FROM "jobs" WHERE seq = $1"#;

/// How often the holder of a key may end while a job looks for it.
const MAX_ROUNDS: usize = 10;

/// Adds the jobs of one caller.
pub(crate) async fn enqueue(db: &Session, jobs: &[NewJob]) -> Result<Vec<Enqueued>> {
    let mut plain = Vec::new();
    let results = add_all(db, jobs, &mut plain).await?;
    insert_many(db, &plain).await?;
    Ok(results)
}

/// Adds the jobs of many callers.
pub(crate) async fn enqueue_calls(db: &Session, calls: &[Vec<NewJob>]) -> Result<Vec<Vec<Enqueued>>> {
    let mut plain = Vec::new();
    let mut results = Vec::with_capacity(calls.len());
    for jobs in calls {
        results.push(add_all(db, jobs, &mut plain).await?);
    }
    insert_many(db, &plain).await?;
    Ok(results)
}

/// Adds jobs, except those at the end that have neither a key nor parents: they are left in `plain`, to be inserted with others.
async fn add_all<'a>(db: &Session, jobs: &'a [NewJob], plain: &mut Vec<&'a NewJob>) -> Result<Vec<Enqueued>> {
    // Jobs that were not added, with the holder of their key.
    let mut held: HashMap<&Id, Id> = HashMap::new();
    let mut results = Vec::with_capacity(jobs.len());
    for job in jobs {
        if job.key.is_none() && job.exclusive_schedule.is_none() && job.after.is_empty() {
            plain.push(job);
            results.push(Enqueued::Added(job.id.clone()));
            continue;
        }
        insert_many(db, plain).await?;
        plain.clear();
        let result = match add(db, job).await? {
            Added::Job(added) => {
                wait_for_parents(db, added, &job.after, &held).await?;
                Enqueued::Added(job.id.clone())
            }
            Added::Nothing(result) => {
                held.insert(&job.id, result.id().clone());
                result
            }
        };
        results.push(result);
    }
    Ok(results)
}

/// Inserts jobs that have neither a key nor parents.
async fn insert_many(db: &Session, jobs: &[&NewJob]) -> Result<()> {
    if jobs.is_empty() {
        return Ok(());
    }
    let now = db.now();
    let due = |job: &NewJob| job.due.instant(now);
    db.execute(
        INSERT_MANY,
        &[
            &now,
            &column(jobs, |job| job.id.as_str()),
            &column(jobs, |job| job.job_type.as_str()),
            &column(jobs, |job| job.payload.as_str()),
            &column(jobs, |job| i64::from(job.priority)),
            &column(jobs, |job| job.max_attempts.map(i64::from)),
            &column(jobs, |job| job.timeout_millis()),
            &column(jobs, due),
            &column(jobs, |job| job.group.as_ref().map(Group::as_str)),
            &column(jobs, |job| job.tags.to_json()),
            &column(jobs, |job| job.start_by(due(job), now)),
            &column(jobs, |job| job.trace_parent.as_ref().map(TraceParent::as_str)),
        ],
    )
    .await
    .map(drop)
}

fn column<'a, T>(jobs: &[&'a NewJob], value: impl Fn(&'a NewJob) -> T) -> Vec<T> {
    jobs.iter().map(|job| value(job)).collect()
}

enum Added {
    Job(JobRef),
    /// Another job holds the key.
    Nothing(Enqueued),
}

async fn wait_for_parents(db: &Session, job: JobRef, after: &[Dependency], held: &HashMap<&Id, Id>) -> Result<()> {
    for dependency in after {
        let parent = held.get(&dependency.parent).unwrap_or(&dependency.parent);
        if !dependencies::add(db, job, &Dependency { parent: parent.clone(), ..*dependency }).await? {
            return Err(Error::Refused(format!("there is no job `{parent}` to wait for")));
        }
    }
    Ok(())
}

async fn add(db: &Session, job: &NewJob) -> Result<Added> {
    if let Some(schedule) = &job.exclusive_schedule
        && let Some(holder) = holders::of_schedule(db, schedule).await?
    {
        return Ok(Added::Nothing(Enqueued::Held(holder)));
    }
    let Some(key) = &job.key else {
        return match insert(db, job).await? {
            Some(added) => Ok(Added::Job(added)),
            None => Err(Error::Refused("the table did not take it".to_owned())),
        };
    };
    for _ in 0..MAX_ROUNDS {
        if let Some(completed) = holders::completed(db, &job.job_type, key.as_str()).await? {
            return Ok(Added::Nothing(Enqueued::Held(completed)));
        }
        if let Some(added) = insert(db, job).await? {
            // Its holder may have completed since the first lookup, and still hold the key.
            let Some(completed) = holders::completed(db, &job.job_type, key.as_str()).await? else {
                return Ok(Added::Job(added));
            };
            db.execute(UNDO_INSERT, &[&added.seq()]).await?;
            return Ok(Added::Nothing(Enqueued::Held(completed)));
        }
        // Without a holder, it has ended since the insert.
        let Some(holder) = replace::find(db, &job.job_type, key, job.on_held_key).await? else { continue };
        match job.on_held_key {
            OnHeldKey::Keep => return Ok(Added::Nothing(Enqueued::Held(holder.id))),
            OnHeldKey::Replace { max_wait } if holder.waits() => {
                replace::replace(db, job, &holder, max_wait).await?;
                return Ok(Added::Nothing(Enqueued::Replaced(holder.id)));
            }
            OnHeldKey::Replace { .. } => {
                replace::take_key(db, &holder).await?;
                let Some(added) = insert(db, job).await? else { continue };
                dependencies::add(db, added, &Dependency { parent: holder.id, any_end: true }).await?;
                return Ok(Added::Job(added));
            }
        }
    }
    Err(Error::Refused("the holder of its key changes all the time".to_owned()))
}

/// `None` if the key is held.
async fn insert(db: &Session, job: &NewJob) -> Result<Option<JobRef>> {
    let now = db.now();
    let due = job.due.instant(now);
    db.first(
        INSERT,
        &[
            &job.id.as_str(),
            &job.job_type.as_str(),
            &job.payload.as_str(),
            &i64::from(job.priority),
            &job.max_attempts.map(i64::from),
            &job.timeout_millis(),
            &due,
            &now,
            &job.key.as_ref().map(Key::as_str),
            &job.group.as_ref().map(Group::as_str),
            &job.tags.to_json(),
            &job.start_by(due, now),
            &job.unique_until(now),
            &job.trace_parent.as_ref().map(TraceParent::as_str),
            &job.exclusive_schedule,
        ],
        |found| row::reference(found, 0),
    )
    .await
}
