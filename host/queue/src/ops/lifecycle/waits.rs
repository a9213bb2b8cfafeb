//! Sleeps, and waits for [signals] and for [other jobs](awaited). A wait is a step that the queue finishes, not the
//! handler.

use std::collections::HashMap;
use std::time::Duration;

use super::awaited::{self, Candidates};
use super::steps::{self, last_turn};
use super::{dependencies, signals};
use crate::ops::fleet::incidents;
use crate::policy::wait::{self, MAX_AWAITED_BYTES, OpenWait, StoredWait};
use crate::sql::{AnyText, Blob, LocalFuture, Params, Result, Row, Sql, Tx, column, sql};
use crate::{
    AttemptWrite, JobRef, Lease, NamedWait, StepWait, Timestamp, WaitCondition, WaitKind, WaitOutcome, WaitReply,
};

/// Reads the steps `$2` of the job `$1`, for its attempt with the fencing token `$3`.
const STORED: Sql = sql!(
    r#"
    SELECT name, waits_for, deadline, value, turn,
        CASE WHEN waits_for = 'backoff' AND lease = $3
             THEN EXISTS (SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND parent_step = step.name) ELSE false END AS needs_replay
    FROM "jobs__steps" AS step WHERE seq = $1 AND name = ANY ($2)"#
);

