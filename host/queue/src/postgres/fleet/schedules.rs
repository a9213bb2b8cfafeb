//! Stores schedules. Advancing a schedule and enqueueing its jobs share a transaction.

use tokio_postgres::Row;

use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::postgres::lifecycle::enqueue;
use crate::{Schedule, ScheduleChanges, ScheduleSpec, Schedules, Tick, Ticked};

const ALL: &str = r#"
SELECT name, type, payload::text, cron, every_ms, zone, missed, overlap, jitter_ms, source = 'toml', next_at, last_at, paused_at,
  error
FROM "jobs__schedules" ORDER BY name"#;

/// Other daemons read on, and wait if they want to write.
const LOCK: &str = r#"LOCK TABLE "jobs__schedules" IN SHARE ROW EXCLUSIVE MODE"#;

/// A trigger sets `next_at` to NULL if the times have changed.
const SET: &str = r#"
INSERT INTO "jobs__schedules" (source, name, type, payload, cron, every_ms, zone, missed, overlap, jitter_ms)
VALUES ('toml', $1, $2, $3::text::json, $4, $5, $6, $7, $8, $9)
ON CONFLICT (name) DO UPDATE SET
  source = excluded.source, type = excluded.type, payload = excluded.payload, cron = excluded.cron,
  every_ms = excluded.every_ms, zone = excluded.zone, missed = excluded.missed, overlap = excluded.overlap,
  jitter_ms = excluded.jitter_ms, error = NULL"#;

const REMOVE: &str = r#"DELETE FROM "jobs__schedules" WHERE name = ANY($1)"#;

/// Changes nothing if another daemon was faster: no slot is enqueued twice.
const TICK: &str = r#"
UPDATE "jobs__schedules" SET next_at = $6, last_at = $7, error = NULL
WHERE name = $1 AND cron IS NOT DISTINCT FROM $2 AND every_ms IS NOT DISTINCT FROM $3 AND zone = $4
  AND next_at IS NOT DISTINCT FROM $5 AND paused_at IS NULL"#;

const RECORD_ERROR: &str = r#"UPDATE "jobs__schedules" SET error = $2 WHERE name = $1 AND error IS DISTINCT FROM $2"#;

const PAUSE: &str = r#"UPDATE "jobs__schedules" SET paused_at = coalesce(paused_at, $2) WHERE name = $1"#;

const RESUME: &str = r#"UPDATE "jobs__schedules" SET paused_at = NULL WHERE name = $1"#;

pub(crate) async fn schedules(db: &Session) -> Result<Schedules> {
    Ok(Schedules { now: db.now(), all: db.all(ALL, &[], schedule).await? })
}

fn schedule(found: &Row) -> Result<Schedule> {
    Ok(Schedule {
        spec: ScheduleSpec {
            name: found.try_get(0)?,
            job_type: found.try_get(1)?,
            payload: found.try_get(2)?,
            cron: found.try_get(3)?,
            every_ms: found.try_get(4)?,
            zone: found.try_get(5)?,
            missed: found.try_get(6)?,
            overlap: found.try_get(7)?,
            jitter_ms: found.try_get(8)?,
        },
        is_from_settings: found.try_get(9)?,
        next_at: row::optional_instant(found, 10)?,
        last_at: row::optional_instant(found, 11)?,
        paused_at: row::optional_instant(found, 12)?,
        error: row::optional_text(found, 13)?,
    })
}

/// Makes the schedules of the settings exactly these. Writes and locks nothing if they are.
pub(crate) async fn set(db: &Session, specs: &[ScheduleSpec]) -> Result<ScheduleChanges> {
    let changes = ScheduleChanges::between(&db.all(ALL, &[], schedule).await?, specs);
    if changes.is_empty() {
        return Ok(changes);
    }
    // Another daemon may have written the same since.
    db.execute(LOCK, &[]).await?;
    let changes = ScheduleChanges::between(&db.all(ALL, &[], schedule).await?, specs);
    for spec in specs.iter().filter(|spec| changes.include(&spec.name)) {
        let ScheduleSpec { name, job_type, payload, cron, every_ms, zone, missed, overlap, jitter_ms } = spec;
        db.execute(SET, &[name, job_type, payload, cron, every_ms, zone, missed, overlap, jitter_ms]).await?;
    }
    if !changes.removed.is_empty() {
        db.execute(REMOVE, &[&changes.removed]).await?;
    }
    Ok(changes)
}

pub(crate) async fn tick(db: &Session, tick: &Tick) -> Result<Ticked> {
    let Schedule { spec: ScheduleSpec { name, cron, every_ms, zone, .. }, next_at: seen, .. } = &tick.schedule;
    match db.execute(TICK, &[name, cron, every_ms, zone, seen, &tick.next_at, &tick.last_at]).await? {
        0 => Ok(Ticked::Outdated),
        _ => enqueue::enqueue(db, &tick.jobs).await.map(Ticked::Done),
    }
}

/// Returns whether the schedule did not have this error yet.
pub(crate) async fn record_error(db: &Session, name: &str, error: &str) -> Result<bool> {
    Ok(db.execute(RECORD_ERROR, &[&name, &AnyText(error)]).await? > 0)
}

/// Returns whether there is such a schedule.
pub(crate) async fn pause(db: &Session, name: &str) -> Result<bool> {
    Ok(db.execute(PAUSE, &[&name, &db.now()]).await? > 0)
}

/// Returns whether there is such a schedule.
pub(crate) async fn resume(db: &Session, name: &str) -> Result<bool> {
    Ok(db.execute(RESUME, &[&name]).await? > 0)
}
