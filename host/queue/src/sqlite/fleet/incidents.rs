//! Incidents and each hook's watermark. A message is enqueued in the transaction that advances the watermark.

use rusqlite::{Result, Row, params};

use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::sqlite::lifecycle::enqueue;
use crate::{Digest, HookAdvance, HookState, Incident, IncidentKind, JobRef, PendingHookEvents, Timestamp};

/// Without hooks, nothing is noted. The job of a hook has its tag.
const JOB_DIED: &str = r#"
INSERT INTO "jobs__incidents" (kind, at, type, subject, error)
SELECT 'died', ?2, type, id, substr(error, 1, ?3) FROM "jobs"
WHERE seq = ?1 AND EXISTS (SELECT 1 FROM "jobs__hooks") AND ifnull(instr(tags, '"jobq.hook":'), 0) = 0"#;

const VERSION_QUARANTINED: &str = r#"
INSERT INTO "jobs__incidents" (kind, at, type, subject, error)
SELECT 'quarantined', ?1, ?2, ?3, substr(?4, 1, ?5) WHERE EXISTS (SELECT 1 FROM "jobs__hooks")"#;

const PRUNE: &str = r#"DELETE FROM "jobs__incidents" WHERE number <= ?1"#;

const STATE: &str = r#"SELECT told, last_at, is_late FROM "jobs__hooks" WHERE name = ?1"#;

const NEWEST: &str = r#"SELECT ifnull(max(number), 0) FROM "jobs__incidents""#;

const SINCE: &str = r#"
SELECT number, kind, at, type, subject, error FROM "jobs__incidents" WHERE number > ?1 ORDER BY number"#;

const ADD: &str = r#"
INSERT INTO "jobs__hooks" (name, told, last_at, is_late) VALUES (?1, ?2, ?3, ?4) ON CONFLICT (name) DO NOTHING"#;

/// Changes nothing if another daemon was faster.
const ADVANCE: &str = r#"
UPDATE "jobs__hooks" SET told = ?2, last_at = ?3, is_late = ?4
WHERE name = ?1 AND (told, last_at, is_late) IS (?5, ?6, ?7)"#;

pub(crate) fn job_died(db: &Session<'_>, job: JobRef) -> Result<()> {
    let noted = db.execute(JOB_DIED, params![job.seq(), db.now().as_millis(), Incident::MAX_ERROR as i64])?;
    prune_old(db, noted)
}

pub(crate) fn version_quarantined(db: &Session<'_>, job_type: &str, digest: Digest, error: &str) -> Result<()> {
    let (now, limit) = (db.now().as_millis(), Incident::MAX_ERROR as i64);
    let noted = db.execute(VERSION_QUARANTINED, params![now, job_type, digest.to_string(), error, limit])?;
    prune_old(db, noted)
}

fn prune_old(db: &Session<'_>, noted: usize) -> Result<()> {
    if noted > 0 {
        db.execute(PRUNE, [db.connection().last_insert_rowid() - Incident::KEPT])?;
    }
    Ok(())
}

pub(crate) fn pending_events(db: &Session<'_>, hook: &str) -> Result<PendingHookEvents> {
    let state = db.first(STATE, [hook], |row| {
        Ok(HookState { watermark: row.get(0)?, last_at: row::optional_instant(row, 1)?, is_late: row.get(2)? })
    })?;
    let incidents = state.map_or(Ok(Vec::new()), |state| db.all(SINCE, [state.watermark], read))?;
    let newest = db.first(NEWEST, [], |row| row.get(0))?.unwrap_or_default();
    Ok(PendingHookEvents { now: db.now(), state, incidents, newest })
}

fn read(row: &Row<'_>) -> Result<Incident> {
    Ok(Incident {
        number: row.get(0)?,
        kind: row::word(row, 1, IncidentKind::parse)?,
        at: row::instant(row, 2)?,
        job_type: row::text(row, 3)?,
        subject: row::text(row, 4)?,
        error: row::optional_text(row, 5)?,
    })
}

/// Returns whether the hook was still in the state `before`.
pub(crate) fn advance_hook(db: &Session<'_>, advance: &HookAdvance) -> Result<bool> {
    let HookAdvance { hook, before, after, job } = advance;
    let last_at = |state: &HookState| state.last_at.map(Timestamp::as_millis);
    let moved = match before {
        None => db.execute(ADD, params![hook, after.watermark, last_at(after), after.is_late])?,
        Some(before) => db.execute(
            ADVANCE,
            params![
                hook,
                after.watermark,
                last_at(after),
                after.is_late,
                before.watermark,
                last_at(before),
                before.is_late
            ],
        )?,
    };
    if moved > 0 {
        enqueue::enqueue(db, job.as_slice())?;
    }
    Ok(moved > 0)
}