/// Begins a wait. Its `begun` count is 0, because a wait has no side effects and so never counts as interrupted.
const BEGIN: Sql = sql!(
    r#"
    INSERT INTO "jobs__steps" (seq, name, position, begun, attempt, lease, begun_at, digest, waits_for, deadline, awaited,
        begun_after)
    VALUES ($1, $2, $3, 0, $4, 0, $now, $5, $6, $7, $8, "#,
    last_turn!(),
    r#")
    ON CONFLICT (seq, name) DO UPDATE
    SET begun = 0, attempt = $4, lease = 0, digest = $5, waits_for = $6, deadline = $7, awaited = $8, finished_at = NULL,
        value = NULL, turn = NULL, error = NULL, details = NULL, caught_by = NULL, failures = 0"#
);

const AWAITED_BYTES: Sql =
    sql!(r#"SELECT coalesce(sum(octet_length(awaited)), 0) AS size FROM "jobs__steps" WHERE seq = $1"#);

const FINISH: Sql = sql!(
    r#"
    UPDATE "jobs__steps" SET value = $3, finished_at = $now, failures = $4, attempt = $5, lease = $6, digest = $7,
        awaited = $8, parent_step = NULL, turn = "#,
    last_turn!(),
    " + 1 WHERE seq = $1 AND name = $2"
);

/// Records that the waits `$2` suspend the attempt with the number `$3` and the fencing token `$4`.
const SUSPEND: Sql = sql!(r#"UPDATE "jobs__steps" SET attempt = $3, lease = $4 WHERE seq = $1 AND name = ANY ($2)"#);

/// Makes the job `$1` due now, if its attempt with the fencing token `$2` was suspended and needs no delay. It needs
/// none if it waits for a signal that has already arrived, for jobs that block it until they finish, or for jobs that
/// have already finished.
const SKIP_SNOOZE: Sql = sql!(
    r#"
    UPDATE "jobs" SET scheduled_at = $now, deferred = false WHERE seq = $1 AND (
        EXISTS (SELECT 1 FROM "jobs__signals" AS signal CROSS JOIN "jobs__steps" AS step
                WHERE signal.seq = $1 AND step.seq = $1 AND step.name = signal.name
                  AND step.lease = $2 AND step.waits_for = 'signal' AND step.finished_at IS NULL)
        OR EXISTS (SELECT 1 FROM "jobs__after" AS after WHERE seq = $1 AND awaited AND NOT EXISTS (
                   SELECT 1 FROM "jobs__after" WHERE seq = $1 AND state = 'waiting' AND race = after.race))
        AND EXISTS (SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND lease = $2 AND waits_for = 'jobs' AND finished_at IS NULL))"#
);

/// Moves the end of a sleep that suspended the job `$1` to `$2`. Of those that began last, it is the one that ends first.
/// An older sleep has usually lost a race.
const MOVE_SLEEP: Sql = sql!(
    r#"
    WITH sleep AS NOT MATERIALIZED (
        SELECT name, begun_at, deadline FROM "jobs__steps"
        WHERE seq = $1 AND lease = (SELECT lease FROM "jobs" WHERE seq = $1) AND finished_at IS NULL AND waits_for = 'sleep'),
    latest AS NOT MATERIALIZED (SELECT name, deadline FROM sleep WHERE begun_at = (SELECT max(begun_at) FROM sleep))
    UPDATE "jobs__steps" SET deadline = $2
    WHERE seq = $1 AND name = (SELECT min(name) FROM latest WHERE deadline = (SELECT min(deadline) FROM latest))"#
);

/// Moves the end of every backoff that suspended the job `$1` to `$2`.
const MOVE_BACKOFFS: Sql = sql!(
    r#"
    UPDATE "jobs__steps" SET deadline = $2
    WHERE seq = $1 AND lease = (SELECT lease FROM "jobs" WHERE seq = $1) AND waits_for = 'backoff'"#
);

/// Makes a job dead, if it is pending and its latest attempt had the lease `$1` to `$3`.
const ABORT: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'dead', completed_at = $now, error = $4
    WHERE seq = $1 AND lease = $2 AND worker = $3 AND status = 'pending'"#
);

/// Finishes the first of several waits that is over, and records the others. Repeating the call is harmless.
pub(crate) async fn wait(tx: &dyn Tx, request: &StepWait) -> Result<WaitReply> {
    let Some(has_steps) = steps::lock(tx, &request.lease).await? else { return Ok(WaitReply::LeaseLost) };
    let stored = if has_steps { read_stored(tx, request).await? } else { HashMap::new() };
    if let Some(reply) = wait::replay(request, &stored) {
        return Ok(reply);
    }

    let candidates = Candidates::read(tx, request).await?;
    let open = match examine(tx, request, &stored, &candidates).await? {
        Ok(open) => open,
        Err(reason) => return Ok(WaitReply::Refused(reason)),
    };
    let new = new_waits(request, &stored, &open, &candidates);
    if has_too_many_ids(tx, request.lease.job, &new).await? {
        return Ok(WaitReply::TooLarge);
    }

    let mut first = None;
    if let Some(index) = wait::first_over(&open, tx.now()) {
        if candidates.size_of_results(index) > request.max_size {
            return Ok(WaitReply::TooLarge);
        }
        // A concurrent transaction has retried or deleted an awaited job, so the handler has to ask again.
        let Some(outcome) = outcome(tx, request, index, open[index], &candidates).await? else {
            return Ok(WaitReply::Suspend(Duration::ZERO));
        };
        let value = outcome.to_value();
        if value.len() > request.max_size {
            return Ok(WaitReply::TooLarge);
        }
        first = Some(Ending { index, value, failures: outcome.failures() });
    }

    if !has_steps {
        steps::mark(tx, request.lease.job).await?;
    }
    begin(tx, request, &new).await?;
    awaited::release(tx, request.lease.job).await?;
    if let Some(ending) = first {
        return finish(tx, request, ending, &candidates).await;
    }
    if request.suspends {
        suspend(tx, request, &candidates).await?;
    }
    Ok(wait::suspend(request, &open, tx.now()))
}

async fn read_stored(tx: &dyn Tx, request: &StepWait) -> Result<HashMap<String, StoredWait>> {
    let read = |row: &dyn Row| {
        let stored = StoredWait {
            kind: row.get("waits_for")?,
            deadline: row.get("deadline")?,
            value: row.get("value")?,
            turn: row.get("turn")?,
            needs_replay: row.get("needs_replay")?,
        };
        Ok((steps::name(row)?, stored))
    };
    let names = column(&request.waits, |wait| AnyText(&wait.name));
    Ok(tx.all(STORED, &[&request.lease.job, &names, &request.lease.token], read).await?.into_iter().collect())
}

/// Returns the state of each wait, or the reason why one of them is refused.
async fn examine(
    tx: &dyn Tx,
    request: &StepWait,
    stored: &HashMap<String, StoredWait>,
    candidates: &Candidates,
) -> Result<Result<Vec<OpenWait>, String>> {
    let signals = signals::times(tx, request.lease.job).await?;
    let mut open = Vec::new();
    for (index, NamedWait { name, condition, .. }) in request.waits.iter().enumerate() {
        let happened_at = match condition {
            WaitCondition::Sleep(_) | WaitCondition::Backoff => None,
            WaitCondition::Signal { .. } => signals.get(name).copied(),
            WaitCondition::Jobs(_) => match candidates.finished_at(index, &request.readable, tx.now()) {
                Ok(time) => time,
                Err(reason) => return Ok(Err(reason)),
            },
        };
        let deadline = wait::deadline(request, condition, stored.get(name), tx.now());
        open.push(OpenWait { deadline, happened_at });
    }
    Ok(Ok(open))
}

/// A wait that no earlier request has begun.
struct NewWait<'a> {
    wait: &'a NamedWait,
    deadline: Option<Timestamp>,
    /// The value of the column `awaited`.
    ids: Option<String>,
}

fn new_waits<'a>(
    request: &'a StepWait,
    stored: &HashMap<String, StoredWait>,
    open: &[OpenWait],
    candidates: &Candidates,
) -> Vec<NewWait<'a>> {
    let mut new = Vec::new();
    for (index, wait) in request.waits.iter().enumerate() {
        let kind = wait.condition.kind();
        if kind != WaitKind::Backoff && stored.get(&wait.name).is_none_or(|stored| stored.kind != Some(kind)) {
            new.push(NewWait { wait, deadline: open[index].deadline, ids: candidates.ids_as_json(index) });
        }
    }
    new
}

