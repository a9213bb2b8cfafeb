//! The rules that a claim stores with each attempt.
//!
//! The daemon that ends an attempt needn't be the one that claimed it, and may have other settings or none for the
//! job's type. It therefore follows these rules and never its own settings.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::{JobType, Lease, RetryPolicy, Timestamp, TypeSet};

/// The settings of a job type that another daemon needs in order to end one of its attempts.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TypeRules {
    /// Whether and when the job runs again after the attempt fails or is lost.
    pub retry: RetryPolicy,
    /// Set if an external worker runs the attempt. Default: `None`.
    pub external: Option<ExternalRules>,
}

/// The rules of several job types. A type without an entry has the default rules.
pub type RulesByType = BTreeMap<JobType, TypeRules>;

/// Looks up the rules of any job type.
pub type RulesOf = Arc<dyn Fn(&str) -> TypeRules + Send + Sync>;

/// The further settings that apply to an external worker's attempt, because the worker may report to any daemon.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExternalRules {
    /// How long the attempt may take, unless the job has its own timeout. Default 30 s.
    pub timeout: Duration,
    /// The limit on the job's own timeout. Default 1 h.
    pub max_timeout: Duration,
    /// The longest delay that a failed attempt may ask for. Default: 1 day.
    pub max_retry_after: Duration,
    /// Whether such a delay holds the other jobs of the group too. Default: no.
    pub hold_group_on_retry_after: bool,
    /// Whether the job's steps are kept when it completes. Default: yes.
    pub keep_steps: bool,
    /// The maximum size of the result or error, in bytes. Default 1 MiB.
    pub max_result: usize,
    /// The maximum size of the attempt's log, in bytes. Default 256 KiB.
    pub max_log: usize,
    /// The job types whose results the job may read. Default: none.
    pub read_results: TypeSet,
}

impl Default for ExternalRules {
    fn default() -> Self {
        Self {
            timeout: Duration::from_secs(30),
            max_timeout: Duration::from_secs(3600),
            max_retry_after: Duration::from_secs(86_400),
            hold_group_on_retry_after: false,
            keep_steps: true,
            max_result: 1 << 20,
            max_log: 256 << 10,
            read_results: TypeSet::default(),
        }
    }
}

/// Returns the timeout of an attempt: the job's `own` timeout capped at `max_timeout`, or else its type's `timeout`.
pub fn attempt_timeout(own: Option<Duration>, timeout: Duration, max_timeout: Duration) -> Duration {
    own.map_or(timeout, |own| own.min(max_timeout))
}

/// The rules of one attempt, as its claim stored them.
#[derive(Clone, Debug, PartialEq)]
pub struct AttemptRules {
    /// How long the lease lasts after the claim and after each renewal. Default 15 s.
    pub lease: Duration,
    /// The settings of the job's type.
    pub of_type: TypeRules,
}

/// The default rules apply to a job that another program has marked as running.
impl Default for AttemptRules {
    fn default() -> Self {
        Self { lease: Duration::from_secs(15), of_type: TypeRules::default() }
    }
}

impl AttemptRules {
    /// A lease that ends more than this many lease lengths from now was granted before the clock was set back. The
    /// factor is well above 1 because another transaction may have renewed the lease since the clock was read.
    pub const MAX_LEASE_FACTOR: u32 = 10;

    /// Returns whether a lease that lasts `until` counts as expired: it has no end, it ended by `expired_by`, or it
    /// ends so long after `now` that the clock must have been set back.
    pub fn is_expired(&self, until: Option<Timestamp>, expired_by: Timestamp, now: Timestamp) -> bool {
        let Some(until) = until else { return true };
        until <= expired_by.min(now) || until > now.after(self.lease.saturating_mul(Self::MAX_LEASE_FACTOR))
    }

    /// Returns whether an attempt that was claimed at `started_at` has reached its deadline. `own` is the job's own
    /// timeout. Only an external worker's attempt has a deadline here, because a daemon stops its own handlers.
    pub fn is_overdue(&self, started_at: Timestamp, own: Option<Duration>, now: Timestamp) -> bool {
        let Some(external) = &self.of_type.external else { return false };
        now.since(started_at) >= attempt_timeout(own, external.timeout, external.max_timeout)
    }

    /// Returns whether the worker of such an attempt had already missed a renewal when the deadline came. Its lease
    /// lasts `until`, and workers renew leases when a third of them has passed.
    pub fn was_silent_at_deadline(
        &self,
        started_at: Timestamp,
        own: Option<Duration>,
        until: Option<Timestamp>,
    ) -> bool {
        let Some(external) = &self.of_type.external else { return false };
        let deadline = started_at.after(attempt_timeout(own, external.timeout, external.max_timeout));
        until.is_none_or(|until| until.since(deadline) < self.lease / 2)
    }
}

/// An attempt that is running on any worker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunningAttempt {
    /// The attempt's lease.
    pub lease: Lease,
    /// Whether the attempt has [reached its deadline](AttemptRules::is_overdue), by the database's clock.
    pub is_overdue: bool,
    /// Whether it is overdue, and its worker [was silent](AttemptRules::was_silent_at_deadline) before that.
    pub is_abandoned: bool,
}
