//! What has become of the ids that a handler was given for its follow-up jobs.
//!
//! A handler gets a follow-up's id before the job is committed, and may pass that id on. If the job's unique key was
//! taken, the id is an alias of the key's holder, for as long as that exists.
//!
//! A step also records its aliases, to [relate](Relation) their holders to the handler's job even after they have been
//! deleted. The ids of the jobs that were inserted are recorded too, because someone else may replace or delete them.

use std::collections::{BTreeMap, HashMap, HashSet};

use serde::{Deserialize, Serialize};

use crate::policy::wait::Relation;
use crate::sql::{AnyText, Result, Row, Sql, Tx, column, sql};
use crate::{Enqueued, Id, JobRef, NewJob, StepFinish};

/// Makes each id in `$1` an alias of the job with the corresponding id in `$2`. The lock keeps that job from being
/// deleted before its trigger can see the alias.
const ADD: Sql = sql!(
    r#"
    INSERT INTO "jobs__aliases" (id, seq)
    {sqlite: SELECT $1, seq FROM "jobs" WHERE id = $2}
    {postgres: SELECT new.alias, holder.seq FROM unnest($1::text[], $2::text[]) AS new (alias, id),
               LATERAL (SELECT seq FROM "jobs" WHERE id = new.id FOR KEY SHARE SKIP LOCKED) AS holder}
    ON CONFLICT DO NOTHING"#
);

const TARGET: Sql = sql!(
    r#"
    SELECT id FROM "jobs" WHERE seq = (SELECT seq FROM "jobs__aliases" WHERE id = $1)
      AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE id = $1)"#
);

/// Finds the jobs with the ids `$2`. `creator` is the job that enqueued each one, if that job has the same type as the
/// job `$1`.
const HOLDERS: Sql = sql!(
    r#"
    SELECT job.id,
        (SELECT id FROM "jobs" AS creator WHERE id = job.enqueued_by AND seq < job.seq
           AND type = (SELECT type FROM "jobs" WHERE seq = $1)) AS creator
    FROM "jobs" AS job WHERE job.id = ANY ($2)"#
);

