//! What a worker calls to run jobs.

use std::time::Duration;

use async_trait::async_trait;

use crate::{
    AttemptFailure, AttemptWrite, Claim, Claims, Lease, LeaseState, NewJob, ParkedClaim, Progress, Receipt, StaleLease,
    StepBegin, StepFinish, StepWrite, StoreError, StoredStep,
};

/// Claims jobs and records their attempts.
///
/// Every write after the claim carries a [`Lease`]. A write with a stale lease is a no-op, and its result says so.
#[async_trait]
pub trait Executor: Send + Sync + 'static {
    /// Leases due jobs of all wanted types: by priority (higher first), then `scheduled_at`, then insertion. [`Claim`] says how
    /// many. Groups of a type take turns within a priority. Pauses and limits hold whoever claims. The cost depends on the jobs taken, not on jobs that are finished, due later or of other types.
    async fn claim(&self, claim: Claim) -> Result<Claims, StoreError>;

    /// Parks a claim until jobs are added through this store. Replaces the previous one. A backend may ignore it, so callers
    /// must not rely on a reply.
    fn park_claim(&self, claim: ParkedClaim) {
        _ = claim;
    }

    /// Notes that the guest of this lease starts now. Cheap, without a transaction; survives the process, not the machine.
    /// If a registered worker dies, guests without a note count as not started.
    fn started(&self, lease: &Lease) {
        _ = lease;
    }

    /// Drops the note of [`started`](Self::started): the end of the attempt was written, or its lease is stale. Must not be
    /// called if the end could not be written, because the note then proves that the guest had started.
    fn ended(&self, lease: &Lease) {
        _ = lease;
    }

    /// Extends leases and returns those that are no longer valid, with the reason.
    async fn renew(&self, leases: Vec<Lease>, lease: Duration) -> Result<Vec<StaleLease>, StoreError>;

    /// Returns those of `leases` that are no longer valid, without writing.
    async fn stale(&self, leases: Vec<Lease>) -> Result<Vec<StaleLease>, StoreError>;

    /// What became of the attempts of these leases, in the same order, without writing.
    async fn lease_states(&self, leases: Vec<Lease>) -> Result<Vec<LeaseState>, StoreError>;

    /// Writes the log lines and progress of running attempts. Entries with a stale lease are dropped, except log lines of a
    /// cancelled job.
    async fn save_progress(&self, progress: Vec<Progress>) -> Result<(), StoreError>;

    /// The steps of a running job, in the order in which they were first begun; `None` if the lease is stale.
    async fn load_steps(&self, lease: Lease) -> Result<Option<Vec<StoredStep>>, StoreError>;

    /// Begins a step of a running job. Counts an attempt once, however often it calls; leaves a finished step alone.
    async fn begin_step(&self, step: StepBegin) -> Result<StepWrite, StoreError>;

    /// Stores the value of a step that was begun, and extends the lease. If the step has a value, that one stays.
    async fn finish_step(&self, step: StepFinish) -> Result<StepWrite, StoreError>;

    /// Deletes steps of a running job.
    async fn forget_steps(&self, lease: Lease, names: Vec<String>) -> Result<StepWrite, StoreError>;

    /// running → completed. Deletes the steps if the receipt says so. Adds `follow_ups` in the same transaction, except those whose key is held by then.
    async fn complete(
        &self,
        receipt: Receipt,
        result: String,
        follow_ups: Vec<NewJob>,
    ) -> Result<AttemptWrite, StoreError>;

    /// running → failed, or dead.
    async fn fail(&self, receipt: Receipt, failure: AttemptFailure) -> Result<AttemptWrite, StoreError>;

    /// running → pending, due after `delay`. The attempt does not count.
    async fn snooze(&self, receipt: Receipt, delay: Duration) -> Result<AttemptWrite, StoreError>;

    /// running → pending at the same position in the queue, with the outcome `given_back`. For an attempt that a shutdown
    /// interrupted.
    async fn requeue(&self, receipt: Receipt) -> Result<AttemptWrite, StoreError>;

    /// running → pending at the same position in the queue, without an attempt. For jobs whose guest never started.
    async fn unclaim(&self, leases: Vec<Lease>) -> Result<(), StoreError>;

    /// running → cancelled with the error `expired`, for a claimed job that must not start any more and has not.
    async fn expire_claimed(&self, lease: Lease) -> Result<AttemptWrite, StoreError>;
}
