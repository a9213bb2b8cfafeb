//! What a daemon's background loops call.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use crate::{
    Expired, HookAdvance, JobType, PendingHookEvents, Pruned, Rescued, Retention, RetryPolicies, Selected, StoreError,
    TypeLimits,
};

/// Keeps the queue healthy. Any number of daemons may call these methods concurrently.
#[async_trait]
pub trait Maintenance: Send + Sync + 'static {
    /// Ends at most `limit` lost attempts: those whose worker is proved dead and, with `max_lease`, those whose lease has expired
    /// or ends later than `max_lease` from now (no daemon grants such a lease: the clock was set back). They fail with the
    /// outcome `lost`. If the guest is proved not to have started, the job is pending again at its position, and the attempt
    /// does not count.
    async fn rescue(
        &self,
        policies: Arc<RetryPolicies>,
        max_lease: Option<Duration>,
        limit: usize,
    ) -> Result<Vec<Rescued>, StoreError>;

    /// Cancels at most `limit` pending jobs whose first attempt had to start by now, whether or not anything serves them. Their
    /// error is `expired`. `start_within` has the rules of job types, for jobs without a limit of their own.
    async fn expire(&self, start_within: BTreeMap<JobType, Duration>, limit: usize)
    -> Result<Vec<Expired>, StoreError>;

    /// Deletes at most `limit` finished jobs that are older than their retention, with all that belongs to them. A call may stop
    /// early, so that other calls don't wait long behind it. The next one continues from there.
    async fn prune(&self, retention: Retention, limit: usize) -> Result<Pruned, StoreError>;

    /// The jobs that [`prune`](Self::prune) would delete now without a limit.
    async fn prunable(&self, retention: Retention) -> Result<Selected, StoreError>;

    /// Replaces the limits of these types, for all daemons on the queue. A lowered limit stops no job that runs.
    async fn set_limits(&self, limits: Vec<(JobType, TypeLimits)>) -> Result<(), StoreError>;

    /// Makes jobs with these tags fast to find, and those with others slow. May take seconds if there are millions of jobs.
    async fn index_tags(&self, tags: Vec<String>) -> Result<(), StoreError> {
        _ = tags;
        Ok(())
    }

    /// Adds to the [`activity`](crate::Monitor::activity) how long the oldest due job of each type has been due.
    async fn record_oldest_due(&self, ages: Vec<(String, Duration)>) -> Result<(), StoreError>;

    /// What a hook has to tell.
    async fn pending_hook_events(&self, hook: &str) -> Result<PendingHookEvents, StoreError>;

    /// Moves a hook on and adds the job that carries its message, in one transaction. Returns `false`, and does nothing, if the
    /// hook has moved since it was read, so that any number of daemons may try.
    async fn advance_hook(&self, advance: HookAdvance) -> Result<bool, StoreError>;
}
