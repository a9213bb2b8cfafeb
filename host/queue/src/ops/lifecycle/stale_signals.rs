//! Keeps a signal from applying to another payload than the one that it was sent for.

use std::collections::BTreeMap;

use super::{changes, unread_signals};
use crate::model::manual_change::dropped_signals_detail;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{JobRef, Payload};

const SIGNALLED: Sql = sql!(
    r#"
    SELECT seq, payload FROM "jobs" AS job
    WHERE seq = ANY ($1) AND EXISTS (SELECT 1 FROM "jobs__signals" WHERE seq = job.seq {postgres: OFFSET 0})"#
);

const DELETE: Sql = sql!(r#"DELETE FROM "jobs__signals" WHERE seq = $1 RETURNING name"#);

/// Returns those jobs that have signals, and whose payload isn't the one next to them. The caller must have locked them.
pub(super) async fn among(tx: &dyn Tx, payloads: &BTreeMap<JobRef, &Payload>) -> Result<Vec<JobRef>> {
    let jobs: Vec<JobRef> = payloads.keys().copied().collect();
    let read = |row: &dyn Row| {
        let job: JobRef = row.get("seq")?;
        let old: String = row.get("payload")?;
        Ok(payloads.get(&job).is_some_and(|new| !new.is_same(&old)).then_some(job))
    };
    Ok(tx.all(SIGNALLED, &[&jobs], read).await?.into_iter().flatten().collect())
}

/// Returns whether giving the locked `job` this payload would outdate its signals.
pub(super) async fn would_outdate(tx: &dyn Tx, job: JobRef, payload: Option<&Payload>) -> Result<bool> {
    let Some(payload) = payload else { return Ok(false) };
    Ok(!among(tx, &BTreeMap::from([(job, payload)])).await?.is_empty())
}

/// Deletes the signals of `job`, and lists them among the changes that `who` has made.
pub(super) async fn delete(tx: &dyn Tx, job: JobRef, who: &str) -> Result<()> {
    let names = tx.all(DELETE, &[&job], unread_signals::name).await?;
    if names.is_empty() {
        return Ok(());
    }
    changes::add_by(tx, who, job, "edited", &dropped_signals_detail(names)).await
}
