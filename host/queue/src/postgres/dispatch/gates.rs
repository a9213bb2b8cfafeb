//! What a claim may take: pauses and limits. A claim of a type that has any holds a lock until its transaction ends, so that they
//! hold for all daemons exactly.

use std::time::Duration;

use tokio_postgres::Row;

use super::types;
use crate::policy::limits::{Gate, Usage};
use crate::policy::retry::MAX_DELAY;
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{Id, JobRef, JobType, Obstacle, PauseScope, Quota, Timestamp, TypeLimits, TypeStates};

/// What claims have to look at beside due jobs. Usually there is nothing, so one short statement asks for all of it.
const PRESENT: &str = r#"
SELECT EXISTS (SELECT 1 FROM "jobs__types"),
  ARRAY(SELECT type FROM unnest($2::text[]) AS wanted (type) WHERE EXISTS (
    SELECT 1 FROM "jobs" WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND type = wanted.type COLLATE "C")),
  EXISTS (SELECT 1 FROM "jobs__changed_parents"),
  EXISTS (SELECT 1 FROM "jobs__holds" WHERE held_until > $1)"#;

/// Until the end of the transaction.
const LOCK: &str = "SELECT pg_advisory_xact_lock(1785684596, hashtext('{schema}.{jobs}'))";

const RUNNING: &str = r#"SELECT count(*) FROM "jobs" WHERE status = 'running' AND lease >= 0 AND type = $1"#;

const ARRIVAL: &str = r#"SELECT arrival FROM "jobs__rates" WHERE type = $1 AND group_key = ''"#;

const SET_ARRIVAL: &str = r#"
INSERT INTO "jobs__rates" (type, group_key, arrival) VALUES ($1, '', $2)
ON CONFLICT (type, group_key) DO UPDATE SET arrival = excluded.arrival"#;

/// Rates that are not in use any more. Whoever adds one deletes two, so the table stays as small as what is in use.
const PRUNE_IDLE: &str = r#"
DELETE FROM "jobs__rates" WHERE (type, group_key) IN (
  SELECT type, group_key FROM "jobs__rates" WHERE arrival < $1 ORDER BY arrival LIMIT 2)"#;

const HOLD: &str = r#"
INSERT INTO "jobs__holds" AS hold (type, group_key, held_until)
SELECT type, group_key, $2 FROM "jobs" WHERE seq = $1 AND group_key IS NOT NULL
ON CONFLICT (type, group_key) DO UPDATE SET held_until = greatest(hold.held_until, excluded.held_until)"#;

/// Whoever adds a hold deletes two that are over. Those that another daemon is changing stay.
const PRUNE_HOLDS: &str = r#"
DELETE FROM "jobs__holds" WHERE (type, group_key) IN (
  SELECT type, group_key FROM "jobs__holds" WHERE held_until <= $1 ORDER BY held_until LIMIT 2 FOR UPDATE SKIP LOCKED)"#;

const WAITING_JOB: &str = r#"
SELECT type, seq, group_key IS NOT NULL FROM "jobs" WHERE id = $1 AND status IN ('pending', 'failed')"#;

const USAGE_OF_GROUP: &str = r#"
SELECT (SELECT count(*) FROM "jobs" WHERE status = 'running' AND lease >= 0 AND type = job.type AND group_key = job.group_key),
  (SELECT arrival FROM "jobs__rates" WHERE type = job.type AND group_key = job.group_key),
  (SELECT held_until FROM "jobs__holds" WHERE type = job.type AND group_key = job.group_key)
FROM "jobs" AS job WHERE seq = $1"#;

/// What claims have to look at beside due jobs.
#[derive(Clone, Debug)]
pub(crate) struct Present {
    /// A type is paused or has limits.
    pub(crate) states: bool,
    /// The wanted types with a waiting job that has a group.
    pub(crate) grouped: Vec<String>,
    /// The children of a parent are to be updated.
    pub(crate) changed_parents: bool,
    /// A group is held.
    pub(crate) holds: bool,
}

impl Present {
    pub(crate) async fn read(db: &Session, wanted: &[&str]) -> Result<Self> {
        let read = |found: &Row| {
            Ok(Self {
                states: found.try_get(0)?,
                grouped: found.try_get(1)?,
                changed_parents: found.try_get(2)?,
                holds: found.try_get(3)?,
            })
        };
        let none = Self { states: false, grouped: Vec::new(), changed_parents: false, holds: false };
        Ok(db.first(PRESENT, &[&db.now(), &wanted], read).await?.unwrap_or(none))
    }

    /// Makes the claims of all daemons wait for the end of this one, if they share limits or the turns of groups.
    pub(crate) async fn lock(&self, db: &Session) -> Result<()> {
        if self.states || !self.grouped.is_empty() {
            db.first(LOCK, &[], |_| Ok(())).await?;
        }
        Ok(())
    }
}

/// The gates of all types.
pub(crate) struct Gates<'s> {
    db: &'s Session,
    /// Whether any type has a state. Otherwise there is nothing to look up for each.
    has_states: bool,
    /// The end of a pause of all types.
    all: Option<Option<Timestamp>>,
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

