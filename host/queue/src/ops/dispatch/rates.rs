//! Stores how far each rate limit is used up. A type's own rate is stored under the empty group.

use crate::sql::{Result, Sql, Tx, sql};
use crate::{JobRef, JobType};

const OF_TYPE: Sql = sql!(r#"SELECT arrival FROM "jobs__rates" WHERE type = $1 AND group_key = ''"#);

/// A group is named by one of its jobs, so that its text is never converted.
const SET: Sql = sql!(
    r#"
    INSERT INTO "jobs__rates" (type, group_key, arrival)
    VALUES ($1, coalesce((SELECT group_key FROM "jobs" WHERE seq = $2), ''), $3)
    ON CONFLICT (type, group_key) DO UPDATE SET arrival = excluded.arrival"#
);

/// A row whose time has passed means the same as none. Whoever adds a row deletes a few of those.
const PRUNE: Sql = sql!(
    r#"
    DELETE FROM "jobs__rates" WHERE (type, group_key) IN (
        SELECT type, group_key FROM "jobs__rates" {sqlite: INDEXED BY "jobs__rate_arrival"}
        WHERE arrival < $1 ORDER BY arrival LIMIT 16)"#
);

pub(super) async fn of_type(tx: &dyn Tx, job_type: &JobType) -> Result<Option<i64>> {
    tx.first(OF_TYPE, &[job_type], |row| row.get("arrival")).await
}

/// Stores the arrival time of a type's rate, or of the rate of a job's group. `is_new`: whether there was none before.
pub(super) async fn set(
    tx: &dyn Tx,
    job_type: &JobType,
    group: Option<JobRef>,
    arrival: Option<i64>,
    is_new: bool,
) -> Result<()> {
    tx.execute(SET, &[job_type, &group, &arrival]).await?;
    if is_new {
        tx.execute(PRUNE, &[&tx.now().as_millis().saturating_mul(1_000)]).await?;
    }
    Ok(())
}
