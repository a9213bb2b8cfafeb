//! Lists, selects and counts jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jobq_queue::{
    Activities, Counts, DigestPrefix, Filter, Job, JobLink, JobRef, JobTime, JobType, Order, Overview, Page, Position,
    Search, Selected, Status, Timestamp, TypeOverview, TypePattern, Usage, WaitingTypes,
};

use crate::indexes::ClaimPosition;
use crate::table::Table;

impl Table {
    /// Returns one page of the jobs that match `filter`. `show` turns a stored job into the form that readers see.
    pub(crate) fn list(&self, filter: &Filter, show: impl Fn(&Job) -> Job, now: Timestamp) -> Page<Job> {
        let mut jobs = self.matching(filter, show, now);
        let is_after = |job: &Job, after: Position| position(job, filter.order).cmp_in(&after, filter.order).is_gt();
        jobs.retain(|job| filter.after.is_none_or(|after| is_after(job, after)));
        let more = jobs.len() >= filter.limit;
        jobs.truncate(filter.limit);
        let next = if more { jobs.last().map(|job| position(job, filter.order)) } else { None };
        let compared = if filter.compares_each() { self.rows.len() } else { 0 };
        Page { jobs, next, compared }
    }

    /// Returns all jobs that match `filter`, in the order that it requests.
    pub(crate) fn matching(&self, filter: &Filter, show: impl Fn(&Job) -> Job, now: Timestamp) -> Vec<Job> {
        let fits = |job: &Job| filter.names(job.status) && self.fits(filter, job, now);
        let mut jobs: Vec<Job> = self.jobs().rev().map(show).filter(fits).collect();
        jobs.sort_by(|one, other| position(one, filter.order).cmp_in(&position(other, filter.order), filter.order));
        jobs
    }

    /// Returns whether a job meets all conditions of `filter` other than its status.
    fn fits(&self, filter: &Filter, job: &Job, now: Timestamp) -> bool {
        let is = |wanted: &Option<String>, found: Option<&str>| wanted.is_none() || wanted.as_deref() == found;
        let contains = |text: &String| {
            let error = job.error.as_deref().unwrap_or_default().to_ascii_lowercase();
            error.contains(&text.to_ascii_lowercase())
        };
        let ran = |digest: &DigestPrefix| {
            let mut digests = self.attempts(&job.id).iter().filter_map(|attempt| attempt.digest);
            digests.any(|ran| ran.to_string().starts_with(digest.as_str()))
        };
        let at = match filter.by {
            JobTime::Created => Some(job.created_at),
            JobTime::Started => job.started_at,
            JobTime::Ended => job.completed_at,
            JobTime::Latest => job.completed_at.or(Some(job.created_at)),
        };
        let (first, last) = filter.period(now);
        let has_period = filter.since.is_some() || filter.until.is_some();
        let has_type = |wanted: &String| match wanted.strip_suffix('*') {
            Some(prefix) => job.job_type.starts_with(prefix),
            None => job.job_type == *wanted,
        };
        filter.job_type.as_ref().is_none_or(has_type)
            && filter.id.as_ref().is_none_or(|start| job.id.as_str().starts_with(start))
            && is(&filter.key, job.key.as_deref())
            && is(&filter.group, job.group.as_deref())
            && filter.tags.iter().all(|(name, value)| job.tags.get(name) == Some(value))
            && filter.among.as_ref().is_none_or(|jobs| jobs.contains(&job.reference))
            && filter.waiting.is_none_or(|waiting| self.with_waits(job).waiting(now) == Some(waiting))
            && filter.search.as_ref().is_none_or(|search| has_text(job, search))
            && (filter.enqueued_by.is_none() || filter.enqueued_by == job.enqueued_by)
            && filter.error.as_ref().is_none_or(contains)
            && filter.digest.as_ref().is_none_or(ran)
            && (!has_period || at.is_some_and(|at| (first..=last).contains(&at)))
    }

    /// Returns a stored job with [`Job::stopped_at_wait`] filled in, which is derived from its steps.
    pub(crate) fn with_waits(&self, job: &Job) -> Job {
        let row = &self.rows[&job.reference];
        let stopped_at_wait = row.job.status == Status::Pending && row.open_waits().next().is_some();
        Job { stopped_at_wait, forgiven: row.forgiven(), stuck_since: row.stuck_since(), ..job.clone() }
    }

    /// Returns the jobs that satisfy `predicate`, newest first.
    pub(crate) fn latest(&self, limit: usize, predicate: impl Fn(&Job) -> bool) -> Vec<JobLink> {
        let link = |job: &Job| JobLink { id: job.id.clone(), job_type: job.job_type.clone(), status: job.status };
        self.jobs().rev().filter(|job| predicate(job)).take(limit).map(link).collect()
    }

    /// Returns the activity statistics for the `last` period before `now`.
    pub fn activity(&self, last: Duration, now: Timestamp) -> Activities {
        let since = now.before(last).floor(Activities::PERIOD);
        let periods = self.activity.clone().into_periods().filter(|period| period.start >= since);
        Activities { now, periods: periods.collect() }
    }

