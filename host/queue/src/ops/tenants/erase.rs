//! The transactions that erase a tenant: first [`sources`], then [`jobs`], and last [`rest`].
//!
//! Each does nothing unless the tenant's erasure has begun. Another process may have finished it, and a new tenant may
//! have taken the name since.

use super::rows;
use crate::ops::fleet::incidents;
use crate::ops::lifecycle::{cancel, changes};
use crate::ops::retention::room;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Cascade, Digest, JobRef, Status, TenantName};

/// The lock makes processes that erase the same tenant take turns.
const IS_ERASING: Sql = sql!(r#"SELECT 1 FROM "jobs__tenants" WHERE name = $1 AND erasing {postgres: FOR UPDATE}"#);

/// Deletes from `$table` the rows of the job types in `$1..$2`.
macro_rules! delete_types {
    ($table:literal) => {
        sql!("DELETE FROM ", $table, " WHERE type >= $1 AND type < $2")
    };
}

const SCHEDULES: Sql = delete_types!(r#""jobs__schedules""#);

const DEPLOYMENTS: Sql = delete_types!(r#""jobs__deployments""#);

const RELEASES: Sql = sql!(r#"DELETE FROM "jobs__releases" WHERE owner = $1"#);

const FIRST_CODE: Sql = sql!(r#"SELECT digest, octet_length(code) AS size FROM "jobs__code" WHERE owner = $1 LIMIT 1"#);

const DELETE_CODE: Sql = sql!(r#"DELETE FROM "jobs__code" WHERE owner = $1 AND digest = $2"#);

const LOCK_JOBS: Sql = sql!(
    r#"
    SELECT seq, status FROM "jobs" WHERE seq = ANY ($1) AND type >= $2 AND type < $3
    {postgres: ORDER BY seq FOR UPDATE}"#
);

const DELETE_JOBS: Sql = sql!(r#"DELETE FROM "jobs" WHERE seq = ANY ($1)"#);

const REST: [Sql; 7] = [
    delete_types!(r#""jobs__stuck""#),
    delete_types!(r#""jobs__types""#),
    delete_types!(r#""jobs__lifetimes""#),
    delete_types!(r#""jobs__rates""#),
    delete_types!(r#""jobs__holds""#),
    delete_types!(r#""jobs__versions""#),
    delete_types!(r#""jobs__plugins""#),
];

/// Deletes the tenant's schedules, deployments and releases, and one piece of its code, which may take megabytes.
/// Returns whether more may be left.
pub(crate) async fn sources(tx: &dyn Tx, name: &TenantName) -> Result<bool> {
    if !tx.exists(IS_ERASING, &[name]).await? {
        return Ok(false);
    }
    let range = name.types().range();
    tx.execute(SCHEDULES, &[&range.start, &range.end]).await?;
    tx.execute(DEPLOYMENTS, &[&range.start, &range.end]).await?;
    tx.execute(RELEASES, &[name]).await?;

    let read = |row: &dyn Row| Ok((row.get::<Digest>("digest")?, row.get("size")?));
    let Some((digest, size)) = tx.first(FIRST_CODE, &[name], read).await? else { return Ok(false) };
    if tx.reserve_for_deletion(size)? {
        tx.execute(DELETE_CODE, &[name, &digest]).await?;
    }
    Ok(true)
}

/// Deletes the tenant's jobs among `jobs`, even if they are running or other jobs depend on them. Returns those that
/// the transaction has no room for, or `None` if the tenant isn't being erased.
pub(crate) async fn jobs(tx: &dyn Tx, name: &TenantName, jobs: &[JobRef]) -> Result<Option<Vec<JobRef>>> {
    if !tx.exists(IS_ERASING, &[name]).await? {
        return Ok(None);
    }
    let range = name.types().range();
    let read = |row: &dyn Row| Ok((row.get::<JobRef>("seq")?, row.get::<Status>("status")?));
    let mut locked = Vec::new();
    let mut postponed = Vec::new();
    for (job, status) in tx.all(LOCK_JOBS, &[&jobs, &range.start, &range.end], read).await? {
        if !postponed.is_empty() || !room::make_for(tx, job).await? {
            postponed.push(job);
            continue;
        }
        // Cancelling counts the running attempt in the tenant's usage.
        if status == Status::Running {
            cancel::many(tx, &[job], &[Status::Running], Cascade::Awaited).await?;
        }
        locked.push(job);
    }
    tx.execute_on(locked.len(), DELETE_JOBS, &[&locked]).await?;
    Ok(Some(postponed))
}

/// Deletes the other rows that mention the tenant's types, and the tenant itself.
pub(crate) async fn rest(tx: &dyn Tx, name: &TenantName) -> Result<()> {
    if !tx.exists(IS_ERASING, &[name]).await? {
        return Ok(());
    }
    let range = name.types().range();
    for statement in REST {
        tx.execute(statement, &[&range.start, &range.end]).await?;
    }
    incidents::erase(tx, name).await?;
    changes::erase(tx, name).await?;
    rows::remove(tx, name).await
}
