//! PostgreSQL's locks. Each is held until the transaction ends. SQLite needs none, because it has one writer.

use crate::JobRef;
use crate::sql::{Result, Sql, Tx, sql};

/// Lets one daemon at a time update the children of changed parents. The others don't wait: they get a row.
pub(crate) const DEPENDENCIES_ARE_TAKEN: Sql =
    sql!("{postgres: SELECT 1 WHERE NOT pg_try_advisory_xact_lock(1785684594, hashtext('{schema}.{jobs}'))}");

/// Serializes claims that count against limits or serve groups.
pub(crate) const LIMITS: Sql =
    sql!("{postgres: SELECT pg_advisory_xact_lock(1785684596, hashtext('{schema}.{jobs}'))}");

/// Makes incidents commit in the order of their numbers, so that no watermark passes one that is still invisible.
pub(crate) const INCIDENTS: Sql = sql!(
    r#"
    {postgres: SELECT pg_advisory_xact_lock(1785684597, hashtext('{schema}.{jobs}')) FROM "jobs__hooks" LIMIT 1}"#
);

/// Locks the rows of `jobs` that are free. Returns the others, which another transaction has locked.
pub(crate) async fn try_lock_jobs(tx: &dyn Tx, jobs: &[JobRef]) -> Result<Vec<JobRef>> {
    const LOCKED: Sql = sql!(
        r#"
        {postgres: SELECT seq FROM "jobs" WHERE seq = ANY ($1)
                   EXCEPT SELECT * FROM (SELECT seq FROM "jobs" WHERE seq = ANY ($1) FOR NO KEY UPDATE SKIP LOCKED) AS free}"#
    );
    tx.all(LOCKED, &[&jobs], |row| row.get("seq")).await
}
