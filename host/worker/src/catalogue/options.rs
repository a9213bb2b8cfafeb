//! The options of one job type, and the ceiling that limits the options of a set of types.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{ExternalRules, HeldJob, Priority, RetryPolicy, TypeLimits, TypeRules, TypeSet, attempt_timeout};
use jobq_sandbox::{Command, Grants, Limits};

/// The upper bounds for the job types that match a pattern, or for those of each tenant that has a plan. The counts
/// include every type whose name matches, even if a longer pattern applies to it.
#[derive(Clone, Debug, PartialEq)]
pub struct Ceiling {
    /// The options of each type, which a deployment may only lower. Their
    /// [`concurrency`](JobTypeOptions::concurrency) also limits all of the types together. So do a plan's
    /// [`queue_limits`](JobTypeOptions::queue_limits), except for the per-group limits.
    pub options: Arc<JobTypeOptions>,
    /// The maximum number of deployed types. Default 100.
    pub max_types: u64,
    /// The maximum number of schedules. Default 100.
    pub max_schedules: u64,
    /// The maximum number of pending and failed jobs. Default 100,000.
    pub max_pending: u64,
    /// The maximum size of a deployment's code, in bytes. Default 64 MiB.
    pub max_code: usize,
    /// Whether a deployment may be WebAssembly, as opposed to a script. Default: no, but the settings always allow it
    /// under a pattern.
    pub allows_wasm: bool,
}

impl Default for Ceiling {
    fn default() -> Self {
        Self {
            options: Arc::default(),
            max_types: 100,
            max_schedules: 100,
            max_pending: 100_000,
            max_code: 64 << 20,
            allows_wasm: false,
        }
    }
}

/// The options of one job type.
#[derive(Clone, Debug, PartialEq)]
pub struct JobTypeOptions {
    /// Whether external workers run its jobs: they claim them over HTTP, and no daemon starts any. Default: no.
    pub is_external: bool,
    /// Whether this pool must leave its jobs alone, because its settings were rejected. Default: no.
    pub is_out_of_service: bool,
    /// The resources that one attempt may use.
    pub limits: Limits,
    /// The files, environment and network it may access.
    pub grants: Grants,
    /// Whether a script's instance may serve the next job of the same type and group. Default: no.
    pub reuse: bool,
    /// How to run the plugin if it is a command-line program.
    pub command: Arc<Command>,
    /// Limits on the jobs that its plugin enqueues.
    pub follow_ups: FollowUpLimits,
    /// When a failed job runs again, and when it is dead.
    pub policy: RetryPolicy,
    /// The priority of jobs enqueued without one. Default 0.
    pub priority: Priority,
    /// The longest timeout that a job may set for itself. Default 1 h.
    pub max_timeout: Duration,
    /// The longest delay that a failed attempt may ask for, typically from a `Retry-After` header. Default: 1 day.
    pub max_retry_after: Duration,
    /// Whether a delay that a handler asks for after a failure holds the other jobs of its group too. Ungrouped
    /// jobs count as one group. Default: no.
    pub hold_group_on_retry_after: bool,
    /// Whether the steps of a job are kept when it completes. Default: yes.
    pub keep_steps: bool,
    /// The job types whose results its jobs may read, if they were enqueued to run after such a job. Default: none.
    pub read_results: TypeSet,
    /// A job is cancelled if its first attempt has not started this long after it was due. Default: never.
    pub start_within: Option<Duration>,
    /// The maximum number of concurrent attempts of this type, within
    /// [`WorkerOptions::concurrency`](crate::WorkerOptions::concurrency). With `None`, the type may use all slots, or
    /// seven in eight if other types are served too.
    pub concurrency: Option<NonZeroU32>,
    /// Limits that apply across all daemons. Default: none.
    pub queue_limits: TypeLimits,
}