const STORE: Sql = sql!(r#"UPDATE "jobs__steps" SET aliases = $3 WHERE seq = $1 AND name = $2"#);

const OF_JOB: Sql = sql!(r#"SELECT aliases FROM "jobs__steps" WHERE seq = $1 AND aliases IS NOT NULL"#);

/// Like [`OF_JOB`], for the step `$2` and the steps that were first begun after it.
const FROM_STEP: Sql = sql!(
    r#"
    SELECT aliases FROM "jobs__steps" WHERE seq = $1 AND aliases IS NOT NULL
      AND position >= (SELECT position FROM "jobs__steps" WHERE seq = $1 AND name = $2)"#
);

/// The entry in the column `aliases` for an id whose key was taken. The id of an inserted job has `null`.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Holder {
    /// The holder's id.
    Plain(String),
    /// The ids of the holder and of the job that enqueued it, if that creator has the same type as the step's job. The
    /// creator is stored because it may be deleted before the wait is over.
    Shared { id: String, creator: String },
}

impl Holder {
    fn new(id: &Id, creator: Option<String>) -> Self {
        match creator {
            Some(creator) => Self::Shared { id: id.to_string(), creator },
            None => Self::Plain(id.to_string()),
        }
    }
}

/// Adds an alias for each of `follow_ups` whose id is known, but which wasn't inserted. `enqueued` has their results.
pub(super) async fn add(tx: &dyn Tx, follow_ups: &[NewJob], enqueued: &[Enqueued]) -> Result<()> {
    let results = follow_ups.iter().zip(enqueued);
    let taken: Vec<_> = results.filter(|(job, result)| job.is_id_known && job.id != *result.id()).collect();
    if taken.is_empty() {
        return Ok(());
    }
    tx.execute(ADD, &[&column(&taken, |(job, _)| &job.id), &column(&taken, |(_, result)| result.id())]).await.map(drop)
}

/// Returns the job that `alias` stands for, unless a job has that id itself.
pub(crate) async fn target(tx: &dyn Tx, alias: &Id) -> Result<Option<Id>> {
    tx.first(TARGET, &[alias], |row| row.get("id")).await
}

/// Records the jobs that `step` has inserted, and the holders of the keys that it found taken. `enqueued` has the result
/// of each of its follow-ups.
pub(super) async fn store(tx: &dyn Tx, step: &StepFinish, enqueued: &[Enqueued]) -> Result<()> {
    let mut entries = BTreeMap::new();
    let mut taken: BTreeMap<&Id, &Id> = step.holders.iter().map(|holder| (holder, holder)).collect();
    for (job, enqueued) in step.follow_ups.iter().zip(enqueued) {
        if job.id == *enqueued.id() {
            entries.insert(job.id.as_str(), None);
        } else {
            taken.insert(&job.id, enqueued.id());
        }
    }

    let job = step.lease.job;
    let creators = creators(tx, job, &Vec::from_iter(taken.values().copied())).await?;
    for (alias, holder) in taken {
        if let Some(creator) = creators.get(holder) {
            entries.insert(alias.as_str(), Some(Holder::new(holder, creator.clone())));
        }
    }
    if entries.is_empty() {
        return Ok(());
    }
    let json = serde_json::json!(entries).to_string();
    tx.execute(STORE, &[&job, &AnyText(&step.name), &json]).await.map(drop)
}

/// Returns those of `holders` that exist, each with its creator if that has the same type as `job`.
async fn creators(tx: &dyn Tx, job: JobRef, holders: &[&Id]) -> Result<HashMap<Id, Option<String>>> {
    if holders.is_empty() {
        return Ok(HashMap::new());
    }
    let read = |row: &dyn Row| Ok((row.get("id")?, row.get("creator")?));
    Ok(tx.all(HOLDERS, &[&job, &holders], read).await?.into_iter().collect())
}

/// Returns the job that each alias of `job` stands for.
pub(crate) async fn holders(tx: &dyn Tx, job: JobRef) -> Result<HashMap<Id, Id>> {
    Ok(Aliases::read(tx, job).await?.holders)
}

/// Returns the jobs that the step `first` of `job` has inserted, and those of all later steps.
pub(super) async fn created_from(tx: &dyn Tx, job: JobRef, first: &str) -> Result<HashSet<Id>> {
    let columns = tx.all(FROM_STEP, &[&job, &AnyText(first)], |row| row.get("aliases")).await?;
    Ok(Aliases::parse(&columns).created)
}

/// What the steps of a job have recorded.
#[derive(Default)]
pub(super) struct Aliases {
    /// The jobs that the steps have inserted.
    created: HashSet<Id>,
    holders: HashMap<Id, Id>,
    /// The [creators](Holder::Shared) that were recorded for each holder.
    creators: HashMap<Id, HashSet<Id>>,
}

impl Aliases {
    pub(super) async fn read(tx: &dyn Tx, job: JobRef) -> Result<Self> {
        Ok(Self::parse(&tx.all(OF_JOB, &[&job], |row| row.get("aliases")).await?))
    }

    fn parse(columns: &[String]) -> Self {
        let mut all = Self::default();
        for json in columns {
            let entries: HashMap<String, Option<Holder>> = serde_json::from_str(json).unwrap_or_default();
            for (alias, holder) in entries {
                let alias = Id::stored(&alias);
                match holder {
                    None => _ = all.created.insert(alias),
                    Some(Holder::Plain(id)) => all.add_holder(alias, Id::stored(&id), None),
                    Some(Holder::Shared { id, creator }) => {
                        all.add_holder(alias, Id::stored(&id), Some(Id::stored(&creator)));
                    }
                }
            }
        }
        all
    }

    fn add_holder(&mut self, alias: Id, holder: Id, creator: Option<Id>) {
        self.holders.insert(alias, holder.clone());
        self.creators.entry(holder).or_default().extend(creator);
    }

    /// Returns the job that `alias` stands for.
    pub(super) fn holder(&self, alias: &Id) -> Option<&Id> {
        self.holders.get(alias)
    }

    /// Returns whether a step has inserted the job `id`, or has found it holding a key.
    pub(super) fn knows(&self, id: &Id) -> bool {
        self.created.contains(id) || self.creators.contains_key(id)
    }

    /// Returns the relation to the job `id` that a step has recorded, if any, in case that job isn't a child now. A job
    /// that has been replaced has lost its `enqueued_by`.
    pub(super) fn relation(&self, id: &Id, enqueued_by: Option<&Id>) -> Option<Relation> {
        if !self.knows(id) {
            return None;
        }
        let creators = self.creators.get(id);
        if enqueued_by.zip(creators).is_some_and(|(creator, creators)| creators.contains(creator)) {
            return Some(Relation::SharedChild);
        }
        let was_child = self.created.contains(id) || creators.is_some_and(|creators| !creators.is_empty());
        Some(if was_child { Relation::Gone } else { Relation::Holder })
    }
}
