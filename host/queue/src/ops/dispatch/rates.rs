//! Stores the usage of each rate limit. A type's own rate is stored under the empty group.
//!
//! The usage is one timestamp, the *arrival time*: when the next job would start if starts were evenly spaced. This is
//! GCRA's theoretical arrival time, which [`crate::policy::limits`] explains.

use crate::policy::limits::micros;
use crate::sql::{Result, Sql, Tx, sql};
use crate::{JobRef, JobType, TypeLimits};

const OF_TYPE: Sql = sql!(r#"SELECT arrival FROM "jobs__rates" WHERE type = $1 AND group_key = ''"#);

/// `$2` is any job of the group, or NULL for the type's own rate.
const SET: Sql = sql!(
    r#"
    INSERT INTO "jobs__rates" (type, group_key, arrival, updated_at)
    VALUES ($1, coalesce((SELECT group_key FROM "jobs" WHERE seq = $2), ''), $3, $now)
    ON CONFLICT (type, group_key) DO UPDATE SET arrival = $3, updated_at = $now"#
);

/// A row whose arrival time has passed means the same as no row, so a few such rows are deleted whenever one is added.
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

/// Caps arrival times at `$3`. Every row gets a new `updated_at`, capped or not. Otherwise, [`FOLLOW_CLOCK`] could
/// leave an arrival time above the cap after the clock is set back.
const LOWER: Sql = sql!(
    r#"
    UPDATE "jobs__rates" SET arrival = CASE WHEN arrival > $3 THEN $3 ELSE arrival END, updated_at = $now
    WHERE type = $1 AND (group_key <> '') = $2"#
);

/// After the clock was set back, continues as if no time had passed since each rate was last used.
pub(crate) async fn follow_clock(tx: &dyn Tx) -> Result<()> {
    tx.execute(FOLLOW_CLOCK, &[]).await.map(drop)
}

/// Caps the stored usage when a type's limits change, so that a previous, slower rate costs at most one burst of the
/// new rate.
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

/// Stores the arrival time of a type's rate or, if `group` is a job, of the rate of that job's group. `is_new` says
/// that no time was stored before.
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
