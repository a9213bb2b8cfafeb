//! Explains why a waiting job can't be claimed.

use super::gates::Limited;
use super::running::Running;
use super::{groups, types};
use crate::ops::set_aside;
use crate::policy::limits::Gate;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Id, JobRef, JobType, Obstacle};

const WAITING_JOB: Sql = sql!(r#"SELECT type, seq FROM "jobs" WHERE id = $1 AND status IN ('pending', 'failed')"#);

pub(crate) async fn of_job(tx: &dyn Tx, id: &Id) -> Result<Option<Obstacle>> {
    let read = |row: &dyn Row| Ok((row.get::<String>("type")?, row.get::<JobRef>("seq")?));
    let Some((name, job)) = tx.first(WAITING_JOB, &[id], read).await? else { return Ok(None) };

    if let Some(obstacle) = set_aside::obstacle(tx, job).await? {
        return Ok(Some(obstacle));
    }

    let states = types::states(tx).await?;
    if let Some(pause) = states.pause_of(&name) {
        return Ok(Some(Obstacle::Paused(pause.clone())));
    }

    let Ok(job_type) = JobType::parse(&name) else { return Ok(None) };
    let limits = states.by_type.get(&name).map(|state| state.limits).unwrap_or_default();
    let limited = Limited::read(tx, &job_type, limits, &mut Running::default()).await?;
    if let Gate::Closed(until) = limited.gate(tx.now()) {
        return Ok(Some(Obstacle::TypeLimit(limits.total, until)));
    }

    let Some(usage) = groups::usage_of(tx, job).await? else {
        let mut holds = groups::ungrouped_holds(tx, vec![&job_type]).await?;
        return Ok(holds.remove(&name).map(Obstacle::GroupHeld));
    };
    if let Some(until) = usage.hold(tx.now()) {
        return Ok(Some(Obstacle::GroupHeld(until)));
    }
    match limits.per_group.gate(usage, tx.now()) {
        Gate::Closed(until) => Ok(Some(Obstacle::GroupLimit(limits.per_group, until))),
        Gate::Open => Ok(None),
    }
}
