//! Enqueue.

use std::collections::HashMap;

use super::{dependencies, holders, insert, replace};
use crate::sql::{Error, Result, Sql, Tx, sql};
use crate::{Enqueued, Id, Key, NewJob, OnHeldKey};

const UNDO_INSERT: Sql = sql!(r#"DELETE FROM "jobs" WHERE id = $1"#);

/// How often the holder of a key may finish, in another transaction, while a job is looking for it.
const MAX_ROUNDS: usize = 10;

/// Adds the jobs of one caller.
pub(crate) async fn enqueue(tx: &dyn Tx, jobs: &[NewJob]) -> Result<Vec<Enqueued>> {
    let mut plain = Vec::new();
    let results = add_all(tx, jobs, &mut plain).await?;
    insert::all(tx, &plain).await?;
    Ok(results)
}

/// Adds the jobs of many callers, with as few statements as possible.
#[cfg(feature = "postgres")]
pub(crate) async fn enqueue_calls(tx: &dyn Tx, calls: &[Vec<NewJob>]) -> Result<Vec<Vec<Enqueued>>> {
    let (mut plain, mut results) = (Vec::new(), Vec::with_capacity(calls.len()));
    for jobs in calls {
        results.push(add_all(tx, jobs, &mut plain).await?);
    }
    insert::all(tx, &plain).await?;
    Ok(results)
}

/// Leaves the last jobs that can't conflict and have no parents in `plain`, for the caller to insert together.
async fn add_all<'a>(tx: &dyn Tx, jobs: &'a [NewJob], plain: &mut Vec<&'a NewJob>) -> Result<Vec<Enqueued>> {
    // The jobs that weren't added, with the holder of their key.
    let mut held: HashMap<&Id, Id> = HashMap::new();
    let mut results = Vec::with_capacity(jobs.len());
    for job in jobs {
        if job.key.is_none() && job.exclusive_schedule.is_none() && job.after.is_empty() {
            plain.push(job);
            results.push(Enqueued::Added(job.id.clone()));
            continue;
        }
        insert::all(tx, &std::mem::take(plain)).await?;
        let result = add(tx, job).await?;
        match &result {
            Enqueued::Held(holder) | Enqueued::Replaced(holder) => _ = held.insert(&job.id, holder.clone()),
            Enqueued::Added(_) => {
                for dependency in &job.after {
                    let parent = held.get(&dependency.parent).unwrap_or(&dependency.parent);
                    if !dependencies::add(tx, &job.id, parent, dependency.any_end).await? {
                        return Err(Error::Refused(format!("there is no job `{parent}` to wait for")));
                    }
                }
            }
        }
        results.push(result);
    }
    Ok(results)
}

async fn add(tx: &dyn Tx, job: &NewJob) -> Result<Enqueued> {
    if let Some(schedule) = &job.exclusive_schedule
        && let Some(holder) = holders::of_schedule(tx, schedule).await?
    {
        return Ok(Enqueued::Held(holder));
    }
    let Some(key) = &job.key else {
        return insert::all(tx, &[job]).await.map(|()| Enqueued::Added(job.id.clone()));
    };
    for _ in 0..MAX_ROUNDS {
        if let Some(result) = add_with_key(tx, job, key).await? {
            return Ok(result);
        }
    }
    Err(Error::Refused("the holder of its key changes all the time".to_owned()))
}

/// Returns `None` if another transaction has changed the key's holder meanwhile.
async fn add_with_key(tx: &dyn Tx, job: &NewJob, key: &Key) -> Result<Option<Enqueued>> {
    if let Some(completed) = holders::completed(tx, &job.job_type, key.as_str()).await? {
        return Ok(Some(Enqueued::Held(completed)));
    }
    if insert::unless_held(tx, job).await? {
        // The holder may have completed since the first lookup, and still hold the key.
        let Some(completed) = holders::completed(tx, &job.job_type, key.as_str()).await? else {
            return Ok(Some(Enqueued::Added(job.id.clone())));
        };
        tx.execute(UNDO_INSERT, &[&job.id]).await?;
        return Ok(Some(Enqueued::Held(completed)));
    }
    match job.on_held_key {
        OnHeldKey::Keep => Ok(holders::unfinished(tx, &job.job_type, key.as_str()).await?.map(Enqueued::Held)),
        OnHeldKey::Replace { max_wait } => replace::replace(tx, job, key, max_wait).await,
    }
}
