//! The settings of a pool: concurrency, polling, leases, retention, and the options of each job type.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use jobq_queue::{
    ExternalRules, HeldJob, JobType, Priority, Retention, RetryPolicies, RetryPolicy, RulesByType, ScheduleSpec,
    TypeLimits, TypePattern, TypeRules, TypeSet, attempt_timeout,
};
use jobq_sandbox::{Command, Grants, Limits};

use crate::TenantDirectory;

/// The ceiling of a tenant whose plan isn't in the settings. It grants nothing, and such a tenant is suspended anyway.
static NO_PLAN: LazyLock<Ceiling> = LazyLock::new(Ceiling::default);

/// The settings of a pool.
#[derive(Clone, Debug, PartialEq)]
pub struct WorkerOptions {
    /// The maximum number of concurrent attempts. Default: four per core.
    pub concurrency: NonZeroU32,
    /// The types whose jobs it runs. Default: all.
    pub types: ServedTypes,
    /// How often to check for writes by other processes where the system doesn't report them. Default 50 ms.
    pub poll_interval: Duration,
    /// How often to check for writes that the system should have reported. Default 1 s.
    pub max_poll_interval: Duration,
    /// How long a lease lasts without renewal. After that, the attempt counts as lost. Default 15 s.
    pub lease: Duration,
    /// How long running attempts may continue after a request to stop. Default 25 s.
    pub shutdown_grace: Duration,
    /// How long the finished jobs of the pool's types are kept, and those of types that no pool has ever served.
    pub retention: Retention,
    /// The configured schedules. The pool enqueues their jobs, and those of schedules that were added through SQL. With
    /// `None`, it leaves the stored schedules unchanged and enqueues jobs for all of them.
    pub schedules: Option<Vec<ScheduleSpec>>,
    /// The hooks to notify when something goes wrong. Default: none.
    pub hooks: Vec<HookOptions>,
    /// The options of the job types.
    pub job_types: JobTypes,
}

impl Default for WorkerOptions {
    /// The defaults of `jobq.toml`, except that finished jobs are kept forever.
    fn default() -> Self {
        Self {
            concurrency: auto_concurrency(),
            types: ServedTypes::All,
            poll_interval: Duration::from_millis(50),
            max_poll_interval: Duration::from_secs(1),
            lease: Duration::from_secs(15),
            shutdown_grace: Duration::from_secs(25),
            retention: Retention::default(),
            schedules: None,
            hooks: Vec::new(),
            job_types: JobTypes::default(),
        }
    }
}

/// Returns the value of `concurrency = "auto"`: four attempts per core available to this process.
pub fn auto_concurrency() -> NonZeroU32 {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    u32::try_from(cores.saturating_mul(4)).ok().and_then(NonZeroU32::new).unwrap_or(NonZeroU32::MIN)
}

impl WorkerOptions {
    /// Returns whether this daemon may run jobs of `job_type`.
    pub fn runs(&self, job_type: &str) -> bool {
        let options = self.job_types.of(job_type);
        let is_in_service = !options.is_out_of_service && self.job_types.suspension_of(job_type).is_none();
        self.types.includes(job_type) && !options.is_external && is_in_service
    }
}

/// The job types that a daemon serves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServedTypes {
    /// Every type that has a handler.
    All,
    /// Only the listed types.
    Only(TypeSet),
}

impl ServedTypes {
    /// Returns whether `job_type` is served.
    pub fn includes(&self, job_type: &str) -> bool {
        match self {
            Self::All => true,
            Self::Only(types) => types.contains(job_type),
        }
    }
}

/// A URL that is notified when something goes wrong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HookOptions {
    /// The name of the hook, which must be unique.
    pub name: String,
    /// Where its messages are posted.
    pub url: String,
    /// The events that it reports. Default: all.
    pub on: BTreeSet<HookEvent>,
    /// The job types that it reports on. Default: all.
    pub types: ServedTypes,
    /// How long a job may be due before the queue is late. Default 5 min.
    pub late_after: Duration,
    /// The minimum interval between messages. Events in between are included in the next message. Default 1 min.
    pub every: Duration,
    /// The type of the jobs that deliver its messages, which the `webhook` plugin handles. Default: `webhook`.
    pub job_type: JobType,
}

/// An event that a hook can report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum HookEvent {
    /// Jobs died.
    Dead,
    /// A job has been due for too long.
    Late,
}

