//! Tracks the concurrency and rate limits of types and groups, and finds grouped jobs for a claim.

use std::collections::BTreeSet;
use std::ops::Bound;

use jobq_queue::policy::limits::{Usage, micros};
use jobq_queue::policy::round_robin::{Head, Lookup, RoundRobin};
use jobq_queue::{Job, JobRef, JobType, Quota, Timestamp};

use crate::indexes::GroupPosition;
use crate::table::Table;

impl Table {
    /// Returns how much of its limits a type is using, or one group of the type if `group` is set.
    pub(crate) fn usage(&self, job_type: &str, group: Option<&str>) -> Usage {
        let counts =
            |job: &&Job| job.job_type == job_type && group.is_none_or(|group| job.group.as_deref() == Some(group));
        let arrival = self.arrivals.get(&(job_type.to_owned(), group.map(str::to_owned))).map(|(arrival, _)| *arrival);
        let held_until = group.and_then(|group| self.holds.get(&(job_type.to_owned(), group.to_owned())).copied());
        Usage { running: self.running().filter(counts).count(), arrival, held_until }
    }

    /// Puts a group hold on the group of `job`, so that none of its jobs starts before `until`. Never shortens a hold.
    pub(crate) fn hold_group(&mut self, job: JobRef, until: Timestamp, now: Timestamp) {
        if let Some(Job { job_type, group, .. }) = self.rows.get(&job).map(|row| &row.job) {
            let held_until = self.holds.entry((job_type.clone(), group.clone().unwrap_or_default())).or_insert(until);
            *held_until = until.max(*held_until);
        }
        self.holds.retain(|_, until| *until > now);
    }

    /// Returns when the hold on a type's jobs without a group ends, if one is in effect.
    pub(crate) fn ungrouped_hold(&self, job_type: &str, now: Timestamp) -> Option<Timestamp> {
        self.holds.get(&(job_type.to_owned(), String::new())).copied().filter(|until| *until > now)
    }

    /// Counts a newly leased job against the rate limits of its type and its group.
    pub(crate) fn count_start(&mut self, job: JobRef, now: Timestamp) {
        let Some(row) = self.rows.get(&job) else { return };
        let job_type = row.job.job_type.clone();
        let group = row.job.group.clone();
        let Some(limits) = self.limits.get(&job_type).copied() else { return };
        let mut quotas = vec![(limits.total, None)];
        if group.is_some() {
            quotas.push((limits.per_group, group));
        }

        for (quota, group) in quotas {
            let mut usage = self.usage(&job_type, group.as_deref());
            quota.start(&mut usage, now);
            if quota.rate.is_some()
                && let Some(arrival) = usage.arrival
            {
                let is_new = self.arrivals.insert((job_type.clone(), group), (arrival, now)).is_none();
                if is_new {
                    self.arrivals.retain(|_, (arrival, _)| *arrival >= micros(now));
                }
            }
        }
    }

    /// Adjusts the rate limits if the clock was set back, as if no time had passed since each limit was last used.
    pub(crate) fn follow_clock(&mut self, now: Timestamp) {
        for (arrival, updated_at) in self.arrivals.values_mut().filter(|(_, updated_at)| *updated_at > now) {
            *arrival -= micros(*updated_at) - micros(now);
            *updated_at = now;
        }
    }
}

/// The waiting jobs of one type that have a group.
pub(crate) struct GroupsOfType<'t> {
    pub(crate) table: &'t Table,
    pub(crate) job_type: &'t JobType,
    pub(crate) quota: Quota,
}

impl GroupsOfType<'_> {
    /// Returns the waiting jobs that sort after `position`, in order.
    fn waiting_behind(&self, position: GroupPosition) -> impl Iterator<Item = Head> {
        let grouped = self.table.indexes.grouped.get(self.job_type.as_str()).into_iter();
        let rest =
            grouped.flat_map(move |grouped| grouped.range((Bound::Excluded(position.clone()), Bound::Unbounded)));
        rest.map(|(inverse_priority, _, scheduled_at, job)| Head {
            priority: -inverse_priority,
            scheduled_at: *scheduled_at,
            job: *job,
        })
    }

    fn group_of(&self, job: JobRef) -> Option<String> {
        self.table.rows.get(&job).and_then(|row| row.job.group.clone())
    }

    /// Answers the lookups of `round_robin` until it has found its next job, or knows that there is none.
    pub(crate) fn advance(&self, round_robin: &mut RoundRobin, limit: usize) {
        while let Some(lookup) = round_robin.advance(limit) {
            match lookup {
                Lookup::NextPriority { below } => round_robin.found_priority(self.next_priority(below)),
                Lookup::NextGroup { priority, after } => round_robin.found_group(self.next_group(priority, after)),
                Lookup::FirstOfGroup { priority, job, limit } => {
                    round_robin.found_jobs(self.first_of_group(priority, job, limit));
                }
            }
        }
    }

    fn next_priority(&self, below: i64) -> Option<i64> {
        if self.table.indexes.grouped.get(self.job_type.as_str()).is_none_or(BTreeSet::is_empty) {
            return None;
        }
        let first = self.waiting_behind(first_position(below - 1, String::new())).next();
        first.map(|head| head.priority)
    }

    fn next_group(&self, priority: i64, after: Option<JobRef>) -> Option<(Head, Usage)> {
        let position = match after.and_then(|job| self.group_of(job)) {
            Some(group) => (-priority, group, Timestamp::from_millis(i64::MAX), JobRef::from_seq(i64::MAX)),
            None => first_position(priority, String::new()),
        };
        let head = self.waiting_behind(position).next()?;
        if head.priority != priority {
            return None;
        }
        let usage = self.table.usage(self.job_type.as_str(), self.group_of(head.job).as_deref());
        Some((head, usage))
    }

    fn first_of_group(&self, priority: i64, job: JobRef, limit: usize) -> Vec<Head> {
        let Some(group) = self.group_of(job) else { return Vec::new() };
        let behind = self.waiting_behind(first_position(priority, group.clone()));
        let of_group =
            behind.take_while(|head| head.priority == priority && self.group_of(head.job).as_ref() == Some(&group));
        of_group.take(limit).collect()
    }
}

/// Returns a position that sorts just before the jobs of `group` that have this priority.
fn first_position(priority: i64, group: String) -> GroupPosition {
    (-priority, group, Timestamp::from_millis(i64::MIN), JobRef::from_seq(i64::MIN))
}
