//! Enqueues jobs, resolving their unique keys and dependencies.
//!
//! The result is the same as if the jobs were enqueued one after the other. But each statement handles all of them, so
//! the number of round trips doesn't depend on the number of jobs.

use std::collections::{HashMap, HashSet};

use super::add::{self, Outcome};
use super::dependencies::{self, NewDependency};
use super::insert;
use crate::policy::replace::{Replacement, cycle_refusal};
use crate::sql::{Error, Result, Sql, Tx, column, sql};
use crate::{Enqueued, Id, JobRef, NewJob};

const ID: Sql = sql!(r#"SELECT id FROM "jobs" WHERE seq = $1"#);

pub(crate) async fn enqueue(tx: &dyn Tx, jobs: &[NewJob]) -> Result<Vec<Enqueued>> {
    Ok(enqueue_calls(tx, &[jobs]).await?.pop().unwrap_or_default())
}

/// Enqueues `follow_ups`, with the id of `job` as their `enqueued_by`.
pub(super) async fn follow_ups(tx: &dyn Tx, job: JobRef, mut follow_ups: Vec<NewJob>) -> Result<Vec<Enqueued>> {
    if follow_ups.is_empty() {
        return Ok(Vec::new());
    }
    let id: Option<Id> = tx.first(ID, &[&job], |row| row.get("id")).await?;
    for follow_up in &mut follow_ups {
        follow_up.enqueued_by.clone_from(&id);
    }
    enqueue(tx, &follow_ups).await
}

/// Adds the jobs of many callers, with as few statements as possible.
pub(crate) async fn enqueue_calls(tx: &dyn Tx, calls: &[impl AsRef<[NewJob]>]) -> Result<Vec<Vec<Enqueued>>> {
    // Sort the calls by their first unique key, so that all daemons lock keys in the same order and avoid deadlocks.
    // The sort is stable, so calls with the same key stay in the order in which they arrived.
    let mut sorted: Vec<_> = calls.iter().map(AsRef::as_ref).enumerate().collect();
    sorted.sort_by_cached_key(|(_, jobs)| jobs.iter().find_map(|job| Some((job.key.as_ref()?, &job.job_type))));
    let jobs: Vec<&NewJob> = sorted.iter().flat_map(|(_, jobs)| *jobs).collect();
    if jobs.iter().all(|job| is_plain(job)) {
        insert::all(tx, &jobs).await?;
        let added = |jobs: &[NewJob]| jobs.iter().map(|job| Enqueued::Added(job.id.clone())).collect();
        return Ok(calls.iter().map(|jobs| added(jobs.as_ref())).collect());
    }

    let outcomes = add::all(tx, &jobs).await?;
    let mut parents = Parents::new(&jobs, &outcomes);
    let mut results = vec![Vec::new(); calls.len()];
    let mut remaining = outcomes.iter();
    for (call, jobs) in sorted {
        parents.begin_call();
        for (job, outcome) in jobs.iter().zip(&mut remaining) {
            parents.record(job, outcome)?;
            results[call].push(result(job, outcome));
        }
    }
    dependencies::add(tx, &parents.dependencies).await?;
    refuse_cycles(tx, &jobs, &outcomes).await?;
    Ok(results)
}

/// Returns whether inserting a job is all that it takes to enqueue it. That is the case if it has no unique key, no
/// non-overlapping schedule and no parents.
fn is_plain(job: &NewJob) -> bool {
    job.key.is_none() && job.exclusive_schedule.is_none() && job.after.is_empty()
}

fn result(job: &NewJob, outcome: &Outcome) -> Enqueued {
    match outcome {
        Outcome::Duplicate(holder) => Enqueued::Duplicate(holder.clone()),
        Outcome::Replaced(replaced) if replaced.how == Replacement::Overwrite => {
            Enqueued::Replaced(replaced.holder.clone())
        }
        Outcome::Added | Outcome::Replaced(_) => Enqueued::Added(job.id.clone()),
    }
}

/// Works out which stored jobs the new jobs depend on.
struct Parents<'a> {
    /// The inserted jobs that haven't been recorded yet. A job can't wait for one that comes after it.
    later: HashSet<&'a Id>,
    /// Maps the id of a job that wasn't inserted to the holder of its key, because a later job in the same call may
    /// name that id as its parent.
    aliases: HashMap<&'a Id, &'a Id>,
    /// Maps each superseded job to the job that has taken over its children.
    successors: HashMap<&'a Id, &'a Id>,
    dependencies: Vec<NewDependency<'a>>,
}

impl<'a> Parents<'a> {
    fn new(jobs: &[&'a NewJob], outcomes: &'a [Outcome]) -> Self {
        let mut later = HashSet::new();
        let mut successors = HashMap::new();
        for (job, outcome) in jobs.iter().zip(outcomes) {
            if outcome.stands_in().is_none() {
                later.insert(&job.id);
            }
            if let Outcome::Replaced(replaced) = outcome
                && replaced.how == Replacement::Supersede
            {
                successors.insert(&replaced.holder, &job.id);
            }
        }
        Self { later, aliases: HashMap::new(), successors, dependencies: Vec::new() }
    }

    fn begin_call(&mut self) {
        self.aliases.clear();
    }

    /// Collects the dependencies of the next job. Those of a duplicate are ignored.
    fn record(&mut self, job: &'a NewJob, outcome: &'a Outcome) -> Result<()> {
        let child = outcome.stands_in().unwrap_or(&job.id);
        if *child == job.id {
            self.later.remove(child);
        } else {
            self.aliases.insert(&job.id, child);
        }
        if matches!(outcome, Outcome::Duplicate(_)) {
            return Ok(());
        }
        for dependency in &job.after {
            let named = self.aliases.get(&dependency.parent).copied().unwrap_or(&dependency.parent);
            if self.later.contains(named) {
                return Err(dependencies::no_such_parent(named));
            }
            let parent = self.successors.get(named).copied().unwrap_or(named);
            if parent != child {
                self.dependencies.push(NewDependency { child, parent, any_end: dependency.any_end });
            }
        }
        Ok(())
    }
}

/// Fails if a job now waits for itself. A new job has no children yet, so it can't close a cycle. A job that replaces
/// another job can take over that job's children, so only this case needs a check.
async fn refuse_cycles(tx: &dyn Tx, jobs: &[&NewJob], outcomes: &[Outcome]) -> Result<()> {
    let mut suspects = Vec::new();
    for (job, outcome) in jobs.iter().zip(outcomes) {
        if let Outcome::Replaced(replaced) = outcome
            && !job.after.is_empty()
        {
            suspects.push(replaced);
        }
    }
    let in_cycles = dependencies::in_cycles(tx, &column(&suspects, |replaced| replaced.job)).await?;
    match suspects.iter().rfind(|replaced| in_cycles.contains(&replaced.job)) {
        Some(replaced) => Err(Error::Refused(cycle_refusal(&replaced.holder))),
        None => Ok(()),
    }
}
