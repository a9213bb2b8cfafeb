//! Checks pauses and limits in the claim's transaction, so that they are exact across daemons.

use std::cell::OnceCell;
use std::collections::HashMap;
use std::time::Duration;

use rusqlite::{Result, Row, params};

use super::types;
use crate::policy::limits::{Gate, Usage};
use crate::policy::retry::MAX_DELAY;
use crate::policy::round_robin::{Groups, Head};
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Id, JobRef, JobType, Obstacle, PauseScope, Quota, Timestamp, TypeLimits, TypeStates};

/// What claims have to look at beside due jobs. Usually there is nothing, so one short statement asks for all of it.
const PRESENT: &str = r#"
SELECT EXISTS (SELECT 1 FROM "jobs__types"),
  EXISTS (SELECT 1 FROM "jobs" INDEXED BY "jobs__grouped"
          WHERE status IN ('pending', 'failed') AND deferred = 0 AND group_key IS NOT NULL),
  EXISTS (SELECT 1 FROM "jobs__changed_parents"),
  EXISTS (SELECT 1 FROM "jobs__holds" INDEXED BY "jobs__hold_end" WHERE held_until > ?1)"#;

/// There are as many running jobs as the daemons have slots and have claimed ahead.
const RUNNING: &str = r#"SELECT type FROM "jobs" INDEXED BY "jobs__lease" WHERE status = 'running'"#;

const ARRIVAL: &str = r#"SELECT arrival FROM "jobs__rates" WHERE type = ?1 AND group_key = ''"#;

const SET_ARRIVAL: &str = r#"
INSERT INTO "jobs__rates" (type, group_key, arrival) VALUES (?1, '', ?2)
ON CONFLICT (type, group_key) DO UPDATE SET arrival = excluded.arrival"#;

/// Rates that are not in use any more. Whoever adds one deletes two, so the table stays as small as what is in use.
const PRUNE_IDLE: &str = r#"
DELETE FROM "jobs__rates" WHERE (type, group_key) IN (
  SELECT type, group_key FROM "jobs__rates" INDEXED BY "jobs__rate_arrival" WHERE arrival < ?1 ORDER BY arrival LIMIT 2)"#;

/// Waiting jobs that have a group.
macro_rules! grouped {
    ($select:literal, $which:literal) => {
        concat!(
            $select,
            r#" FROM "jobs" AS job INDEXED BY "jobs__grouped""#,
            " WHERE status IN ('pending', 'failed') AND deferred = 0 AND group_key IS NOT NULL",
            $which
        )
    };
}

const NEXT_PRIORITY: &str =
    grouped!("SELECT priority", " AND type = ?1 AND priority < ?2 ORDER BY priority DESC LIMIT 1");

/// A group is named by one of its jobs, so that its text is never converted. Its usage is read only as far as it is limited.
const NEXT_GROUP: &str = grouped!(
    r#"SELECT priority, scheduled_at, seq,
  CASE WHEN ?4 THEN (
    SELECT count(*) FROM "jobs" INDEXED BY "jobs__group_running"
    WHERE status = 'running' AND group_key IS NOT NULL AND type = ?1 AND group_key = job.group_key) ELSE 0 END,
  CASE WHEN ?5 THEN (SELECT arrival FROM "jobs__rates" WHERE type = ?1 AND group_key = job.group_key) END,
  CASE WHEN ?6 THEN (SELECT held_until FROM "jobs__holds" WHERE type = ?1 AND group_key = job.group_key) END"#,
    r#" AND type = ?1 AND priority = ?2 AND group_key > ifnull((SELECT group_key FROM "jobs" WHERE seq = ?3), '')
ORDER BY group_key, scheduled_at, seq LIMIT 1"#
);

const FIRST_OF_GROUP: &str = grouped!(
    "SELECT priority, scheduled_at, seq",
    r#" AND type = ?1 AND priority = ?2 AND group_key = (SELECT group_key FROM "jobs" WHERE seq = ?3)
ORDER BY scheduled_at, seq LIMIT ?4"#
);

