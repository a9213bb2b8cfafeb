//! Writes the usage table. `ops::query::usage` explains when counts move into it.

use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::sql::{Sql, sql};
use crate::{ActivityPeriod, Timestamp, Usage};

/// The sums stop at the largest `bigint`, because an overflow would fail every later upkeep.
const ADD: Sql = sql!(
    r#"
INSERT INTO "jobs__usage" AS stored (day, type, attempts, run_micros, fuel)
SELECT * FROM unnest($1::timestamptz[], $2::text[], $3::bigint[], $4::bigint[], $5::bigint[])
ON CONFLICT (day, type) DO UPDATE SET attempts = stored.attempts + excluded.attempts,
    run_micros = least(stored.run_micros::numeric + excluded.run_micros, 9223372036854775807),
    fuel = least(stored.fuel::numeric + excluded.fuel, 9223372036854775807)"#
);

const PRUNE: Sql = sql!(r#"DELETE FROM "jobs__usage" WHERE day < $1"#);

/// Adds what was consumed in `periods` to their days, and deletes the days that are too old.
pub(super) async fn add(db: &Session, periods: impl Iterator<Item = &ActivityPeriod>) -> Result<()> {
    let usage = Usage::sum(periods.filter_map(Usage::of));
    if usage.is_empty() {
        return Ok(());
    }
    let bigint = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
    let days: Vec<Timestamp> = usage.iter().map(|usage| usage.day).collect();
    let types: Vec<&str> = usage.iter().map(|usage| usage.job_type.as_str()).collect();
    let attempts: Vec<i64> = usage.iter().map(|usage| bigint(usage.attempts)).collect();
    let run_micros: Vec<i64> = usage.iter().map(Usage::run_micros).collect();
    let fuel: Vec<i64> = usage.iter().map(|usage| bigint(usage.fuel)).collect();
    db.execute(ADD, &[&days, &types, &attempts, &run_micros, &fuel]).await?;
    db.execute(PRUNE, &[&db.now().before(Usage::KEPT)]).await.map(drop)
}
