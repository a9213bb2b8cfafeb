//! Steps: results that outlive their attempt. The `has_steps` column saves the lookup for jobs without any.

use super::{aliases, enqueue, heartbeat};
use crate::policy::replace;
use crate::sql::{AnyText, Blob, Result, Row, Sql, Tx, column, sql};
use crate::{
    CaughtFailure, DropSteps, Id, JobRef, Lease, StepBegin, StepFail, StepFinish, StepRecord, StepTotals, StepWrite,
    StoredStep,
};

/// Returns a row if the lease with the job `$1`, the fencing token `$2` and the worker `$3` is still held.
const FENCE: Sql = sql!(r#"SELECT 1 FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'"#);

/// Locks a job if the lease (`$1` to `$3`) is still held, so that the lease can't end before a write to the job's steps
/// has committed.
const LOCKED_FENCE: Sql = sql!(
    r#"
    SELECT has_steps FROM "jobs" WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'running'
    {postgres: FOR NO KEY UPDATE}"#
);

const MARK: Sql = sql!(r#"UPDATE "jobs" SET has_steps = $2 WHERE seq = $1 AND has_steps <> $2"#);

/// Records that the job `$1` has begun the step named `$2`, unless that step has finished. `begun` counts the attempts
/// that have begun the step. A second call with the same fencing token (`$5`) isn't counted, because a worker repeats
/// the call if it doesn't know whether the first one committed.
const BEGIN: Sql = sql!(
    r#"
    INSERT INTO "jobs__steps" AS step (seq, name, position, begun, attempt, lease, begun_at, digest)
    VALUES ($1, $2, $3, 1, $4, $5, $now, $6)
    ON CONFLICT (seq, name) DO UPDATE
    SET begun = step.begun + CAST(step.lease <> $5 AS integer), attempt = $4, lease = $5, begun_at = $now, digest = $6,
        waits_for = NULL, deadline = NULL, awaited = NULL, finished_at = NULL, turn = NULL, error = NULL, details = NULL,
        caught_by = NULL
    WHERE step.value IS NULL"#
);

/// An expression for the turn of the next outcome of the job `$1`.
macro_rules! next_turn {
    () => {
        r#"(SELECT coalesce(max(turn), 0) + 1 FROM "jobs__steps" {sqlite: INDEXED BY "jobs__turns"}
            WHERE seq = $1 AND turn IS NOT NULL)"#
    };
}
pub(super) use next_turn;

/// Stores a step's value, unless the step already has one. If `$4` is true, the value gets the next turn.
const FINISH: Sql = sql!(
    r#"
    UPDATE "jobs__steps" SET value = $3, finished_at = $now, error = NULL, details = NULL, caught_by = NULL,
        turn = CASE WHEN $4::boolean THEN "#,
    next_turn!(),
    "END WHERE seq = $1 AND name = $2 AND value IS NULL"
);

/// Stores a step's failure, unless the step has already ended. If the handler has deleted the step in order to say that
/// it had no effects, it is created as one that no attempt has begun.
const FAIL: Sql = sql!(
    r#"
    INSERT INTO "jobs__steps" AS step
        (seq, name, position, begun, attempt, lease, begun_at, digest, finished_at, error, details, failures, turn)
    VALUES ($1, $2, $3, 0, $4, $5, $now, $6, $now, $7, $8, 1, CASE WHEN $9::boolean THEN "#,
    next_turn!(),
    r#" END)
    ON CONFLICT (seq, name) DO UPDATE
    SET finished_at = $now, error = $7, details = $8, failures = step.failures + 1, turn = excluded.turn
    WHERE step.finished_at IS NULL"#
);

/// Records that the attempt with the fencing token `$2` has moved past its failures, to the step or wait `$3`.
const CATCH: Sql = sql!(
    r#"
    UPDATE "jobs__steps" {sqlite: INDEXED BY "jobs__uncaught"} SET caught_by = $3
    WHERE seq = $1 AND lease = $2 AND error IS NOT NULL AND caught_by IS NULL"#
);

const RETRY: Sql = sql!(r#"UPDATE "jobs__steps" SET caught_by = NULL WHERE seq = $1 AND name = ANY ($2)"#);

const EXISTS: Sql = sql!(r#"SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND name = $2"#);

/// Finds the job's unique key, if completing the job would free that key.
const OWN_KEY: Sql = sql!(
    r#"
    SELECT type, unique_key FROM "jobs" AS job
    WHERE seq = $1 AND unique_key IS NOT NULL AND (unique_until IS NULL OR unique_until <= $now)
      AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE next_key = job.unique_key AND type = job.type)"#
);

const FORGET: Sql = sql!(r#"DELETE FROM "jobs__steps" WHERE seq = $1 AND name = ANY ($2)"#);

const DELETE: Sql = sql!(r#"DELETE FROM "jobs__steps" WHERE seq = $1"#);

/// Deletes the step `$2`, and every step that was first begun after it.
const DELETE_FROM: Sql = sql!(
    r#"
    DELETE FROM "jobs__steps" WHERE seq = $1 AND position >= (SELECT position FROM "jobs__steps" WHERE seq = $1 AND name = $2)"#
);

macro_rules! select_stored {
    () => {
        r#"SELECT position, name, begun, lease, digest, value, turn, error, details, caught_by FROM "jobs__steps" "#
    };
}

const LOAD: Sql = sql!(select_stored!(), "WHERE seq = $1");

const LOAD_NAMED: Sql = sql!(select_stored!(), "WHERE seq = $1 AND name = ANY ($2)");

/// Finds the job with the id `$1`, but only if its `has_steps` column is set (`$2` is always true). Without that flag,
/// any steps that are stored under the job's `seq` belong to an earlier job, whose row another program has overwritten.
const WITH_STEPS: Sql = sql!(r#"SELECT seq FROM "jobs" WHERE id = $1 AND has_steps = $2"#);

const OF_JOB: Sql = sql!(
    r#"
    SELECT position, name, begun, attempt, lease, begun_at, finished_at, digest, length(value) AS size,
        waits_for, deadline, turn, error, caught_by IS NOT NULL AS is_caught, failures
    FROM "jobs__steps" WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1)"#
);

const TOTALS: Sql = sql!(
    r#"
    SELECT count(*) AS count, coalesce(max(position) + 1, 0) AS next_position, coalesce(sum(length(value)), 0) AS size
    FROM "jobs__steps" WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1)"#
);

pub(crate) async fn begin(tx: &dyn Tx, step: &StepBegin) -> Result<StepWrite> {
    let Lease { job, token, .. } = &step.lease;
    let Some(has_steps) = lock(tx, &step.lease).await? else { return Ok(StepWrite::LeaseLost) };
    if !has_steps {
        mark(tx, *job).await?;
    }
    tx.execute(BEGIN, &[job, &AnyText(&step.name), &step.position, &step.attempt, token, &step.digest]).await?;
    if has_steps {
        catch_failures(tx, &step.lease, &step.name).await?;
    }
    Ok(StepWrite::Done)
}

/// Makes the failures of an attempt permanent, because its handler has gone on to the step or wait `name`.
pub(super) async fn catch_failures(tx: &dyn Tx, lease: &Lease, name: &str) -> Result<()> {
    tx.execute(CATCH, &[&lease.job, &lease.token, &AnyText(name)]).await.map(drop)
}

pub(crate) async fn fail(tx: &dyn Tx, StepFail { step, error, details, is_ordered }: &StepFail) -> Result<StepWrite> {
    let StepBegin { lease, attempt, digest, name, position } = step;
    match lock(tx, lease).await? {
        None => return Ok(StepWrite::LeaseLost),
        Some(false) => return Ok(StepWrite::NotBegun),
        Some(true) => {}
    }
    let name = AnyText(name);
    let error = AnyText(error);
    let details = AnyText(details);
    tx.execute(FAIL, &[&lease.job, &name, position, attempt, &lease.token, digest, &error, &details, is_ordered])
        .await?;
    Ok(StepWrite::Done)
}

/// Lets failed steps of a running job run again.
pub(crate) async fn retry(tx: &dyn Tx, lease: &Lease, names: &[String]) -> Result<StepWrite> {
    if lock(tx, lease).await?.is_none() {
        return Ok(StepWrite::LeaseLost);
    }
    tx.execute(RETRY, &[&lease.job, &column(names, |name| AnyText(name))]).await?;
    Ok(StepWrite::Done)
}

/// Locks a running job and returns whether it has steps, or `None` if the lease is stale.
pub(super) async fn lock(tx: &dyn Tx, Lease { job, token, worker }: &Lease) -> Result<Option<bool>> {
    tx.first(LOCKED_FENCE, &[job, token, worker], |row| row.get("has_steps")).await
}

/// Prepares a locked job for its first step.
pub(super) async fn mark(tx: &dyn Tx, job: JobRef) -> Result<()> {
    // Delete any leftover steps. They exist if another program has overwritten the row of a job that had steps.
    tx.execute(DELETE, &[&job]).await?;
    tx.execute_on(1, MARK, &[&job, &true]).await
}

/// Stores the value of a step, enqueues its jobs and extends the lease.
pub(crate) async fn finish(tx: &dyn Tx, step: &StepFinish) -> Result<StepWrite> {
    let stale = heartbeat::renew(tx, std::slice::from_ref(&step.lease)).await?;
    if !stale.is_empty() {
        return Ok(StepWrite::LeaseLost);
    }

    let job = step.lease.job;
    let name = AnyText(&step.name);
    if tx.execute(FINISH, &[&job, &name, &Blob(&step.value), &step.is_ordered]).await? == 0 {
        return Ok(if tx.exists(EXISTS, &[&job, &name]).await? { StepWrite::Done } else { StepWrite::NotBegun });
    }

    if !step.follow_ups.is_empty() {
        let mut jobs = step.follow_ups.clone();
        let read = |row: &dyn Row| Ok((row.get::<String>("type")?, row.get::<String>("unique_key")?));
        if let Some((job_type, key)) = tx.first(OWN_KEY, &[&job], read).await? {
            replace::succeed_running(&mut jobs, &job_type, &key);
        }
        let enqueued = enqueue::follow_ups(tx, job, jobs).await?;
        aliases::store(tx, job, &step.name, &step.follow_ups, &enqueued).await?;
    }
    Ok(StepWrite::Done)
}

/// Deletes steps of a running job.
pub(crate) async fn forget(tx: &dyn Tx, lease: &Lease, names: &[String]) -> Result<StepWrite> {
    if lock(tx, lease).await?.is_none() {
        return Ok(StepWrite::LeaseLost);
    }
    tx.execute(FORGET, &[&lease.job, &column(names, |name| AnyText(name))]).await?;
    Ok(StepWrite::Done)
}

pub(super) async fn delete_all(tx: &dyn Tx, job: JobRef) -> Result<()> {
    tx.execute(DELETE, &[&job]).await?;
    tx.execute(MARK, &[&job, &false]).await.map(drop)
}

/// Deletes the steps that a manual retry asks to drop.
pub(super) async fn drop_for_retry(tx: &dyn Tx, job: JobRef, steps: &DropSteps) -> Result<()> {
    match steps {
        DropSteps::None => Ok(()),
        DropSteps::All => delete_all(tx, job).await,
        DropSteps::From(first) => tx.execute(DELETE_FROM, &[&job, &AnyText(first)]).await.map(drop),
    }
}

/// Returns the steps of a running job, or `None` if the lease is stale.
pub(crate) async fn load(tx: &dyn Tx, Lease { job, token, worker }: &Lease) -> Result<Option<Vec<StoredStep>>> {
    if !tx.exists(FENCE, &[job, token, worker]).await? {
        return Ok(None);
    }
    let steps = tx.all(LOAD, &[job], |row| Ok((row.get("position")?, read_stored(row)?))).await?;
    Ok(Some(in_order(steps)))
}

/// Returns the steps with these names of the job with this id, whatever the job's status is.
pub(crate) async fn values(tx: &dyn Tx, id: &Id, names: &[String]) -> Result<Vec<StoredStep>> {
    let job: Option<JobRef> = tx.first(WITH_STEPS, &[id, &true], |row| row.get("seq")).await?;
    let Some(job) = job else { return Ok(Vec::new()) };
    let mut steps = tx.all(LOAD_NAMED, &[&job, &column(names, |name| AnyText(name))], read_stored).await?;
    steps.sort_by_cached_key(|step| names.iter().position(|name| *name == step.name));
    Ok(steps)
}

fn read_stored(row: &dyn Row) -> Result<StoredStep> {
    let mut failure = None;
    if let Some(caught_by) = row.any_text("caught_by")? {
        let error = row.any_text("error")?.unwrap_or_default();
        let details = row.any_text("details")?.unwrap_or_default();
        failure = Some(CaughtFailure { error, details, caught_by });
    }
    Ok(StoredStep {
        name: name(row)?,
        position: row.get("position")?,
        begun: row.get("begun")?,
        digest: row.get("digest")?,
        value: row.get("value")?,
        lease: row.get("lease")?,
        turn: row.get("turn")?,
        failure,
    })
}

pub(crate) async fn of_job(tx: &dyn Tx, id: &Id) -> Result<Vec<StepRecord>> {
    let read = |row: &dyn Row| {
        let record = StepRecord {
            name: name(row)?,
            begun: row.get("begun")?,
            attempt: row.get("attempt")?,
            lease: row.get("lease")?,
            begun_at: row.get("begun_at")?,
            finished_at: row.get("finished_at")?,
            digest: row.get("digest")?,
            size: row.get("size")?,
            position: row.get("position")?,
            turn: row.get("turn")?,
            error: row.any_text("error")?,
            is_caught: row.get("is_caught")?,
            failures: row.get("failures")?,
            wait: row.get("waits_for")?,
            deadline: row.get("deadline")?,
        };
        Ok((row.get("position")?, record))
    };
    Ok(in_order(tx.all(OF_JOB, &[id], read).await?))
}

pub(crate) async fn totals(tx: &dyn Tx, id: &Id) -> Result<StepTotals> {
    let read = |row: &dyn Row| {
        Ok(StepTotals { count: row.get("count")?, next_position: row.get("next_position")?, size: row.get("size")? })
    };
    Ok(tx.first(TOTALS, &[id], read).await?.unwrap_or_default())
}

/// Sorts steps by position. The queries don't use `ORDER BY`, because the database would copy the steps' values to sort
/// them, and those may be large.
fn in_order<T>(mut steps: Vec<(u32, T)>) -> Vec<T> {
    steps.sort_by_key(|(position, _)| *position);
    steps.into_iter().map(|(_, step)| step).collect()
}

pub(super) fn name(row: &dyn Row) -> Result<String> {
    Ok(row.any_text("name")?.unwrap_or_default())
}
