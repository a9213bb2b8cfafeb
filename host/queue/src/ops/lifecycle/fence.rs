//! Updates of a running job that take effect only while a lease on it is held.

use crate::sql::{Error, Params, Result, Sql, Tx, sql};

const IS_HELD: Sql = sql!(
    r#"SELECT 1 FROM "jobs" WHERE seq = $1 AND lease = $2 AND status = 'running' AND ($3::text IS NULL OR worker = $3)"#
);

/// Runs an `UPDATE` whose first three parameters are the lease's job, token and worker. Returns whether the lease was
/// held.
pub(super) async fn update(tx: &dyn Tx, sql: Sql, params: Params<'_>) -> Result<bool> {
    if tx.execute(sql, params).await? > 0 {
        return Ok(true);
    }
    ensure_lost(tx, &params[..3]).await?;
    Ok(false)
}

/// Checks why an update under `lease` (a job, token and worker) changed no rows. Fails if the lease is still held,
/// which means that a trigger skipped the row.
pub(crate) async fn ensure_lost(tx: &dyn Tx, lease: Params<'_>) -> Result<()> {
    if tx.exists(IS_HELD, lease).await? { Err(Error::skipped_by_trigger()) } else { Ok(()) }
}
