//! The rows, and what the operations share: find a row, check its lease, change it.

use std::collections::BTreeMap;

use jobq_queue::model::stats::activity::Tally;
use jobq_queue::policy::round_robin::Cursor;
use jobq_queue::{
    AttemptRecord, Id, Job, JobRef, JobType, Lease, LogLine, Pause, Resolved, Schedule, Status, Timestamp, TypeLimits,
};

use crate::dependencies::Dependencies;
use crate::history::Row;
use crate::incident_rows::Incidents;
use crate::indexes::Indexes;
use crate::version_rows::Versions;

/// A queue as a value. Each operation of [`Store`](jobq_queue::Store) is a method that takes the time.
#[derive(Clone, Debug, Default)]
pub struct Table {
    pub(crate) rows: BTreeMap<JobRef, Row>,
    pub(crate) indexes: Indexes,
    pub(crate) dependencies: Dependencies,
    /// The number of jobs ever added. A row number is never reused.
    pub(crate) inserted: i64,
    pub(crate) schedules: BTreeMap<String, Schedule>,
    /// By type, or [`PauseScope::ALL`](jobq_queue::PauseScope::ALL).
    pub(crate) pauses: BTreeMap<String, Pause>,
    /// The types that have limits.
    pub(crate) limits: BTreeMap<String, TypeLimits>,
    /// How far each rate is in use, by type and group; no group: the rate of the type. With when that was stored.
    pub(crate) arrivals: BTreeMap<(String, Option<String>), (i64, Timestamp)>,
    /// The groups that are held, by type and group.
    pub(crate) holds: BTreeMap<(String, String), Timestamp>,
    /// Where the round-robin of each type continues.
    pub(crate) round_robin_positions: BTreeMap<JobType, Cursor>,
    pub(crate) versions: Versions,
    pub(crate) activity: Tally,
    pub(crate) incidents: Incidents,
}

impl Table {
    /// An empty queue.
    pub fn new() -> Self {
        Self::default()
    }

    /// Every job, in order of insertion.
    pub fn jobs(&self) -> impl DoubleEndedIterator<Item = &Job> {
        self.rows.values().map(|row| &row.job)
    }

    /// One job.
    pub fn find(&self, id: &Id) -> Option<&Job> {
        self.row(id).map(|row| &row.job)
    }

    /// The job whose id this is, or begins with it.
    pub fn resolve(&self, id: &Id) -> Resolved {
        if self.find(id).is_some() {
            return Resolved::Job(id.clone());
        }
        if id.as_str().chars().count() < Resolved::MIN_PREFIX {
            return Resolved::NotFound;
        }
        Resolved::of_candidates(self.indexes.ids_from(id).take(Resolved::LISTED).cloned().collect())
    }

    /// The last 100 attempts of a job that have ended, oldest first.
    pub fn attempts(&self, id: &Id) -> &[AttemptRecord] {
        self.row(id).map_or(&[], |row| &row.history.attempts)
    }

    /// Their log lines, in order.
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

    /// The row of a lease, if the lease is valid.
    pub(crate) fn held(&mut self, lease: &Lease) -> Option<&mut Row> {
        let row = self.rows.get_mut(&lease.job)?;
        if row.holds(lease) && row.job.status == Status::Running { Some(row) } else { None }
    }

    /// Changes the row of a lease. `false` if the lease is stale.
    pub(crate) fn change_held(&mut self, lease: &Lease, change: impl FnOnce(&mut Row)) -> bool {
        if self.held(lease).is_none() {
            return false;
        }
        self.change(lease.job, change);
        true
    }

    /// Changes a row and updates the indexes.
    pub(crate) fn change<T>(&mut self, job: JobRef, change: impl FnOnce(&mut Row) -> T) -> Option<T> {
        let row = self.rows.get_mut(&job)?;
        self.indexes.remove(&row.job);
        let before = row.job.status;
        let result = change(row);
        self.indexes.add(&row.job);
        if row.job.status != before && row.job.status == Status::Dead {
            self.incidents.job_died(&row.job);
        }
        // As in the databases, a claim or a snooze doesn't count. That decides which job of a cycle is cancelled.
        if row.job.status != before && (row.job.status.is_terminal() || before.is_terminal()) {
            self.dependencies.parent_changed(job);
        }
        Some(result)
    }

    pub(crate) fn delete(&mut self, job: JobRef) {
        if let Some(row) = self.rows.remove(&job) {
            self.indexes.remove(&row.job);
            self.indexes.remove_id(&row.job.id);
            self.dependencies.delete(job);
        }
    }
}

impl Row {
    /// Whether this is the latest lease.
    pub(crate) fn holds(&self, lease: &Lease) -> bool {
        self.job.lease == lease.token && self.job.worker.as_deref() == Some(lease.worker.as_str())
    }
}
