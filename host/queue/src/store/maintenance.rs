//! The operations that a daemon's background loops use.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;

use crate::{
    Expired, HookAdvance, JobType, Lifetime, PendingHookEvents, Pruned, Rescued, RetentionByType, RulesOf,
    RunningAttempt, Selected, StoreError, Timestamp, TypeLimits, TypeOverview, TypePattern, WriteContext,
};

/// Keeps the queue healthy. Any number of daemons may call these methods concurrently.
#[async_trait]
pub trait Maintenance: Send + Sync + 'static {
    /// Fails up to `limit` abandoned attempts with the outcome `lost`, each by the rules that its claim stored.
    ///
    /// An attempt is abandoned if its worker is known to be dead. If `expired_by` is set, an attempt is also abandoned
    /// if its lease had [expired](crate::AttemptRules::is_expired) by then. Pass the [time](crate::Inspector::now) of
    /// the call: while it waits for the database, the heartbeats of healthy workers are probably waiting too. A time in
    /// the future counts as the present. While a table lock blocks heartbeats, every call fails as busy.
    ///
    /// A job that is known not to have started returns to its position in the queue without using an attempt. If the
    /// worker recorded a crash, [`Crash::verdict`](crate::Crash::verdict) decides what happens to the jobs that had
    /// started.
    async fn rescue(&self, expired_by: Option<Timestamp>, limit: usize) -> Result<Vec<Rescued>, StoreError>;

    /// Returns the attempts that are running on any worker, in the order in which their jobs were enqueued.
    async fn running_attempts(&self) -> Result<Vec<RunningAttempt>, StoreError>;

    /// Cancels up to `limit` pending jobs that missed their start deadline, with the error `expired`.
    ///
    /// This includes types that no worker serves. `start_within` supplies the deadline for jobs without their own.
    async fn expire(&self, start_within: BTreeMap<JobType, Duration>, limit: usize)
    -> Result<Vec<Expired>, StoreError>;

    /// Deletes up to `limit` finished jobs that are past their retention, with their related rows.
    ///
    /// May return early to avoid blocking other calls. The next call resumes where this one stopped.
    async fn prune(&self, retention: RetentionByType, limit: usize) -> Result<Pruned, StoreError>;

    /// Returns the jobs that [`prune`](Self::prune) would delete now if it had no limit.
    async fn prunable(&self, retention: RetentionByType) -> Result<Selected, StoreError>;

    /// Replaces the limits of these types for all daemons. Lowering a limit doesn't stop running jobs.
    async fn set_limits(&self, context: &WriteContext, limits: Vec<(JobType, TypeLimits)>) -> Result<(), StoreError>;

    /// Returns the lifetimes that daemons have stored for the types that they serve.
    async fn lifetimes(&self) -> Result<BTreeMap<TypePattern, Lifetime>, StoreError>;

    /// Replaces the lifetimes of these types. The store only keeps them: daemons pass them to
    /// [`expire`](Self::expire) and [`prune`](Self::prune).
    async fn set_lifetimes(&self, lifetimes: BTreeMap<TypePattern, Lifetime>) -> Result<(), StoreError>;

    /// Deletes the lifetime of a type or a pattern, if it has one, so that the lifetime of a wider pattern applies.
    async fn forget_lifetime(&self, types: TypePattern) -> Result<(), StoreError>;

    /// Gives rules to the running attempts that have none, because a release before 0.2.0 claimed them. Call this before
    /// the first [`rescue`](Self::rescue), which would apply the default rules.
    async fn adopt_attempts(&self, lease: Duration, rules_of: RulesOf) -> Result<(), StoreError> {
        _ = (lease, rules_of);
        Ok(())
    }

    /// Indexes these tags and drops the indexes of all others. In a large queue, [`prune`](Self::prune) finishes
    /// that work, a batch at a time.
    async fn index_tags(&self, tags: Vec<String>) -> Result<(), StoreError> {
        _ = tags;
        Ok(())
    }

    /// Adds a sample of the [`backlog`](crate::Monitor::backlog) to the [`activity`](crate::Monitor::activity) history.
    async fn record_backlog(&self, backlog: Vec<TypeOverview>) -> Result<(), StoreError>;

    /// Returns a hook's state and the incidents that it hasn't reported yet.
    async fn pending_hook_events(&self, hook: &str) -> Result<PendingHookEvents, StoreError>;

    /// Advances a hook's watermark and enqueues the job that delivers its message, in one transaction.
    ///
    /// If another daemon has advanced the hook since it was read, this is a no-op and returns `false`.
    async fn advance_hook(&self, advance: HookAdvance) -> Result<bool, StoreError>;
}
