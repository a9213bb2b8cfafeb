//! Schedules.

use jobq_queue::{Schedule, ScheduleChanges, ScheduleSpec, Schedules, StoreError, Tick, Ticked, Timestamp};

use crate::table::Table;

impl Table {
    /// Every schedule, by name.
    pub fn schedules(&self, now: Timestamp) -> Schedules {
        Schedules { now, all: self.schedules.values().cloned().collect() }
    }

    /// Makes the schedules of the settings exactly these, apart from those in `keep`.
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

    /// Moves a schedule on and adds the jobs of its slots, unless it has changed since it was read.
    ///
    /// # Errors
    /// As [`enqueue`](Self::enqueue). Then the schedule stays where it is.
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

    /// Notes why a schedule enqueues nothing. Returns whether that is new.
    pub fn record_schedule_error(&mut self, name: &str, error: &str) -> bool {
        let Some(schedule) = self.schedules.get_mut(name) else { return false };
        if schedule.error.as_deref() == Some(error) {
            return false;
        }
        schedule.error = Some(error.to_owned());
        true
    }

    /// Pauses a schedule. Returns whether there is one of this name.
    pub fn pause_schedule(&mut self, name: &str, now: Timestamp) -> bool {
        let Some(schedule) = self.schedules.get_mut(name) else { return false };
        if schedule.paused_at.is_none() {
            schedule.paused_at = Some(now);
        }
        true
    }

    /// Ends a pause. The next slot is computed from now. Returns whether there is a schedule of this name.
    pub fn resume_schedule(&mut self, name: &str) -> bool {
        let Some(schedule) = self.schedules.get_mut(name) else { return false };
        if schedule.paused_at.take().is_some() {
            schedule.next_at = None;
        }
        true
    }
}
