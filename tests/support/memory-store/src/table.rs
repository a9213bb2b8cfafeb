//! The state of the queue, and the helpers that all operations use to find a row, check its lease and change it.

use std::collections::BTreeMap;

use jobq_queue::model::stats::activity::Tally;
use jobq_queue::policy::round_robin::Cursor;
use jobq_queue::{
    AttemptRecord, CodeOwner, Digest, Id, Job, JobRef, JobType, Lease, Lifetime, LogLine, Pause, Release, Resolved,
    Schedule, Status, Timestamp, TypeLimits, TypePattern, Usage,
};

use crate::dependencies::Dependencies;
use crate::deployments::StoredVersion;
use crate::history::Row;
use crate::incident_rows::Incidents;
use crate::indexes::Indexes;
use crate::tenants::TenantRows;

/// The whole state of a queue, as a plain value.
///
/// Each operation of [`Store`](jobq_queue::Store) is a method. Those that depend on the time take it as an argument.
#[derive(Clone, Debug, Default)]
pub struct Table {
    pub(crate) rows: BTreeMap<JobRef, Row>,
    pub(crate) indexes: Indexes,
    pub(crate) dependencies: Dependencies,
    /// The job that each id of a follow-up that wasn't inserted stands for.
    pub(crate) aliases: BTreeMap<Id, JobRef>,
    /// The number of jobs ever added. A row number is never reused.
    pub(crate) inserted: i64,
    pub(crate) schedules: BTreeMap<String, Schedule>,
    /// The pauses by job type. A pause of all types has the key [`PauseScope::ALL`](jobq_queue::PauseScope::ALL).
    pub(crate) pauses: BTreeMap<String, Pause>,
    /// The limits by job type. A type without limits has no entry.
    pub(crate) limits: BTreeMap<String, TypeLimits>,
    pub(crate) lifetimes: BTreeMap<TypePattern, Lifetime>,
    /// The state of each rate limit, by type and group. The group is `None` for the limit of the whole type.
    ///
    /// The value is the limit's theoretical arrival time in microseconds, and the time at which that was last updated.
    pub(crate) arrivals: BTreeMap<(String, Option<String>), (i64, Timestamp)>,
    /// The time at which each group hold ends, by type and group.
    pub(crate) holds: BTreeMap<(String, String), Timestamp>,
    /// For each type, the position at which the next claim resumes the round-robin over its groups.
    pub(crate) round_robin_positions: BTreeMap<JobType, Cursor>,
    /// When each version of each type went into service.
    pub(crate) versions: BTreeMap<JobType, BTreeMap<Digest, Timestamp>>,
    /// The versions of each deployed type with their owner and code, newest first.
    pub(crate) deployed: BTreeMap<JobType, Vec<StoredVersion>>,
    /// The releases of each owner with their patterns, newest first.
    pub(crate) releases: BTreeMap<CodeOwner, Vec<(Release, TypePattern)>>,
    pub(crate) activity: Tally,
    /// What was consumed in the periods of `activity` that have been merged into its catch-all period.
    pub(crate) old_usage: Vec<Usage>,
    pub(crate) incidents: Incidents,
    pub(crate) tenants: TenantRows,
}

impl Table {
    /// Creates an empty queue.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns all jobs, in the order in which they were inserted.
    pub fn jobs(&self) -> impl DoubleEndedIterator<Item = &Job> {
        self.rows.values().map(|row| &row.job)
    }

    /// Returns the job with exactly this id.
    pub fn find(&self, id: &Id) -> Option<&Job> {
        self.row(id).map(|row| &row.job)
    }

    /// Resolves a full id, or a unique prefix of at least [`Resolved::MIN_PREFIX`] characters.
    pub fn resolve(&self, id: &Id) -> Resolved {
        if self.find(id).is_some() {
            return Resolved::Job(id.clone());
        }
        if id.as_str().chars().count() < Resolved::MIN_PREFIX {
            return Resolved::NotFound;
        }
        Resolved::of_candidates(self.indexes.ids_from(id).take(Resolved::LISTED).cloned().collect())
    }