async fn has_too_many_ids(tx: &dyn Tx, job: JobRef, new: &[NewWait<'_>]) -> Result<bool> {
    let added: usize = new.iter().filter_map(|new| new.ids.as_ref()).map(String::len).sum();
    if added == 0 {
        return Ok(false);
    }
    let stored: Option<usize> = tx.first(AWAITED_BYTES, &[&job], |row| row.get("size")).await?;
    Ok(stored.unwrap_or(0) + added > MAX_AWAITED_BYTES)
}

/// Reads the outcome of a wait that is over.
async fn outcome(
    tx: &dyn Tx,
    request: &StepWait,
    index: usize,
    open: OpenWait,
    candidates: &Candidates,
) -> Result<Option<WaitOutcome>> {
    let NamedWait { name, condition, .. } = &request.waits[index];
    Ok(match condition {
        WaitCondition::Sleep(_) | WaitCondition::Backoff => {
            open.deadline.map(|deadline| WaitOutcome::Elapsed(deadline.as_millis()))
        }
        WaitCondition::Signal { .. } => {
            let value = signals::value(tx, request.lease.job, name).await?;
            Some(value.map_or(WaitOutcome::TimedOut, WaitOutcome::Signal))
        }
        WaitCondition::Jobs(requested) => awaited::results(tx, requested, candidates, index).await?,
    })
}

async fn begin(tx: &dyn Tx, request: &StepWait, new: &[NewWait<'_>]) -> Result<()> {
    let Some(first) = new.first() else { return Ok(()) };
    let StepWait { lease, attempt, digest, .. } = request;
    let insert = async |NewWait { wait, deadline, ids }: &NewWait<'_>| {
        let kind = wait.condition.kind();
        let row: Params<'_> =
            &[&lease.job, &AnyText(&wait.name), &wait.position, attempt, digest, &kind, deadline, ids];
        tx.execute(BEGIN, row).await.map(drop)
    };
    steps::catch_failures(tx, lease.job, None, &first.wait.name).await?;
    tx.pipeline(new.iter().map(|new| Box::pin(insert(new)) as LocalFuture<'_, _>).collect()).await.map(drop)
}

/// The outcome of the wait at `index`.
struct Ending {
    index: usize,
    value: Vec<u8>,
    failures: u32,
}

async fn finish(tx: &dyn Tx, request: &StepWait, ending: Ending, candidates: &Candidates) -> Result<WaitReply> {
    let StepWait { lease, attempt, digest, waits, .. } = request;
    let Ending { index, value, failures } = ending;
    if waits[index].condition.kind() == WaitKind::Backoff {
        return Ok(WaitReply::Done(index, value));
    }
    let name = AnyText(&waits[index].name);
    let ids = candidates.ids_as_json(index);
    tx.execute(FINISH, &[&lease.job, &name, &Blob(&value), &failures, attempt, &lease.token, digest, &ids]).await?;
    Ok(WaitReply::Done(index, value))
}

async fn suspend(tx: &dyn Tx, request: &StepWait, candidates: &Candidates) -> Result<()> {
    let StepWait { lease, attempt, waits, .. } = request;
    tx.execute(SUSPEND, &[&lease.job, &column(waits, |wait| AnyText(&wait.name)), attempt, &lease.token]).await?;
    if wait::is_blocked_by_jobs(request) {
        awaited::block(tx, lease.job, candidates).await
    } else {
        awaited::race(tx, lease.job, candidates).await
    }
}

/// Cancels the delay of a snooze that has just suspended a job, if the delay isn't needed. That is the case if a wait
/// ended while the attempt was ending, or if the job waits for other jobs, which block it anyway.
pub(super) async fn snoozed(tx: &dyn Tx, lease: &Lease) -> Result<()> {
    tx.execute(SKIP_SNOOZE, &[&lease.job, &lease.token]).await.map(drop)
}

/// If `job` is asleep, makes its backoffs, or else its next sleep, end at `time`. The caller must have locked `job`.
pub(super) async fn move_sleep(tx: &dyn Tx, job: JobRef, time: Timestamp) -> Result<()> {
    // A sleep beside a backoff is often the step's deadline, which must not expire because the step is tried early.
    if tx.execute(MOVE_BACKOFFS, &[&job, &time]).await? == 0 {
        tx.execute(MOVE_SLEEP, &[&job, &time]).await?;
    }
    Ok(())
}

/// pending → dead, for a job that the attempt with this lease has suspended.
pub(crate) async fn abort(tx: &dyn Tx, Lease { job, token, worker }: &Lease, error: &str) -> Result<AttemptWrite> {
    if tx.execute(ABORT, &[job, token, worker, &AnyText(error)]).await? == 0 {
        return Ok(AttemptWrite::LeaseLost);
    }
    awaited::release(tx, *job).await?;
    incidents::job_died(tx, *job).await?;
    dependencies::parents_changed(tx, &[*job]).await?;
    Ok(AttemptWrite::Done)
}
