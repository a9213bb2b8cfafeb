//! The attempts that jobs have spent on a version on trial. They are refunded if the version is quarantined.

use crate::ops::lifecycle::{acted_on, dependencies, holders};
use crate::ops::set_aside::{self, not_set_aside};
use crate::policy::trial::{Restore, SpentAttempts};
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Digest, JobRef, JobType, Lease, Refund, Status, TrialAttempt};

/// Records that the job `$3` has used an attempt on a plugin version, so that the attempt can be refunded if the
/// version is quarantined. `$1` and `$2` are the version's job type and digest, and `$4` is the attempt's fencing
/// token. `$5` is when the job was due, and is stored only for the job's first attempt on this version.
const SPEND: Sql = sql!(
    r#"
    INSERT INTO "jobs__spent" AS spent (type, digest, seq, lease, attempts, scheduled_at) VALUES ($1, $2, $3, $4, 1, $5)
    ON CONFLICT (type, digest, seq) DO UPDATE SET lease = $4, attempts = spent.attempts + 1"#
);

const FORGET: Sql = sql!(r#"DELETE FROM "jobs__spent" WHERE type = $1 AND digest = $2"#);

/// Returns a row if any job can now be refunded the attempts that it used on the plugin version with the job type `$1`
/// and the digest `$2`. Jobs that are running or set aside don't count.
const IS_DUE: Sql = sql!(
    r#"
    SELECT 1 FROM "jobs__spent" AS job
    WHERE type = $1 AND digest = $2 AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = job.seq AND status = 'running')"#,
    not_set_aside!(),
    "LIMIT 1"
);

/// Locks and lists the jobs that have spent attempts on the version with the type `$1` and the digest `$2`. Rows that
/// another transaction has locked are left for a later call.
///
/// Each row has two fencing tokens. `lease` is that of the latest attempt to refund, and `token` is the job's current
/// one.
const SPENT: Sql = sql!(
    r#"
    SELECT spent.seq, spent.lease, spent.attempts, spent.scheduled_at, job.status, job.lease AS token
    FROM "jobs__spent" AS spent CROSS JOIN "jobs" AS job
    WHERE spent.type = $1 AND spent.digest = $2 AND job.seq = spent.seq
    ORDER BY spent.seq {postgres: FOR NO KEY UPDATE OF job, spent SKIP LOCKED}"#
);

const LOWER_COUNT: Sql = sql!(r#"UPDATE "jobs" SET attempts = greatest(attempts - $2, 0) WHERE seq = $1"#);

/// Makes the job `$1` pending again, with `$2` fewer attempts and its earlier due time `$3`.
const RESTORE: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'pending', attempts = greatest(attempts - $2, 0), scheduled_at = $3, completed_at = NULL
        {sqlite: , deferred = $3 > $now}
    WHERE seq = $1"#
);

const REFUNDED: Sql = sql!(r#"DELETE FROM "jobs__spent" WHERE type = $1 AND digest = $2 AND seq = ANY ($3)"#);

const FORGET_DELETED: Sql = sql!(
    r#"
    DELETE FROM "jobs__spent" AS spent WHERE type = $1 AND digest = $2 AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = spent.seq)"#
);

pub(super) async fn spend(tx: &dyn Tx, lease: &Lease, attempt: &TrialAttempt) -> Result<()> {
    tx.execute(SPEND, &[&attempt.job_type, &attempt.digest, &lease.job, &lease.token, &attempt.scheduled_at])
        .await
        .map(drop)
}

pub(super) async fn forget(tx: &dyn Tx, job_type: &JobType, digest: Digest) -> Result<()> {
    tx.execute(FORGET, &[job_type, &digest]).await.map(drop)
}

/// Returns whether any job can now be refunded the attempts that it used on this plugin version. Jobs that are running
/// or set aside don't count.
pub(crate) async fn is_due(tx: &dyn Tx, job_type: &JobType, digest: Digest) -> Result<bool> {
    tx.exists(IS_DUE, &[job_type, &digest]).await
}

/// Refunds the attempts that jobs have spent on a version. Running jobs are left for a later call.
pub(crate) async fn refund(tx: &dyn Tx, job_type: &JobType, digest: Digest) -> Result<Refund> {
    let mut refund = Refund::default();
    let mut refunded = Vec::new();
    for (spent, status, token) in tx.all(SPENT, &[job_type, &digest], read).await? {
        let restore = restore(tx, &spent, status, token);
        let Some(Some(of_job)) = set_aside::one(tx, "refund its attempts", spent.job, restore).await? else { continue };
        refund.attempts += of_job.attempts;
        refund.revived += of_job.revived;
        refund.still_dead += of_job.still_dead;
        refunded.push(spent.job);
    }
    tx.execute(REFUNDED, &[job_type, &digest, &refunded]).await?;
    tx.execute(FORGET_DELETED, &[job_type, &digest]).await?;
    Ok(refund)
}

/// Refunds the attempts of one job, whose current status and fencing token are `status` and `token`. Returns `None` if
/// the refund has to wait because the job is running.
async fn restore(tx: &dyn Tx, spent: &SpentAttempts, status: Status, token: i64) -> Result<Option<Refund>> {
    let SpentAttempts { job, attempts, scheduled_at, .. } = spent;
    let is_dead = status == Status::Dead;
    let refund = Refund { attempts: u64::from(*attempts), ..Refund::default() };
    Ok(Some(match spent.restore(status, token) {
        Restore::Later => return Ok(None),
        Restore::Position if is_dead && must_stay_dead(tx, *job).await? => {
            Refund { still_dead: 1, ..Refund::default() }
        }
        Restore::Position => {
            tx.execute_on(1, RESTORE, &[job, attempts, scheduled_at]).await?;
            if is_dead {
                dependencies::rejoin(tx, *job).await?;
            }
            Refund { revived: u64::from(is_dead), ..refund }
        }
        Restore::Count => {
            tx.execute_on(1, LOWER_COUNT, &[job, attempts]).await?;
            refund
        }
        Restore::Nothing => Refund::default(),
    }))
}

async fn must_stay_dead(tx: &dyn Tx, job: JobRef) -> Result<bool> {
    Ok(holders::rival(tx, job).await?.is_some() || acted_on::includes_dependents(tx, job).await?)
}

/// Reads the attempts that a job has spent, followed by the job's current status and current fencing token.
///
/// The column `lease` is the token of the latest attempt to refund, and the column `token` is the job's current one.
/// They differ if the job has been claimed again since.
fn read(row: &dyn Row) -> Result<(SpentAttempts, Status, i64)> {
    let spent = SpentAttempts {
        job: row.get("seq")?,
        token: row.get("lease")?,
        attempts: row.get("attempts")?,
        scheduled_at: row.get("scheduled_at")?,
    };
    Ok((spent, row.get("status")?, row.get("token")?))
}