const USAGE_OF_GROUP: &str = r#"
SELECT (SELECT count(*) FROM "jobs" INDEXED BY "jobs__group_running"
        WHERE status = 'running' AND group_key IS NOT NULL AND type = ?1 AND group_key = job.group_key),
  (SELECT arrival FROM "jobs__rates" WHERE type = ?1 AND group_key = job.group_key),
  (SELECT held_until FROM "jobs__holds" WHERE type = ?1 AND group_key = job.group_key)
FROM "jobs" AS job WHERE seq = ?2"#;

const HOLD: &str = r#"
INSERT INTO "jobs__holds" (type, group_key, held_until)
SELECT type, group_key, ?2 FROM "jobs" WHERE seq = ?1 AND group_key IS NOT NULL
ON CONFLICT (type, group_key) DO UPDATE SET held_until = max(held_until, excluded.held_until)"#;

/// Whoever adds a hold deletes two that are over.
const PRUNE_HOLDS: &str = r#"
DELETE FROM "jobs__holds" WHERE (type, group_key) IN (
  SELECT type, group_key FROM "jobs__holds" INDEXED BY "jobs__hold_end" WHERE held_until <= ?1 ORDER BY held_until LIMIT 2)"#;

const SET_ARRIVAL_OF_GROUP: &str = r#"
INSERT INTO "jobs__rates" (type, group_key, arrival) SELECT ?1, group_key, ?3 FROM "jobs" WHERE seq = ?2
ON CONFLICT (type, group_key) DO UPDATE SET arrival = excluded.arrival"#;

/// What claims have to look at beside due jobs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Present {
    /// A type is paused or has limits.
    pub(crate) states: bool,
    /// A job that has a group waits.
    pub(crate) groups: bool,
    /// The children of a parent are to be updated.
    pub(crate) changed_parents: bool,
    /// A group is held.
    pub(crate) holds: bool,
}

impl Present {
    pub(crate) fn read(db: &Session<'_>) -> Result<Self> {
        let read = |row: &Row<'_>| {
            Ok(Self { states: row.get(0)?, groups: row.get(1)?, changed_parents: row.get(2)?, holds: row.get(3)? })
        };
        let all = Self { states: true, groups: true, changed_parents: true, holds: true };
        Ok(db.first(PRESENT, [db.now().as_millis()], read)?.unwrap_or(all))
    }
}

/// The gates of all types, read as far as a claim needs them.
pub(crate) struct Gates<'s, 'c> {
    db: &'s Session<'c>,
    /// Whether any type has a state. Otherwise there is nothing to look up for each.
    has_states: bool,
    /// The end of a pause of all types.
    all: Option<Option<Timestamp>>,
    running: OnceCell<HashMap<String, usize>>,
}

/// Whether jobs of a type may be claimed.
pub(crate) enum Access {
    /// As many as there are.
    Free,
    /// As many as its limits allow.
    Limited(Limited),
    /// None before this instant; `None`: before it is resumed manually.
    Paused(Option<Timestamp>),
}

/// The limits of a type, and how far they are used.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limited {
    pub(crate) limits: TypeLimits,
    usage: Usage,
    /// Whether the rate was not in use before this claim.
    was_idle: bool,
    has_started: bool,
}

impl<'s, 'c> Gates<'s, 'c> {
    pub(crate) fn read(db: &'s Session<'c>, has_states: bool) -> Result<Self> {
        let all = if has_states { types::state(db, PauseScope::ALL)?.pause.map(|pause| pause.until) } else { None };
        Ok(Self { db, has_states, all, running: OnceCell::new() })
    }

