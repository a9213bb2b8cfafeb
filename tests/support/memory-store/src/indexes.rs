//! The table's indexes, which find jobs by id or unique key, and keep waiting, running and finished jobs in order.

use std::collections::{BTreeMap, BTreeSet};

use jobq_queue::policy::round_robin::Head;
use jobq_queue::{Id, Job, JobRef, Status, Timestamp};

/// The position of a waiting job in the order of claims: highest priority first, then by time, then by insertion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClaimPosition {
    inverse_priority: i32,
    pub(crate) scheduled_at: Timestamp,
    pub(crate) job: JobRef,
}

impl ClaimPosition {
    /// A position that sorts before those of all jobs.
    pub(crate) const FIRST: Self = Self {
        inverse_priority: i32::MIN,
        scheduled_at: Timestamp::from_millis(i64::MIN),
        job: JobRef::from_seq(i64::MIN),
    };

    fn of(job: &Job) -> Self {
        Self { inverse_priority: -i32::from(job.priority), scheduled_at: job.scheduled_at, job: job.reference }
    }

    pub(crate) fn of_head(head: Head) -> Self {
        let inverse_priority = i32::try_from(-head.priority).unwrap_or(i32::MAX);
        Self { inverse_priority, scheduled_at: head.scheduled_at, job: head.job }
    }

    pub(crate) fn priority(self) -> i64 {
        -i64::from(self.inverse_priority)
    }

    /// Returns a position that sorts after all jobs with this priority.
    pub(crate) fn end_of_priority(self) -> Self {
        let scheduled_at = Timestamp::from_millis(i64::MAX);
        let job = JobRef::from_seq(i64::MAX);
        Self { scheduled_at, job, ..self }
    }
}

/// The position of a waiting job that has a group: highest priority first, then by group, time and insertion.
pub(crate) type GroupPosition = (i64, String, Timestamp, JobRef);

fn group_position(job: &Job) -> Option<GroupPosition> {
    Some((-i64::from(job.priority), job.group.clone()?, job.scheduled_at, job.reference))
}

/// The indexes of a table. A job must be removed from them before it changes, and added again afterwards.
#[derive(Clone, Debug, Default)]
pub(crate) struct Indexes {
    ids: BTreeMap<Id, JobRef>,
    /// The unfinished jobs that have each key, by type and key: the holder, and then its successor.
    keys: BTreeMap<(String, String), BTreeSet<JobRef>>,
    /// The pending and failed jobs that aren't blocked, by type. This includes jobs that aren't due yet.
    pub(crate) waiting: BTreeMap<String, BTreeSet<ClaimPosition>>,
    /// The jobs in `waiting` that have a group, by type.
    pub(crate) grouped: BTreeMap<String, BTreeSet<GroupPosition>>,
    /// The running jobs, ordered by when their leases expire.
    pub(crate) running: BTreeSet<(Option<Timestamp>, JobRef)>,
    /// The finished jobs, ordered by status and then by when they finished.
    pub(crate) ended: BTreeSet<(Status, Option<Timestamp>, JobRef)>,
}

impl Indexes {
    pub(crate) fn of_id(&self, id: &Id) -> Option<JobRef> {
        self.ids.get(id).copied()
    }

    /// Returns the ids that start with `prefix`, in order.
    pub(crate) fn ids_from<'a>(&'a self, prefix: &'a Id) -> impl Iterator<Item = &'a Id> {
        let from = self.ids.range::<Id, _>(prefix..).map(|(id, _)| id);
        from.take_while(|id| id.as_str().starts_with(prefix.as_str()))
    }

    /// Returns the unfinished job that holds this unique key.
    pub(crate) fn of_key(&self, job_type: &str, key: &str) -> Option<JobRef> {
        self.keys.get(&(job_type.to_owned(), key.to_owned()))?.first().copied()
    }

    /// Returns the job that waits to take over this unique key.
    pub(crate) fn successor(&self, job_type: &str, key: &str) -> Option<JobRef> {
        self.keys.get(&(job_type.to_owned(), key.to_owned()))?.iter().nth(1).copied()
    }

    /// Adds the id of a new job. Returns `false` if another job already has that id.
    pub(crate) fn add_id(&mut self, id: &Id, job: JobRef) -> bool {
        if self.ids.contains_key(id) {
            return false;
        }
        self.ids.insert(id.clone(), job);
        true
    }

    pub(crate) fn remove_id(&mut self, id: &Id) {
        self.ids.remove(id);
    }

    pub(crate) fn add(&mut self, job: &Job) {
        match job.status {
            Status::Pending | Status::Failed if job.blocked => {}
            Status::Pending | Status::Failed => {
                match self.waiting.get_mut(job.job_type.as_str()) {
                    Some(waiting) => _ = waiting.insert(ClaimPosition::of(job)),
                    None => _ = self.waiting.insert(job.job_type.clone(), BTreeSet::from([ClaimPosition::of(job)])),
                }
                if let Some(position) = group_position(job) {
                    self.grouped.entry(job.job_type.clone()).or_default().insert(position);
                }
            }
            Status::Running => _ = self.running.insert((job.lease_until, job.reference)),
            Status::Completed | Status::Dead | Status::Cancelled => {
                self.ended.insert((job.status, job.completed_at, job.reference));
            }
        }
        if !job.status.is_terminal()
            && let Some(key) = &job.key
        {
            self.keys.entry((job.job_type.clone(), key.clone())).or_default().insert(job.reference);
        }
    }

    pub(crate) fn remove(&mut self, job: &Job) {
        match job.status {
            Status::Pending | Status::Failed => {
                if let Some(waiting) = self.waiting.get_mut(job.job_type.as_str()) {
                    waiting.remove(&ClaimPosition::of(job));
                }
                if let Some(grouped) = self.grouped.get_mut(&job.job_type)
                    && let Some(position) = group_position(job)
                {
                    grouped.remove(&position);
                }
            }
            Status::Running => _ = self.running.remove(&(job.lease_until, job.reference)),
            Status::Completed | Status::Dead | Status::Cancelled => {
                self.ended.remove(&(job.status, job.completed_at, job.reference));
            }
        }
        if !job.status.is_terminal()
            && let Some(key) = &job.key
            && let Some(jobs) = self.keys.get_mut(&(job.job_type.clone(), key.clone()))
        {
            jobs.remove(&job.reference);
        }
    }
}
