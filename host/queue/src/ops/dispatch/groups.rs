//! The queries behind [`RoundRobin`](crate::policy::round_robin::RoundRobin), and what each group uses of its limits.
//!
//! A group is named by one of its jobs, so that its text is never converted.

use std::time::Duration;

use super::rates;
use crate::ops::indexes::from_index;
use crate::ops::set_aside::not_set_aside;
use crate::policy::limits::Usage;
use crate::policy::retry::MAX_DELAY;
use crate::policy::round_robin::Head;
use crate::sql::{Params, Result, Row, Sql, Tx, sql};
use crate::{JobRef, JobType, Quota};

/// The usage of the group of `job`. Each part is read only if its parameter is true.
macro_rules! usage {
    () => {
        r#"CASE WHEN $1 THEN (
               SELECT count(*) FROM "jobs" {sqlite: INDEXED BY "jobs__group_running"}
               WHERE status = 'running' {postgres: AND lease >= 0} AND group_key IS NOT NULL
                 AND type = job.type AND group_key = job.group_key) ELSE 0 END AS running,
           CASE WHEN $2 THEN (SELECT arrival FROM "jobs__rates" WHERE type = job.type AND group_key = job.group_key) END AS arrival,
           CASE WHEN $3 THEN (SELECT held_until FROM "jobs__holds" WHERE type = job.type AND group_key = job.group_key) END
               AS held_until"#
    };
}

const NEXT_PRIORITY: Sql = sql!(
    "SELECT priority",
    from_index!(grouped),
    not_set_aside!(),
    "AND type = $1 AND priority < $2 ORDER BY priority DESC LIMIT 1"
);

const NEXT_GROUP: Sql = sql!(
    "SELECT priority, scheduled_at, seq, ",
    usage!(),
    from_index!(grouped),
    not_set_aside!(),
    r#"AND type = $4 AND priority = $5 AND group_key > coalesce((SELECT group_key FROM "jobs" WHERE seq = $6), '')
       ORDER BY group_key, scheduled_at, seq LIMIT 1"#
);

const FIRST_OF_GROUP: Sql = sql!(
    "SELECT priority, scheduled_at, seq",
    from_index!(grouped),
    not_set_aside!(),
    r#"AND type = $1 AND priority = $2 AND group_key = (SELECT group_key FROM "jobs" WHERE seq = $3)
       ORDER BY scheduled_at, seq LIMIT $4"#
);

const USAGE: Sql = sql!("SELECT ", usage!(), r#" FROM "jobs" AS job WHERE seq = $4 AND group_key IS NOT NULL"#);

const HOLD: Sql = sql!(
    r#"
    INSERT INTO "jobs__holds" AS hold (type, group_key, held_until)
    SELECT type, group_key, $2 FROM "jobs" WHERE seq = $1 AND group_key IS NOT NULL
    ON CONFLICT (type, group_key) DO UPDATE SET held_until = greatest(hold.held_until, excluded.held_until)"#
);

/// Adding a hold also deletes a few expired ones.
const PRUNE_HOLDS: Sql = sql!(
    r#"
    DELETE FROM "jobs__holds" WHERE (type, group_key) IN (
        SELECT type, group_key FROM "jobs__holds" {sqlite: INDEXED BY "jobs__hold_end"}
        WHERE held_until <= $now ORDER BY held_until LIMIT 16 {postgres: FOR UPDATE SKIP LOCKED})"#
);

/// The waiting jobs of one type that have a group.
#[derive(Clone, Debug)]
pub(crate) struct GroupsOfType {
    pub(crate) job_type: JobType,
    /// The limits of each group.
    pub(crate) quota: Quota,
    /// Whether any group is held.
    pub(crate) has_holds: bool,
}

impl GroupsOfType {
    pub(crate) async fn next_priority(&self, tx: &dyn Tx, below: i64) -> Result<Option<i64>> {
        tx.first(NEXT_PRIORITY, &[&self.job_type, &below], |row| row.get("priority")).await
    }

    pub(crate) async fn next_group(
        &self,
        tx: &dyn Tx,
        priority: i64,
        after: Option<JobRef>,
    ) -> Result<Option<(Head, Usage)>> {
        let has_max = self.quota.max_running.is_some();
        let has_rate = self.quota.rate.is_some();
        let params: Params<'_> = &[&has_max, &has_rate, &self.has_holds, &self.job_type, &priority, &after];
        tx.first(NEXT_GROUP, params, |row| Ok((head(row)?, usage(row)?))).await
    }

    pub(crate) async fn first_of_group(
        &self,
        tx: &dyn Tx,
        priority: i64,
        job: JobRef,
        limit: usize,
    ) -> Result<Vec<Head>> {
        tx.all(FIRST_OF_GROUP, &[&self.job_type, &priority, &job, &limit], head).await
    }

    /// Counts a leased job against the rate of its group, which had used this much before.
    pub(crate) async fn start(&self, tx: &dyn Tx, job: JobRef, mut usage: Usage) -> Result<()> {
        if self.quota.rate.is_none() {
            return Ok(());
        }
        let is_new = usage.arrival.is_none();
        self.quota.start(&mut usage, tx.now());
        rates::set(tx, &self.job_type, Some(job), usage.arrival, is_new).await
    }
}

/// Returns `None` if the job has no group.
pub(super) async fn usage_of(tx: &dyn Tx, job: JobRef) -> Result<Option<Usage>> {
    tx.first(USAGE, &[&true, &true, &true, &job], usage).await
}

/// Keeps all jobs in this one's group from starting for a while.
pub(crate) async fn hold(tx: &dyn Tx, job: JobRef, length: Duration) -> Result<()> {
    tx.execute(HOLD, &[&job, &tx.now().after(length.min(MAX_DELAY))]).await?;
    tx.execute(PRUNE_HOLDS, &[]).await.map(drop)
}

fn head(row: &dyn Row) -> Result<Head> {
    Ok(Head { priority: row.get("priority")?, scheduled_at: row.get("scheduled_at")?, job: row.get("seq")? })
}

fn usage(row: &dyn Row) -> Result<Usage> {
    Ok(Usage { running: row.get("running")?, arrival: row.get("arrival")?, held_until: row.get("held_until")? })
}
