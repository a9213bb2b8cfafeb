//! Finds jobs by where they come from: the job whose handler added them, or a schedule.

use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Id, JobLink, Relatives, ScheduleSpec};

const FOLLOW_UPS: Sql = sql!(
    r#"
    SELECT id, type, status FROM "jobs" {sqlite: INDEXED BY "jobs__enqueued_by"}
    WHERE enqueued_by = $1 ORDER BY seq DESC LIMIT $2"#
);

/// Lists the latest `$3` jobs of the schedule named `$1`. Any producer can set the `jobq.schedule` tag, so a job must
/// also have the schedule's type, `$2`.
const OF_SCHEDULE: Sql = sql!(
    r#"
    SELECT id, type, status FROM "jobs" {sqlite: INDEXED BY "jobs__scheduled_by"}
    WHERE {sqlite: instr(tags, '"jobq.schedule":"') > 0 AND
        substr(tags, instr(tags, '"jobq.schedule":"') + 17, instr(substr(tags, instr(tags, '"jobq.schedule":"') + 17), '"') - 1)}
        {postgres: tags ->> 'jobq.schedule'} = $1 AND type = $2
    ORDER BY seq DESC LIMIT $3"#
);

/// Returns a job's latest follow-ups, oldest first.
pub(crate) async fn follow_ups(tx: &dyn Tx, id: &Id) -> Result<Vec<JobLink>> {
    let mut jobs = tx.all(FOLLOW_UPS, &[id, &Relatives::LISTED], link).await?;
    jobs.reverse();
    Ok(jobs)
}

/// Returns a schedule's latest jobs, newest first.
pub(crate) async fn of_schedule(tx: &dyn Tx, schedule: &ScheduleSpec, limit: usize) -> Result<Vec<JobLink>> {
    tx.all(OF_SCHEDULE, &[&schedule.name, &schedule.job_type, &limit], link).await
}

pub(crate) fn link(row: &dyn Row) -> Result<JobLink> {
    Ok(JobLink { id: row.get("id")?, job_type: row.get("type")?, status: row.get("status")? })
}
