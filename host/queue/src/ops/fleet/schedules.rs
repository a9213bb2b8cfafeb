//! Stores schedules. Advancing a schedule and enqueueing its jobs share a transaction.

use super::daemons;
use crate::ops::lifecycle::enqueue;
use crate::sql::{AnyText, Result, Row, Sql, Tx, sql};
use crate::{
    DueSchedules, NewSchedule, Schedule, ScheduleChanges, ScheduleRefusal, ScheduleSpec, Schedules, Tick, Ticked,
    TypePattern, TypeSet,
};

macro_rules! select {
    ($rest:literal) => {
        concat!(
            r#"SELECT name, type, payload, cron, every_ms, zone, missed, overlap, jitter_ms,
                   source = 'toml' AS is_from_settings, deployed_with, next_at, last_at, paused_at, error
               FROM "jobs__schedules" "#,
            $rest
        )
    };
}

const ALL: Sql = sql!(select!("ORDER BY name"));

const DUE: Sql = sql!(select!("WHERE paused_at IS NULL AND (next_at IS NULL OR next_at <= $now) ORDER BY name"));

const NEXT: Sql =
    sql!(r#"SELECT min(next_at) AS next_at FROM "jobs__schedules" WHERE paused_at IS NULL AND next_at > $now"#);

const NAMED: Sql = sql!(select!("WHERE name = $1"));

const COUNT: Sql = sql!(r#"SELECT count(*) AS count FROM "jobs__schedules" WHERE type >= $1 AND type < $2"#);

/// Lets one daemon at a time change the set of schedules. Readers don't wait for this lock.
pub(super) const LOCK: Sql = sql!(r#"{postgres: LOCK TABLE "jobs__schedules" IN SHARE ROW EXCLUSIVE MODE}"#);

/// Adds or updates a schedule. If its timing has changed, a trigger resets `next_at` to NULL.
const SET: Sql = sql!(
    r#"
    INSERT INTO "jobs__schedules" (
        source, name, type, payload, cron, every_ms, zone, missed, overlap, jitter_ms, deployed_with)
    VALUES ($10, $1, $2, $3, $4, $5, $6, $7, $8, $9, $11)
    ON CONFLICT (name) DO UPDATE SET source = $10, type = $2, payload = $3, cron = $4, every_ms = $5, zone = $6,
        missed = $7, overlap = $8, jitter_ms = $9, deployed_with = $11, error = NULL"#
);

const REMOVE: Sql = sql!(r#"DELETE FROM "jobs__schedules" WHERE name = ANY ($1)"#);

/// Advances the schedule `$1` to its next occurrence, `$6`. `$2` to `$5` are the timing and the `next_at` that the
/// caller has read. No row changes if the schedule has since been paused, retimed or advanced by another daemon, which
/// keeps an occurrence from being enqueued twice. Nor does a locked row change, because waiting for it would delay the
/// other schedules.
const TICK: Sql = sql!(
    r#"
    UPDATE "jobs__schedules" SET next_at = $6, last_at = $7, error = NULL
    WHERE name = $1 AND (cron, every_ms, zone, next_at) IS NOT DISTINCT FROM ($2, $3, $4, $5) AND paused_at IS NULL
      {postgres: AND EXISTS (SELECT 1 FROM "jobs__schedules" WHERE name = $1 FOR NO KEY UPDATE SKIP LOCKED)}"#
);

const RECORD_ERROR: Sql =
    sql!(r#"UPDATE "jobs__schedules" SET error = $2 WHERE name = $1 AND error IS DISTINCT FROM $2"#);

const SET_PAUSED: Sql = sql!(
    r#"
    UPDATE "jobs__schedules" SET paused_at = CASE WHEN $2 THEN coalesce(paused_at, $now) END WHERE name = $1"#
);

pub(crate) async fn all(tx: &dyn Tx) -> Result<Schedules> {
    Ok(Schedules { now: tx.now(), all: tx.all(ALL, &[], read).await? })
}

pub(crate) async fn due(tx: &dyn Tx) -> Result<DueSchedules> {
    let due = tx.all(DUE, &[], read).await?;
    let next_at = tx.first(NEXT, &[], |row| row.get("next_at")).await?.flatten();
    Ok(DueSchedules { now: tx.now(), due, next_at })
}

fn read(row: &dyn Row) -> Result<Schedule> {
    Ok(Schedule {
        spec: ScheduleSpec {
            name: row.get("name")?,
            job_type: row.get("type")?,
            payload: row.get("payload")?,
            cron: row.get("cron")?,
            every_ms: row.get("every_ms")?,
            zone: row.get("zone")?,
            missed: row.get("missed")?,
            overlap: row.get("overlap")?,
            jitter_ms: row.get("jitter_ms")?,
        },
        is_from_settings: row.get("is_from_settings")?,
        deployed_with: row.get("deployed_with")?,
        next_at: row.get("next_at")?,
        last_at: row.get("last_at")?,
        paused_at: row.get("paused_at")?,
        error: row.any_text("error")?,
    })
}

/// Writes the configured schedules `specs`, and deletes those named in `remove`.
pub(crate) async fn set(tx: &dyn Tx, specs: &[ScheduleSpec], remove: &[String]) -> Result<ScheduleChanges> {
    tx.execute(LOCK, &[]).await?;
    let changes = ScheduleChanges::between(&all(tx).await?.all, specs, remove);
    for spec in specs.iter().filter(|spec| changes.include(&spec.name)) {
        write(tx, spec, "toml", None).await?;
    }
    tx.execute(REMOVE, &[&changes.removed]).await?;
    daemons::revise_shared_settings(tx).await?;
    Ok(changes)
}

pub(crate) async fn find(tx: &dyn Tx, name: &str) -> Result<Option<Schedule>> {
    tx.first(NAMED, &[&name], read).await
}

pub(crate) async fn put(tx: &dyn Tx, new: &NewSchedule) -> Result<Result<bool, ScheduleRefusal>> {
    tx.execute(LOCK, &[]).await?;
    let old = find(tx, &new.spec.name).await?;
    if let Some(old) = &old
        && let Err(refusal) = check_owner(tx, old, new.types.as_ref()).await?
    {
        return Ok(Err(refusal));
    }
    if let Some(quota) = new.quota_to_check(old.as_ref())
        && count(tx, &quota.pattern).await? >= quota.max
    {
        return Ok(Err(ScheduleRefusal::OverQuota));
    }
    write(tx, &new.spec, "sql", old.as_ref().and_then(|old| old.deployed_with.as_deref())).await?;
    Ok(Ok(old.is_none()))
}

pub(crate) async fn delete(tx: &dyn Tx, name: &str, types: Option<&TypeSet>) -> Result<Result<bool, ScheduleRefusal>> {
    tx.execute(LOCK, &[]).await?;
    let Some(old) = find(tx, name).await? else { return Ok(Ok(false)) };
    if let Err(refusal) = check_owner(tx, &old, types).await? {
        return Ok(Err(refusal));
    }
    remove(tx, name).await?;
    Ok(Ok(true))
}

pub(super) async fn remove(tx: &dyn Tx, name: &str) -> Result<()> {
    tx.execute(REMOVE, &[&vec![name]]).await.map(drop)
}

/// Counts the schedules whose job type matches `pattern`.
pub(super) async fn count(tx: &dyn Tx, pattern: &TypePattern) -> Result<u64> {
    let range = pattern.range();
    Ok(tx.first(COUNT, &[&range.start, &range.end], |row| row.get("count")).await?.unwrap_or(0))
}

pub(super) async fn check_owner(
    tx: &dyn Tx,
    schedule: &Schedule,
    types: Option<&TypeSet>,
) -> Result<Result<(), ScheduleRefusal>> {
    let mut daemons = if schedule.is_from_settings { daemons::all(tx).await? } else { Vec::new() };
    daemons.retain(|daemon| daemon.is_running(tx.now()));
    Ok(schedule.check_owner(types, &daemons))
}

pub(super) async fn write(tx: &dyn Tx, spec: &ScheduleSpec, source: &str, deployed_with: Option<&str>) -> Result<()> {
    let ScheduleSpec { name, job_type, payload, cron, every_ms, zone, missed, overlap, jitter_ms } = spec;
    tx.execute(
        SET,
        &[name, job_type, payload, cron, every_ms, zone, missed, overlap, jitter_ms, &source, &deployed_with],
    )
    .await
    .map(drop)
}

pub(crate) async fn tick(tx: &dyn Tx, tick: &Tick) -> Result<Ticked> {
    let Schedule { spec: ScheduleSpec { name, cron, every_ms, zone, .. }, next_at: seen, .. } = &tick.schedule;
    if tx.execute(TICK, &[name, cron, every_ms, zone, seen, &tick.next_at, &tick.last_at]).await? == 0 {
        return Ok(Ticked::Outdated);
    }
    enqueue::enqueue(tx, &tick.jobs).await.map(Ticked::Done)
}

/// Stores why a schedule can't run. Returns `false` if that error was already stored.
pub(crate) async fn record_error(tx: &dyn Tx, name: &str, error: &str) -> Result<bool> {
    Ok(tx.execute(RECORD_ERROR, &[&name, &AnyText(error)]).await? > 0)
}

/// Pauses or resumes a schedule. Returns `false` if it doesn't exist.
pub(crate) async fn set_paused(tx: &dyn Tx, name: &str, is_paused: bool) -> Result<bool> {
    Ok(tx.execute(SET_PAUSED, &[&name, &is_paused]).await? > 0)
}
