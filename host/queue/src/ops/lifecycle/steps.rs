//! Steps: results that outlive their attempt. The `has_steps` column saves the lookup for jobs without any.

use super::{aliases, enqueue, heartbeat};
use crate::ops::dispatch::groups;
use crate::policy::replace;
use crate::sql::{AnyText, Blob, Params, Result, Row, Sql, Tx, column, sql};
use crate::{
    DropSteps, Id, JobRef, Lease, NextTry, StepBegin, StepFail, StepFinish, StepRecord, StepWrite, StoredStep,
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

/// An expression for the turn of the latest outcome of the job `$1`, or 0.
macro_rules! last_turn {
    () => {
        r#"(SELECT coalesce(max(turn), 0) FROM "jobs__steps" {sqlite: INDEXED BY "jobs__turns"}
            WHERE seq = $1 AND turn IS NOT NULL)"#
    };
}
pub(super) use last_turn;

/// Records that the job `$1` has begun a try of the step named `$2`, unless that step is settled or isn't due. A second
/// call for the same try isn't counted, because a worker repeats the call if it doesn't know whether the first one
/// committed.
const BEGIN: Sql = sql!(
    r#"
    INSERT INTO "jobs__steps" AS step (seq, name, position, begun, attempt, lease, begun_at, digest, parent_step, begun_after)
    VALUES ($1, $2, $3, 1, $4, $5, $now, $6, $7, "#,
    last_turn!(),
    r#")
    ON CONFLICT (seq, name) DO UPDATE
    SET begun = step.begun + CAST(step.lease <> $5 OR step.waits_for IS NOT NULL AS integer), attempt = $4, lease = $5,
        begun_at = $now, digest = $6, parent_step = $7, waits_for = NULL, deadline = NULL, error = NULL, details = NULL
    WHERE step.finished_at IS NULL AND (step.waits_for IS NULL OR step.waits_for = 'backoff' AND step.deadline <= $now)"#
);

/// Stores the value of an open step.
const FINISH: Sql = sql!(
    r#"UPDATE "jobs__steps" SET value = $3, file_changes = $4, finished_at = $now, turn = "#,
    last_turn!(),
    " + 1 WHERE seq = $1 AND name = $2 AND finished_at IS NULL AND waits_for IS NULL"
);

/// Stores the marker of a patch with the value `$8`. The other parameters are those of [`BEGIN`].
const STORE_PATCH: Sql = sql!(
    r#"
    INSERT INTO "jobs__steps" AS step (seq, name, position, begun, attempt, lease, begun_at, digest, parent_step, finished_at,
        value, turn)
    VALUES ($1, $2, $3, 0, $4, $5, $now, $6, $7, $now, $8, "#,
    last_turn!(),
    " + 1) ON CONFLICT (seq, name) DO UPDATE SET lease = $5 WHERE step.begun = 0 AND step.waits_for IS NULL"
);

/// Stores the final failure of an open step.
const FAIL: Sql = sql!(
    r#"UPDATE "jobs__steps" SET error = $3, details = $4, failures = failures + 1, finished_at = $now, turn = "#,
    last_turn!(),
    " + 1 WHERE seq = $1 AND name = $2 AND finished_at IS NULL AND waits_for IS NULL"
);

/// Makes an open step wait until `$5` for its next try. `$6` is 1 if the try counts as a failure, and 0 if it doesn't
/// count at all.
const BACK_OFF: Sql = sql!(
    r#"
    UPDATE "jobs__steps" SET error = $3, details = $4, waits_for = 'backoff', deadline = $5, failures = failures + $6,
        begun = begun - 1 + $6
    WHERE seq = $1 AND name = $2 AND finished_at IS NULL AND waits_for IS NULL"#
);

/// Records that the handler has moved past the failures inside the step `$2`, if the step or wait `$3` is new.
const CATCH: Sql = sql!(
    r#"
    UPDATE "jobs__steps" {sqlite: INDEXED BY "jobs__uncaught"} SET caught_by = $3
    WHERE seq = $1 AND caught_by IS NULL AND finished_at IS NOT NULL AND failures > 0
      AND (error IS NOT NULL OR waits_for IS NOT NULL) AND parent_step IS NOT DISTINCT FROM $2
      AND NOT EXISTS (SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND name = $3)"#
);

const IN_BACKOFF: Sql = sql!(r#"SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND name = $2 AND waits_for = 'backoff'"#);

const EXISTS: Sql = sql!(r#"SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND name = $2"#);

/// Finds the job's unique key, if completing the job would free that key.
const OWN_KEY: Sql = sql!(
    r#"
    SELECT type, unique_key FROM "jobs" AS job
    WHERE seq = $1 AND unique_key IS NOT NULL AND (unique_until IS NULL OR unique_until <= $now)
      AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE next_key = job.unique_key AND type = job.type)"#
);

const DELETE: Sql = sql!(r#"DELETE FROM "jobs__steps" WHERE seq = $1"#);

/// Deletes the step `$2`, and every step that was first begun after it.
const DELETE_FROM: Sql = sql!(
    r#"
    DELETE FROM "jobs__steps" WHERE seq = $1 AND position >= (SELECT position FROM "jobs__steps" WHERE seq = $1 AND name = $2)"#
);

macro_rules! select_record {
    () => {
        "SELECT position, name, parent_step, begun, attempt, lease, begun_at, finished_at, digest, length(value) AS size,
            waits_for, deadline, turn, begun_after, error, caught_by IS NOT NULL AS is_caught, failures"
    };
}

const LOAD: Sql = sql!(select_record!(), r#", value, details, file_changes FROM "jobs__steps" WHERE seq = $1"#);

const LOAD_NAMED: Sql =
    sql!(select_record!(), r#", value, details, file_changes FROM "jobs__steps" WHERE seq = $1 AND name = ANY ($2)"#);

/// Finds the job with the id `$1`, but only if its `has_steps` column is set (`$2` is always true). Without that flag,
/// any steps that are stored under the job's `seq` belong to an earlier job, whose row another program has overwritten.
const WITH_STEPS: Sql = sql!(r#"SELECT seq FROM "jobs" WHERE id = $1 AND has_steps = $2"#);

const OF_JOB: Sql = sql!(select_record!(), r#" FROM "jobs__steps" WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1)"#);

pub(crate) async fn begin(tx: &dyn Tx, step: &StepBegin) -> Result<StepWrite> {
    let Lease { job, token, .. } = &step.lease;
    match lock(tx, &step.lease).await? {
        None => return Ok(StepWrite::LeaseLost),
        Some(false) => mark(tx, *job).await?,
        Some(true) => catch_failures(tx, *job, step.parent.as_deref(), &step.name).await?,
    }
    let name = AnyText(&step.name);
    let parent = step.parent.as_deref().map(AnyText);
    let row: Params<'_> = &[job, &name, &step.position, &step.attempt, token, &step.digest, &parent];
    if tx.execute(BEGIN, row).await? == 0 && tx.exists(IN_BACKOFF, &[job, &name]).await? {
        return Ok(StepWrite::NotDue);
    }
    Ok(StepWrite::Done)
}

pub(crate) async fn store_patch(tx: &dyn Tx, marker: &StepBegin) -> Result<StepWrite> {
    let StepBegin { lease, attempt, digest, name, parent, position } = marker;
    match lock(tx, lease).await? {
        None => return Ok(StepWrite::LeaseLost),
        Some(false) => mark(tx, lease.job).await?,
        Some(true) => {}
    }
    let parent = parent.as_deref().map(AnyText);
    let row: Params<'_> =
        &[&lease.job, &AnyText(name), position, attempt, &lease.token, digest, &parent, &Blob(b"true")];
    tx.execute(STORE_PATCH, row).await?;
    Ok(StepWrite::Done)
}

/// Marks the failures inside the step `parent` as caught, if the step or wait `name` is about to begin for the first
/// time.
pub(super) async fn catch_failures(tx: &dyn Tx, job: JobRef, parent: Option<&str>, name: &str) -> Result<()> {
    tx.execute(CATCH, &[&job, &parent.map(AnyText), &AnyText(name)]).await.map(drop)
}

pub(crate) async fn fail(tx: &dyn Tx, step: &StepFail) -> Result<StepWrite> {
    if lock(tx, &step.lease).await?.is_none() {
        return Ok(StepWrite::LeaseLost);
    }
    let job = step.lease.job;
    let name = AnyText(&step.name);
    let error = AnyText(&step.error);
    let details = AnyText(&step.details);
    let written = match step.next.due(tx.now()) {
        None => tx.execute(FAIL, &[&job, &name, &error, &details]).await?,
        Some(due) => {
            let counted = u32::from(matches!(step.next, NextTry::After(_)));
            tx.execute(BACK_OFF, &[&job, &name, &error, &details, &due, &counted]).await?
        }
    };
    if written == 0 {
        return already_ended(tx, job, &step.name).await;
    }
    if let Some(length) = step.group_hold {
        groups::hold(tx, job, length).await?;
    }
    Ok(StepWrite::Done)
}

/// Returns the reply to a request to end a step that isn't open.
async fn already_ended(tx: &dyn Tx, job: JobRef, name: &str) -> Result<StepWrite> {
    Ok(if tx.exists(EXISTS, &[&job, &AnyText(name)]).await? { StepWrite::Done } else { StepWrite::NotBegun })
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
    if tx.execute(FINISH, &[&job, &name, &Blob(&step.value), &step.file_changes]).await? == 0 {
        return already_ended(tx, job, &step.name).await;
    }

    let mut enqueued = Vec::new();
    if !step.follow_ups.is_empty() {
        let mut jobs = step.follow_ups.clone();
        let read = |row: &dyn Row| Ok((row.get::<String>("type")?, row.get::<String>("unique_key")?));
        if let Some((job_type, key)) = tx.first(OWN_KEY, &[&job], read).await? {
            replace::succeed_running(&mut jobs, &job_type, &key);
        }
        enqueued = enqueue::follow_ups(tx, job, jobs).await?;
    }
    aliases::store(tx, step, &enqueued).await?;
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
    steps.sort_by_cached_key(|step| names.iter().position(|name| *name == step.record.name));
    Ok(steps)
}

pub(crate) async fn of_job(tx: &dyn Tx, id: &Id) -> Result<Vec<StepRecord>> {
    Ok(in_order(tx.all(OF_JOB, &[id], |row| Ok((row.get("position")?, read_record(row)?))).await?))
}

fn read_stored(row: &dyn Row) -> Result<StoredStep> {
    Ok(StoredStep {
        record: read_record(row)?,
        value: row.get("value")?,
        details: row.any_text("details")?,
        file_changes: row.get("file_changes")?,
    })
}

fn read_record(row: &dyn Row) -> Result<StepRecord> {
    Ok(StepRecord {
        name: name(row)?,
        parent: row.any_text("parent_step")?,
        begun: row.get("begun")?,
        attempt: row.get("attempt")?,
        lease: row.get("lease")?,
        begun_at: row.get("begun_at")?,
        finished_at: row.get("finished_at")?,
        digest: row.get("digest")?,
        size: row.get("size")?,
        position: row.get("position")?,
        turn: row.get("turn")?,
        begun_after: row.get("begun_after")?,
        error: row.any_text("error")?,
        is_caught: row.get("is_caught")?,
        failures: row.get("failures")?,
        wait: row.get("waits_for")?,
        deadline: row.get("deadline")?,
    })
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
