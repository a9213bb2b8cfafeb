//! The ids of follow-up jobs that were never inserted, because their unique keys were taken.
//!
//! A handler gets a follow-up's id before the job is committed, and may store that id in the step's value. A wait for
//! such an id is a wait for the key's holder.

use std::collections::{BTreeMap, HashMap};

use crate::sql::{AnyText, Result, Sql, Tx, sql};
use crate::{Enqueued, Id, JobRef, NewJob};

const STORE: Sql = sql!(r#"UPDATE "jobs__steps" SET aliases = $3 WHERE seq = $1 AND name = $2"#);

const OF_JOB: Sql = sql!(r#"SELECT aliases FROM "jobs__steps" WHERE seq = $1 AND aliases IS NOT NULL"#);

/// Records which of the `jobs` of the step `name` were `enqueued` under another id.
pub(super) async fn store(tx: &dyn Tx, job: JobRef, name: &str, jobs: &[NewJob], enqueued: &[Enqueued]) -> Result<()> {
    let ids = jobs.iter().zip(enqueued).map(|(job, enqueued)| (job.id.as_str(), enqueued.id().as_str()));
    let aliases: BTreeMap<&str, &str> = ids.filter(|(alias, id)| alias != id).collect();
    if aliases.is_empty() {
        return Ok(());
    }
    let json = serde_json::json!(aliases).to_string();
    tx.execute(STORE, &[&job, &AnyText(name), &json]).await.map(drop)
}

/// Returns the id of the job in the queue for each alias that the steps of `job` have recorded.
pub(super) async fn of_job(tx: &dyn Tx, job: JobRef) -> Result<HashMap<Id, Id>> {
    let mut all = HashMap::new();
    for json in tx.all(OF_JOB, &[&job], |row| row.get::<String>("aliases")).await? {
        let aliases: HashMap<String, String> = serde_json::from_str(&json).unwrap_or_default();
        all.extend(aliases.iter().map(|(alias, id)| (Id::stored(alias), Id::stored(id))));
    }
    Ok(all)
}