    pub(crate) fn of(&self, job_type: &JobType) -> Result<Access> {
        if !self.has_states {
            return Ok(Access::Free);
        }
        let state = types::state(self.db, job_type.as_str())?;
        let own = state.pause.map(|pause| pause.until);
        if let Some(until) = own.into_iter().chain(self.all).reduce(|one, other| Some(one?.max(other?))) {
            return Ok(Access::Paused(until));
        }
        if state.limits.is_unlimited() {
            return Ok(Access::Free);
        }
        self.usage(job_type, state.limits).map(Access::Limited)
    }

    fn usage(&self, job_type: &JobType, limits: TypeLimits) -> Result<Limited> {
        let running = if limits.total.max_running.is_some() { self.running(job_type)? } else { 0 };
        let arrival = match limits.total.rate {
            Some(_) => self.db.first(ARRIVAL, [job_type.as_str()], |row| row.get(0))?,
            None => None,
        };
        let usage = Usage { running, arrival, held_until: None };
        Ok(Limited { limits, usage, was_idle: arrival.is_none(), has_started: false })
    }

    fn running(&self, job_type: &JobType) -> Result<usize> {
        if self.running.get().is_none() {
            let mut counts = HashMap::new();
            for name in self.db.all(RUNNING, [], |row| row::text(row, 0))? {
                *counts.entry(name).or_insert(0) += 1;
            }
            _ = self.running.set(counts);
        }
        Ok(self.running.get().and_then(|counts| counts.get(job_type.as_str())).copied().unwrap_or(0))
    }
}

impl Limited {
    /// How many more jobs of the type may start.
    pub(crate) fn capacity(&self, now: Timestamp) -> usize {
        self.limits.total.capacity(self.usage, now)
    }

    pub(crate) fn gate(&self, now: Timestamp) -> Gate {
        self.limits.total.gate(self.usage, now)
    }

    /// Counts a job that was leased.
    pub(crate) fn start(&mut self, now: Timestamp) {
        self.has_started = true;
        self.limits.total.start(&mut self.usage, now);
    }

    /// Stores how far the rate of the type is used, if that has changed.
    pub(crate) fn store(&self, db: &Session<'_>, job_type: &JobType) -> Result<()> {
        if !self.has_started || self.limits.total.rate.is_none() {
            return Ok(());
        }
        db.execute(SET_ARRIVAL, params![job_type.as_str(), self.usage.arrival])?;
        prune_idle(db, self.was_idle)
    }
}

fn prune_idle(db: &Session<'_>, is_new: bool) -> Result<()> {
    if is_new {
        db.execute(PRUNE_IDLE, [db.now().as_millis().saturating_mul(1_000)])?;
    }
    Ok(())
}

const WAITING_JOB: &str = r#"
SELECT type, seq, group_key IS NOT NULL FROM "jobs" WHERE id = ?1 AND status IN ('pending', 'failed')"#;

/// The states of all types.
pub(crate) fn states(db: &Session<'_>) -> Result<TypeStates> {
    let mut states = types::states(db)?;
    let gates = Gates::read(db, true)?;
    for (name, state) in &mut states.by_type {
        let Ok(job_type) = JobType::parse(name) else { continue };
        let Limited { usage, .. } = gates.usage(&job_type, state.limits)?;
        state.running = usage.running;
        state.starts_left = state.limits.total.rate.map(|_| {
            let rate = Quota { max_running: None, ..state.limits.total };
            rate.capacity(usage, db.now())
        });
    }
    Ok(states)
}

