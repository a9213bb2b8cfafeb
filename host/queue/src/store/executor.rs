//! The operations that workers use to run jobs.

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;

use crate::{
    AttemptFailure, AttemptWrite, Claim, Claims, Crash, ExternalAttempt, Id, JobRef, JobType, Lease, LeaseState,
    LongPoll, NewJob, Progress, Receipt, StaleLease, StepBegin, StepFail, StepFinish, StepWait, StepWrite, StoreError,
    StoredStep, WaitReply, WorkerName, WriteContext,
};

/// Records a worker's crash. It neither allocates nor locks, so a signal handler can call it.
pub type CrashRecorder = Box<dyn Fn(Crash) + Send + Sync>;

/// Claims jobs and records their attempts.
///
/// Every write after the claim carries a [`Lease`]. A write with a stale lease is a no-op, and its result says so.
/// The writes that an external worker can ask for with a lock timeout also take a [`WriteContext`].
#[async_trait]
pub trait Executor: Send + Sync + 'static {
    /// Leases due jobs. `claim` says which types to take, and how many jobs of each.
    ///
    /// Jobs are ordered by priority (highest first), then `scheduled_at`, then insertion. Within a priority, the groups
    /// of a type are served round-robin. The manual lists the other exceptions, under "Ordering". Pauses and limits
    /// apply across all workers.
    ///
    /// The cost depends on the jobs claimed, not on those that are finished, due later or of other types.
    async fn claim(&self, claim: Claim) -> Result<Claims, StoreError>;

    /// Registers a claim that runs the next time jobs are added through this store, replacing any earlier long poll.
    ///
    /// A backend may ignore the long poll, so callers must not rely on a reply.
    fn start_long_poll(&self, claim: LongPoll) {
        _ = claim;
    }

    /// Writes a start note, which records that the guest for this lease is starting.
    ///
    /// The note needs no transaction, and survives a process crash but not a reboot. If a registered worker dies, its
    /// jobs without a note are treated as never started.
    fn started(&self, lease: &Lease) {
        _ = lease;
    }

    /// Discards the note written by [`started`](Self::started). Call this once the outcome is stored or the lease is
    /// stale.
    ///
    /// Don't call this if storing the outcome failed, because the note is then the only proof that the guest ran.
    fn ended(&self, lease: &Lease) {
        _ = lease;
    }

    /// Returns the function that records a crash of `worker` for a later [`rescue`](crate::Maintenance::rescue).
    ///
    /// Returns `None` unless the worker is registered with this store.
    fn crash_recorder(&self, worker: &WorkerName) -> Option<CrashRecorder> {
        _ = worker;
        None
    }

    /// Extends each lease by the length that its claim gave it, and returns those that are no longer valid, with the reason.
    ///
    /// If another transaction has locked a job, its lease is extended in the background. It counts as valid unless a
    /// committed transaction has ended it.
    async fn renew(&self, leases: Vec<Lease>) -> Result<Vec<StaleLease>, StoreError>;

    /// Returns the leases that are no longer valid. Unlike [`renew`](Self::renew), this never writes.
    async fn stale(&self, leases: Vec<Lease>) -> Result<Vec<StaleLease>, StoreError>;

    /// Returns the state of each lease, in input order. Never writes.
    async fn lease_states(&self, leases: Vec<Lease>) -> Result<Vec<LeaseState>, StoreError>;

    /// Returns the running attempts of the [external worker](crate::ExternalName) that claimed jobs under the name
    /// `claim`, in the order in which their jobs were enqueued. Returns none for a daemon's name. Never writes.
    async fn attempts_of_same_worker(&self, claim: WorkerName) -> Result<Vec<ExternalAttempt>, StoreError>;

    /// Writes the log lines and progress of running attempts.
    ///
    /// Entries with a stale lease are dropped, except for the log lines of a job that was cancelled.
    async fn save_progress(&self, context: &WriteContext, progress: Vec<Progress>) -> Result<(), StoreError>;

    /// Returns a running job's steps in the order they first began, or `None` if the lease is stale.
    async fn load_steps(&self, lease: Lease) -> Result<Option<Vec<StoredStep>>, StoreError>;

    /// Begins a try of a step of a running job. Does nothing if the step is settled, its backoff isn't over, or this
    /// attempt has already begun the try.
    ///
    /// If the step is new, earlier failures with the same parent are marked as [caught](crate::StepRecord::is_caught).
    async fn begin_step(&self, context: &WriteContext, step: StepBegin) -> Result<StepWrite, StoreError>;

    /// Stores the value of a begun step and extends the lease. An existing outcome is never overwritten.
    async fn finish_step(&self, context: &WriteContext, step: StepFinish) -> Result<StepWrite, StoreError>;

    /// Stores that a try of a step has failed. Does nothing if the try has already ended.
    async fn fail_step(&self, context: &WriteContext, step: StepFail) -> Result<StepWrite, StoreError>;

    /// Stores the [marker](crate::StepRecord::is_patch) of a patch. If it exists, only its fencing token is updated.
    async fn store_patch(&self, context: &WriteContext, marker: StepBegin) -> Result<StepWrite, StoreError>;

    /// Returns the ids that the steps of `job` have given to follow-ups whose unique keys turned out to be taken, each
    /// with the id of the key's holder. Never writes.
    async fn aliases(&self, job: JobRef) -> Result<HashMap<Id, Id>, StoreError>;

    /// Waits for the first of several sleeps, signals and sets of jobs. Each is a step. Idempotent.
    ///
    /// All waits are recorded. If any is over, the outcome of the first is stored as its step's value. Otherwise the
    /// reply tells the worker how to suspend the job.
    async fn wait(&self, context: &WriteContext, wait: StepWait) -> Result<WaitReply, StoreError>;

    /// Makes a pending job dead, if its latest attempt had this lease.
    async fn abort_suspended(&self, lease: Lease, error: String) -> Result<AttemptWrite, StoreError>;

    /// Marks a running job as completed, and deletes its steps if `receipt` requests that.
    ///
    /// `follow_ups` are enqueued in the same transaction, except those whose unique key is already held.
    async fn complete(
        &self,
        receipt: Receipt,
        result: String,
        follow_ups: Vec<NewJob>,
    ) -> Result<AttemptWrite, StoreError>;

    /// Like [`complete`](Self::complete), but stores no result. The job's error says why it has none.
    async fn complete_without_result(
        &self,
        receipt: Receipt,
        reason: String,
        follow_ups: Vec<NewJob>,
    ) -> Result<AttemptWrite, StoreError>;

    /// Records a failed attempt. The job becomes failed if it will be retried, and dead otherwise. The attempt counts
    /// towards the job's limit, unless its outcome is [`Stuck`](crate::Outcome::Stuck).
    async fn fail(
        &self,
        context: &WriteContext,
        receipt: Receipt,
        failure: AttemptFailure,
    ) -> Result<AttemptWrite, StoreError>;

    /// Makes a running job pending again, due after `delay`. The attempt doesn't count towards the job's limit.
    ///
    /// If the attempt is [waiting](Self::wait) only for jobs, or for something that has since happened, `delay` is ignored.
    async fn snooze(
        &self,
        context: &WriteContext,
        receipt: Receipt,
        delay: Duration,
    ) -> Result<AttemptWrite, StoreError>;

    /// Returns a workflow to its original position in the queue, so that it continues in a new attempt. The attempt is
    /// recorded with the outcome `continued`, and doesn't count towards the job's limit.
    async fn continue_later(&self, context: &WriteContext, receipt: Receipt) -> Result<AttemptWrite, StoreError>;

    /// Makes the [stuck](crate::Waiting::Stuck) jobs of these types due, because new code may fit their histories.
    async fn wake_stuck(&self, types: Vec<JobType>) -> Result<(), StoreError>;

    /// Returns a job that a shutdown interrupted to its original position in the queue.
    ///
    /// The attempt is recorded with the outcome `requeued`.
    async fn requeue(&self, receipt: Receipt) -> Result<AttemptWrite, StoreError>;

    /// Returns jobs that never started to their original positions in the queue, without recording an attempt.
    async fn unclaim(&self, leases: Vec<Lease>) -> Result<(), StoreError>;

    /// Cancels a claimed job that missed its start deadline, with the error `expired`.
    async fn expire_claimed(&self, lease: Lease) -> Result<AttemptWrite, StoreError>;
}
