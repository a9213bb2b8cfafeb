//! Stores schedules and enqueues their occurrences.

use jobq_queue::{Schedule, ScheduleChanges, ScheduleSpec, Schedules, StoreError, Tick, Ticked, Timestamp};

use crate::table::Table;

impl Table {
    /// Returns all schedules, ordered by name.
    pub fn schedules(&self, now: Timestamp) -> Schedules {
        Schedules { now, all: self.schedules.values().cloned().collect() }
    }

    /// Adds, updates and deletes configured schedules so that they match `specs`. Schedules named in `keep` aren't
    /// deleted.
    pub fn set_schedules(&mut self, specs: Vec<ScheduleSpec>, keep: &[String]) -> ScheduleChanges {
        let old: Vec<Schedule> = self.schedules.values().cloned().collect();
        let changes = ScheduleChanges::between(&old, &specs, keep);
        self.schedules.retain(|name, _| !changes.removed.contains(name));
        for spec in specs.into_iter().filter(|spec| changes.include(&spec.name)) {
            let name = spec.name.clone();
            let schedule = Schedule::from_settings(spec, self.schedules.get(&name));
            self.schedules.insert(name, schedule);
        }
        changes
    }

    /// Advances a schedule and enqueues its due occurrences, unless the schedule has changed since it was read.
    ///
    /// # Errors
    ///
    /// Fails like [`enqueue`](Self::enqueue), and doesn't advance the schedule in that case.
    pub fn tick(&mut self, tick: Tick, now: Timestamp) -> Result<Ticked, StoreError> {
        let Tick { schedule: seen, next_at, last_at, jobs } = tick;
        if !self.schedules.get(&seen.spec.name).is_some_and(|schedule| seen.may_tick(schedule)) {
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
