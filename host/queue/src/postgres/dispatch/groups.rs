//! Drives [`RoundRobin`] over the groups of a type during a claim.
//!
//! `RoundRobin` is synchronous, so it runs against cached query results. On a miss, the result is fetched and
//! `RoundRobin` is run again from the same position.

use std::collections::HashMap;

use tokio_postgres::Row;

use super::gates::{prune_idle, usage_of_group};
use crate::policy::limits::{Gate, Usage};
use crate::policy::round_robin::{Groups, Head, RoundRobin};
use crate::postgres::db::connection::Params;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{JobRef, JobType, Quota};

/// Waiting jobs that have a group.
macro_rules! grouped {
    ($select:literal, $which:literal) => {
        concat!(
            $select,
            r#" FROM "jobs" AS job WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND type = $1"#,
            $which
        )
    };
}

const NEXT_PRIORITY: &str = grouped!("SELECT priority", " AND priority < $2 ORDER BY priority DESC LIMIT 1");

/// Its usage is read only as far as it is limited.
const NEXT_GROUP: &str = grouped!(
    r#"SELECT priority, scheduled_at, seq,
  CASE WHEN $4 THEN (
    SELECT count(*) FROM "jobs" WHERE status = 'running' AND lease >= 0 AND type = $1 AND group_key = job.group_key) ELSE 0 END,
  CASE WHEN $5 THEN (SELECT arrival FROM "jobs__rates" WHERE type = $1 AND group_key = job.group_key) END,
  CASE WHEN $6 THEN (SELECT held_until FROM "jobs__holds" WHERE type = $1 AND group_key = job.group_key) END"#,
    r#" AND priority = $2 AND group_key > coalesce((SELECT group_key FROM "jobs" WHERE seq = $3), '')
ORDER BY group_key, scheduled_at, seq LIMIT 1"#
);

const FIRST_OF_GROUP: &str = grouped!(
    "SELECT priority, scheduled_at, seq",
    r#" AND priority = $2 AND group_key = (SELECT group_key FROM "jobs" WHERE seq = $3)
ORDER BY scheduled_at, seq LIMIT $4"#
);

const SET_ARRIVAL: &str = r#"
INSERT INTO "jobs__rates" (type, group_key, arrival) SELECT $1, group_key, $3 FROM "jobs" WHERE seq = $2
ON CONFLICT (type, group_key) DO UPDATE SET arrival = excluded.arrival"#;

/// The turns of the groups of one type.
pub(crate) struct GroupRoundRobin {
    round_robin: RoundRobin,
    groups: KnownGroups,
}

impl GroupRoundRobin {
    /// `quota`: the limits of each group. `has_holds`: whether any group is held. `limit`: how many jobs will be taken.
    pub(crate) async fn begin(
        db: &Session,
        job_type: &JobType,
        quota: Quota,
        has_holds: bool,
        limit: usize,
    ) -> Result<Self> {
        let mut groups = KnownGroups {
            job_type: job_type.clone(),
            quota,
            has_holds,
            priorities: HashMap::new(),
            next: HashMap::new(),
            first: HashMap::new(),
        };
        loop {
            match RoundRobin::begin(&groups, db.round_robin_position(job_type), limit, db.now()) {
                Ok(round_robin) => return Ok(Self { round_robin, groups }),
                Err(missing) => groups.look_up(db, missing).await?,
            }
        }
    }

    /// The next job in round-robin order.
    pub(crate) fn first(&self) -> Option<Head> {
        self.round_robin.first()
    }

    /// Takes the next job in round-robin order. Returns it with its group's prior usage of its limits.
    pub(crate) fn take(&mut self) -> Option<(Head, Usage)> {
        self.round_robin.take()
    }

    /// Finds the next job that may start. The one before must have been leased.
    pub(crate) async fn advance(&mut self, db: &Session, limit: usize) -> Result<()> {
        self.groups.forget();
        loop {
            let mut round_robin = self.round_robin.clone();
            match round_robin.advance(&self.groups, limit) {
                Ok(()) => {
                    self.round_robin = round_robin;
                    return Ok(());
                }
                Err(missing) => self.groups.look_up(db, missing).await?,
            }
        }
    }

