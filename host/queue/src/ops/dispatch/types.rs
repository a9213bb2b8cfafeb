//! Stores the pauses and limits of job types.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::time::Duration;

use super::rates;
use crate::ops::lifecycle::changes;
use crate::ops::locks;
use crate::sql::{AnyText, Params, Result, Row, Sql, Tx, sql};
use crate::{JobType, Pause, PauseScope, Quota, Rate, TypeLimits, TypeState, TypeStates};

const PAUSE: Sql = sql!(
    r#"
    INSERT INTO "jobs__types" (type, paused_at, resume_at, reason) VALUES ($1, $now, $2, $3)
    ON CONFLICT (type) DO UPDATE SET paused_at = $now, resume_at = $2, reason = $3"#
);

const LOCKED_PAUSE: Sql =
    sql!(r#"SELECT paused_at, resume_at, reason FROM "jobs__types" WHERE type = $1 {postgres: FOR UPDATE}"#);

const RESUME: Sql =
    sql!(r#"UPDATE "jobs__types" SET paused_at = NULL, resume_at = NULL, reason = NULL WHERE type = $1"#);

const SET_LIMITS: Sql = sql!(
    r#"
    INSERT INTO "jobs__types" (type, max_running, rate_starts, rate_ms, rate_burst,
                               key_max_running, key_rate_starts, key_rate_ms, key_rate_burst)
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
    ON CONFLICT (type) DO UPDATE SET max_running = $2, rate_starts = $3, rate_ms = $4, rate_burst = $5,
        key_max_running = $6, key_rate_starts = $7, key_rate_ms = $8, key_rate_burst = $9"#
);

/// Deletes a type's row once it has neither a pause nor limits. Any row in this table costs every claim an extra query.
const PRUNE: Sql = sql!(
    r#"
    DELETE FROM "jobs__types"
    WHERE type = $1 AND paused_at IS NULL AND coalesce(max_running, rate_starts, key_max_running, key_rate_starts) IS NULL"#
);

macro_rules! select {
    ($rest:literal) => {
        concat!(
            r#"SELECT type, paused_at, resume_at, reason, max_running, rate_starts, rate_ms, rate_burst,
                   key_max_running, key_rate_starts, key_rate_ms, key_rate_burst
               FROM "jobs__types" "#,
            $rest
        )
    };
}

const ALL: Sql = sql!(select!(""));

const OF_TYPES: Sql = sql!(select!("WHERE type = ANY ($1)"));

/// Begins a pause, unless an earlier one of the same scope lasts longer. Returns the pause that is now in effect.
pub(crate) async fn pause(
    tx: &dyn Tx,
    scope: &PauseScope,
    length: Option<Duration>,
    reason: Option<&str>,
) -> Result<Pause> {
    let pause = Pause::begin(tx.now(), length, reason);
    // The scope may have no row to lock yet, so this lock keeps two concurrent pauses from overlooking each other.
    tx.execute(locks::LIMITS, &[]).await?;
    if let Some(earlier) = tx.first(LOCKED_PAUSE, &[&scope.as_str()], read_pause).await?.flatten()
        && !pause.may_replace(&earlier)
    {
        return Ok(earlier);
    }
    tx.execute(PAUSE, &[&scope.as_str(), &pause.until, &reason.map(AnyText)]).await?;
    changes::add_to_queue(tx, "paused", &[format!("type {}", scope.as_str())]).await?;
    Ok(pause)
}

/// Ends the pause of `scope`. Returns the pause that was in effect, or `None` if there was none.
pub(crate) async fn resume(tx: &dyn Tx, scope: &PauseScope) -> Result<Option<Pause>> {
    let name = scope.as_str();
    let pause = tx.first(LOCKED_PAUSE, &[&name], read_pause).await?.flatten().filter(|pause| pause.holds(tx.now()));
    tx.execute(RESUME, &[&name]).await?;
    tx.execute(PRUNE, &[&name]).await?;
    if pause.is_some() {
        changes::add_to_queue(tx, "resumed", &[format!("type {name}")]).await?;
    }
    Ok(pause)
}

pub(crate) async fn set_limits(tx: &dyn Tx, limits: &[(JobType, TypeLimits)]) -> Result<()> {
    // Sorting by type makes all daemons lock the rows in the same order, which prevents deadlocks.
    let limits: BTreeMap<&JobType, &TypeLimits> = limits.iter().map(|(job_type, limits)| (job_type, limits)).collect();
    tx.execute(locks::LIMITS, &[]).await?;
    for (job_type, limits @ TypeLimits { total, per_group }) in limits {
        rates::follow_limits(tx, job_type, limits).await?;
        let row: Params<'_> = &[
            job_type,
            &total.max_running,
            &total.rate.map(|rate| rate.starts),
            &total.rate.map(|rate| rate.period),
            &total.rate.map(|rate| rate.burst),
            &per_group.max_running,
            &per_group.rate.map(|rate| rate.starts),
            &per_group.rate.map(|rate| rate.period),
            &per_group.rate.map(|rate| rate.burst),
        ];
        tx.execute(SET_LIMITS, row).await?;
        tx.execute(PRUNE, &[job_type]).await?;
    }
    Ok(())
}

/// Returns the pauses and limits of all types, without their usage.
pub(super) async fn states(tx: &dyn Tx) -> Result<TypeStates> {
    read_states(tx, ALL, &[]).await
}

/// Like [`states`], for some types only. The pause of all types is included.
pub(crate) async fn states_of(tx: &dyn Tx, types: impl Iterator<Item = &JobType>) -> Result<TypeStates> {
    let names: Vec<&str> = types.map(JobType::as_str).chain([PauseScope::AllTypes.as_str()]).collect();
    read_states(tx, OF_TYPES, &[&names]).await
}

/// Returns whether the types already have these limits.
pub(crate) async fn has_limits(tx: &dyn Tx, limits: &[(JobType, TypeLimits)]) -> Result<bool> {
    let states = states_of(tx, limits.iter().map(|(job_type, _)| job_type)).await?;
    let stored =
        |job_type: &JobType| states.by_type.get(job_type.as_str()).map(|state| state.limits).unwrap_or_default();
    Ok(limits.iter().all(|(job_type, limits)| stored(job_type) == *limits))
}

async fn read_states(tx: &dyn Tx, sql: Sql, params: Params<'_>) -> Result<TypeStates> {
    let read = |row: &dyn Row| {
        let total = read_quota(row, ["max_running", "rate_starts", "rate_ms", "rate_burst"])?;
        let per_group = read_quota(row, ["key_max_running", "key_rate_starts", "key_rate_ms", "key_rate_burst"])?;
        let pause = read_pause(row)?.filter(|pause| pause.holds(tx.now()));
        Ok((row.get("type")?, TypeState { pause, limits: TypeLimits { total, per_group }, ..TypeState::default() }))
    };
    Ok(TypeStates::of(tx.all(sql, params, read).await?.into_iter().collect()))
}

fn read_pause(row: &dyn Row) -> Result<Option<Pause>> {
    let Some(since) = row.get("paused_at")? else { return Ok(None) };
    Ok(Some(Pause { since, until: row.get("resume_at")?, reason: row.any_text("reason")? }))
}

fn read_quota(row: &dyn Row, [max_running, starts, period, burst]: [&str; 4]) -> Result<Quota> {
    let number = |column| row.get::<Option<u32>>(column).map(|number| number.and_then(NonZeroU32::new));
    let burst = number(burst)?;
    let mut quota = Quota { max_running: number(max_running)?, rate: None };
    if let Some(starts) = number(starts)?
        && let Some(period) = row.get(period)?
    {
        quota.rate = Some(Rate { starts, period, burst: burst.unwrap_or(starts) });
    }
    Ok(quota)
}
