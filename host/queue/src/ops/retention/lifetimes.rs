//! Stores how long the jobs of each type may wait and are kept.

use std::collections::BTreeMap;

use crate::ops::fleet::daemons;
use crate::sql::{Params, Result, Row, Sql, Tx, column, sql};
use crate::{JobType, Lifetime, Retention, TypePattern};

const ALL: Sql =
    sql!(r#"SELECT type, start_within_ms, completed_ms, cancelled_ms, dead_ms, is_deployed FROM "jobs__lifetimes""#);

const SET: Sql = sql!(
    r#"
    INSERT INTO "jobs__lifetimes" (type, start_within_ms, completed_ms, cancelled_ms, dead_ms, is_deployed)
    {sqlite: VALUES ($1, $2, $3, $4, $5, $6)}
    {postgres: SELECT * FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::bigint[], $5::bigint[], $6::boolean[])}
    ON CONFLICT (type) DO UPDATE SET start_within_ms = excluded.start_within_ms, completed_ms = excluded.completed_ms,
        cancelled_ms = excluded.cancelled_ms, dead_ms = excluded.dead_ms, is_deployed = excluded.is_deployed"#
);

const DELETE: Sql = sql!(r#"DELETE FROM "jobs__lifetimes" WHERE type = $1"#);

const DELETE_UNLESS_DEPLOYED: Sql = sql!(r#"DELETE FROM "jobs__lifetimes" WHERE type = $1 AND NOT is_deployed"#);

/// Returns all lifetimes, except for rows to which another program has given an invalid type.
pub(crate) async fn all(tx: &dyn Tx) -> Result<BTreeMap<TypePattern, Lifetime>> {
    let read = |row: &dyn Row| {
        let Ok(types) = TypePattern::parse(&row.get::<String>("type")?) else { return Ok(None) };
        let retention = Retention {
            completed: row.get("completed_ms")?,
            cancelled: row.get("cancelled_ms")?,
            dead: row.get("dead_ms")?,
        };
        let start_within = row.get("start_within_ms")?;
        Ok(Some((types, Lifetime { start_within, retention, is_deployed: row.get("is_deployed")? })))
    };
    Ok(tx.all(ALL, &[], read).await?.into_iter().flatten().collect())
}

pub(crate) async fn set(tx: &dyn Tx, lifetimes: &BTreeMap<TypePattern, Lifetime>) -> Result<()> {
    let lifetimes = Vec::from_iter(lifetimes);
    let rows: Params<'_> = &[
        &column(&lifetimes, |(types, _)| types.as_str()),
        &column(&lifetimes, |(_, lifetime)| lifetime.start_within),
        &column(&lifetimes, |(_, lifetime)| lifetime.retention.completed),
        &column(&lifetimes, |(_, lifetime)| lifetime.retention.cancelled),
        &column(&lifetimes, |(_, lifetime)| lifetime.retention.dead),
        &column(&lifetimes, |(_, lifetime)| lifetime.is_deployed),
    ];
    tx.execute(SET, rows).await?;
    daemons::revise_shared_settings(tx).await
}

pub(crate) async fn forget(tx: &dyn Tx, types: &TypePattern) -> Result<()> {
    delete(tx, DELETE, types.as_str()).await
}

/// Deletes the lifetime that `job_type` had as a file or a table, which would otherwise hide that of its deployment.
pub(crate) async fn forget_override(tx: &dyn Tx, job_type: &JobType) -> Result<()> {
    delete(tx, DELETE_UNLESS_DEPLOYED, job_type.as_str()).await
}

async fn delete(tx: &dyn Tx, statement: Sql, name: &str) -> Result<()> {
    if tx.execute(statement, &[&name]).await? > 0 {
        daemons::revise_shared_settings(tx).await?;
    }
    Ok(())
}
