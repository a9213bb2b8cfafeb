//! Drives [`RoundRobin`] over the groups of a type during a claim.
//!
//! `RoundRobin` is synchronous, so it runs against cached query results. On a miss, the result is fetched and
//! `RoundRobin` is run again from the same position.

use std::collections::HashMap;

use crate::ops::dispatch::groups::GroupsOfType;
use crate::policy::limits::{Gate, Usage};
use crate::policy::round_robin::{Cursor, Groups, Head, RoundRobin};
use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::{JobRef, Quota};

/// The turns of the groups of one type.
pub(crate) struct GroupRoundRobin {
    round_robin: RoundRobin,
    groups: KnownGroups,
}

impl GroupRoundRobin {
    /// `limit`: how many jobs will be taken.
    pub(crate) async fn begin(db: &Session, of_type: GroupsOfType, limit: usize) -> Result<Self> {
        let cursor = db.round_robin_position(&of_type.job_type);
        let mut groups =
            KnownGroups { of_type, priorities: HashMap::new(), next: HashMap::new(), first: HashMap::new() };
        loop {
            match RoundRobin::begin(&groups, cursor, limit, db.now()) {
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
    pub(crate) async fn start(&self, db: &Session, job: JobRef, usage: Usage) -> Result<()> {
        Ok(self.groups.of_type.start(db, job, usage).await?)
    }

    /// Jobs that were met although they aren't due.
    pub(crate) fn not_due(&self) -> impl Iterator<Item = JobRef> {
        self.round_robin.not_due.iter().map(|head| head.job)
    }

    /// Whether another job may start now.
    pub(crate) fn gate(&self) -> Gate {
        self.round_robin.gate()
    }

    /// Whether jobs are due that only have to wait for some time.
    pub(crate) fn is_throttled(&self) -> bool {
        self.round_robin.is_throttled()
    }

    /// Where the next claim begins.
    pub(crate) fn end(&self) -> Cursor {
        self.round_robin.end()
    }
}

/// What is known about the groups of a type.
struct KnownGroups {
    of_type: GroupsOfType,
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
        let Self { of_type, priorities, next, first } = self;
        match missing {
            Missing::Priority { below } => _ = priorities.insert(below, of_type.next_priority(db, below).await?),
            Missing::Next { priority, after } => {
                next.insert((priority, after), of_type.next_group(db, priority, after).await?);
            }
            Missing::First { priority, job, limit } => {
                first.insert((priority, job), of_type.first_of_group(db, priority, job, limit).await?);
            }
        }
        Ok(())
    }
}

impl Groups for KnownGroups {
    type Error = Missing;

    fn quota(&self) -> Quota {
        self.of_type.quota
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
