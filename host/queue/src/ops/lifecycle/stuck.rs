//! The table of [stuck](crate::policy::stuck) jobs, through which they are counted and woken without a scan.
//!
//! A row applies while its job is `failed` and has the row's fencing token. It lasts until an attempt ends in another
//! way, so that the job's next stuck attempt keeps the original time.

use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{JobRef, JobType, Receipt};

const MARK: Sql = sql!(
    r#"
    INSERT INTO "jobs__stuck" (seq, type, lease, since) VALUES ($1, $2, $3, $now)
    ON CONFLICT (seq) DO UPDATE SET lease = $3"#
);

const FORGET: Sql = sql!(r#"DELETE FROM "jobs__stuck" WHERE seq = $1"#);

/// `FROM … WHERE …` for the jobs that are stuck now. `OFFSET 0` keeps PostgreSQL from reading all failed jobs.
macro_rules! from_stuck {
    () => {
        r#" FROM "jobs__stuck" AS stuck CROSS JOIN
            {sqlite: "jobs"} {postgres: LATERAL (SELECT seq, lease, status, scheduled_at FROM "jobs" WHERE seq = stuck.seq OFFSET 0)} AS job
            WHERE job.seq = stuck.seq AND job.lease = stuck.lease AND job.status = 'failed' "#
    };
}

const COUNT: Sql = sql!("SELECT stuck.type, count(*) AS count", from_stuck!(), "GROUP BY stuck.type");

/// Makes the stuck jobs of the types `$1` due.
const WAKE: Sql = sql!(
    r#"UPDATE "jobs" SET scheduled_at = $now, deferred = false WHERE seq {sqlite: IN (} {postgres: = ANY (ARRAY(} SELECT job.seq"#,
    from_stuck!(),
    "AND stuck.type = ANY ($1) AND job.scheduled_at > $now {postgres: FOR NO KEY UPDATE OF job SKIP LOCKED)})"
);

/// Deletes the rows of the types `$1` whose jobs have been cancelled or deleted.
const PRUNE: Sql = sql!(
    r#"
    DELETE FROM "jobs__stuck" AS stuck WHERE type = ANY ($1)
      AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = stuck.seq AND completed_at IS NULL {postgres: OFFSET 0})"#
);

/// Records that the attempt of `receipt` has left its job stuck.
pub(super) async fn mark(tx: &dyn Tx, receipt: &Receipt) -> Result<()> {
    tx.execute(MARK, &[&receipt.lease.job, &receipt.job_type, &receipt.lease.token]).await.map(drop)
}

pub(super) async fn forget(tx: &dyn Tx, job: JobRef) -> Result<()> {
    tx.execute(FORGET, &[&job]).await.map(drop)
}

/// Makes the stuck jobs of `types` due, because new code may fit them.
pub(crate) async fn wake(tx: &dyn Tx, types: &[&JobType]) -> Result<()> {
    tx.execute(PRUNE, &[&types]).await?;
    tx.execute(WAKE, &[&types]).await.map(drop)
}

/// Returns the number of stuck jobs of each type that has any.
pub(crate) async fn counts(tx: &dyn Tx) -> Result<Vec<(String, u64)>> {
    tx.all(COUNT, &[], |row: &dyn Row| Ok((row.get("type")?, row.get("count")?))).await
}
