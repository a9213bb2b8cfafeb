//! Reads a job's waits for operators, and reopens failed steps and waits when an operator retries the job.

use std::collections::BTreeMap;

use super::{signals, steps};
use crate::ops::query::origins;
use crate::policy::rerun;
use crate::sql::{AnyText, Result, Row, Sql, Tx, sql};
use crate::{AwaitedJobs, AwaitedLink, Id, JobRef, Wait, WaitKind, Waits};

/// Lists the unfinished waits that suspended the job's latest attempt.
const UNFINISHED: Sql = sql!(
    r#"
    SELECT step.name, step.position, step.begun_at, step.waits_for, step.deadline
    FROM "jobs" AS job CROSS JOIN "jobs__steps" AS step
    WHERE job.id = $1 AND job.status IN ('pending', 'failed')
      AND step.seq = job.seq AND step.lease = job.lease AND step.waits_for IS NOT NULL AND step.finished_at IS NULL"#
);

const AWAITED: Sql = sql!(
    r#"
    SELECT name, awaited FROM "jobs__steps" WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1) AND awaited IS NOT NULL
    ORDER BY name"#
);

const JOBS: Sql = sql!(
    r#"SELECT id, type, status, substr(error, 1, CAST($2::bigint AS integer)) AS error FROM "jobs" WHERE id = ANY ($1)"#
);

/// Resets a step's failed tries, and makes its next try due.
const REOPEN_STEP: Sql = sql!(
    r#"
    UPDATE "jobs__steps" SET finished_at = NULL, turn = NULL, begun = begun - failures, failures = 0, lease = 0,
        waits_for = 'backoff', deadline = $now
    WHERE seq = $1 AND name = $2"#
);

const REOPEN_WAIT: Sql = sql!(
    r#"
    UPDATE "jobs__steps" SET value = NULL, finished_at = NULL, turn = NULL, failures = 0, lease = 0
    WHERE seq = $1 AND name = $2"#
);

pub(crate) async fn of_job(tx: &dyn Tx, id: &Id) -> Result<Waits> {
    let read = |row: &dyn Row| {
        let wait = Wait {
            name: steps::name(row)?,
            kind: row.get("waits_for")?,
            since: row.get("begun_at")?,
            deadline: row.get("deadline")?,
        };
        Ok(((row.get::<i64>("position")?, wait.name.clone()), wait))
    };
    let by_position = BTreeMap::from_iter(tx.all(UNFINISHED, &[id], read).await?);
    let unfinished = by_position.into_values().collect();
    let mut awaited = Vec::new();
    for (name, ids) in awaited_ids(tx, id).await? {
        awaited.push(AwaitedJobs::new(name, links(tx, &ids).await?));
    }
    Ok(Waits::new(unfinished, awaited, signals::of_job(tx, id).await?, tx.now()))
}

/// Reopens the steps and waits that [`rerun::reopened`] selects, and ends all backoffs. The caller must have locked
/// `job`, whose id is `id`.
pub(super) async fn reopen(tx: &dyn Tx, job: JobRef, id: &Id) -> Result<()> {
    let steps = steps::of_job(tx, id).await?;
    let reopened = rerun::reopened(&steps);
    let mut names = Vec::new();
    for step in &steps {
        let is_reopened = reopened.contains(step.name.as_str());
        if is_reopened && step.is_wait() {
            names.push(&step.name);
        } else if is_reopened || step.wait == Some(WaitKind::Backoff) {
            tx.execute(REOPEN_STEP, &[&job, &AnyText(&step.name)]).await?;
        }
    }
    if names.is_empty() {
        return Ok(());
    }
    for (name, ids) in awaited_ids(tx, id).await? {
        // Only the stored outcome has the result of a job that has been deleted since.
        if names.contains(&&name) && links(tx, &ids).await?.len() == ids.len() {
            tx.execute(REOPEN_WAIT, &[&job, &AnyText(&name)]).await?;
        }
    }
    Ok(())
}

/// Returns the name and the distinct ids of each wait for jobs.
async fn awaited_ids(tx: &dyn Tx, id: &Id) -> Result<Vec<(String, Vec<String>)>> {
    let read = |row: &dyn Row| {
        let ids = serde_json::from_str(&row.get::<String>("awaited")?).unwrap_or_default();
        Ok((steps::name(row)?, ids))
    };
    tx.all(AWAITED, &[id], read).await
}

async fn links(tx: &dyn Tx, ids: &[String]) -> Result<Vec<AwaitedLink>> {
    let read = |row: &dyn Row| Ok(AwaitedLink { job: origins::link(row)?, error: row.any_text("error")? });
    tx.all(JOBS, &[&ids, &AwaitedLink::MAX_ERROR], read).await
}
