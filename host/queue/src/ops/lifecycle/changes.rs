//! The audit log of manual changes.

use crate::sql::{AnyText, Result, Sql, Tx, column, sql};
use crate::{Id, JobRef, ManualChange, TenantName};

const ADD: Sql = sql!(
    r#"
    INSERT INTO "jobs__changes" (seq, time, who, action, detail {sqlite: , number})
    {postgres: SELECT $1, $now, $2, $3, unnest($4::text[])}
    {sqlite: VALUES ($1, $now, $2, $3, $4, (SELECT coalesce(max(number), 0) + 1 FROM "jobs__changes" WHERE seq = $1))}"#
);

/// Deletes all but the latest `$2` changes of the job `$1`.
const TRIM: Sql = sql!(
    r#"
    DELETE FROM "jobs__changes"
    WHERE seq = $1 AND number <= (SELECT number FROM "jobs__changes" WHERE seq = $1 ORDER BY number DESC LIMIT 1 OFFSET $2)"#
);

const OF_JOB: Sql = sql!(
    r#"
    SELECT time, who, action, detail FROM "jobs__changes" WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1) ORDER BY number"#
);

/// Deletes the changes to the queue as a whole whose detail contains `$1`.
const ERASE: Sql =
    sql!(r#"DELETE FROM "jobs__changes" WHERE seq = 0 AND {sqlite: instr} {postgres: strpos}(detail, $1) > 0"#);

/// The `seq` under which changes to the queue as a whole are stored, such as pauses and deletions. No job has this
/// number.
const QUEUE: JobRef = JobRef::from_seq(0);

const KEPT_FOR_QUEUE: usize = 10_000;

pub(crate) async fn add(tx: &dyn Tx, job: JobRef, action: &str, detail: &str) -> Result<()> {
    add_by(tx, &tx.author(), job, action, detail).await
}

pub(super) async fn add_by(tx: &dyn Tx, who: &str, job: JobRef, action: &str, detail: &str) -> Result<()> {
    add_rows(tx, who, job, action, &[AnyText(detail)], ManualChange::KEPT).await
}

/// Records one change to the queue as a whole for each of `details`. What a tenant does isn't recorded, because it
/// could push the operator's changes out of the log.
pub(crate) async fn add_to_queue(tx: &dyn Tx, action: &str, details: &[String]) -> Result<()> {
    if tx.author().starts_with(TenantName::TOKEN_PREFIX) {
        return Ok(());
    }
    add_rows(tx, &tx.author(), QUEUE, action, &column(details, |detail| AnyText(detail)), KEPT_FOR_QUEUE).await
}

/// Deletes the changes to the queue that mention one of a tenant's job types.
pub(crate) async fn erase(tx: &dyn Tx, tenant: &TenantName) -> Result<()> {
    tx.execute(ERASE, &[&format!("type {tenant}.")]).await.map(drop)
}

async fn add_rows(
    tx: &dyn Tx,
    who: &str,
    job: JobRef,
    action: &str,
    details: &[AnyText<'_>],
    kept: usize,
) -> Result<()> {
    tx.execute(ADD, &[&job, &who, &action, &details]).await?;
    tx.execute(TRIM, &[&job, &kept]).await.map(drop)
}

pub(crate) async fn of_job(tx: &dyn Tx, id: &Id) -> Result<Vec<ManualChange>> {
    tx.all(OF_JOB, &[id], |row| {
        let detail = row.any_text("detail")?.unwrap_or_default();
        Ok(ManualChange { time: row.get("time")?, who: row.get("who")?, action: row.get("action")?, detail })
    })
    .await
}
