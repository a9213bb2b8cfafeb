//! Stores incidents, which are the deaths of jobs, for hooks to report.
//!
//! Each hook has a watermark: the last incident that it has reported or skipped. A hook's message is enqueued in the
//! transaction that advances the watermark.

use crate::ops::lifecycle::enqueue;
use crate::ops::locks;
use crate::ops::tenants::rows::tenant_of;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{HookAdvance, HookState, Incident, JobRef, PendingHookEvents, TenantName, Timestamp};

/// Records that the job `$1` has died, if any hooks exist. Jobs that deliver a hook's message are left out, so that a
/// failing hook doesn't trigger itself.
///
/// The incident has the first `$2` characters of the job's error, unless the job is a tenant's. The hook's message
/// would copy that text to where no erasure can reach it.
const JOB_DIED: Sql = sql!(
    r#"
    INSERT INTO "jobs__incidents" (at, type, subject, error, tenant, ordinal)
    SELECT $now, type, id, CASE WHEN owner = '' THEN substr(error, 1, $2) END, owner,
        (SELECT coalesce(max(ordinal), 0) + 1 FROM "jobs__incidents" WHERE tenant = owner)
    FROM (SELECT type, id, error,"#,
    tenant_of!("type"),
    r#"AS owner FROM "jobs"
          WHERE seq = $1 AND EXISTS (SELECT 1 FROM "jobs__hooks")
            AND tags ->> {sqlite: '$."jobq.hook"'} {postgres: 'jobq.hook'} IS NULL) AS dead
    RETURNING tenant, ordinal"#
);

/// Deletes the incidents of the tenant `$1`, up to the ordinal `$2`.
const PRUNE: Sql = sql!(r#"DELETE FROM "jobs__incidents" WHERE tenant = $1 AND ordinal <= $2"#);

/// Makes the incidents of the tenant `$1` blank, and so old (`$2`) that no hook reports them.
const BLANK: Sql = sql!(
    r#"UPDATE "jobs__incidents" SET at = $2, type = '', subject = '', tenant = '', ordinal = 0 WHERE tenant = $1"#
);

/// Deletes the blank incidents, except for the last row of the table. SQLite would reuse its number, and a hook that is
/// past that number would skip the next incident.
const DELETE_BLANK: Sql = sql!(
    r#"
    DELETE FROM "jobs__incidents"
    WHERE tenant = '' AND ordinal = 0 AND number < (SELECT max(number) FROM "jobs__incidents")"#
);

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
    let read = |row: &dyn Row| Ok((row.get::<String>("tenant")?, row.get::<i64>("ordinal")?));
    if let Some((tenant, ordinal)) = tx.first(JOB_DIED, &[&job, &Incident::MAX_ERROR], read).await? {
        let kept = if tenant.is_empty() { Incident::KEPT } else { Incident::KEPT_PER_TENANT };
        tx.execute(PRUNE, &[&tenant, &(ordinal - kept)]).await?;
    }
    Ok(())
}

pub(crate) async fn erase(tx: &dyn Tx, tenant: &TenantName) -> Result<()> {
    tx.execute(BLANK, &[tenant, &Timestamp::from_millis(0)]).await?;
    tx.execute(DELETE_BLANK, &[]).await.map(drop)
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