    pub(crate) fn usage_on(&self, day: Timestamp, pattern: &TypePattern) -> Vec<Usage> {
        let periods = self.activity.clone().into_periods().filter(|period| period.start != Activities::BEGINNING);
        let all = periods.filter_map(|period| Usage::of(&period)).chain(self.old_usage.iter().cloned());
        Usage::sum(all.filter(|usage| usage.day == day.floor(Usage::DAY) && pattern.matches(&usage.job_type)))
    }

    pub(crate) fn waiting_types(&self, now: Timestamp) -> WaitingTypes {
        let has_changed_parents = !self.dependencies.changed.is_empty();
        let mut waiting = WaitingTypes { now, due: BTreeSet::new(), next_due_at: None, has_changed_parents };
        for job in self.jobs().filter(|job| job.status.is_waiting() && !job.blocked) {
            if job.scheduled_at <= now {
                waiting.due.extend(JobType::parse(&job.job_type).ok());
            } else {
                waiting.add_later(job.scheduled_at);
            }
        }
        waiting
    }

    pub(crate) fn count_waiting(&self, pattern: &TypePattern) -> u64 {
        self.jobs().filter(|job| job.status.is_waiting() && pattern.matches(&job.job_type)).count() as u64
    }

    pub(crate) fn types_with_waiting_jobs(&self, pattern: &TypePattern) -> BTreeSet<String> {
        let waiting = self.jobs().filter(|job| job.status.is_waiting() && pattern.matches(&job.job_type));
        waiting.map(|job| job.job_type.clone()).collect()
    }

    /// Counts jobs by status, in total and for each type.
    pub(crate) fn overview(&self, now: Timestamp, show: impl Fn(&Job) -> Job) -> Overview {
        let mut types = BTreeMap::<String, TypeOverview>::new();
        let mut counts = Counts::new();
        for job in self.jobs().map(show) {
            *counts.entry(job.status).or_default() += 1;
            if job.status.is_terminal() && job.status != Status::Dead {
                continue;
            }
            let entry = types.entry(job.job_type.clone()).or_default();
            *entry.counts.entry(job.status).or_default() += 1;
            entry.stuck += u64::from(self.rows[&job.reference].stuck_since().is_some());
            let is_due =
                matches!(job.status, Status::Pending | Status::Failed) && !job.blocked && job.scheduled_at <= now;
            if is_due {
                entry.due += 1;
                if entry.oldest_due.is_none_or(|oldest| job.scheduled_at < oldest) {
                    entry.oldest_due = Some(job.scheduled_at);
                }
            }
        }
        let types = types.into_iter().map(|(job_type, found)| TypeOverview { job_type, ..found }).collect();
        Overview { counts, types }
    }

    /// Selects the jobs that match `filter` for a bulk operation. They are ordered by status, and then by when they
    /// finished or are due.
    pub fn select(&self, filter: &Filter, now: Timestamp) -> Selected {
        let is_named = |status: &Status| filter.allows(*status);
        let found = Status::ALL.into_iter().filter(is_named).flat_map(|status| self.of_state(status));
        let fitting = found.filter(|job| self.fits(filter, job, now));
        self.selected(fitting.take(filter.limit).map(|job| job.reference).collect())
    }

    /// Counts the jobs that are pending, failed or running.
    pub fn unfinished(&self) -> usize {
        self.rows.len() - self.indexes.ended.len()
    }

    /// Counts jobs by status.
    pub fn counts(&self) -> Counts {
        let mut counts = Counts::new();
        for job in self.jobs() {
            *counts.entry(job.status).or_default() += 1;
        }
        counts
    }

    /// Counts the waiting jobs that aren't due yet but will be `within` this time.
    pub fn due_within(&self, within: Duration, now: Timestamp) -> u64 {
        let is_due = |spot: &&ClaimPosition| spot.scheduled_at > now && spot.scheduled_at <= now.after(within);
        self.indexes.waiting.values().flatten().filter(is_due).count() as u64
    }

    pub(crate) fn selected(&self, jobs: Vec<JobRef>) -> Selected {
        let first = jobs.iter().take(Selected::FIRST).filter_map(|job| self.rows.get(job));
        let first = first.map(|row| row.job.id.clone()).collect();
        Selected { jobs, first }
    }

    /// Returns the jobs with this status, ordered by when they finished or are due.
    fn of_state(&self, status: Status) -> Vec<&Job> {
        let mut jobs: Vec<&Job> = self.jobs().filter(|job| job.status == status).collect();
        jobs.sort_by_key(|job| job.completed_at.unwrap_or(job.scheduled_at));
        jobs
    }
}

pub(crate) fn position(job: &Job, order: Order) -> Position {
    let at = match order {
        Order::Created => None,
        Order::Ended => job.completed_at,
        Order::Scheduled => Some(job.scheduled_at),
    };
    Position { at, job: job.reference }
}

fn has_text(job: &Job, search: &Search) -> bool {
    let tags = job.tags.iter().map(|(name, value)| format!("{name}={value}"));
    let fields = [&job.key, &job.group, &job.error].into_iter().flatten().chain([&job.payload]).cloned();
    fields.chain([job.id.to_string()]).chain(tags).any(|text| text.to_ascii_lowercase().contains(search.as_str()))
        || search.escaped().iter().any(|text| job.payload.to_ascii_lowercase().contains(text))
}
