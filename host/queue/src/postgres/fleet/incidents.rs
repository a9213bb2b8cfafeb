//! Incidents and each hook's watermark. A message is enqueued in the transaction that advances the watermark.
//!
//! Recording an incident takes a lock until commit. Otherwise an incident with a lower number could become visible
//! after a watermark has passed it.

use tokio_postgres::Row;

use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::postgres::lifecycle::enqueue;
use crate::{Digest, HookAdvance, HookState, Incident, IncidentKind, JobRef, PendingHookEvents};

/// Notes an incident, and takes the lock before its number. Without hooks, nothing is noted.
macro_rules! note {
    ($select:literal) => {
        concat!(
            r#"
WITH lock AS MATERIALIZED (
  SELECT pg_advisory_xact_lock(1785684597, hashtext('{schema}.{jobs}')) FROM "jobs__hooks" LIMIT 1)
INSERT INTO "jobs__incidents" (kind, at, type, subject, error) "#,
            $select,
            " RETURNING number"
        )
    };
}

/// The job of a hook has its tag.
const JOB_DIED: &str = note!(
    r#"SELECT 'died', $2, type, id, left(error, $3) FROM lock CROSS JOIN "jobs"
WHERE seq = $1 AND tags ->> 'jobq.hook' IS NULL"#
);

const VERSION_QUARANTINED: &str = note!("SELECT 'quarantined', $1, $2, $3, left($4, $5) FROM lock");

const PRUNE: &str = r#"DELETE FROM "jobs__incidents" WHERE number <= $1"#;

const STATE: &str = r#"SELECT told, last_at, is_late FROM "jobs__hooks" WHERE name = $1"#;

const NEWEST: &str = r#"SELECT coalesce(max(number), 0) FROM "jobs__incidents""#;

const SINCE: &str = r#"
SELECT number, kind, at, type, subject, error FROM "jobs__incidents" WHERE number > $1 ORDER BY number"#;

const ADD: &str = r#"
INSERT INTO "jobs__hooks" (name, told, last_at, is_late) VALUES ($1, $2, $3, $4) ON CONFLICT (name) DO NOTHING"#;

/// Changes nothing if another daemon was faster.
const ADVANCE: &str = r#"
UPDATE "jobs__hooks" SET told = $2, last_at = $3, is_late = $4
WHERE name = $1 AND told = $5 AND last_at IS NOT DISTINCT FROM $6 AND is_late = $7"#;

/// Characters of an error that are kept.
const MAX_ERROR: i32 = Incident::MAX_ERROR as i32;

pub(crate) async fn job_died(db: &Session, job: JobRef) -> Result<()> {
    let noted = db.first(JOB_DIED, &[&job.seq(), &db.now(), &MAX_ERROR], |found| Ok(found.try_get(0)?)).await?;
    prune_old(db, noted).await
}

pub(crate) async fn version_quarantined(db: &Session, job_type: &str, digest: Digest, error: &str) -> Result<()> {
    let digest = digest.to_string();
    let noted = db
        .first(VERSION_QUARANTINED, &[&db.now(), &job_type, &digest, &AnyText(error), &MAX_ERROR], |found| {
            Ok(found.try_get(0)?)
        })
        .await?;
    prune_old(db, noted).await
}

async fn prune_old(db: &Session, noted: Option<i64>) -> Result<()> {
    match noted {
        Some(number) => db.execute(PRUNE, &[&(number - Incident::KEPT)]).await.map(drop),
        None => Ok(()),
    }
}

pub(crate) async fn pending_events(db: &Session, hook: &str) -> Result<PendingHookEvents> {
    let state = db
        .first(STATE, &[&hook], |found| {
            let (watermark, is_late) = (found.try_get(0)?, found.try_get(2)?);
            Ok(HookState { watermark, last_at: row::optional_instant(found, 1)?, is_late })
        })
        .await?;
    let incidents = match state {
        Some(state) => db.all(SINCE, &[&state.watermark], read).await?,
        None => Vec::new(),
    };
    let newest = db.first(NEWEST, &[], |found| Ok(found.try_get(0)?)).await?.unwrap_or_default();
    Ok(PendingHookEvents { now: db.now(), state, incidents, newest })
}

fn read(found: &Row) -> Result<Incident> {
    Ok(Incident {
        number: found.try_get(0)?,
        kind: row::word(found, 1, IncidentKind::parse)?,
        at: row::instant(found, 2)?,
        job_type: row::text(found, 3)?,
        subject: row::text(found, 4)?,
        error: row::optional_text(found, 5)?,
    })
}

/// Returns whether the hook was still in the state `before`.
pub(crate) async fn advance_hook(db: &Session, advance: &HookAdvance) -> Result<bool> {
    let HookAdvance { hook, before, after, job } = advance;
    let moved = match before {
        None => db.execute(ADD, &[hook, &after.watermark, &after.last_at, &after.is_late]).await?,
        Some(before) => {
            let (watermark, last_at, is_late) = (after.watermark, after.last_at, after.is_late);
            let seen = (before.watermark, before.last_at, before.is_late);
            db.execute(ADVANCE, &[hook, &watermark, &last_at, &is_late, &seen.0, &seen.1, &seen.2]).await?
        }
    };
    if moved > 0 {
        enqueue::enqueue(db, job.as_slice()).await?;
    }
    Ok(moved > 0)
}
