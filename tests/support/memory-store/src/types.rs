//! Stores the pauses and limits of job types.

use std::time::Duration;

use jobq_queue::policy::limits::Gate;
use jobq_queue::{
    Id, JobType, Obstacle, Pause, PauseScope, Quota, Status, Timestamp, TypeLimits, TypeState, TypeStates,
};

use crate::table::Table;

impl Table {
    /// Pauses `scope`, unless it is already paused for longer. Returns the pause that is now in effect.
    pub fn pause(
        &mut self,
        scope: &PauseScope,
        length: Option<Duration>,
        reason: Option<&str>,
        now: Timestamp,
    ) -> Pause {
        let pause = Pause::begin(now, length, reason);
        if let Some(earlier) = self.pauses.get(scope.as_str())
            && !pause.may_replace(earlier)
        {
            return earlier.clone();
        }
        self.pauses.insert(scope.as_str().to_owned(), pause.clone());
        pause
    }

    /// Ends the pause of `scope` and returns it, or returns `None` if `scope` isn't paused.
    pub fn resume(&mut self, scope: &PauseScope, now: Timestamp) -> Option<Pause> {
        self.pauses.remove(scope.as_str()).filter(|pause| pause.holds(now))
    }

    /// Returns the pauses and limits of each type.
    pub fn types(&self, now: Timestamp) -> TypeStates {
        let state = |name: &String| {
            let pause = self.pauses.get(name).filter(|pause| pause.holds(now)).cloned();
            let limits = self.limits.get(name).copied().unwrap_or_default();
            let usage = self.usage(name, None);
            let rate = Quota { max_running: None, ..limits.total };
            let running = if limits.total.max_running.is_some() { usage.running } else { 0 };
            let starts_left = if rate.rate.is_some() { Some(rate.capacity(usage, now)) } else { None };
            TypeState { pause, limits, running, starts_left }
        };
        TypeStates::of(self.pauses.keys().chain(self.limits.keys()).map(|name| (name.clone(), state(name))).collect())
    }

    /// Returns the pause, limit or group hold that keeps a pending or failed job from being claimed, if there is one.
    pub fn obstacle(&self, id: &Id, now: Timestamp) -> Option<Obstacle> {
        let job = self.find(id).filter(|job| matches!(job.status, Status::Pending | Status::Failed))?;
        if let Some(pause) = self.types(now).pause_of(&job.job_type) {
            return Some(Obstacle::Paused(pause.clone()));
        }
        let TypeLimits { total, per_group } = self.limits.get(&job.job_type).copied().unwrap_or_default();
        if let Gate::Closed(until) = total.gate(self.usage(&job.job_type, None), now) {
            return Some(Obstacle::TypeLimit(total, until));
        }
        let Some(group) = &job.group else { return self.ungrouped_hold(&job.job_type, now).map(Obstacle::GroupHeld) };
        let of_group = self.usage(&job.job_type, Some(group));
        if let Some(until) = of_group.hold(now) {
            return Some(Obstacle::GroupHeld(until));
        }
        match per_group.gate(of_group, now) {
            Gate::Closed(until) => Some(Obstacle::GroupLimit(per_group, until)),
            Gate::Open => None,
        }
    }

    /// Replaces the limits of these types. Does nothing if they are all unchanged.
    pub fn set_limits(&mut self, limits: &[(JobType, TypeLimits)], now: Timestamp) {
        let current = |job_type: &JobType| self.limits.get(job_type.as_str()).copied().unwrap_or_default();
        if limits.iter().all(|(job_type, limits)| current(job_type) == *limits) {
            return;
        }
        for (job_type, limits) in limits {
            self.limits.insert(job_type.as_str().to_owned(), *limits);
            for ((_, group), stored) in self.arrivals.iter_mut().filter(|((name, _), _)| name == job_type.as_str()) {
                let rate = if group.is_some() { limits.per_group.rate } else { limits.total.rate };
                if let Some(rate) = rate {
                    *stored = (stored.0.min(rate.latest_arrival(now)), now);
                }
            }
        }
        self.limits.retain(|_, limits| !limits.is_unlimited());
    }

    /// Returns `None` if the type isn't paused. Otherwise, the inner value is the time at which the pause ends, or
    /// `None` if it lasts until the type is resumed.
    pub(crate) fn paused_until(&self, job_type: &str, now: Timestamp) -> Option<Option<Timestamp>> {
        let pauses = [job_type, PauseScope::ALL].into_iter().filter_map(|name| self.pauses.get(name));
        pauses.filter(|pause| pause.holds(now)).reduce(Pause::longer).map(|pause| pause.until)
    }
}
