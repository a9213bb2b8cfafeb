//! Stores schedules. Advancing a schedule and enqueueing its jobs share a transaction.

use rusqlite::{Result, Row, params};

use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::sqlite::lifecycle::enqueue;
use crate::{Schedule, ScheduleChanges, ScheduleSpec, Schedules, Tick, Ticked};

const ALL: &str = r#"
SELECT name, type, payload, cron, every_ms, zone, missed, overlap, jitter_ms, source = 'toml', next_at, last_at, paused_at, error
FROM "jobs__schedules" ORDER BY name"#;

/// A trigger sets `next_at` to NULL if the times have changed.
const SET: &str = r#"
INSERT INTO "jobs__schedules" (source, name, type, payload, cron, every_ms, zone, missed, overlap, jitter_ms)
VALUES ('toml', ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)
ON CONFLICT (name) DO UPDATE SET
  source = excluded.source, type = excluded.type, payload = excluded.payload, cron = excluded.cron,
  every_ms = excluded.every_ms, zone = excluded.zone, missed = excluded.missed, overlap = excluded.overlap,
  jitter_ms = excluded.jitter_ms, error = NULL"#;

const REMOVE: &str = r#"DELETE FROM "jobs__schedules" WHERE name = ?1"#;

/// Changes nothing if another daemon was faster: no slot is enqueued twice.
const TICK: &str = r#"
UPDATE "jobs__schedules" SET next_at = ?6, last_at = ?7, error = NULL
WHERE name = ?1 AND (cron, every_ms, zone, next_at) IS (?2, ?3, ?4, ?5) AND paused_at IS NULL"#;

const RECORD_ERROR: &str = r#"UPDATE "jobs__schedules" SET error = ?2 WHERE name = ?1 AND error IS NOT ?2"#;

const PAUSE: &str = r#"UPDATE "jobs__schedules" SET paused_at = ifnull(paused_at, ?2) WHERE name = ?1"#;

const RESUME: &str = r#"UPDATE "jobs__schedules" SET paused_at = NULL WHERE name = ?1"#;

pub(crate) fn schedules(db: &Session<'_>) -> Result<Schedules> {
    Ok(Schedules { now: db.now(), all: db.all(ALL, [], schedule)? })
}

fn schedule(row: &Row<'_>) -> Result<Schedule> {
    Ok(Schedule {
        spec: ScheduleSpec {
            name: row::text(row, 0)?,
            job_type: row::text(row, 1)?,
            payload: row::text(row, 2)?,
            cron: row::optional_text(row, 3)?,
            every_ms: row.get(4)?,
            zone: row::text(row, 5)?,
            missed: row::text(row, 6)?,
            overlap: row::text(row, 7)?,
            jitter_ms: row.get(8)?,
        },
        is_from_settings: row.get(9)?,
        next_at: row::optional_instant(row, 10)?,
        last_at: row::optional_instant(row, 11)?,
        paused_at: row::optional_instant(row, 12)?,
        error: row::optional_text(row, 13)?,
    })
}

/// The result if the queue has exactly these schedules.
pub(crate) fn precheck(db: &Session<'_>, specs: &[ScheduleSpec]) -> Result<Option<ScheduleChanges>> {
    let changes = ScheduleChanges::between(&db.all(ALL, [], schedule)?, specs);
    Ok(changes.is_empty().then_some(changes))
}

pub(crate) fn set(db: &Session<'_>, specs: &[ScheduleSpec]) -> Result<ScheduleChanges> {
    let changes = ScheduleChanges::between(&db.all(ALL, [], schedule)?, specs);
    for spec in specs.iter().filter(|spec| changes.include(&spec.name)) {
        let ScheduleSpec { name, job_type, payload, cron, every_ms, zone, missed, overlap, jitter_ms } = spec;
        db.execute(SET, params![name, job_type, payload, cron, every_ms, zone, missed, overlap, jitter_ms])?;
    }
    for name in &changes.removed {
        db.execute(REMOVE, [name])?;
    }
    Ok(changes)
}

pub(crate) fn tick(db: &Session<'_>, tick: &Tick) -> Result<Ticked> {
    let Schedule { spec: ScheduleSpec { name, cron, every_ms, zone, .. }, next_at: seen, .. } = &tick.schedule;
    let [seen, next_at, last_at] = [seen, &tick.next_at, &tick.last_at].map(|at| at.map(|at| at.as_millis()));
    match db.execute(TICK, params![name, cron, every_ms, zone, seen, next_at, last_at])? {
        0 => Ok(Ticked::Outdated),
        _ => enqueue::enqueue(db, &tick.jobs).map(Ticked::Done),
    }
}

/// Returns whether the schedule did not have this error yet.
pub(crate) fn record_error(db: &Session<'_>, name: &str, error: &str) -> Result<bool> {
    Ok(db.execute(RECORD_ERROR, [name, error])? > 0)
}

/// Returns whether there is such a schedule.
pub(crate) fn pause(db: &Session<'_>, name: &str) -> Result<bool> {
    Ok(db.execute(PAUSE, params![name, db.now().as_millis()])? > 0)
}

/// Returns whether there is such a schedule.
pub(crate) fn resume(db: &Session<'_>, name: &str) -> Result<bool> {
    Ok(db.execute(RESUME, [name])? > 0)
}
