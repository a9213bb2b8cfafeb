//! Enqueues jobs, resolving their unique keys and dependencies.

use std::collections::HashMap;

use super::replace::{self, Replaced};
use super::{dependencies, holders, insert};
use crate::policy::replace::{Replacement, cycle_refusal};
use crate::sql::{Error, Result, Sql, Tx, sql};
use crate::{Enqueued, Id, JobRef, Key, NewJob, OnDuplicate};

/// Deletes a job that has turned out to be a duplicate just after it was inserted. This can only happen if another
/// transaction writes at the same time, so the statement is empty on SQLite.
const UNDO_INSERT: Sql = sql!(r#"{postgres: DELETE FROM "jobs" WHERE id = $1}"#);

const ID: Sql = sql!(r#"SELECT id FROM "jobs" WHERE seq = $1"#);

/// The maximum number of tries to enqueue a job with a key. A try fails if the key's holder finishes concurrently.
const MAX_ROUNDS: usize = 10;

pub(crate) async fn enqueue(tx: &dyn Tx, jobs: &[NewJob]) -> Result<Vec<Enqueued>> {
    let mut plain = Vec::new();
    let results = add_all(tx, jobs, &mut plain).await?;
    insert::all(tx, &plain).await?;
    Ok(results)
}

/// Enqueues `follow_ups`, with the id of `job` as their `enqueued_by`.
pub(super) async fn follow_ups(tx: &dyn Tx, job: JobRef, mut follow_ups: Vec<NewJob>) -> Result<()> {
    if follow_ups.is_empty() {
        return Ok(());
    }
    let id: Option<Id> = tx.first(ID, &[&job], |row| row.get("id")).await?;
    for follow_up in &mut follow_ups {
        follow_up.enqueued_by.clone_from(&id);
    }
    enqueue(tx, &follow_ups).await.map(drop)
}

/// Adds the jobs of many callers, with as few statements as possible.
pub(crate) async fn enqueue_calls(tx: &dyn Tx, calls: &[impl AsRef<[NewJob]>]) -> Result<Vec<Vec<Enqueued>>> {
    // Sort the calls by their first unique key, so that all daemons lock keys in the same order and avoid deadlocks.
    // The sort is stable, so calls with the same key stay in the order in which they arrived.
    let mut sorted: Vec<_> = calls.iter().map(AsRef::as_ref).enumerate().collect();
    sorted.sort_by_cached_key(|(_, jobs)| jobs.iter().find_map(|job| Some((job.key.as_ref()?, &job.job_type))));
    let mut plain = Vec::new();
    let mut results = vec![Vec::new(); calls.len()];
    for (call, jobs) in sorted {
        results[call] = add_all(tx, jobs, &mut plain).await?;
    }
    insert::all(tx, &plain).await?;
    Ok(results)
}

/// Returns whether a job can be inserted in one statement with other jobs. That is the case if it has no unique key, no
/// non-overlapping schedule and no parents.
pub(crate) fn is_plain(job: &NewJob) -> bool {
    job.key.is_none() && job.exclusive_schedule.is_none() && job.after.is_empty()
}

/// Adds `jobs` in order. Consecutive [plain](is_plain) jobs are collected in `plain`, so that one statement can insert
/// them all. The caller must insert any that are still in `plain` when this returns.
async fn add_all<'a>(tx: &dyn Tx, jobs: &'a [NewJob], plain: &mut Vec<&'a NewJob>) -> Result<Vec<Enqueued>> {
    let mut aliases = Aliases::default();
    let mut results = Vec::with_capacity(jobs.len());
    for job in jobs {
        if is_plain(job) {
            plain.push(job);
            results.push(Enqueued::Added(job.id.clone()));
            continue;
        }
        insert::all(tx, &std::mem::take(plain)).await?;
        let outcome = add(tx, job).await?;
        let result = aliases.record(job, &outcome);
        if !matches!(outcome, Outcome::Duplicate(_)) {
            add_parents(tx, job, result.id(), &aliases).await?;
        }
        // A new job normally has no children yet, so it can't be part of a cycle. A job that replaces another job can
        // take over that job's children, so only this case needs a check.
        if let Outcome::Replaced(replaced) = outcome
            && !job.after.is_empty()
            && dependencies::is_in_cycle(tx, replaced.job).await?
        {
            return Err(Error::Refused(cycle_refusal(&replaced.holder)));
        }
        results.push(result);
    }
    Ok(results)
}

async fn add_parents(tx: &dyn Tx, job: &NewJob, id: &Id, aliases: &Aliases) -> Result<()> {
    for dependency in &job.after {
        let parent = aliases.resolve(&dependency.parent);
        if parent != id && !dependencies::add(tx, id, parent, dependency.any_end).await? {
            return Err(Error::Refused(format!("there is no job `{parent}` to wait for")));
        }
    }
    Ok(())
}

enum Outcome {
    Added,
    Duplicate(Id),
    Replaced(Replaced),
}

/// Maps the id of a duplicate or replaced job to the id of the job that took its place. This is needed because a later
/// job in the same call may name the original id as its parent.
#[derive(Default)]
struct Aliases(HashMap<Id, Id>);

impl Aliases {
    /// Records any aliases that `outcome` creates, and returns the result to report for `job`.
    fn record(&mut self, job: &NewJob, outcome: &Outcome) -> Enqueued {
        let result = match outcome {
            Outcome::Duplicate(holder) => Enqueued::Duplicate(holder.clone()),
            Outcome::Replaced(Replaced { how: Replacement::Overwrite, holder, .. }) => {
                Enqueued::Replaced(holder.clone())
            }
            Outcome::Replaced(Replaced { how: Replacement::Supersede, holder, .. }) => {
                self.0.insert(holder.clone(), job.id.clone());
                Enqueued::Added(job.id.clone())
            }
            Outcome::Added | Outcome::Replaced(_) => Enqueued::Added(job.id.clone()),
        };
        if *result.id() != job.id {
            self.0.insert(job.id.clone(), result.id().clone());
        }
        result
    }

    /// Returns the id of the job that has taken the place of `id`, or `id` itself.
    ///
    /// An alias can point to another alias, but the chain is at most two long. A duplicate maps to the holder of its
    /// key, and that holder maps to a later job in the call if the later job has superseded it. The chain ends there,
    /// because only a job that has failed can be superseded, and the later job hasn't run yet.
    fn resolve<'a>(&'a self, id: &'a Id) -> &'a Id {
        let follow = |id| self.0.get(id).unwrap_or(id);
        follow(follow(id))
    }
}

async fn add(tx: &dyn Tx, job: &NewJob) -> Result<Outcome> {
    if let Some(schedule) = &job.exclusive_schedule
        && let Some(holder) = holders::of_schedule(tx, schedule).await?
    {
        return Ok(Outcome::Duplicate(holder));
    }
    let Some(key) = &job.key else {
        insert::all(tx, &[job]).await?;
        return Ok(Outcome::Added);
    };
    for _ in 0..MAX_ROUNDS {
        if let Some(outcome) = add_with_key(tx, job, key).await? {
            return Ok(outcome);
        }
    }
    Err(Error::Refused("the holder of its key keeps changing, or a trigger on the table skips the row".to_owned()))
}

/// Tries once to add a job that has a unique key. Returns `None` if a concurrent transaction has finished the key's
/// holder, and the caller should try again.
async fn add_with_key(tx: &dyn Tx, job: &NewJob, key: &Key) -> Result<Option<Outcome>> {
    if let Some(completed) = holders::completed(tx, &job.job_type, key.as_str()).await? {
        return Ok(Some(Outcome::Duplicate(completed)));
    }
    if insert::unless_held(tx, job).await? {
        // The insert conflicts only with unfinished jobs. The key's holder may have completed since the lookup above
        // and kept its key because of `unique_for`, so look again.
        let Some(completed) = holders::completed(tx, &job.job_type, key.as_str()).await? else {
            return Ok(Some(Outcome::Added));
        };
        tx.execute(UNDO_INSERT, &[&job.id]).await?;
        return Ok(Some(Outcome::Duplicate(completed)));
    }
    Ok(match job.on_duplicate {
        OnDuplicate::Keep => holders::unfinished(tx, &job.job_type, key.as_str()).await?.map(Outcome::Duplicate),
        OnDuplicate::Replace { max_wait } => replace::replace(tx, job, key, max_wait).await?.map(Outcome::Replaced),
    })
}
