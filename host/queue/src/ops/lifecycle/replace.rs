//! Debouncing: a new job takes the place of the unfinished job that holds its key. [`Replacement`] decides how.

use std::time::Duration;

use super::assignment::Assignment;
use super::{awaited, children, dependencies, insert, signals, successors, untrusted};
use crate::policy::replace::{self, Replacement};
use crate::sql::{Error, Params, Result, Row, Sql, Tx, sql};
use crate::{CancelledBy, Id, JobRef, Key, NewJob, Timestamp};

const HOLDER: Sql = sql!(
    r#"
    SELECT seq, id, status, started_at IS NOT NULL AS has_started, has_steps, created_at, enqueued_by, untrusted
    FROM "jobs" {sqlite: INDEXED BY "jobs__key"}
    WHERE type = $1 AND unique_key = $2 AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
    {postgres: FOR NO KEY UPDATE}"#
);

const SUCCESSOR: Sql = sql!(
    r#"
    SELECT seq, id, status, started_at IS NOT NULL AS has_started, has_steps, created_at, enqueued_by, untrusted
    FROM "jobs" WHERE type = $1 AND next_key = $2 {postgres: FOR NO KEY UPDATE}"#
);

/// Overwrites the job `$1` with the values of the new job. The job keeps its id, its
/// creation time and its dependencies.
const OVERWRITE: Assignment = Assignment {
    update: sql!(
        r#"
        UPDATE "jobs"
        SET (payload, priority, max_attempts, timeout_ms, tags, start_by, unique_until, group_key, traceparent, scheduled_at, error
               {sqlite: , deferred})
          = ($2::json, $3::bigint, $4::bigint, $5::bigint, $6::jsonb, $7::timestamptz, $8::timestamptz, $9::text, $10::text,
               $11::timestamptz, NULL {sqlite: , $11 > $now})
        WHERE seq = $1"#
    ),
    is_in_effect: sql!(
        r#"
        SELECT 1 FROM "jobs" WHERE seq = $1
          AND (payload, priority, max_attempts, timeout_ms, tags, start_by, unique_until, group_key, traceparent, scheduled_at, error
               {sqlite: , deferred})
              {postgres: ::text =} {sqlite: IS}
              ($2::json, $3::bigint, $4::bigint, $5::bigint, $6::jsonb, $7::timestamptz, $8::timestamptz, $9::text, $10::text,
               $11::timestamptz, NULL {sqlite: , $11 > $now}){postgres: ::text}"#
    ),
};

const SEQ: Sql = sql!(r#"SELECT seq FROM "jobs" WHERE id = $1"#);

/// Makes the jobs that depend on the old job `$1` depend on its successor `$2` instead.
///
/// A dependency that a handler's wait has added stays with the old job. A handler may read the results of certain jobs
/// only, and the successor might not be one of them.
const INHERIT_CHILDREN: Sql = sql!(r#"UPDATE "jobs__after" SET parent = $2 WHERE parent = $1 AND NOT awaited"#);

/// Makes the successor `$2` wait for the unfinished parents of the old job `$1`.
const INHERIT_PARENTS: Sql = sql!(
    r#"
    INSERT INTO "jobs__after" (seq, parent, any_end) SELECT $2, parent, any_end FROM "jobs__after" AS after
    WHERE seq = $1 AND EXISTS (SELECT 1 FROM "jobs" WHERE seq = after.parent AND completed_at IS NULL)"#
);

/// Describes how a new job has replaced the job that held its unique key.
pub(super) struct Replaced {
    pub(super) how: Replacement,
    pub(super) holder: Id,
    /// The job that now has the new payload: the holder if it was overwritten, and otherwise the inserted job.
    pub(super) job: JobRef,
}

/// The job to replace: the unfinished holder of a key, or its successor.
struct Holder {
    job: JobRef,
    id: Id,
    how: Replacement,
    created_at: Timestamp,
    enqueued_by: Option<Id>,
    is_untrusted: bool,
}

impl Holder {
    fn read(row: &dyn Row) -> Result<Self> {
        Ok(Self {
            job: row.get("seq")?,
            id: row.get("id")?,
            how: Replacement::of(row.get("status")?, row.get("has_started")?, row.get("has_steps")?),
            created_at: row.get("created_at")?,
            enqueued_by: row.get("enqueued_by")?,
            is_untrusted: row.get("untrusted")?,
        })
    }
}

/// Replaces the holder of `key` with `new`, or its successor if it has one. Returns `None` if a concurrent transaction
/// has finished the holder.
pub(super) async fn replace(
    tx: &dyn Tx,
    new: &NewJob,
    key: &Key,
    max_wait: Option<Duration>,
) -> Result<Option<Replaced>> {
    let Some(holder) = tx.first(HOLDER, &[&new.job_type, key], Holder::read).await? else { return Ok(None) };
    let holder = tx.first(SUCCESSOR, &[&new.job_type, key], Holder::read).await?.unwrap_or(holder);
    let old = holder.job;
    let job = match holder.how {
        Replacement::Overwrite => {
            let due = replace::due(new, holder.created_at, max_wait, tx.now());
            overwrite(tx, old, new, due).await?;
            if let Some(creator) = replace::former_creator(holder.enqueued_by.as_ref(), new) {
                awaited::disown(tx, old, creator).await?;
            }
            if new.is_untrusted {
                untrusted::mark(tx, old).await?;
            }
            old
        }
        Replacement::Supersede => {
            children::cancel(tx, &[old], CancelledBy::Replacement, &replace::superseded_error(&new.id)).await?;
            let job = insert(tx, new).await?;
            tx.execute(INHERIT_CHILDREN, &[&old, &job]).await?;
            tx.execute(INHERIT_PARENTS, &[&old, &job]).await?;
            signals::inherit(tx, old, job).await?;
            if holder.is_untrusted {
                untrusted::mark(tx, job).await?;
            }
            dependencies::parents_changed(tx, &[job]).await?;
            job
        }
        Replacement::Succeed => {
            let job = insert(tx, &NewJob { key: None, ..new.clone() }).await?;
            successors::appoint(tx, job, key).await?;
            dependencies::add(tx, &new.id, &holder.id, true).await?;
            job
        }
    };
    Ok(Some(Replaced { how: holder.how, holder: holder.id, job }))
}

async fn overwrite(tx: &dyn Tx, job: JobRef, new: &NewJob, due: Timestamp) -> Result<()> {
    let row: Params<'_> = &[
        &job,
        &new.payload,
        &new.priority,
        &new.max_attempts,
        &new.timeout_millis(),
        &new.tags.to_json(),
        &new.start_by(due, tx.now()),
        &new.unique_until(tx.now()),
        &new.group,
        &new.trace_parent,
        &due,
    ];
    OVERWRITE.apply(tx, row).await
}

/// Inserts a job, and returns its row. The insert can't conflict: either the job has no key yet, or this transaction
/// has freed the key, and no other transaction can take it until this one has committed.
async fn insert(tx: &dyn Tx, new: &NewJob) -> Result<JobRef> {
    insert::all(tx, &[new]).await?;
    let job = tx.first(SEQ, &[&new.id], |row| row.get("seq")).await?;
    job.ok_or_else(|| Error::Refused("a trigger on the table deleted the job".to_owned()))
}
