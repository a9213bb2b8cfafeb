//! Stores the usage of each rate limit. A type's own rate is stored under the empty group.

use crate::policy::limits::micros;
use crate::sql::{Result, Sql, Tx, sql};
use crate::{JobRef, JobType, TypeLimits};

const OF_TYPE: Sql = sql!(r#"SELECT arrival FROM "jobs__rates" WHERE type = $1 AND group_key = ''"#);

/// A group is named by one of its jobs, so that its text is never converted.
const SET: Sql = sql!(
    r#"
    INSERT INTO "jobs__rates" (type, group_key, arrival, updated_at)
    VALUES ($1, coalesce((SELECT group_key FROM "jobs" WHERE seq = $2), ''), $3, $now)
    ON CONFLICT (type, group_key) DO UPDATE SET arrival = $3, updated_at = $now"#
);

/// An expired row is equivalent to no row. Adding a row also deletes a few expired ones.
const PRUNE: Sql = sql!(
    r#"
    DELETE FROM "jobs__rates" WHERE (type, group_key) IN (
        SELECT type, group_key FROM "jobs__rates" {sqlite: INDEXED BY "jobs__rate_arrival"}
        WHERE arrival < $1 ORDER BY arrival LIMIT 16)"#
);

const FOLLOW_CLOCK: Sql = sql!(
    r#"
    UPDATE "jobs__rates" SET updated_at = $now,
        arrival = arrival - {sqlite: (updated_at - $now) * 1000} {postgres: (extract(epoch FROM updated_at - $now) * 1000000)::bigint}
    WHERE updated_at > $now"#
);

/// Also dates the rows that it doesn't lower. Otherwise, setting the clock back would make them too late for the rate.
const LOWER: Sql = sql!(
    r#"
    UPDATE "jobs__rates" SET arrival = CASE WHEN arrival > $3 THEN $3 ELSE arrival END, updated_at = $now
    WHERE type = $1 AND (group_key <> '') = $2"#
);

/// After the clock was set back, continues as if no time had passed since each rate was last used.
pub(crate) async fn follow_clock(tx: &dyn Tx) -> Result<()> {
    tx.execute(FOLLOW_CLOCK, &[]).await.map(drop)
}

/// Makes sure that an earlier, slower rate uses up no more than the burst of the new one.
pub(super) async fn follow_limits(tx: &dyn Tx, job_type: &JobType, limits: &TypeLimits) -> Result<()> {
    for (is_per_group, rate) in [(false, limits.total.rate), (true, limits.per_group.rate)] {
        if let Some(rate) = rate {
            tx.execute(LOWER, &[job_type, &is_per_group, &rate.latest_arrival(tx.now())]).await?;
        }
    }
    Ok(())
}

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
        tx.execute(PRUNE, &[&micros(tx.now())]).await?;
    }
    Ok(())
}