/// What keeps a waiting job from being claimed.
pub(crate) fn obstacle(db: &Session<'_>, id: &Id) -> Result<Option<Obstacle>> {
    let job = db.first(WAITING_JOB, [id.as_str()], |row| {
        Ok((row::text(row, 0)?, row::reference(row, 1)?, row.get::<_, bool>(2)?))
    })?;
    let Some((name, job, has_group)) = job else { return Ok(None) };
    if let Some(pause) = types::states(db)?.pause_of(&name) {
        return Ok(Some(Obstacle::Paused(pause.clone())));
    }
    let Ok(job_type) = JobType::parse(&name) else { return Ok(None) };
    let mut per_group = Quota::default();
    if let Access::Limited(limited) = Gates::read(db, true)?.of(&job_type)? {
        if let Gate::Closed(until) = limited.gate(db.now()) {
            return Ok(Some(Obstacle::TypeLimit(limited.limits.total, until)));
        }
        per_group = limited.limits.per_group;
    }
    let read = |row: &Row<'_>| usage(row, 0);
    let usage = if has_group { db.first(USAGE_OF_GROUP, params![name, job.seq()], read)? } else { None };
    if let Some(until) = usage.and_then(|usage| usage.hold(db.now())) {
        return Ok(Some(Obstacle::GroupHeld(until)));
    }
    Ok(match usage.map_or(Gate::Open, |usage| per_group.gate(usage, db.now())) {
        Gate::Closed(until) => Some(Obstacle::GroupLimit(per_group, until)),
        Gate::Open => None,
    })
}

/// Lets no job of this one's group start for a while.
pub(crate) fn hold_group(db: &Session<'_>, job: JobRef, length: Duration) -> Result<()> {
    db.execute(HOLD, (job.seq(), db.now().after(length.min(MAX_DELAY)).as_millis()))?;
    db.execute(PRUNE_HOLDS, [db.now().as_millis()]).map(drop)
}

/// The waiting jobs of one type that have a group.
pub(crate) struct GroupsOfType<'a, 'c> {
    pub(crate) db: &'a Session<'c>,
    pub(crate) job_type: &'a JobType,
    /// The limits of each group.
    pub(crate) quota: Quota,
    /// Whether any group is held.
    pub(crate) has_holds: bool,
}

impl GroupsOfType<'_, '_> {
    /// Counts a job that was leased in the rate of its group, which used this much before.
    pub(crate) fn start(&self, job: JobRef, mut usage: Usage) -> Result<()> {
        if self.quota.rate.is_none() {
            return Ok(());
        }
        let was_idle = usage.arrival.is_none();
        self.quota.start(&mut usage, self.db.now());
        self.db.execute(SET_ARRIVAL_OF_GROUP, params![self.job_type.as_str(), job.seq(), usage.arrival])?;
        prune_idle(self.db, was_idle)
    }
}

impl Groups for GroupsOfType<'_, '_> {
    type Error = rusqlite::Error;

    fn quota(&self) -> Quota {
        self.quota
    }

    fn next_priority(&self, below: i64) -> Result<Option<i64>> {
        self.db.first(NEXT_PRIORITY, params![self.job_type.as_str(), below], |row| row.get(0))
    }

    fn next_group(&self, priority: i64, after: Option<JobRef>) -> Result<Option<(Head, Usage)>> {
        let Quota { max_running, rate } = self.quota;
        let behind = params![
            self.job_type.as_str(),
            priority,
            after.map(JobRef::seq),
            max_running.is_some(),
            rate.is_some(),
            self.has_holds
        ];
        self.db.first(NEXT_GROUP, behind, |row| Ok((head(row)?, usage(row, 3)?)))
    }

    fn first_of_group(&self, priority: i64, job: JobRef, limit: usize) -> Result<Vec<Head>> {
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        self.db.all(FIRST_OF_GROUP, params![self.job_type.as_str(), priority, job.seq(), limit], head)
    }
}

fn head(row: &Row<'_>) -> Result<Head> {
    Ok(Head { priority: row.get(0)?, scheduled_at: row::instant(row, 1)?, job: row::reference(row, 2)? })
}

/// What a group uses, in three columns.
fn usage(row: &Row<'_>, column: usize) -> Result<Usage> {
    let running = usize::try_from(row::u64(row, column)?).unwrap_or(usize::MAX);
    Ok(Usage { running, arrival: row.get(column + 1)?, held_until: row::optional_instant(row, column + 2)? })
}
