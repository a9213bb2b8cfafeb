//! Decides whether each new job is inserted, is a duplicate or replaces another job, and writes the rows.
//!
//! The jobs are added in rounds, each with a fixed number of statements. A round inserts at most one job for each key.
//! Later jobs with that key are left for the next round, which finds the inserted job as the key's holder. So is a job
//! whose key a concurrent transaction has just taken.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::holders::{self, ByKey, TypedKey};
use super::insert;
use super::replace::{self, Holder, Inserted, Replaceable, Replaced};
use crate::policy::replace::Replacement;
use crate::sql::{Error, Result, Sql, Tx, column, sql};
use crate::{Id, JobRef, NewJob, OnDuplicate};

/// Deletes jobs that have turned out to be duplicates just after they were inserted. This can only happen if another
/// transaction writes at the same time, so the statement is empty on SQLite.
const UNDO_INSERT: Sql = sql!(r#"{postgres: DELETE FROM "jobs" WHERE id = ANY ($1)}"#);

/// Two rounds are enough, unless concurrent transactions keep taking and freeing a key.
const MAX_ROUNDS: usize = 10;

pub(super) enum Outcome {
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
pub(super) async fn all(tx: &dyn Tx, jobs: &[&NewJob]) -> Result<Vec<Outcome>> {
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
        let rows = insert::unless_held(tx, &column(&new_rows, |row| &**row)).await?;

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
