//! Writes the usage table. `ops::query::usage` explains when counts move into it.

use rusqlite::{Result, params};

use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;
use crate::{ActivityPeriod, Usage};

/// A sum of fuel that overflows becomes a float, which the cast turns into the largest integer.
const ADD: Sql = sql!(
    r#"
INSERT INTO "jobs__usage" (day, type, attempts, run_micros, fuel) VALUES (?1, ?2, ?3, ?4, ?5)
ON CONFLICT (day, type) DO UPDATE SET attempts = attempts + ?3, run_micros = CAST(run_micros + ?4 AS INTEGER),
    fuel = CAST(fuel + ?5 AS INTEGER)"#
);

const PRUNE: Sql = sql!(r#"DELETE FROM "jobs__usage" WHERE day < ?1"#);

/// Adds what was consumed in `period` to its day.
pub(super) fn add(db: &Session<'_>, period: &ActivityPeriod) -> Result<()> {
    let Some(usage) = Usage::of(period) else { return Ok(()) };
    let attempts = i64::try_from(usage.attempts).unwrap_or(i64::MAX);
    let fuel = i64::try_from(usage.fuel).unwrap_or(i64::MAX);
    db.execute(ADD, params![usage.day.as_millis(), usage.job_type, attempts, usage.run_micros(), fuel]).map(drop)
}

pub(super) fn prune(db: &Session<'_>) -> Result<()> {
    db.execute(PRUNE, [db.now().before(Usage::KEPT).as_millis()]).map(drop)
}