impl HookEvent {
    /// The name of each event in the settings.
    pub const WORDS: &[(&'static str, Self)] = &[("dead", Self::Dead), ("late", Self::Late)];
}

/// The options of all job types.
#[derive(Clone, Debug, PartialEq)]
pub struct JobTypes {
    /// The options of every type that has no others.
    pub default: Arc<JobTypeOptions>,
    /// The options of the types that have their own.
    pub by_type: BTreeMap<JobType, Arc<JobTypeOptions>>,
    /// The ceiling of each pattern. The longest one that matches applies to a type that isn't in `by_type`.
    pub ceilings: Arc<BTreeMap<TypePattern, Ceiling>>,
    /// The ceiling of each plan, which applies to the types of its tenants instead of any pattern's. Its grants still
    /// name those types as `self.*`.
    pub plans: Arc<BTreeMap<String, Ceiling>>,
    /// The tenants of the queue. A pool keeps those that it was started with current.
    pub tenants: TenantDirectory,
    /// For an attempt of a deployed type, that type and the options of the version that runs.
    pub deployed: Option<(JobType, Arc<JobTypeOptions>)>,
    /// The maximum payload size of a follow-up, in bytes. Default 1 MiB.
    pub max_payload: usize,
    /// How long completed jobs are kept, which is the longest that they can hold their key. Default: forever.
    pub completed_kept: Option<Duration>,
}

impl Default for JobTypes {
    fn default() -> Self {
        Self {
            default: Arc::default(),
            by_type: BTreeMap::new(),
            ceilings: Arc::default(),
            plans: Arc::default(),
            tenants: TenantDirectory::default(),
            deployed: None,
            max_payload: 1 << 20,
            completed_kept: None,
        }
    }
}

impl JobTypes {
    /// Returns the options of `job_type`, or else those of its ceiling, or else the default options.
    pub fn of(&self, job_type: &str) -> &Arc<JobTypeOptions> {
        if let Some((deployed, options)) = &self.deployed
            && deployed.as_str() == job_type
        {
            return options;
        }
        match self.ceiling_of(job_type) {
            Some((_, ceiling)) => &ceiling.options,
            None => self.by_type.get(job_type).unwrap_or(&self.default),
        }
    }

    /// Returns the pattern that applies to `job_type`, and its ceiling. For a tenant's type, these are the tenant's
    /// pattern and plan. A type with options of its own has none.
    pub fn ceiling_of(&self, job_type: &str) -> Option<(TypePattern, &Ceiling)> {
        if let Some(tenant) = self.tenant_of(job_type) {
            return Some((tenant.name.types(), self.plans.get(&tenant.plan).unwrap_or(&NO_PLAN)));
        }
        let (pattern, ceiling) = TypePattern::longest_in(&self.ceilings, job_type)?;
        if self.by_type.contains_key(job_type) { None } else { Some((pattern.clone(), ceiling)) }
    }

    /// Returns the ceilings of all patterns and plans.
    pub fn all_ceilings(&self) -> impl Iterator<Item = &Ceiling> {
        self.ceilings.values().chain(self.plans.values())
    }

    /// Returns whether there is a pattern or a plan under which types can be deployed.
    pub fn has_ceilings(&self) -> bool {
        self.all_ceilings().next().is_some()
    }

    /// Returns the types handled by external workers.
    pub fn external(&self) -> impl Iterator<Item = &JobType> {
        self.by_type.iter().filter(|(_, options)| options.is_external).map(|(name, _)| name)
    }

    /// Returns how long after its due time a job may start, for each type that sets a limit.
    pub fn start_within(&self) -> BTreeMap<JobType, Duration> {
        let mut limits = BTreeMap::new();
        for (job_type, options) in &self.by_type {
            if let Some(within) = options.start_within {
                limits.insert(job_type.clone(), within);
            }
        }
        limits
    }

    /// Returns the rules that a claim stores with the attempts of these types.
    pub(crate) fn rules<'a>(&self, types: impl IntoIterator<Item = &'a JobType>) -> RulesByType {
        types.into_iter().map(|job_type| (job_type.clone(), self.of(job_type.as_str()).rules())).collect()
    }

    /// Returns the retry policies, for manual retries of jobs of any type.
    pub fn policies(&self) -> RetryPolicies {
        RetryPolicies {
            default: self.default.policy.clone(),
            by_type: self
                .by_type
                .iter()
                .map(|(name, type_options)| (name.clone(), type_options.policy.clone()))
                .collect(),
            by_pattern: self
                .ceilings
                .iter()
                .map(|(pattern, ceiling)| (pattern.clone(), ceiling.options.policy.clone()))
                .collect(),
        }
    }
}

/// The upper bounds for the job types that match a pattern, or for those of each tenant that has a plan. The counts
/// include every type whose name matches, even if a longer pattern applies to it.
#[derive(Clone, Debug, PartialEq)]
pub struct Ceiling {
    /// The options of each type, which a deployment may only lower. Their
    /// [`concurrency`](JobTypeOptions::concurrency) also limits all of the types together, and so do a plan's
    /// [`queue_limits`](JobTypeOptions::queue_limits), apart from those for groups.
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
    /// Whether a delay that a handler asks for after a failure holds the other jobs of its group too. Default: no.
    pub hold_group_on_retry_after: bool,
    /// Whether the steps of a job are kept when it completes. Default: yes.
    pub keep_steps: bool,
    /// The job types whose results its jobs may read, if they were enqueued to run after such a job. Default: none.
    pub read_results: TypeSet,
    /// A job is cancelled if its first attempt has not started this long after it was due. Default: never.
    pub start_within: Option<Duration>,
    /// The maximum number of concurrent attempts of this type, within [`WorkerOptions::concurrency`]. With `None`, the
    /// type may use all slots, or seven in eight if other types are served too.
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

    /// Returns how many attempts a job may use: its `own` limit, or else the type's.
    pub(crate) fn max_attempts(&self, own: Option<u32>) -> u32 {
        own.unwrap_or(self.policy.max_attempts)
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
