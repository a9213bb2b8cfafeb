//! Schedules as the store keeps them: what is enqueued at which times. The worker computes the times.

use crate::{Enqueued, NewJob, Timestamp};

/// What a schedule enqueues, and when. The texts are unchecked, because any program may write them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScheduleSpec {
    /// Its unique name.
    pub name: String,
    /// The type of its jobs.
    pub job_type: String,
    /// Their payload, as JSON.
    pub payload: String,
    /// The cron expression; `None` if `every_ms` says when.
    pub cron: Option<String>,
    /// The interval in milliseconds; `None` if `cron` says when.
    pub every_ms: Option<i64>,
    /// The time zone of `cron`, such as `Europe/Madrid`.
    pub zone: String,
    /// What happens to slots that passed while no daemon ran: `last`, `all` or `skip`.
    pub missed: String,
    /// Whether a slot is enqueued while the job of an earlier one is unfinished: `allow` or `skip`.
    pub overlap: String,
    /// The longest random delay of a job after its slot, in milliseconds.
    pub jitter_ms: i64,
}

impl ScheduleSpec {
    /// The tag that the jobs of a schedule have. Its value is the schedule's name.
    pub const TAG: &'static str = "jobq.schedule";

    /// Whether both have the same slots.
    fn has_slots_of(&self, other: &Self) -> bool {
        (&self.cron, self.every_ms, &self.zone) == (&other.cron, other.every_ms, &other.zone)
    }
}

/// A schedule and its state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// What it enqueues, and when.
    pub spec: ScheduleSpec,
    /// Whether it comes from the settings. Otherwise a program has added it.
    pub is_from_settings: bool,
    /// The next slot; `None` until a daemon has computed it.
    pub next_at: Option<Timestamp>,
    /// The latest slot that has passed.
    pub last_at: Option<Timestamp>,
    /// When it was paused.
    pub paused_at: Option<Timestamp>,
    /// Why it enqueues nothing, if a daemon cannot make sense of it.
    pub error: Option<String>,
}

impl Schedule {
    /// A schedule of the settings. If it replaces `old`, it keeps its state, but new slots are computed from now on.
    pub fn from_settings(spec: ScheduleSpec, old: Option<&Self>) -> Self {
        let next_at = old.filter(|old| old.spec.has_slots_of(&spec)).and_then(|old| old.next_at);
        let (last_at, paused_at) = old.map_or((None, None), |old| (old.last_at, old.paused_at));
        Self { spec, is_from_settings: true, next_at, last_at, paused_at, error: None }
    }

    /// Whether `self`, as it was read earlier, still has the slots and the position of `now`.
    pub fn may_tick(&self, now: &Self) -> bool {
        now.paused_at.is_none() && self.next_at == now.next_at && self.spec.has_slots_of(&now.spec)
    }
}

/// All schedules at an instant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedules {
    /// The store's clock.
    pub now: Timestamp,
    /// The schedules, by name.
    pub all: Vec<Schedule>,
}

/// Moves a schedule past the slots that are due.
#[derive(Clone, Debug)]
pub struct Tick {
    /// The schedule as it was read.
    pub schedule: Schedule,
    /// The slot after those that are due; `None` if there will be none.
    pub next_at: Option<Timestamp>,
    /// The latest slot that has passed.
    pub last_at: Option<Timestamp>,
    /// The jobs of the slots that are due.
    pub jobs: Vec<NewJob>,
}

/// The result of a tick.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ticked {
    /// The schedule has moved on, and its jobs are added.
    Done(Vec<Enqueued>),
    /// Since it was read, the schedule was moved on by another daemon, changed, paused or deleted. Nothing was written.
    Outdated,
}

/// How the schedules of the settings differ from those in the queue, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScheduleChanges {
    /// Only the settings have them.
    pub added: Vec<String>,
    /// The settings have changed them.
    pub changed: Vec<String>,
    /// The settings no longer have them.
    pub removed: Vec<String>,
}

impl ScheduleChanges {
    /// Compares the queue's schedules with those of the settings. Ignores those that programs have added, unless the settings
    /// have one of the same name. The schedules named in `keep` aren't removed.
    pub fn between(queue: &[Schedule], settings: &[ScheduleSpec], keep: &[String]) -> Self {
        let mut changes = Self::default();
        for spec in settings {
            match queue.iter().find(|schedule| schedule.spec.name == spec.name) {
                None => changes.added.push(spec.name.clone()),
                Some(old) if old.spec != *spec || !old.is_from_settings => changes.changed.push(spec.name.clone()),
                Some(_) => {}
            }
        }
        let is_gone = |old: &&Schedule| old.is_from_settings && !settings.iter().any(|spec| spec.name == old.spec.name);
        changes.removed = queue.iter().filter(is_gone).map(|old| old.spec.name.clone()).collect();
        changes.removed.retain(|name| !keep.contains(name));
        changes
    }

    /// Whether a schedule of the settings has to be written.
    pub fn include(&self, name: &str) -> bool {
        self.added.iter().chain(&self.changed).any(|changed| changed == name)
    }

    /// Whether there is no difference.
    pub fn is_empty(&self) -> bool {
        self.added.is_empty() && self.changed.is_empty() && self.removed.is_empty()
    }
}
