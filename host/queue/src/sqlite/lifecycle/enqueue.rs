//! Enqueue.

use std::collections::HashMap;

use rusqlite::{Error, Result, ffi, params};

use super::{dependencies, holders, replace};
use crate::sqlite::db::session::Session;
use crate::{Dependency, Enqueued, Group, Id, JobRef, Key, NewJob, OnHeldKey, Timestamp, TraceParent};

/// Inserts nothing if an unfinished job holds the key.
const INSERT: &str = r#"
INSERT INTO "jobs" (id, type, payload, priority, max_attempts, timeout_ms, scheduled_at, created_at, unique_key, deferred, group_key,
  tags, start_by, unique_until, traceparent, exclusive_schedule)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?7 > ?8, ?10, ?11, ?12, ?13, ?14, ?15)
ON CONFLICT (type, unique_key) WHERE unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed') DO NOTHING"#;

pub(crate) fn enqueue(db: &Session<'_>, jobs: &[NewJob]) -> Result<Vec<Enqueued>> {
    // Jobs that were not added, with the holder of their key.
    let mut held: HashMap<&Id, Id> = HashMap::new();
    let mut results = Vec::with_capacity(jobs.len());
    for job in jobs {
        let result = add(db, job)?;
        match &result {
            Enqueued::Held(holder) | Enqueued::Replaced(holder) => _ = held.insert(&job.id, holder.clone()),
            Enqueued::Added(_) => wait_for_parents(db, &job.after, &held)?,
        }
        results.push(result);
    }
    Ok(results)
}

/// Makes the job that was added last wait for its parents.
fn wait_for_parents(db: &Session<'_>, after: &[Dependency], held: &HashMap<&Id, Id>) -> Result<()> {
    for dependency in after {
        let parent = held.get(&dependency.parent).unwrap_or(&dependency.parent);
        let job = JobRef::from_seq(db.connection().last_insert_rowid());
        if !dependencies::add(db, job, &Dependency { parent: parent.clone(), ..*dependency })? {
            let message = format!("there is no job `{parent}` to wait for");
            return Err(Error::SqliteFailure(ffi::Error::new(ffi::SQLITE_CONSTRAINT), Some(message)));
        }
    }
    Ok(())
}

fn add(db: &Session<'_>, job: &NewJob) -> Result<Enqueued> {
    if let Some(schedule) = &job.exclusive_schedule
        && let Some(holder) = holders::of_schedule(db, schedule)?
    {
        return Ok(Enqueued::Held(holder));
    }
    let Some(key) = &job.key else {
        insert(db, job)?;
        return Ok(Enqueued::Added(job.id.clone()));
    };
    if let Some(completed) = holders::completed(db, &job.job_type, key.as_str())? {
        return Ok(Enqueued::Held(completed));
    }
    if insert(db, job)? > 0 {
        return Ok(Enqueued::Added(job.id.clone()));
    }
    let holder = replace::find(db, &job.job_type, key)?;
    match job.on_held_key {
        OnHeldKey::Keep => Ok(Enqueued::Held(holder.id)),
        OnHeldKey::Replace { max_wait } if holder.waits() => {
            replace::replace(db, job, &holder, max_wait)?;
            Ok(Enqueued::Replaced(holder.id))
        }
        OnHeldKey::Replace { .. } => {
            replace::take_key(db, &holder)?;
            insert(db, job)?;
            let added = JobRef::from_seq(db.connection().last_insert_rowid());
            dependencies::add(db, added, &Dependency { parent: holder.id, any_end: true })?;
            Ok(Enqueued::Added(job.id.clone()))
        }
    }
}

/// Returns how many rows were added: none if the key is held.
fn insert(db: &Session<'_>, job: &NewJob) -> Result<usize> {
    let now = db.now();
    let due = job.due.instant(now);
    db.execute(
        INSERT,
        params![
            job.id.as_str(),
            job.job_type.as_str(),
            job.payload.as_str(),
            job.priority,
            job.max_attempts,
            job.timeout_millis(),
            due.as_millis(),
            now.as_millis(),
            job.key.as_ref().map(Key::as_str),
            job.group.as_ref().map(Group::as_str),
            job.tags.to_json(),
            job.start_by(due, now).map(Timestamp::as_millis),
            job.unique_until(now).map(Timestamp::as_millis),
            job.trace_parent.as_ref().map(TraceParent::as_str),
            job.exclusive_schedule,
        ],
    )
}
