//! Stores the pauses and limits of job types.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::time::Duration;

use rusqlite::{Result, Row, params};

use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::sqlite::lifecycle::changes;
use crate::{JobType, Pause, PauseScope, Quota, Rate, Timestamp, TypeLimits, TypeState, TypeStates};

const PAUSE: &str = r#"
INSERT INTO "jobs__types" (type, paused_at, resume_at, reason) VALUES (?1, ?2, ?3, ?4)
ON CONFLICT (type) DO UPDATE SET paused_at = ?2, resume_at = ?3, reason = ?4"#;

const RESUME: &str = r#"UPDATE "jobs__types" SET paused_at = NULL, resume_at = NULL, reason = NULL WHERE type = ?1"#;

const SET_LIMITS: &str = r#"
INSERT INTO "jobs__types" (type, max_running, rate_starts, rate_ms, rate_burst,
                           key_max_running, key_rate_starts, key_rate_ms, key_rate_burst)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)
ON CONFLICT (type) DO UPDATE
SET max_running = ?2, rate_starts = ?3, rate_ms = ?4, rate_burst = ?5,
    key_max_running = ?6, key_rate_starts = ?7, key_rate_ms = ?8, key_rate_burst = ?9"#;

/// A row that says nothing would cost every claim of the type a lookup.
const PRUNE: &str = r#"
DELETE FROM "jobs__types"
WHERE type = ?1 AND paused_at IS NULL
  AND coalesce(max_running, rate_starts, key_max_running, key_rate_starts) IS NULL"#;

/// The rows of types, as [`read`] reads them.
macro_rules! types {
    ($which:literal) => {
        concat!(
            "SELECT paused_at, resume_at, max_running, rate_starts, rate_ms, rate_burst, ",
            "key_max_running, key_rate_starts, key_rate_ms, key_rate_burst, reason, type",
            r#" FROM "jobs__types""#,
            $which
        )
    };
}

const ONE: &str = types!(" WHERE type = ?1");

const ALL: &str = types!("");

/// Begins a pause. Replaces an earlier one.
pub(crate) fn pause(
    db: &Session<'_>,
    scope: &PauseScope,
    length: Option<Duration>,
    reason: Option<&str>,
) -> Result<Pause> {
    let pause = Pause::begin(db.now(), length, reason);
    let until = pause.until.map(Timestamp::as_millis);
    db.execute(PAUSE, params![scope.as_str(), pause.since.as_millis(), until, pause.reason])?;
    changes::add_without_job(db, "paused", format!("type {}", scope.as_str()))?;
    Ok(pause)
}

/// Ends a pause, and returns it.
pub(crate) fn resume(db: &Session<'_>, scope: &PauseScope) -> Result<Option<Pause>> {
    let found = state(db, scope.as_str())?;
    db.execute(RESUME, [scope.as_str()])?;
    db.execute(PRUNE, [scope.as_str()])?;
    if found.pause.is_some() {
        changes::add_without_job(db, "resumed", format!("type {}", scope.as_str()))?;
    }
    Ok(found.pause)
}

/// Replaces the limits of these types.
pub(crate) fn set_limits(db: &Session<'_>, limits: &[(JobType, TypeLimits)]) -> Result<()> {
    for (job_type, TypeLimits { total, per_group }) in limits {
        let max = |quota: &Quota| quota.max_running.map(NonZeroU32::get);
        let starts = |quota: &Quota| quota.rate.map(|rate| rate.starts.get());
        let period = |quota: &Quota| quota.rate.map(|rate| row::millis(rate.period));
        let burst = |quota: &Quota| quota.rate.map(|rate| rate.burst.get());
        let values = params![
            job_type.as_str(),
            max(total),
            starts(total),
            period(total),
            burst(total),
            max(per_group),
            starts(per_group),
            period(per_group),
            burst(per_group),
        ];
        db.execute(SET_LIMITS, values)?;
        db.execute(PRUNE, [job_type.as_str()])?;
    }
    Ok(())
}

/// The state of one type, or of all.
pub(crate) fn state(db: &Session<'_>, name: &str) -> Result<TypeState> {
    Ok(db.first(ONE, [name], |row| read(row, db.now()))?.unwrap_or_default())
}

/// The states of all types, without what is in use of their limits.
pub(crate) fn states(db: &Session<'_>) -> Result<TypeStates> {
    let rows = db.all(ALL, [], |row| Ok((row::text(row, 11)?, read(row, db.now())?)))?;
    Ok(TypeStates::of(rows.into_iter().collect::<BTreeMap<_, _>>()))
}

fn read(row: &Row<'_>, now: Timestamp) -> Result<TypeState> {
    let pause = match row::optional_instant(row, 0)? {
        Some(since) => {
            Some(Pause { since, until: row::optional_instant(row, 1)?, reason: row::optional_text(row, 10)? })
        }
        None => None,
    };
    let limits = TypeLimits { total: quota(row, 2)?, per_group: quota(row, 6)? };
    Ok(TypeState { pause: pause.filter(|pause| pause.holds(now)), limits, ..TypeState::default() })
}

/// The limits in four columns.
fn quota(row: &Row<'_>, column: usize) -> Result<Quota> {
    let number = |column| Ok::<_, rusqlite::Error>(row::optional_u32(row, column)?.and_then(NonZeroU32::new));
    let starts = number(column + 1)?;
    let period = row::optional_duration(row, column + 2)?;
    let burst = number(column + 3)?;
    let rate = |(starts, period)| Rate { starts, period, burst: burst.unwrap_or(starts) };
    Ok(Quota { max_running: number(column)?, rate: starts.zip(period).map(rate) })
}