impl<'s> Gates<'s> {
    pub(crate) async fn read(db: &'s Session, has_states: bool) -> Result<Self> {
        let all =
            if has_states { types::state(db, PauseScope::ALL).await?.pause.map(|pause| pause.until) } else { None };
        Ok(Self { db, has_states, all })
    }

    pub(crate) async fn of(&self, job_type: &JobType) -> Result<Access> {
        if !self.has_states {
            return Ok(Access::Free);
        }
        let state = types::state(self.db, job_type.as_str()).await?;
        let own = state.pause.map(|pause| pause.until);
        if let Some(until) = own.into_iter().chain(self.all).reduce(|one, other| Some(one?.max(other?))) {
            return Ok(Access::Paused(until));
        }
        if state.limits.is_unlimited() {
            return Ok(Access::Free);
        }
        usage(self.db, job_type, state.limits).await.map(Access::Limited)
    }
}

/// How far the limits of a type are used.
async fn usage(db: &Session, job_type: &JobType, limits: TypeLimits) -> Result<Limited> {
    let name = job_type.as_str();
    let running = match limits.total.max_running {
        Some(_) => db.first(RUNNING, &[&name], |found| row::u64(found, 0)).await?.unwrap_or_default(),
        None => 0,
    };
    let arrival = match limits.total.rate {
        Some(_) => db.first(ARRIVAL, &[&name], |found| Ok(found.try_get(0)?)).await?,
        None => None,
    };
    let usage = Usage { running: usize::try_from(running).unwrap_or(usize::MAX), arrival, held_until: None };
    Ok(Limited { limits, usage, was_idle: arrival.is_none(), has_started: false })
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
    pub(crate) async fn store(&self, db: &Session, job_type: &JobType) -> Result<()> {
        if !self.has_started || self.limits.total.rate.is_none() {
            return Ok(());
        }
        db.execute(SET_ARRIVAL, &[&job_type.as_str(), &self.usage.arrival]).await?;
        prune_idle(db, self.was_idle).await
    }
}

pub(crate) async fn prune_idle(db: &Session, is_new: bool) -> Result<()> {
    if is_new {
        db.execute(PRUNE_IDLE, &[&db.now().as_millis().saturating_mul(1_000)]).await?;
    }
    Ok(())
}

/// The states of all types.
pub(crate) async fn states(db: &Session) -> Result<TypeStates> {
    let mut states = types::states(db).await?;
    for (name, state) in &mut states.by_type {
        let Ok(job_type) = JobType::parse(name) else { continue };
        let Limited { usage, .. } = usage(db, &job_type, state.limits).await?;
        state.running = usage.running;
        state.starts_left = state.limits.total.rate.map(|_| {
            let rate = Quota { max_running: None, ..state.limits.total };
            rate.capacity(usage, db.now())
        });
    }
    Ok(states)
}

/// What keeps a waiting job from being claimed.
pub(crate) async fn obstacle(db: &Session, id: &Id) -> Result<Option<Obstacle>> {
    let read = |found: &Row| Ok((row::text(found, 0)?, row::reference(found, 1)?, found.try_get::<_, bool>(2)?));
    let Some((name, job, has_group)) = db.first(WAITING_JOB, &[&id.as_str()], read).await? else { return Ok(None) };
    if let Some(pause) = types::states(db).await?.pause_of(&name) {
        return Ok(Some(Obstacle::Paused(pause.clone())));
    }
    let Ok(job_type) = JobType::parse(&name) else { return Ok(None) };
    let mut per_group = Quota::default();
    if let Access::Limited(limited) = Gates::read(db, true).await?.of(&job_type).await? {
        if let Gate::Closed(until) = limited.gate(db.now()) {
            return Ok(Some(Obstacle::TypeLimit(limited.limits.total, until)));
        }
        per_group = limited.limits.per_group;
    }
    let read = |found: &Row| usage_of_group(found, 0);
    let usage = if has_group { db.first(USAGE_OF_GROUP, &[&job.seq()], read).await? } else { None };
    if let Some(until) = usage.and_then(|usage| usage.hold(db.now())) {
        return Ok(Some(Obstacle::GroupHeld(until)));
    }
    Ok(match usage.map_or(Gate::Open, |usage| per_group.gate(usage, db.now())) {
        Gate::Closed(until) => Some(Obstacle::GroupLimit(per_group, until)),
        Gate::Open => None,
    })
}

/// Lets no job of this one's group start for a while.
pub(crate) async fn hold_group(db: &Session, job: JobRef, length: Duration) -> Result<()> {
    db.execute(HOLD, &[&job.seq(), &db.now().after(length.min(MAX_DELAY))]).await?;
    db.execute(PRUNE_HOLDS, &[&db.now()]).await.map(drop)
}

/// What a group uses, in three columns.
pub(crate) fn usage_of_group(found: &Row, column: usize) -> Result<Usage> {
    let running = usize::try_from(row::u64(found, column)?).unwrap_or(usize::MAX);
    Ok(Usage { running, arrival: found.try_get(column + 1)?, held_until: row::optional_instant(found, column + 2)? })
}
