//! Stores schedules and enqueues their occurrences.

use jobq_queue::{
    Daemon, DueSchedules, NewSchedule, Schedule, ScheduleChanges, ScheduleRefusal, ScheduleSpec, Schedules, StoreError,
    Tick, Ticked, Timestamp, TypeSet,
};

use crate::table::Table;

impl Table {
    /// Returns all schedules, ordered by name.
    pub fn schedules(&self, now: Timestamp) -> Schedules {
        Schedules { now, all: self.schedules.values().cloned().collect() }
    }

    pub(crate) fn due_schedules(&self, now: Timestamp) -> DueSchedules {
        let unpaused = self.schedules.values().filter(|schedule| schedule.paused_at.is_none()).cloned();
        let (due, later): (Vec<_>, Vec<_>) = unpaused.partition(|schedule| schedule.next_at <= Some(now));
        DueSchedules { now, due, next_at: later.iter().filter_map(|schedule| schedule.next_at).min() }
    }

    /// Adds or updates the configured schedules `specs`, and deletes those named in `remove` unless they are paused.
    pub fn set_schedules(&mut self, specs: Vec<ScheduleSpec>, remove: &[String]) -> ScheduleChanges {
        let old: Vec<Schedule> = self.schedules.values().cloned().collect();
        let changes = ScheduleChanges::between(&old, &specs, remove);
        self.schedules.retain(|name, _| !changes.removed.contains(name));
        for spec in specs.into_iter().filter(|spec| changes.include(&spec.name)) {
            let name = spec.name.clone();
            let schedule = from_settings(spec, self.schedules.get(&name));
            self.schedules.insert(name, schedule);
        }
        changes
    }

    pub(crate) fn put_schedule(&mut self, new: NewSchedule, daemons: &[Daemon]) -> Result<bool, ScheduleRefusal> {
        let old = self.schedules.get(&new.spec.name);
        if let Some(old) = old {
            old.check_owner(new.types.as_ref(), daemons)?;
        }
        if let Some(quota) = new.quota_to_check(old) {
            let count =
                self.schedules.values().filter(|schedule| quota.pattern.matches(&schedule.spec.job_type)).count();
            if count as u64 >= quota.max {
                return Err(ScheduleRefusal::OverQuota);
            }
        }
        let deployed_with = old.and_then(|old| old.deployed_with.clone());
        let schedule = Schedule { is_from_settings: false, deployed_with, ..from_settings(new.spec, old) };
        Ok(self.schedules.insert(schedule.spec.name.clone(), schedule).is_none())
    }

    pub(crate) fn delete_schedule(
        &mut self,
        name: &str,
        types: Option<&TypeSet>,
        daemons: &[Daemon],
    ) -> Result<bool, ScheduleRefusal> {
        let Some(old) = self.schedules.get(name) else { return Ok(false) };
        old.check_owner(types, daemons)?;
        self.schedules.remove(name);
        Ok(true)
    }

    /// Advances a schedule and enqueues its due occurrences, unless the schedule has changed since it was read.
    ///
    /// # Errors
    ///
    /// Fails like [`enqueue`](Self::enqueue), and doesn't advance the schedule in that case.
    pub fn tick(&mut self, tick: Tick, now: Timestamp) -> Result<Ticked, StoreError> {
        let Tick { schedule: seen, next_at, last_at, jobs } = tick;
        if !self.schedules.get(&seen.spec.name).is_some_and(|schedule| may_tick(&seen, schedule)) {
            return Ok(Ticked::Outdated);
        }
        let added = self.enqueue(jobs, now)?;
        if let Some(schedule) = self.schedules.get_mut(&seen.spec.name) {
            schedule.next_at = next_at;
            schedule.last_at = last_at;
            schedule.error = None;
        }
        Ok(Ticked::Done(added))
    }

    /// Records why a schedule can't enqueue jobs. Returns whether the error is new.
    pub fn record_schedule_error(&mut self, name: &str, error: &str) -> bool {
        let Some(schedule) = self.schedules.get_mut(name) else { return false };
        if schedule.error.as_deref() == Some(error) {
            return false;
        }
        schedule.error = Some(error.to_owned());
        true
    }

    /// Pauses a schedule until it is resumed. Returns whether the schedule exists.
    pub fn pause_schedule(&mut self, name: &str, now: Timestamp) -> bool {
        let Some(schedule) = self.schedules.get_mut(name) else { return false };
        if schedule.paused_at.is_none() {
            schedule.paused_at = Some(now);
        }
        true
    }

    /// Resumes a schedule, skipping occurrences that passed during the pause. Returns whether the schedule exists.
    pub fn resume_schedule(&mut self, name: &str) -> bool {
        let Some(schedule) = self.schedules.get_mut(name) else { return false };
        if schedule.paused_at.take().is_some() {
            schedule.next_at = None;
        }
        true
    }
}

/// Creates a schedule from the settings. If it replaces `old`, it keeps the old state, but a changed timing takes effect
/// from now on.
fn from_settings(spec: ScheduleSpec, old: Option<&Schedule>) -> Schedule {
    let mut schedule = Schedule {
        spec,
        is_from_settings: true,
        deployed_with: None,
        next_at: None,
        last_at: None,
        paused_at: None,
        error: None,
    };
    if let Some(old) = old {
        schedule.last_at = old.last_at;
        schedule.paused_at = old.paused_at;
        if have_same_timing(&old.spec, &schedule.spec) {
            schedule.next_at = old.next_at;
        }
    }
    schedule
}

/// Returns whether a tick that was computed from `seen` is still valid. `current` is the schedule as it is stored now: it
/// must not be paused, and must have the same timing and next occurrence.
fn may_tick(seen: &Schedule, current: &Schedule) -> bool {
    current.paused_at.is_none() && seen.next_at == current.next_at && have_same_timing(&seen.spec, &current.spec)
}

fn have_same_timing(one: &ScheduleSpec, other: &ScheduleSpec) -> bool {
    one.cron == other.cron && one.every_ms == other.every_ms && one.zone == other.zone
}
