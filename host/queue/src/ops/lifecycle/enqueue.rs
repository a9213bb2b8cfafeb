//! Enqueues jobs, resolving their unique keys and dependencies.
//!
//! The result is the same as if the jobs were enqueued one after the other. But each statement handles all of them, so
//! the number of round trips doesn't depend on the number of jobs.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::aliases;
use super::dependencies::{self, NewDependency};
use super::holders::{self, ByKey, TypedKey};
use super::replace::{self, Holder, Inserted, Replaceable, Replaced};
use crate::ops::query::job_row;
use crate::policy::replace::{Replacement, cycle_refusal};
use crate::sql::{Error, OnRow, Result, Row, Sql, Tx, column, sql};
use crate::{Enqueued, Id, JobRef, NewJob, OnDuplicate};

const CREATOR: Sql = sql!(r#"SELECT id, tags FROM "jobs" WHERE seq = $1"#);

pub(crate) async fn enqueue(tx: &dyn Tx, jobs: &[NewJob]) -> Result<Vec<Enqueued>> {
    Ok(enqueue_calls(tx, &[jobs]).await?.pop().unwrap_or_default())
}

/// Enqueues `follow_ups`, with the id of `job` as their `enqueued_by`, and with its tags.
pub(super) async fn follow_ups(tx: &dyn Tx, job: JobRef, mut follow_ups: Vec<NewJob>) -> Result<Vec<Enqueued>> {
    if follow_ups.is_empty() {
        return Ok(Vec::new());
    }
    if let Some((id, tags)) = tx.first(CREATOR, &[&job], |row| Ok((row.get::<Id>("id")?, job_row::tags(row)?))).await? {
        for follow_up in &mut follow_ups {
            follow_up.enqueued_by = Some(id.clone());
            follow_up.tags.inherit(&tags);
        }
    }
    let enqueued = enqueue(tx, &follow_ups).await?;
    aliases::add(tx, &follow_ups, &enqueued).await?;
    Ok(enqueued)
}

/// Adds the jobs of many callers, with as few statements as possible.
pub(crate) async fn enqueue_calls(tx: &dyn Tx, calls: &[impl AsRef<[NewJob]>]) -> Result<Vec<Vec<Enqueued>>> {
    // Sort the calls by their first unique key, so that all daemons lock keys in the same order and avoid deadlocks.
    // The sort is stable, so calls with the same key stay in the order in which they arrived.
    let mut sorted: Vec<_> = calls.iter().map(AsRef::as_ref).enumerate().collect();
    sorted.sort_by_cached_key(|(_, jobs)| jobs.iter().find_map(|job| Some((job.key.as_ref()?, &job.job_type))));
    let jobs: Vec<&NewJob> = sorted.iter().flat_map(|(_, jobs)| *jobs).collect();
    if jobs.iter().all(|job| is_plain(job)) {
        insert_all(tx, &jobs).await?;
        let added = |jobs: &[NewJob]| jobs.iter().map(|job| Enqueued::Added(job.id.clone())).collect();
        return Ok(calls.iter().map(|jobs| added(jobs.as_ref())).collect());
    }

    let outcomes = add_all(tx, &jobs).await?;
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

/// Deletes jobs that have turned out to be duplicates just after they were inserted. This can only happen if another
/// transaction writes at the same time, so the statement is empty on SQLite.
const UNDO_INSERT: Sql = sql!(r#"{postgres: DELETE FROM "jobs" WHERE id = ANY ($1)}"#);

/// Two rounds are enough, unless concurrent transactions keep taking and freeing a key.
const MAX_ROUNDS: usize = 10;

enum Outcome {
    Added,
    Duplicate(Id),
    Replaced(Replaced),
}

impl Outcome {
    /// Returns the existing job that stands in for the new one, or `None` if the new job was inserted.
    pub(super) fn stands_in(&self) -> Option<&Id> {
        match self {
            Self::Duplicate(holder) | Self::Replaced(Replaced { how: Replacement::Overwrite, holder, .. }) => {
                Some(holder)
            }
            Self::Added | Self::Replaced(_) => None,
        }
    }
}

/// The outcomes so far, by the position of the job in the list.
type Outcomes = BTreeMap<usize, Outcome>;

/// Adds `jobs` without their dependencies, and returns an outcome for each. Rows are inserted in the order of `jobs`.
///
/// The jobs are added in rounds, each with a fixed number of statements. A round inserts at most one job for each key.
/// Later jobs with that key are left for the next round, which finds the inserted job as the key's holder. So is a job
/// whose key a concurrent transaction has just taken.
async fn add_all(tx: &dyn Tx, jobs: &[&NewJob]) -> Result<Vec<Outcome>> {
    let mut outcomes = Outcomes::new();
    let mut open: Vec<(usize, &NewJob)> = jobs.iter().copied().enumerate().collect();
    for _ in 0..MAX_ROUNDS {
        let conflicts = Conflicts::read(tx, &open).await?;
        Round::plan(&open, &conflicts, &mut outcomes).write(tx, &mut outcomes).await?;
        open.retain(|(position, _)| !outcomes.contains_key(position));
        if open.is_empty() {
            return Ok(outcomes.into_values().collect());
        }
    }
    Err(Error::Refused("the holder of its key keeps changing, or a trigger on the table skips the row".to_owned()))
}

/// The stored jobs that stand in the way of the new ones.
struct Conflicts<'a> {
    /// The unfinished job of each non-overlapping schedule, if it has one.
    of_schedules: HashMap<&'a str, Option<Id>>,
    completed: ByKey<Id>,
    unfinished: ByKey<Id>,
    replaceable: Replaceable,
}

impl<'a> Conflicts<'a> {
    async fn read(tx: &dyn Tx, jobs: &[(usize, &'a NewJob)]) -> Result<Self> {
        let mut schedules = BTreeSet::new();
        let mut keys = BTreeSet::new();
        let mut to_keep = BTreeSet::new();
        let mut to_replace = BTreeSet::new();
        for (_, job) in jobs {
            schedules.extend(job.exclusive_schedule.as_deref());
            keys.extend(TypedKey::of(job));
            match job.on_duplicate {
                OnDuplicate::Keep => to_keep.extend(TypedKey::of(job)),
                OnDuplicate::Replace { .. } => to_replace.extend(TypedKey::of(job)),
            }
        }

        let mut of_schedules = HashMap::new();
        for name in schedules {
            of_schedules.insert(name, holders::of_schedule(tx, name).await?);
        }
        Ok(Self {
            of_schedules,
            completed: holders::completed(tx, &keys).await?,
            replaceable: Replaceable::lock(tx, &to_replace).await?,
            unfinished: holders::unfinished(tx, &to_keep).await?,
        })
    }

    /// Returns the job that `job` is a duplicate of.
    fn original_of(&self, job: &NewJob) -> Option<&Id> {
        if let Some(name) = &job.exclusive_schedule
            && let Some(Some(holder)) = self.of_schedules.get(name.as_str())
        {
            return Some(holder);
        }
        let key = TypedKey::of(job)?;
        match job.on_duplicate {
            OnDuplicate::Keep => self.completed.get(key).or_else(|| self.unfinished.get(key)),
            OnDuplicate::Replace { .. } => self.completed.get(key),
        }
    }

    fn replaced_by(&self, job: &NewJob) -> Option<&Holder> {
        match job.on_duplicate {
            OnDuplicate::Keep => None,
            OnDuplicate::Replace { .. } => self.replaceable.get(TypedKey::of(job)?),
        }
    }
}

/// The writes of one round.
#[derive(Default)]
struct Round<'a> {
    inserts: Vec<Insert<'a>>,
    /// Each holder to overwrite with the job that overwrites it, in order. A holder can occur several times.
    overwrites: Vec<(&'a Holder, &'a NewJob)>,
}

struct Insert<'a> {
    position: usize,
    job: &'a NewJob,
    /// The holder whose key the job takes over.
    replaces: Option<&'a Holder>,
}

impl<'a> Insert<'a> {
    /// Returns the row to insert. A successor has no key until its holder has finished.
    fn row(&self) -> Cow<'a, NewJob> {
        if self.replaces.is_some_and(|holder| holder.how == Replacement::Succeed) {
            Cow::Owned(NewJob { key: None, ..self.job.clone() })
        } else {
            Cow::Borrowed(self.job)
        }
    }
}

impl<'a> Round<'a> {
    /// Decides what to write for `jobs`, and records the outcomes that don't depend on an insert.
    fn plan(jobs: &[(usize, &'a NewJob)], conflicts: &'a Conflicts<'_>, outcomes: &mut Outcomes) -> Self {
        let mut round = Self::default();
        let mut taken_keys = HashSet::new();
        let mut taken_schedules = HashSet::new();
        for &(position, job) in jobs {
            let key = TypedKey::of(job);
            let schedule = job.exclusive_schedule.as_deref();
            let is_key_taken = key.is_some_and(|key| taken_keys.contains(&key));
            let is_schedule_taken = schedule.is_some_and(|name| taken_schedules.contains(name));
            if is_key_taken || is_schedule_taken {
                continue;
            }
            if let Some(original) = conflicts.original_of(job) {
                outcomes.insert(position, Outcome::Duplicate(original.clone()));
                continue;
            }
            match conflicts.replaced_by(job) {
                Some(holder) if holder.how == Replacement::Overwrite => {
                    round.overwrites.push((holder, job));
                    outcomes.insert(position, Outcome::Replaced(holder.replaced_in(holder.job)));
                }
                replaces => {
                    taken_keys.extend(key);
                    taken_schedules.extend(schedule);
                    round.inserts.push(Insert { position, job, replaces });
                }
            }
        }
        round
    }

    async fn write(self, tx: &dyn Tx, outcomes: &mut Outcomes) -> Result<()> {
        replace::overwrite(tx, &self.overwrites).await?;
        let replaced: Vec<_> = self.inserts.iter().filter_map(|insert| Some((insert.replaces?, insert.job))).collect();
        replace::free_keys(tx, &replaced).await?;
        let new_rows = column(&self.inserts, Insert::row);
        let rows = insert_unless_held(tx, &column(&new_rows, |row| &**row)).await?;

        let mut added = Vec::new();
        let mut replacing = Vec::new();
        for Insert { position, job, replaces } in self.inserts {
            let row: Option<JobRef> = rows.get(&job.id).copied();
            match (row, replaces) {
                (Some(row), Some(holder)) => {
                    replacing.push(Inserted { holder, new: job, job: row });
                    outcomes.insert(position, Outcome::Replaced(holder.replaced_in(row)));
                }
                (Some(_), None) => added.push((position, job)),
                // Another transaction has taken the key since it was looked up.
                (None, None) if job.key.is_some() => {}
                // This job had no key, or one that this transaction has freed, so it can't have had a conflict.
                (None, _) => return Err(Error::skipped_by_trigger()),
            }
        }
        replace::hand_over(tx, &replacing).await?;
        confirm(tx, &added, outcomes).await
    }
}

/// Records the outcomes of jobs that were inserted because their keys were free.
///
/// An insert conflicts only with unfinished jobs. A key's holder may have completed since it was looked up, and kept
/// its key because of `unique_for`, so this looks again.
async fn confirm(tx: &dyn Tx, added: &[(usize, &NewJob)], outcomes: &mut Outcomes) -> Result<()> {
    let keys = added.iter().filter_map(|(_, job)| TypedKey::of(job)).collect();
    let completed = holders::completed(tx, &keys).await?;
    let mut duplicates = Vec::new();
    for &(position, job) in added {
        let outcome = match TypedKey::of(job).and_then(|key| completed.get(key)) {
            Some(holder) => {
                duplicates.push(&job.id);
                Outcome::Duplicate(holder.clone())
            }
            None => Outcome::Added,
        };
        outcomes.insert(position, outcome);
    }
    tx.execute(UNDO_INSERT, &[&duplicates]).await.map(drop)
}

macro_rules! insert {
    () => {
        r#"
        INSERT INTO "jobs" (id, type, payload, priority, max_attempts, timeout_ms, scheduled_at, unique_key, group_key,
            tags, start_by, unique_until, traceparent, exclusive_schedule, enqueued_by, created_at
            {sqlite: , deferred})
        {sqlite: VALUES {rows: ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $now, $7 > $now)}}
        {postgres: SELECT *, $now FROM unnest($1::text[], $2::text[], $3::json[], $4::bigint[], $5::bigint[],
            $6::bigint[], $7::timestamptz[], $8::text[], $9::text[], $10::jsonb[], $11::timestamptz[],
            $12::timestamptz[], $13::text[], $14::text[], $15::text[])}"#
    };
}

const INSERT: Sql = sql!(insert!());

const INSERT_UNLESS_HELD: Sql = sql!(
    insert!(),
    "
    ON CONFLICT (type, unique_key) WHERE unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed') DO NOTHING
    RETURNING id, seq"
);

/// Inserts jobs in order. Fails if a key is held.
async fn insert_all(tx: &dyn Tx, jobs: &[&NewJob]) -> Result<()> {
    if jobs.is_empty() || run_insert(tx, INSERT, jobs, None).await? == jobs.len() {
        Ok(())
    } else {
        Err(Error::skipped_by_trigger())
    }
}

/// Inserts jobs in order, except those whose unique key an unfinished job holds. Returns the inserted rows by id.
async fn insert_unless_held(tx: &dyn Tx, jobs: &[&NewJob]) -> Result<HashMap<Id, JobRef>> {
    let mut inserted = HashMap::new();
    let mut on_row = |row: &dyn Row| {
        inserted.insert(row.get("id")?, row.get("seq")?);
        Ok(())
    };
    run_insert(tx, INSERT_UNLESS_HELD, jobs, Some(&mut on_row)).await?;
    Ok(inserted)
}

async fn run_insert(tx: &dyn Tx, sql: Sql, jobs: &[&NewJob], on_row: Option<OnRow<'_>>) -> Result<usize> {
    let now = tx.now();
    tx.run(
        sql,
        &[
            &column(jobs, |job| &job.id),
            &column(jobs, |job| &job.job_type),
            &column(jobs, |job| &job.payload),
            &column(jobs, |job| job.priority),
            &column(jobs, |job| job.max_attempts),
            &column(jobs, |job| job.timeout_millis()),
            &column(jobs, |job| job.due.instant(now)),
            &column(jobs, |job| &job.key),
            &column(jobs, |job| &job.group),
            &column(jobs, |job| job.tags.to_json()),
            &column(jobs, |job| job.start_by(job.due.instant(now), now)),
            &column(jobs, |job| job.unique_until(now)),
            &column(jobs, |job| &job.trace_parent),
            &column(jobs, |job| &job.exclusive_schedule),
            &column(jobs, |job| &job.enqueued_by),
        ],
        on_row.map(|on_row| on_row as OnRow<'_>),
    )
    .await
}
