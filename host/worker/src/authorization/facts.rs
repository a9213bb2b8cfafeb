//! The state that authorisation depends on: that of the queue, and of the caller's earlier jobs.

use std::collections::{BTreeMap, HashMap};

use jobq_queue::{Id, Job, JobType, NewJob, Status, Storage};

use super::caller::Rights;

/// The facts about one new job. The default describes an empty queue and a caller that has created nothing.
#[derive(Debug, Default)]
pub struct Facts {
    /// The jobs that it names as parents. One that is missing here doesn't exist.
    pub parents: HashMap<Id, Parent>,
    /// What the same request or attempt has created before it.
    pub earlier: Totals,
    /// Whether it may be committed when a step finishes.
    pub is_in_step: bool,
    /// How many jobs of its type are waiting. This is only needed if it has a `backlog_limit`.
    pub pending: u64,
}

/// A job that a new job names as its parent.
#[derive(Clone, Debug)]
pub enum Parent {
    /// An earlier job of the same request or attempt, which isn't in the queue yet.
    Sibling,
    /// A job in the queue.
    Stored {
        /// Its type.
        job_type: String,
        /// Its status.
        status: Status,
    },
}

impl From<Job> for Parent {
    fn from(job: Job) -> Self {
        Self::Stored { job_type: job.job_type, status: job.status }
    }
}

/// The space on a disk.
#[derive(Clone, Copy, Debug)]
pub struct DiskSpace {
    /// The free space, including the database's free pages, in bytes.
    pub free: u64,
    /// The size of the disk, in bytes.
    pub total: u64,
}

impl DiskSpace {
    /// Returns the space for a database, unless its disk is unknown.
    pub fn of(storage: &Storage) -> Option<Self> {
        Some(Self { free: storage.room?, total: storage.capacity.filter(|total| *total > 0)? })
    }
}

/// Counts of what a request or an attempt has created, whether or not it is committed yet.
#[derive(Clone, Debug, Default)]
pub struct Totals {
    pub(super) jobs: usize,
    pub(super) dependencies: usize,
    added: BTreeMap<JobType, u64>,
}

impl Totals {
    /// Counts a job that was authorised, even if it is a duplicate.
    pub fn count(&mut self, job: &NewJob) {
        self.jobs += 1;
        self.dependencies += job.after.len();
    }

    /// Returns the highest share of a limit in `rights` that the jobs take, from 0 to 1.
    pub fn share_of(&self, rights: Rights) -> f64 {
        (self.jobs as f64 / rights.max_jobs as f64).max(self.dependencies as f64 / rights.max_dependencies as f64)
    }

    /// Counts a follow-up that isn't a duplicate towards the backlog of its type.
    pub(crate) fn count_added(&mut self, job_type: &JobType) {
        *self.added.entry(job_type.clone()).or_default() += 1;
    }

    pub(super) fn added_of(&self, job_type: &JobType) -> u64 {
        self.added.get(job_type).copied().unwrap_or(0)
    }
}
