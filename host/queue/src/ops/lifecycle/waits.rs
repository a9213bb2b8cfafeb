//! Waits for [signals] and for [other jobs](awaited). A wait is a step that the queue finishes, not the handler.

use super::{awaited, signals, steps};
use crate::policy::wait;
use crate::sql::{AnyText, Blob, Params, Result, Row, Sql, Tx, sql};
use crate::{Id, JobRef, Lease, StepBegin, StepWait, Timestamp, Wait, WaitCondition, WaitReply, WaitTarget, Waits};

const STORED: Sql = sql!(r#"SELECT waits_for, deadline, value FROM "jobs__steps" WHERE seq = $1 AND name = $2"#);

/// Stores a wait as a step. Its `begun` count stays 0, because a wait has no side effects and so never counts as
/// interrupted.
const STORE: Sql = sql!(
    r#"
    INSERT INTO "jobs__steps" (seq, name, position, begun, attempt, lease, begun_at, digest, waits_for, deadline, finished_at, value)
    VALUES ($1, $2, $3, 0, $4, $5, $now, $6, $7, $8, $9, $10)
    ON CONFLICT (seq, name) DO UPDATE
    SET attempt = $4, lease = $5, digest = $6, waits_for = $7, deadline = $8, finished_at = $9, value = $10"#
);

/// Finds the unfinished wait that suspended the job's latest attempt.
const CURRENT: Sql = sql!(
    r#"
    SELECT job.seq, step.name, step.begun_at, step.waits_for, step.deadline FROM "jobs" AS job CROSS JOIN "jobs__steps" AS step
    WHERE job.id = $1 AND job.status IN ('pending', 'failed')
      AND step.seq = job.seq AND step.lease = job.lease AND step.waits_for IS NOT NULL AND step.finished_at IS NULL"#
);

/// Makes the job `$1` due now, if its attempt with the fencing token `$2` was suspended by one of two kinds of wait. If
/// the wait is for a signal that has already arrived, the job can continue at once. If the wait is for other jobs,
/// those block the job until they finish, so it needs no delay as well.
const SKIP_SNOOZE: Sql = sql!(
    r#"
    UPDATE "jobs" SET scheduled_at = $now, deferred = false WHERE seq = $1 AND (
        EXISTS (SELECT 1 FROM "jobs__signals" AS signal CROSS JOIN "jobs__steps" AS step
                WHERE signal.seq = $1 AND step.seq = $1 AND step.name = signal.name
                  AND step.lease = $2 AND step.waits_for = 'signal' AND step.finished_at IS NULL)
        OR EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = $1 AND awaited)
        AND EXISTS (SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND lease = $2 AND waits_for = 'jobs' AND finished_at IS NULL))"#
);

/// The values of the `waits_for` column.
const SIGNAL: &str = "signal";
const JOBS: &str = "jobs";

/// The step row that an earlier call has stored under the wait's name.
#[derive(Default)]
struct Stored {
    waits_for: Option<String>,
    deadline: Option<Timestamp>,
    value: Option<Vec<u8>>,
}

impl Stored {
    fn read(row: &dyn Row) -> Result<Self> {
        Ok(Self { waits_for: row.get("waits_for")?, deadline: row.get("deadline")?, value: row.get("value")? })
    }
}

/// The unfinished wait that suspended a job's latest attempt.
struct Current {
    job: JobRef,
    name: String,
    since: Timestamp,
    is_signal: bool,
    deadline: Option<Timestamp>,
}

/// Finishes a wait if its outcome is known, and otherwise records what it waits for. Repeating the call is harmless.
pub(crate) async fn wait(tx: &dyn Tx, StepWait { step, condition, max_size }: &StepWait) -> Result<WaitReply> {
    let StepBegin { lease, attempt, digest, name, position } = step;
    let Some(has_steps) = steps::lock(tx, lease).await? else { return Ok(WaitReply::LeaseLost) };
    let job = lease.job;
    let now = tx.now();

    let stored = if has_steps { tx.first(STORED, &[&job, &AnyText(name)], Stored::read).await? } else { None };
    let stored = stored.unwrap_or_default();
    if let Some(value) = stored.value {
        return Ok(WaitReply::Done(value));
    }

    let mut deadline = None;
    let reply = match condition {
        WaitCondition::Signal { timeout } => {
            // The timeout counts from the first attempt that reached this wait.
            let has_waited = stored.waits_for.as_deref() == Some(SIGNAL);
            deadline = if has_waited { stored.deadline } else { wait::deadline(*timeout, now) };
            wait::for_signal(signals::value(tx, job, name).await?, deadline, now, *max_size)
        }
        WaitCondition::Jobs { ids, readable } => awaited::wait(tx, job, ids, readable, *max_size).await?,
    };
    let value = match &reply {
        WaitReply::Done(value) => Some(Blob(value)),
        WaitReply::Suspend(_) => None,
        _ => return Ok(reply),
    };

    if !has_steps {
        steps::mark(tx, job).await?;
    }
    let kind = match condition {
        WaitCondition::Signal { .. } => SIGNAL,
        WaitCondition::Jobs { .. } => JOBS,
    };
    let finished_at = if value.is_some() { Some(now) } else { None };
    let row: Params<'_> =
        &[&job, &AnyText(name), position, attempt, &lease.token, digest, &kind, &deadline, &finished_at, &value];
    tx.execute(STORE, row).await?;
    Ok(reply)
}

/// Cancels the delay of a snooze that has just suspended a job for a wait, if the delay isn't needed. That is the case
/// if the signal arrived while the attempt was ending, or if the job waits for other jobs, which block it anyway.
pub(super) async fn snoozed(tx: &dyn Tx, lease: &Lease) -> Result<()> {
    tx.execute(SKIP_SNOOZE, &[&lease.job, &lease.token]).await.map(drop)
}

pub(crate) async fn of_job(tx: &dyn Tx, id: &Id) -> Result<Waits> {
    let read = |row: &dyn Row| {
        Ok(Current {
            job: row.get("seq")?,
            name: row.any_text("name")?.unwrap_or_default(),
            since: row.get("begun_at")?,
            is_signal: row.get::<String>("waits_for")? == SIGNAL,
            deadline: row.get("deadline")?,
        })
    };
    let signals = signals::of_job(tx, id).await?;
    let Some(Current { job, name, since, is_signal, deadline }) = tx.first(CURRENT, &[id], read).await? else {
        return Ok(Waits { current: None, signals });
    };
    let target = if is_signal {
        WaitTarget::signal(&name, deadline, &signals, tx.now())
    } else {
        awaited::target(tx, job).await?
    };
    Ok(Waits { current: target.map(|target| Wait { name, since, target }), signals })
}
