//! The settings of a pool: concurrency, polling, leases, retention and hooks.

use std::collections::BTreeSet;
use std::num::NonZeroU32;
use std::time::Duration;

use jobq_queue::{Daemon, JobType, Retention, ScheduleSpec, Status, TenantName, TypePattern, TypeSet};

use crate::JobTypes;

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
    /// The statuses whose period in `retention` nobody has chosen. Such a default never shortens the retention that is
    /// stored for a type.
    pub default_periods: Vec<Status>,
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
            default_periods: Vec::new(),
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
        let resolved = self.job_types.resolve(job_type);
        let is_in_service = !resolved.options.is_out_of_service && resolved.suspension().is_none();
        self.types.includes(job_type) && !resolved.options.is_external && is_in_service
    }

    /// Returns the names that stand for the deployed types which this daemon serves: the served part of each pattern
    /// and of each tenant, which may be a single type, or `self.*` for the types of all tenants.
    pub fn served_patterns(&self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for (pattern, _) in self.job_types.patterns() {
            let mut served = TypeSet::from_iter([pattern.clone()]);
            if let ServedTypes::Only(types) = &self.types {
                served = types.intersection(&served);
            }
            names.extend(served.iter().map(TypePattern::to_string));
        }
        if let ServedTypes::Only(types) = &self.types
            && self.job_types.has_plans()
        {
            let has_tenant = |name: &String| self.job_types.resolve(name).tenant().is_some_and(|it| !it.is_erasing);
            names.extend(types.iter().map(TypePattern::to_string).filter(has_tenant));
        }
        names.retain(|name| !self.job_types.resolve(name).has_table());
        if self.job_types.has_plans() && self.types.includes("*") {
            names.insert(TenantName::SELF.to_owned());
        }
        names
    }

    /// Returns how long to keep the finished jobs of `name`, a type or a pattern that these options serve. That is the
    /// longest retention among the `running` daemons that may serve it too. `stored` is its retention so far.
    pub fn retention_of(&self, name: &str, stored: Option<Retention>, running: &[Daemon]) -> Retention {
        let is_of_tenant = self.job_types.resolve(name).tenant().is_some();
        let includes = |pattern: &str| {
            pattern == name
                || (pattern == TenantName::SELF && is_of_tenant)
                || TypePattern::wildcards_of(name).any(|wider| wider == pattern)
        };
        let may_serve = |daemon: &&Daemon| {
            daemon.plugins.iter().any(|plugin| plugin.job_type == name)
                || daemon.settings.served_patterns.iter().any(|pattern| includes(pattern))
        };
        self.retention_among(stored, running.iter().filter(may_serve))
    }

    /// Returns the longest retention of these options and the `running` daemons. A period that nobody has chosen also
    /// yields to the `stored` ones, because the daemon that has chosen them may only be restarting.
    ///
    /// Among all daemons and all stored periods, this is the retention of the types that no daemon has ever served.
    pub fn retention_among<'d>(
        &self,
        stored: impl IntoIterator<Item = Retention>,
        running: impl IntoIterator<Item = &'d Daemon>,
    ) -> Retention {
        let agreed =
            running.into_iter().map(|daemon| daemon.settings.retention).fold(self.retention, Retention::longest);
        let kept = stored.into_iter().fold(agreed, Retention::longest);
        Retention::from_fn(|status| if self.default_periods.contains(&status) { kept } else { agreed }.of(status))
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