impl Default for JobTypeOptions {
    fn default() -> Self {
        Self {
            is_external: false,
            is_out_of_service: false,
            limits: Limits::default(),
            grants: Grants::default(),
            reuse: false,
            command: Arc::default(),
            follow_ups: FollowUpLimits::default(),
            policy: RetryPolicy::default(),
            priority: 0,
            max_timeout: Duration::from_secs(3600),
            max_retry_after: Duration::from_secs(86_400),
            hold_group_on_retry_after: false,
            keep_steps: true,
            read_results: TypeSet::default(),
            start_within: None,
            concurrency: None,
            queue_limits: TypeLimits::default(),
        }
    }
}

impl JobTypeOptions {
    /// Returns the timeout of an attempt: the job's `own` timeout, capped at [`max_timeout`](Self::max_timeout), or
    /// else the type's.
    pub fn timeout(&self, own: Option<Duration>) -> Duration {
        attempt_timeout(own, self.limits.timeout, self.max_timeout)
    }

    /// Returns the options that another daemon needs in order to end an attempt.
    pub(crate) fn rules(&self) -> TypeRules {
        let external = if self.is_external { Some(self.external_rules()) } else { None };
        TypeRules { retry: self.policy.clone(), external }
    }

    fn external_rules(&self) -> ExternalRules {
        ExternalRules {
            timeout: self.limits.timeout,
            max_timeout: self.max_timeout,
            max_retry_after: self.max_retry_after,
            hold_group_on_retry_after: self.hold_group_on_retry_after,
            keep_steps: self.keep_steps,
            max_result: self.limits.max_result,
            max_log: self.limits.max_log,
            read_results: self.read_results.clone(),
        }
    }

    /// Returns the options for an external worker's attempt, as its claim stored them. This daemon's own settings don't
    /// apply, because they may differ from those of the daemon that claimed the job.
    pub(crate) fn of_attempt(job: &HeldJob) -> Self {
        let TypeRules { retry, external } = job.rules.of_type.clone();
        let ExternalRules {
            timeout,
            max_timeout,
            max_retry_after,
            hold_group_on_retry_after,
            keep_steps,
            max_result,
            max_log,
            read_results,
        } = external.unwrap_or_default();
        Self {
            is_external: true,
            limits: Limits { timeout, max_result, max_log, ..Limits::default() },
            policy: retry,
            max_timeout,
            max_retry_after,
            hold_group_on_retry_after,
            keep_steps,
            read_results,
            ..Self::default()
        }
    }

    /// Caps the delay that a failed attempt has asked for at [`max_retry_after`](Self::max_retry_after).
    pub(crate) fn retry_after(&self, asked: Option<Duration>) -> Option<Duration> {
        asked.map(|delay| delay.min(self.max_retry_after))
    }

    /// Returns how long to hold back all jobs of a group after one of its jobs has failed and `asked` to be retried
    /// after a delay. Returns `None` unless the type sets `hold_group_on_retry_after`.
    pub(crate) fn group_hold(&self, asked: Option<Duration>) -> Option<Duration> {
        if self.hold_group_on_retry_after { self.retry_after(asked) } else { None }
    }
}

/// Limits on the follow-up jobs that a plugin enqueues. They don't apply to native handlers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowUpLimits {
    /// The highest priority, unless the follow-up's type has a higher one. Default 100.
    pub max_priority: Priority,
    /// The maximum number of attempts, unless the follow-up's type allows more. Default 25.
    pub max_attempts: u32,
    /// Follow-ups are denied while about this many jobs of their type are waiting. Default 100,000.
    ///
    /// This applies to every follow-up that a step may commit. Other follow-ups are limited only in or downstream of a
    /// cycle of `enqueue` grants, and even there a job may enqueue one successor of its own type.
    pub max_pending: u64,
}

impl Default for FollowUpLimits {
    fn default() -> Self {
        Self { max_priority: 100, max_attempts: 25, max_pending: 100_000 }
    }
}
