//! The follow-up jobs of steps that were never inserted, because their unique keys were taken.
//!
//! A handler gets a follow-up's id before the job is committed, and may store that id in the step's value. A wait for
//! such an id is a wait for the key's holder. The record also [relates](Relation) the holder to the handler's job.

use std::collections::{BTreeMap, HashMap, HashSet};

use serde::{Deserialize, Serialize};

use crate::policy::wait::Relation;
use crate::sql::{AnyText, Result, Row, Sql, Tx, sql};
use crate::{Enqueued, Id, JobRef, StepFinish};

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

/// The entry in the column `aliases` for each id that the handler was given.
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

/// Records the holders of the keys that `step` found taken. `enqueued` has the result of each of its follow-ups.
pub(super) async fn store(tx: &dyn Tx, step: &StepFinish, enqueued: &[Enqueued]) -> Result<()> {
    let mut ids: BTreeMap<&Id, &Id> = step.holders.iter().map(|holder| (holder, holder)).collect();
    for (job, enqueued) in step.follow_ups.iter().zip(enqueued) {
        if job.id != *enqueued.id() {
            ids.insert(&job.id, enqueued.id());
        }
    }
    if ids.is_empty() {
        return Ok(());
    }

    let job = step.lease.job;
    let holders: Vec<&Id> = ids.values().copied().collect();
    let read = |row: &dyn Row| Ok((row.get("id")?, row.get("creator")?));
    let creators: HashMap<Id, Option<String>> = tx.all(HOLDERS, &[&job, &holders], read).await?.into_iter().collect();
    let mut aliases = BTreeMap::new();
    for (alias, holder) in ids {
        if let Some(creator) = creators.get(holder) {
            aliases.insert(alias.as_str(), Holder::new(holder, creator.clone()));
        }
    }
    let json = serde_json::json!(aliases).to_string();
    tx.execute(STORE, &[&job, &AnyText(&step.name), &json]).await.map(drop)
}

/// The aliases that all the steps of a job have recorded.
#[derive(Default)]
pub(super) struct Aliases {
    holders: HashMap<Id, Id>,
    /// The [creators](Holder::Shared) that were recorded for each holder.
    creators: HashMap<Id, HashSet<Id>>,
}

impl Aliases {
    pub(super) async fn read(tx: &dyn Tx, job: JobRef) -> Result<Self> {
        let mut all = Self::default();
        for json in tx.all(OF_JOB, &[&job], |row| row.get::<String>("aliases")).await? {
            let aliases: HashMap<String, Holder> = serde_json::from_str(&json).unwrap_or_default();
            for (alias, holder) in aliases {
                let (id, creator) = match holder {
                    Holder::Plain(id) => (Id::stored(&id), None),
                    Holder::Shared { id, creator } => (Id::stored(&id), Some(Id::stored(&creator))),
                };
                all.holders.insert(Id::stored(&alias), id.clone());
                all.creators.entry(id).or_default().extend(creator);
            }
        }
        Ok(all)
    }

    /// Returns the job that `alias` stands for.
    pub(super) fn holder(&self, alias: &Id) -> Option<&Id> {
        self.holders.get(alias)
    }

    /// Returns the relation to the job `id`, if it has held one of the keys. A job that has since been replaced has
    /// lost its `enqueued_by`, and so is no longer shared.
    pub(super) fn relation(&self, id: &Id, enqueued_by: Option<&Id>) -> Option<Relation> {
        let creators = self.creators.get(id)?;
        let is_shared = enqueued_by.is_some_and(|creator| creators.contains(creator));
        Some(if is_shared { Relation::SharedChild } else { Relation::Holder })
    }
}
