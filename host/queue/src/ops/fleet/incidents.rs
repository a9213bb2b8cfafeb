//! Stores incidents, which are the deaths of jobs, for hooks to report.
//!
//! Each hook has a watermark: the last incident that it has reported or skipped. A hook's message is enqueued in the
//! transaction that advances the watermark.

use crate::ops::lifecycle::enqueue;
use crate::ops::locks;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{HookAdvance, HookState, Incident, JobRef, PendingHookEvents};

/// Records that the job `$1` has died, with the first `$2` characters of its error, if any hooks exist. Jobs that
/// deliver a hook's message are left out, so that a failing hook doesn't trigger itself.
const JOB_DIED: Sql = sql!(
    r#"
    INSERT INTO "jobs__incidents" (at, type, subject, error)
    SELECT $now, type, id, substr(error, 1, $2) FROM "jobs"
    WHERE seq = $1 AND EXISTS (SELECT 1 FROM "jobs__hooks")
      AND tags ->> {sqlite: '$."jobq.hook"'} {postgres: 'jobq.hook'} IS NULL"#
);

/// Deletes the incidents whose number is `$1` or more behind the newest.
const PRUNE: Sql =
    sql!(r#"DELETE FROM "jobs__incidents" WHERE number <= (SELECT max(number) FROM "jobs__incidents") - $1"#);

const STATE: Sql = sql!(r#"SELECT told, last_at, late_types FROM "jobs__hooks" WHERE name = $1"#);

const NEWEST: Sql = sql!(r#"SELECT coalesce(max(number), 0) AS number FROM "jobs__incidents""#);

const SINCE: Sql =
    sql!(r#"SELECT number, at, type, subject, error FROM "jobs__incidents" WHERE number > $1 ORDER BY number"#);

const ADD_HOOK: Sql = sql!(
    r#"
    INSERT INTO "jobs__hooks" (name, told, last_at, late_types) VALUES ($1, $2, $3, $4) ON CONFLICT (name) DO NOTHING"#
);

/// Updates the state of the hook `$1`, unless it has changed since the caller read it. `$2` to `$4` are the new values,
/// and `$5` to `$7` are the values that the caller read. `told` is the number of the last incident that the hook has
/// handled.
///
/// If another daemon has updated the hook first, no row changes. This keeps a message from being enqueued twice.
const ADVANCE: Sql = sql!(
    r#"
    UPDATE "jobs__hooks" SET told = $2, last_at = $3, late_types = $4
    WHERE name = $1 AND told = $5 AND last_at IS NOT DISTINCT FROM $6 AND late_types = $7"#
);

pub(crate) async fn job_died(tx: &dyn Tx, job: JobRef) -> Result<()> {
    tx.execute(locks::INCIDENTS, &[]).await?;
    if tx.execute(JOB_DIED, &[&job, &Incident::MAX_ERROR]).await? > 0 {
        tx.execute(PRUNE, &[&Incident::KEPT]).await?;
    }
    Ok(())
}

pub(crate) async fn pending_events(tx: &dyn Tx, hook: &str) -> Result<PendingHookEvents> {
    let read_state = |row: &dyn Row| {
        let late_types = row.get::<String>("late_types")?.split_whitespace().map(str::to_owned).collect();
        Ok(HookState { watermark: row.get("told")?, last_at: row.get("last_at")?, late_types })
    };
    let state = tx.first(STATE, &[&hook], read_state).await?;
    let incidents = tx.all(SINCE, &[&state.as_ref().map(|state| state.watermark)], read).await?;
    let newest = tx.first(NEWEST, &[], |row| row.get("number")).await?.unwrap_or_default();
    Ok(PendingHookEvents { now: tx.now(), state, incidents, newest })
}

fn read(row: &dyn Row) -> Result<Incident> {
    Ok(Incident {
        number: row.get("number")?,
        at: row.get("at")?,
        job_type: row.get("type")?,
        job_id: row.get("subject")?,
        error: row.any_text("error")?,
    })
}

/// Changes a hook's stored state from `before` to `after`, and enqueues the job that delivers its message, if there is
/// one. Returns `false`, and does neither, if the stored state is no longer `before`.
pub(crate) async fn advance_hook(tx: &dyn Tx, HookAdvance { hook, before, after, job }: &HookAdvance) -> Result<bool> {
    let late = |state: &HookState| state.late_types.iter().map(String::as_str).collect::<Vec<_>>().join(" ");
    let HookState { watermark, last_at, .. } = after;
    let changed = match before {
        None => tx.execute(ADD_HOOK, &[hook, watermark, last_at, &late(after)]).await?,
        Some(seen) => {
            tx.execute(ADVANCE, &[hook, watermark, last_at, &late(after), &seen.watermark, &seen.last_at, &late(seen)])
                .await?
        }
    };
    if changed > 0 {
        enqueue::enqueue(tx, job.as_slice()).await?;
    }
    Ok(changed > 0)
}
