//! Sends and reads signals.
//!
//! A job that waits for a signal is snoozed until its deadline. Inserting the signal fires a trigger that makes the job
//! due, so a plain `INSERT` works too. The sender and the waiter both lock the job's row, so no wake-up is lost.

use std::collections::HashMap;

use super::target::Target;
use super::{holders, successors};
use crate::policy::key::is_signal_ambiguous;
use crate::policy::wait::Inbox;
use crate::sql::{AnyText, Result, Row, Sql, Tx, sql};
use crate::{Delivery, Id, JobRef, JobType, Key, Recipient, Signal, SignalRecord, Timestamp};

/// Reads the facts that decide whether the job `$1` accepts a signal named `$2`. `count` is how many signals the job
/// has received, and `value` is that of the one with this name. `is_closed` is true if the job's wait for this
/// signal has already finished or timed out.
const INBOX: Sql = sql!(
    r#"
    SELECT (SELECT count(*) FROM "jobs__signals" WHERE seq = $1) AS count,
        (SELECT value FROM "jobs__signals" WHERE seq = $1 AND name = $2) AS value,
        EXISTS (SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND name = $2 AND waits_for = 'signal'
                AND (finished_at IS NOT NULL OR deadline <= $now)) AS is_closed"#
);

/// Returns a row if the job `$1` has begun to wait for the signal `$2`.
const HAS_BEGUN_WAIT: Sql =
    sql!(r#"SELECT 1 FROM "jobs__steps" WHERE seq = $1 AND name = $2 AND waits_for = 'signal'"#);

const INSERT: Sql =
    sql!(r#"INSERT INTO "jobs__signals" (seq, name, value, sent_at, sent_by) VALUES ($1, $2, $3::json, $now, $4)"#);

const VALUE: Sql = sql!(r#"SELECT value FROM "jobs__signals" WHERE seq = $1 AND name = $2"#);

const TIMES: Sql = sql!(r#"SELECT name, sent_at FROM "jobs__signals" WHERE seq = $1"#);

const LATEST_DEAD: Sql = sql!(
    r#"
    SELECT id FROM (SELECT seq, id FROM "jobs" {sqlite: INDEXED BY "jobs__dead"}
                    WHERE type = $1 AND status = 'dead' AND unique_key = $2 {postgres: OFFSET 0}) AS dead
    ORDER BY seq DESC LIMIT 1"#
);

const INHERIT: Sql = sql!(
    r#"
    UPDATE "jobs__signals" {sqlite: SET seq = $2 WHERE seq = $1}
    {postgres: SET seq = moved.new FROM unnest($1::bigint[], $2::bigint[]) AS moved (old, new) WHERE seq = moved.old}"#
);

/// Lists the signals of the job with the id `$1`, with the first `$2` characters of each value.
const OF_JOB: Sql = sql!(
    r#"
    SELECT name, substr(CAST(value AS text), 1, CAST($2::bigint AS integer)) AS preview,
        octet_length(CAST(value AS text)) AS size, sent_at, sent_by
    FROM "jobs__signals" WHERE seq = (SELECT seq FROM "jobs" WHERE id = $1) ORDER BY name"#
);

/// Sends a signal, and returns the recipient's id and whether it was delivered. Returns `None` if there is no such job.
pub(crate) async fn send(tx: &dyn Tx, recipient: &Recipient, signal: &Signal) -> Result<Option<(Id, Delivery)>> {
    let target = match recipient {
        Recipient::Id(id) => Target::by_id(tx, id).await?,
        Recipient::Key(job_type, key) => lock_by_key(tx, job_type, key).await?,
    };
    let Some(Target { job, id, status, .. }) = target else { return Ok(None) };

    let name = AnyText(signal.name());
    let read = |row: &dyn Row| {
        let value: Option<String> = row.get("value")?;
        Ok(Inbox {
            status,
            count: row.get("count")?,
            has_name: value.is_some(),
            has_value: value.is_some_and(|value| signal.has_value(&value)),
            is_closed: row.get("is_closed")?,
        })
    };
    let Some(inbox) = tx.first(INBOX, &[&job, &name], read).await? else { return Ok(None) };
    if let Recipient::Key(job_type, key) = recipient {
        let has_successor = successors::of_key(tx, job_type.as_str(), key.as_str()).await?.is_some();
        let has_begun_wait = tx.exists(HAS_BEGUN_WAIT, &[&job, &name]).await?;
        if is_signal_ambiguous(has_successor, has_begun_wait, inbox) {
            return Ok(Some((id, Delivery::Ambiguous)));
        }
    }

    let delivery = inbox.accept();
    if delivery == Delivery::Delivered {
        tx.execute_on(1, INSERT, &[&job, &name, &signal.value(), &tx.author()]).await?;
    }
    Ok(Some((id, delivery)))
}

/// Locks the job that a signal by key goes to.
async fn lock_by_key(tx: &dyn Tx, job_type: &JobType, key: &Key) -> Result<Option<Target>> {
    let mut locked: Option<Target> = None;
    while let Some(id) = addressed_by_key(tx, job_type, key).await? {
        if locked.as_ref().is_some_and(|target| target.id == id) {
            return Ok(locked);
        }
        locked = Target::by_id(tx, &id).await?;
        // A finished job may have passed the key on while this transaction waited for its lock, so look again.
        if locked.as_ref().is_none_or(|target| !target.status.is_terminal()) {
            return Ok(locked);
        }
    }
    Ok(None)
}

async fn addressed_by_key(tx: &dyn Tx, job_type: &JobType, key: &Key) -> Result<Option<Id>> {
    match holders::current(tx, job_type, key.as_str()).await? {
        Some(holder) => Ok(Some(holder)),
        None => tx.first(LATEST_DEAD, &[job_type, key], |row| row.get("id")).await,
    }
}

/// Returns the value of a signal, if the job has received it.
pub(super) async fn value(tx: &dyn Tx, job: JobRef, name: &str) -> Result<Option<String>> {
    tx.first(VALUE, &[&job, &AnyText(name)], |row| row.get("value")).await
}

/// Returns when each of a job's signals was sent, by name.
pub(super) async fn times(tx: &dyn Tx, job: JobRef) -> Result<HashMap<String, Timestamp>> {
    let read = |row: &dyn Row| Ok((row.any_text("name")?.unwrap_or_default(), row.get("sent_at")?));
    Ok(tx.all(TIMES, &[&job], read).await?.into_iter().collect())
}

/// Moves the signals of each superseded job in `old` to its successor in `new`.
pub(super) async fn inherit(tx: &dyn Tx, old: &[JobRef], new: &[JobRef]) -> Result<()> {
    tx.execute(INHERIT, &[&old, &new]).await.map(drop)
}

pub(super) async fn of_job(tx: &dyn Tx, id: &Id) -> Result<Vec<SignalRecord>> {
    let read = |row: &dyn Row| {
        Ok(SignalRecord {
            name: row.any_text("name")?.unwrap_or_default(),
            preview: row.get("preview")?,
            size: row.get("size")?,
            sent_at: row.get("sent_at")?,
            sent_by: row.get("sent_by")?,
        })
    };
    let mut signals = tx.all(OF_JOB, &[id, &SignalRecord::MAX_PREVIEW], read).await?;
    signals.sort_by_key(|signal| signal.sent_at);
    Ok(signals)
}