    /// Counts a job that was leased in the rate of its group, which used this much before.
    pub(crate) async fn start(&self, db: &Session, job: JobRef, mut usage: Usage) -> Result<()> {
        let KnownGroups { job_type, quota, .. } = &self.groups;
        if quota.rate.is_none() {
            return Ok(());
        }
        let was_idle = usage.arrival.is_none();
        quota.start(&mut usage, db.now());
        db.execute(SET_ARRIVAL, &[&job_type.as_str(), &job.seq(), &usage.arrival]).await?;
        prune_idle(db, was_idle).await
    }

    /// Whether another job may start now.
    pub(crate) fn gate(&self) -> Gate {
        self.round_robin.gate()
    }

    /// Whether jobs are due that only have to wait for some time.
    pub(crate) fn is_held(&self) -> bool {
        self.round_robin.is_held()
    }

    /// Where the next claim begins.
    pub(crate) fn end(&self) -> Option<JobRef> {
        self.round_robin.end()
    }
}

/// What is known about the groups of a type.
struct KnownGroups {
    job_type: JobType,
    quota: Quota,
    has_holds: bool,
    priorities: HashMap<i64, Option<i64>>,
    next: HashMap<(i64, Option<JobRef>), Option<GroupHead>>,
    first: HashMap<(i64, JobRef), Vec<Head>>,
}

/// The first job of a group, and what the group uses of its limits.
type GroupHead = (Head, Usage);

/// What has to be looked up.
enum Missing {
    Priority { below: i64 },
    Next { priority: i64, after: Option<JobRef> },
    First { priority: i64, job: JobRef, limit: usize },
}

impl KnownGroups {
    /// Forgets what a lease may have changed.
    fn forget(&mut self) {
        self.priorities.clear();
        self.next.clear();
        self.first.clear();
    }

    async fn look_up(&mut self, db: &Session, missing: Missing) -> Result<()> {
        let name = self.job_type.as_str();
        match missing {
            Missing::Priority { below } => {
                let found = db.first(NEXT_PRIORITY, &[&name, &below], |found| Ok(found.try_get(0)?)).await?;
                self.priorities.insert(below, found);
            }
            Missing::Next { priority, after } => {
                let Quota { max_running, rate } = self.quota;
                let read = |found: &Row| Ok((head(found)?, usage_of_group(found, 3)?));
                let behind = after.map(JobRef::seq);
                let params: Params<'_> =
                    &[&name, &priority, &behind, &max_running.is_some(), &rate.is_some(), &self.has_holds];
                self.next.insert((priority, after), db.first(NEXT_GROUP, params, read).await?);
            }
            Missing::First { priority, job, limit } => {
                let found = db.all(FIRST_OF_GROUP, &[&name, &priority, &job.seq(), &row::number(limit)], head).await?;
                self.first.insert((priority, job), found);
            }
        }
        Ok(())
    }
}

impl Groups for KnownGroups {
    type Error = Missing;

    fn quota(&self) -> Quota {
        self.quota
    }

    fn next_priority(&self, below: i64) -> Result<Option<i64>, Missing> {
        self.priorities.get(&below).copied().ok_or(Missing::Priority { below })
    }

    fn next_group(&self, priority: i64, after: Option<JobRef>) -> Result<Option<(Head, Usage)>, Missing> {
        self.next.get(&(priority, after)).copied().ok_or(Missing::Next { priority, after })
    }

    fn first_of_group(&self, priority: i64, job: JobRef, limit: usize) -> Result<Vec<Head>, Missing> {
        self.first.get(&(priority, job)).cloned().ok_or(Missing::First { priority, job, limit })
    }
}

fn head(found: &Row) -> Result<Head> {
    Ok(Head { priority: found.try_get(0)?, scheduled_at: row::instant(found, 1)?, job: row::reference(found, 2)? })
}