    /// Returns the job whose id ends with `end`.
    pub fn resolve_end(&self, end: &Id) -> Resolved {
        let ids = self.jobs().map(|job| &job.id).filter(|id| id.as_str().ends_with(end.as_str()));
        let mut candidates: Vec<Id> = ids.take(Resolved::LISTED).cloned().collect();
        candidates.sort();
        Resolved::of_candidates(candidates)
    }

    /// Returns a job's last 100 finished attempts, oldest first.
    pub fn attempts(&self, id: &Id) -> &[AttemptRecord] {
        self.row(id).map_or(&[], |row| &row.history.attempts)
    }

    /// Returns a job's log lines, oldest first.
    pub fn logs(&self, id: &Id) -> &[LogLine] {
        self.row(id).map_or(&[], |row| &row.history.lines)
    }

    pub(crate) fn row(&self, id: &Id) -> Option<&Row> {
        self.rows.get(&self.indexes.of_id(id)?)
    }

    /// Returns whether `job` exists and has one of these statuses.
    pub(crate) fn has_status(&self, job: JobRef, statuses: &[Status]) -> bool {
        self.rows.get(&job).is_some_and(|row| statuses.contains(&row.job.status))
    }

    /// Returns the row of the leased job, or `None` if the lease is stale.
    pub(crate) fn held(&mut self, lease: &Lease) -> Option<&mut Row> {
        let row = self.rows.get_mut(&lease.job)?;
        if row.holds(lease) && row.job.status == Status::Running { Some(row) } else { None }
    }

    /// Changes the row of the leased job. Returns `false`, and changes nothing, if the lease is stale.
    pub(crate) fn change_held(&mut self, lease: &Lease, change: impl FnOnce(&mut Row)) -> bool {
        if self.held(lease).is_none() {
            return false;
        }
        self.change(lease.job, change);
        true
    }

    /// Changes a row, and does what triggers and indexes do in a database. Returns `None` if there is no such row.
    pub(crate) fn change<T>(&mut self, job: JobRef, change: impl FnOnce(&mut Row) -> T) -> Option<T> {
        let row = self.rows.get_mut(&job)?;
        self.indexes.remove(&row.job);
        let before = row.job.status;
        let result = change(row);
        // A holder that has a successor passes its key on, instead of holding it after it has completed.
        if before != Status::Completed
            && row.job.status == Status::Completed
            && let Some(key) = &row.job.key
            && self.indexes.of_key(&row.job.job_type, key).is_some()
        {
            row.job.unique_until = None;
        }
        self.indexes.add(&row.job);
        if row.job.status != before && row.job.status == Status::Dead {
            self.incidents.job_died(&row.job, &self.tenants);
        }
        // Children are only updated when their parent finishes or is revived, not when it is claimed or snoozed. The
        // databases do the same, and this must match because it decides which job of a cycle is cancelled.
        if row.job.status != before && (row.job.status.is_terminal() || before.is_terminal()) {
            self.dependencies.parent_changed(job);
        }
        if row.job.status.is_terminal() && !before.is_terminal() {
            self.pass_unread_signals(job);
        }
        Some(result)
    }

    pub(crate) fn delete(&mut self, job: JobRef) {
        if let Some(row) = self.rows.remove(&job) {
            self.indexes.remove(&row.job);
            self.indexes.remove_id(&row.job.id);
            if row.job.started_at.is_some() {
                self.mark_parents_acted_on(job);
            }
            self.aliases.retain(|_, holder| *holder != job);
            self.dependencies.delete(job, row.job.status == Status::Completed);
        }
    }
}

impl Row {
    /// Returns whether `lease` is the most recent lease on this job. The job may no longer be running.
    pub(crate) fn holds(&self, lease: &Lease) -> bool {
        self.job.lease == lease.token && self.job.worker.as_deref() == Some(lease.worker.as_str())
    }
}

/// Returns whether a job that has a key, and isn't a successor, holds that key at `now`.
pub(crate) fn holds(status: Status, unique_until: Option<Timestamp>, now: Timestamp) -> bool {
    match status {
        Status::Pending | Status::Running | Status::Failed => true,
        Status::Completed => unique_until.is_some_and(|until| until > now),
        Status::Dead | Status::Cancelled => false,
    }
}
