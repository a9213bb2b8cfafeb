//! Stored schedules, which say what to enqueue and when. The worker computes the actual times.

use serde::{Deserialize, Serialize};

use crate::{Daemon, Enqueued, NewJob, PatternQuota, Timestamp, TypeSet};

/// What a schedule enqueues, and when. The fields aren't validated, because any program may write them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScheduleSpec {
    /// The schedule's unique name.
    pub name: String,
    /// The type of the schedule's jobs.
    pub job_type: String,
    /// The payload of the schedule's jobs, as JSON.
    pub payload: String,
    /// The cron expression, or `None` if the schedule uses `every_ms`.
    pub cron: Option<String>,
    /// The interval in milliseconds, or `None` if the schedule uses `cron`.
    pub every_ms: Option<i64>,
    /// The time zone of `cron`, such as `Europe/Madrid`.
    pub zone: String,
    /// What to do about occurrences that were missed while no daemon was running: `last`, `all` or `skip`.
    pub missed: String,
    /// Whether to enqueue an occurrence while an earlier one's job is unfinished: `allow` or `skip`.
    pub overlap: String,
    /// The maximum random delay that is added to each occurrence, in milliseconds.
    pub jitter_ms: i64,
}

impl ScheduleSpec {
    /// The tag that the jobs of a schedule have. Its value is the schedule's name.
    pub const TAG: &'static str = "jobq.schedule";
}

/// A schedule and its state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// What the schedule enqueues, and when.
    pub spec: ScheduleSpec,
    /// Whether the schedule is defined in the settings, rather than inserted by an application.
    pub is_from_settings: bool,
    /// A job type of the project that has deployed the schedule, or `None` if none has. A release of the whole project
    /// with that type removes the schedule, unless it has the schedule too.
    pub deployed_with: Option<String>,
    /// The next occurrence, or `None` until a daemon has computed it.
    pub next_at: Option<Timestamp>,
    /// The most recent occurrence.
    pub last_at: Option<Timestamp>,
    /// When the schedule was paused.
    pub paused_at: Option<Timestamp>,
    /// Why the schedule enqueues nothing, if a daemon has found it invalid.
    pub error: Option<String>,
}

impl Schedule {
    /// Checks that an application that is limited to `types` may change or delete this schedule. One that isn't
    /// limited may take over a configured schedule that none of the running `daemons` defines.
    ///
    /// # Errors
    ///
    /// Fails if the schedule belongs to another type, or to the settings.
    pub fn check_owner(&self, types: Option<&TypeSet>, daemons: &[Daemon]) -> Result<(), ScheduleRefusal> {
        if types.is_some_and(|types| !types.contains(&self.spec.job_type)) {
            return Err(ScheduleRefusal::OtherType);
        }
        let is_defined = daemons.iter().any(|daemon| daemon.schedules.contains(&self.spec.name));
        if self.is_from_settings && (is_defined || types.is_some()) {
            return Err(ScheduleRefusal::FromSettings);
        }
        Ok(())
    }
}

/// An application's request to add or replace a schedule.
#[derive(Clone, Debug)]
pub struct NewSchedule {
    /// What the schedule enqueues, and when.
    pub spec: ScheduleSpec,
    /// The job types whose schedules may be replaced, or `None` for all.
    pub types: Option<TypeSet>,
    /// Limits the number of schedules whose job type matches a pattern.
    pub quota: Option<PatternQuota>,
}

impl NewSchedule {
    /// Returns the quota that needs room for this schedule. `old` is the stored schedule with its name.
    pub fn quota_to_check(&self, old: Option<&Schedule>) -> Option<&PatternQuota> {
        let quota = self.quota.as_ref()?;
        let is_counted = old.is_some_and(|old| quota.pattern.matches(&old.spec.job_type));
        if is_counted { None } else { Some(quota) }
    }
}

/// Why an application may not change a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScheduleRefusal {
    /// The stored schedule is for a job type that the application may not use.
    OtherType,
    /// The stored schedule is defined in the settings.
    FromSettings,
    /// The quota has no room for another schedule.
    OverQuota,
}

/// A snapshot of all schedules.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedules {
    /// The store's clock.
    pub now: Timestamp,
    /// The schedules, by name.
    pub all: Vec<Schedule>,
}

/// The schedules that need a daemon's attention.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DueSchedules {
    /// The store's clock.
    pub now: Timestamp,
    /// The schedules that aren't paused, and whose next occurrence is due or hasn't been computed.
    pub due: Vec<Schedule>,
    /// The earliest next occurrence of the other schedules that aren't paused.
    pub next_at: Option<Timestamp>,
}

/// Advances a schedule past the occurrences that are due.
#[derive(Clone, Debug)]
pub struct Tick {
    /// The schedule as it was read.
    pub schedule: Schedule,
    /// The next occurrence after those that are due, or `None` if there are no more.
    pub next_at: Option<Timestamp>,
    /// The most recent occurrence.
    pub last_at: Option<Timestamp>,
    /// The jobs for the occurrences that are due.
    pub jobs: Vec<NewJob>,
}

/// The result of a tick.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ticked {
    /// The schedule was advanced and its jobs were enqueued.
    Done(Vec<Enqueued>),
    /// Since it was read, the schedule was advanced by another daemon, changed, paused or deleted, or another
    /// transaction has locked it. Nothing was written.
    Outdated,
}

/// The differences between the configured schedules and those in the queue, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScheduleChanges {
    /// Schedules that exist only in the settings.
    pub added: Vec<String>,
    /// Schedules whose settings have changed.
    pub changed: Vec<String>,
    /// Schedules that are no longer in the settings.
    pub removed: Vec<String>,
}

impl ScheduleChanges {
    /// Compares the queue's schedules with the configured ones. A schedule that an application inserted is ignored,
    /// unless a configured schedule has the same name. A schedule named in `remove` is kept while it is paused, so that
    /// the pause still holds if the schedule returns.
    pub fn between(queue: &[Schedule], settings: &[ScheduleSpec], remove: &[String]) -> Self {
        let mut changes = Self::default();
        for spec in settings {
            match queue.iter().find(|schedule| schedule.spec.name == spec.name) {
                None => changes.added.push(spec.name.clone()),
                Some(old) if old.spec != *spec || !old.is_from_settings => changes.changed.push(spec.name.clone()),
                Some(_) => {}
            }
        }

        for old in queue {
            let name = &old.spec.name;
            let is_configured = settings.iter().any(|spec| spec.name == *name);
            if old.is_from_settings && !is_configured && remove.contains(name) && old.paused_at.is_none() {
                changes.removed.push(name.clone());
            }
        }
        changes
    }

    /// Returns whether the configured schedule with this name needs to be written.
    pub fn include(&self, name: &str) -> bool {
        self.added.iter().chain(&self.changed).any(|changed| changed == name)
    }

    /// Returns whether there is no difference.
    pub fn is_empty(&self) -> bool {
        self.added.is_empty() && self.changed.is_empty() && self.removed.is_empty()
    }
}
