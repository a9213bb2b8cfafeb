//! Finds one job by its id.

use super::job_row::{self, select_job};
use crate::sql::{Result, Sql, Tx, sql};
use crate::{Id, Job, Resolved};

const BY_ID: Sql = sql!(select_job!(whole), "WHERE id = $1");

/// Lists up to `$3` ids that begin with `$1`. `$2` is that prefix followed by the highest character.
const BY_PREFIX: Sql = sql!(r#"SELECT id FROM "jobs" WHERE id >= $1 AND id < $2 ORDER BY id LIMIT $3"#);

/// Lists up to `$2` ids that end with `$1`.
const BY_END: Sql = sql!(
    r#"SELECT id FROM "jobs" WHERE {sqlite: substr(id, -length($1))} {postgres: right(id, length($1))} = $1 LIMIT $2"#
);

pub(crate) async fn find(tx: &dyn Tx, id: &Id) -> Result<Option<Job>> {
    tx.first(BY_ID, &[id], job_row::read).await
}

/// Returns the job whose id is `id`, or begins with it.
pub(crate) async fn resolve(tx: &dyn Tx, id: &Id) -> Result<Resolved> {
    let prefix_end = format!("{id}{}", char::MAX);
    let candidates = tx.all(BY_PREFIX, &[id, &prefix_end, &Resolved::LISTED], |row| row.get("id")).await?;
    if candidates.first() == Some(id) {
        return Ok(Resolved::Job(id.clone()));
    }
    if id.as_str().chars().count() < Resolved::MIN_PREFIX {
        return Ok(Resolved::NotFound);
    }
    Ok(Resolved::of_candidates(candidates))
}

/// Returns the job whose id ends with `end`.
pub(crate) async fn resolve_end(tx: &dyn Tx, end: &Id) -> Result<Resolved> {
    let mut candidates: Vec<Id> = tx.all(BY_END, &[end, &Resolved::LISTED], |row| row.get("id")).await?;
    candidates.sort();
    Ok(Resolved::of_candidates(candidates))
}
