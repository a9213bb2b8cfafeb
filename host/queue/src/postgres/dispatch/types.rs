//! Stores the pauses and limits of job types.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::time::Duration;

use tokio_postgres::Row;

use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::postgres::lifecycle::changes;
use crate::{JobType, Pause, PauseScope, Quota, Rate, Timestamp, TypeLimits, TypeState, TypeStates};

const PAUSE: &str = r#"
INSERT INTO "jobs__types" (type, paused_at, resume_at, reason) VALUES ($1, $2, $3, $4)
ON CONFLICT (type) DO UPDATE SET paused_at = excluded.paused_at, resume_at = excluded.resume_at, reason = excluded.reason"#;

const RESUME: &str = r#"UPDATE "jobs__types" SET paused_at = NULL, resume_at = NULL, reason = NULL WHERE type = $1"#;

const SET_LIMITS: &str = r#"
INSERT INTO "jobs__types" (type, max_running, rate_starts, rate_ms, rate_burst,
                           key_max_running, key_rate_starts, key_rate_ms, key_rate_burst)
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
ON CONFLICT (type) DO UPDATE
SET max_running = excluded.max_running, rate_starts = excluded.rate_starts, rate_ms = excluded.rate_ms,
    rate_burst = excluded.rate_burst, key_max_running = excluded.key_max_running,
    key_rate_starts = excluded.key_rate_starts, key_rate_ms = excluded.key_rate_ms, key_rate_burst = excluded.key_rate_burst"#;

/// A row that says nothing would cost every claim of the type a lookup.
const PRUNE: &str = r#"
DELETE FROM "jobs__types"
WHERE type = $1 AND paused_at IS NULL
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

const ONE: &str = types!(" WHERE type = $1");

const LOCKED: &str = types!(" WHERE type = $1 FOR UPDATE");

const ALL: &str = types!("");

/// Begins a pause. Replaces an earlier one.
pub(crate) async fn pause(
    db: &Session,
    scope: &PauseScope,
    length: Option<Duration>,
    reason: Option<&str>,
) -> Result<Pause> {
    let pause = Pause::begin(db.now(), length, reason);
    db.execute(PAUSE, &[&scope.as_str(), &pause.since, &pause.until, &reason.map(AnyText)]).await?;
    changes::add_without_job(db, "paused", format!("type {}", scope.as_str())).await?;
    Ok(pause)
}

/// Ends a pause, and returns it.
pub(crate) async fn resume(db: &Session, scope: &PauseScope) -> Result<Option<Pause>> {
    let Some(found) = db.first(LOCKED, &[&scope.as_str()], |found| read(found, db.now())).await? else {
        return Ok(None);
    };
    db.execute(RESUME, &[&scope.as_str()]).await?;
    db.execute(PRUNE, &[&scope.as_str()]).await?;
    if found.pause.is_some() {
        changes::add_without_job(db, "resumed", format!("type {}", scope.as_str())).await?;
    }
    Ok(found.pause)
}

/// Replaces the limits of these types.
pub(crate) async fn set_limits(db: &Session, limits: &[(JobType, TypeLimits)]) -> Result<()> {
    // All daemons lock the rows in the same order.
    let limits: BTreeMap<&JobType, &TypeLimits> = limits.iter().map(|(job_type, limits)| (job_type, limits)).collect();
    for (job_type, TypeLimits { total, per_group }) in limits {
        let max = |quota: &Quota| quota.max_running.map(|max| i64::from(max.get()));
        let starts = |quota: &Quota| quota.rate.map(|rate| i64::from(rate.starts.get()));
        let period = |quota: &Quota| quota.rate.map(|rate| row::millis(rate.period));
        let burst = |quota: &Quota| quota.rate.map(|rate| i64::from(rate.burst.get()));
        db.execute(
            SET_LIMITS,
            &[
                &job_type.as_str(),
                &max(total),
                &starts(total),
                &period(total),
                &burst(total),
                &max(per_group),
                &starts(per_group),
                &period(per_group),
                &burst(per_group),
            ],
        )
        .await?;
        db.execute(PRUNE, &[&job_type.as_str()]).await?;
    }
    Ok(())
}

/// The state of one type, or of all.
pub(crate) async fn state(db: &Session, name: &str) -> Result<TypeState> {
    Ok(db.first(ONE, &[&name], |found| read(found, db.now())).await?.unwrap_or_default())
}

/// The states of all types, without what is in use of their limits.
pub(crate) async fn states(db: &Session) -> Result<TypeStates> {
    let rows = db.all(ALL, &[], |found| Ok((found.try_get(11)?, read(found, db.now())?))).await?;
    Ok(TypeStates::of(rows.into_iter().collect::<BTreeMap<String, _>>()))
}

fn read(found: &Row, now: Timestamp) -> Result<TypeState> {
    let pause = match row::optional_instant(found, 0)? {
        Some(since) => {
            Some(Pause { since, until: row::optional_instant(found, 1)?, reason: row::optional_text(found, 10)? })
        }
        None => None,
    };
    let limits = TypeLimits { total: quota(found, 2)?, per_group: quota(found, 6)? };
    Ok(TypeState { pause: pause.filter(|pause| pause.holds(now)), limits, ..TypeState::default() })
}

/// The limits in four columns.
fn quota(found: &Row, column: usize) -> Result<Quota> {
    let number = |column| row::optional_u32(found, column).map(|number| number.and_then(NonZeroU32::new));
    let starts = number(column + 1)?;
    let period = row::optional_duration(found, column + 2)?;
    let burst = number(column + 3)?;
    let rate = |(starts, period)| Rate { starts, period, burst: burst.unwrap_or(starts) };
    Ok(Quota { max_running: number(column)?, rate: starts.zip(period).map(rate) })
}
