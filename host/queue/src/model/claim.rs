//! A request for due jobs, and the jobs that it leased.

use std::sync::Arc;
use std::time::Duration;

use crate::policy::expiry;
use crate::{Crashes, Id, JobType, Lease, RulesByType, Timestamp, TraceParent, Turns, WorkerName};

/// A worker's request for due jobs.
///
/// Jobs are taken in claim order, except that tenants take [`Turns`]. A job takes one of the free `slots` if one is
/// left and its type may use another. Otherwise it is prefetched, if its type allows that. The claim ends when no type
/// with a due job can take more.
#[derive(Clone, Debug)]
pub struct Claim {
    /// The types that the worker can serve now.
    pub wants: Vec<Want>,
    /// Free slots, shared by all wanted types.
    pub slots: usize,
    /// How the slots are shared among tenants.
    pub turns: Turns,
    /// How long the leases last, now and after each renewal.
    pub lease: Duration,
    /// The rules to store with the attempts, so that any daemon can end them.
    pub rules: Arc<RulesByType>,
    /// The worker, for the `worker` column.
    pub worker: WorkerName,
    /// How many changes of the queue the worker has noticed. While this stays the same, a claim relies on what earlier
    /// ones have learned about throttled groups.
    pub changes: u64,
}

/// A job type that a worker can serve, and how many jobs of that type it wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Want {
    /// The job type.
    pub job_type: JobType,
    /// The maximum number of jobs that may take a free slot.
    pub slots: usize,
    /// The maximum number of additional jobs to prefetch.
    pub ahead: usize,
}

impl Want {
    /// Returns whether a job of this type can be claimed when there are `free` slots.
    pub fn is_open(&self, free: usize) -> bool {
        self.ahead > 0 || (self.slots > 0 && free > 0)
    }

    /// Returns how many jobs of this type can be claimed when there are `free` slots.
    pub(crate) fn limit(&self, free: usize) -> usize {
        self.slots.min(free).saturating_add(self.ahead)
    }

    /// Accounts for a claimed job, which takes one of the `free` slots if possible and is prefetched otherwise.
    pub fn take_one(&mut self, free: &mut usize) {
        if self.slots > 0 && *free > 0 {
            self.slots -= 1;
            *free -= 1;
        } else {
            self.ahead = self.ahead.saturating_sub(1);
        }
    }
}

/// The result of a claim.
#[derive(Clone, Debug, Default)]
pub struct Claims {
    /// The leased jobs, in the order to start them.
    pub jobs: Vec<Claimed>,
    /// The wanted types that have no other job to claim now. Any other wanted type may have more.
    pub exhausted: Vec<Exhausted>,
    /// The wanted types that have limits. Their jobs are never prefetched.
    pub limited: Vec<JobType>,
    /// Describes a job that the claim has set aside for the first time, because the database refuses to change its row.
    pub refusal: Option<String>,
}

/// A wanted type that has no other job to claim now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exhausted {
    /// The job type.
    pub job_type: JobType,
    /// The delay until the type's next job is due, or `None` if only a write to the queue can make one available.
    pub next_in: Option<Duration>,
    /// Whether jobs are already due, and the delay is caused only by a rate limit or by locked rows.
    pub is_throttled: bool,
}

impl Exhausted {
    /// Creates the entry for a type whose next job is available at `until`, or only after a write if that is `None`.
    pub fn until(job_type: &JobType, until: Option<Timestamp>, now: Timestamp, is_throttled: bool) -> Self {
        Self { job_type: job_type.clone(), next_in: until.map(|until| until.since(now)), is_throttled }
    }
}

/// A leased job.
#[derive(Clone, Debug)]
pub struct Claimed {
    /// The lease, which every write for this attempt must include.
    pub lease: Lease,
    /// How long the lease lasts after the claim and after each renewal.
    pub lease_length: Duration,
    /// The job's id.
    pub id: Id,
    /// The job's type.
    pub job_type: JobType,
    /// The job's group, if it has one.
    pub group: Option<String>,
    /// The input of the handler; `Err` if another process stored bytes that are not UTF-8.
    pub payload: Result<String, std::str::Utf8Error>,
    /// The number of the attempt that this lease is for, starting at 1.
    pub attempt: u32,
    /// The job's own attempt limit, which overrides its type's.
    pub max_attempts: Option<u32>,
    /// The job's own timeout, which overrides its type's.
    pub timeout: Option<Duration>,
    /// When the job was enqueued.
    pub created_at: Timestamp,
    /// When the job was due.
    pub scheduled_at: Timestamp,
    /// When the job was claimed, by the database's clock.
    pub claimed_at: Timestamp,
    /// Whether earlier attempts have stored steps.
    pub has_steps: bool,
    /// What those attempts mean for this one.
    pub resumed: Resumed,
    /// The deadline for starting the job's first attempt. If `None`, the setting of its type applies.
    pub start_by: Option<Timestamp>,
    /// Whether an earlier attempt has started.
    pub has_started: bool,
    /// The trace that the job continues.
    pub trace_parent: Option<TraceParent>,
    /// The number of worker crashes that have interrupted the job.
    pub crashes: Crashes,
}

/// What the earlier attempts of a workflow mean for its running one. The default describes a job without steps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Resumed {
    /// How many attempts are [forgiven](crate::Job::forgiven).
    pub forgiven: u32,
    /// Since when the job has been [stuck](crate::Waiting::Stuck), if it was before this attempt.
    pub stuck_since: Option<Timestamp>,
    /// When the previous attempt ended, if this one continues it. The job has waited only since then, although it has
    /// kept its due time.
    pub continued_at: Option<Timestamp>,
}

impl Claimed {
    /// Returns whether the job was claimed after the deadline for its first attempt. `start_within` is the setting of
    /// the job's type, which applies if the job has no deadline of its own.
    pub fn is_expired(&self, start_within: Option<Duration>) -> bool {
        if self.has_started {
            return false;
        }
        let deadline = match (self.start_by, start_within) {
            (Some(start_by), _) => start_by,
            (None, Some(within)) => expiry::deadline(self.scheduled_at, self.created_at, within),
            (None, None) => return false,
        };
        deadline < self.claimed_at
    }
}
