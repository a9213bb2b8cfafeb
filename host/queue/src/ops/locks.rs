//! PostgreSQL's locks. Each is held until the transaction ends. SQLite needs none, because it has one writer.

use crate::JobRef;
use crate::sql::{Result, Sql, Tx, sql};

/// Tries to take the lock for updating the children of changed parents. Returns a row, without waiting, if another
/// daemon holds the lock.
pub(crate) const DEPENDENCIES_ARE_TAKEN: Sql =
    sql!("{postgres: SELECT 1 WHERE NOT pg_try_advisory_xact_lock(1785684594, hashtext('{schema}.{jobs}'))}");

/// Makes claims run one at a time if they involve limits or groups, so that together they can't exceed a limit.
/// Changing the limits or beginning a pause takes this lock too.
pub(crate) const LIMITS: Sql =
    sql!("{postgres: SELECT pg_advisory_xact_lock(1785684596, hashtext('{schema}.{jobs}'))}");

/// Makes incidents commit in the order of their numbers. A hook remembers only the number of the last incident that it
/// has handled, so it would never report a lower number that commits later. The lock is taken only if a hook exists.
pub(crate) const INCIDENTS: Sql = sql!(
    r#"
    {postgres: SELECT pg_advisory_xact_lock(1785684597, hashtext('{schema}.{jobs}')) FROM "jobs__hooks" LIMIT 1}"#
);

/// Makes deployments commit one at a time, so that together they can't exceed a quota or both replace one version.
pub(crate) const DEPLOYMENTS: Sql =
    sql!("{postgres: SELECT pg_advisory_xact_lock(1785684599, hashtext('{schema}.{jobs}'))}");

/// Makes changes to tenants commit in the order of their revisions, so that a daemon can't overlook one.
pub(crate) const TENANTS: Sql =
    sql!("{postgres: SELECT pg_advisory_xact_lock(1785684600, hashtext('{schema}.{jobs}'))}");

/// Locks the rows of `jobs` without waiting. Returns the jobs that were skipped because another transaction has locked
/// them.
pub(crate) async fn try_lock_jobs(tx: &dyn Tx, jobs: &[JobRef]) -> Result<Vec<JobRef>> {
    const LOCKED: Sql = sql!(
        r#"
        {postgres: SELECT seq FROM "jobs" WHERE seq = ANY ($1)
                   EXCEPT SELECT * FROM (SELECT seq FROM "jobs" WHERE seq = ANY ($1) FOR NO KEY UPDATE SKIP LOCKED) AS free}"#
    );
    tx.all(LOCKED, &[&jobs], |row| row.get("seq")).await
}
