//! Resolves a job type's name to its owner, its handler and its options.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use jobq_queue::{JobType, RulesByType, Tenant, TenantName, TypePattern};
use jobq_sandbox::plugins::{PluginTypes, Registry};
use thiserror::Error;

use super::options::{Ceiling, JobTypeOptions};
use crate::TenantDirectory;

/// The ceiling of a tenant whose plan isn't in the settings. It grants nothing, and such a tenant is suspended anyway.
static NO_PLAN: LazyLock<Ceiling> = LazyLock::new(Ceiling::default);

/// The catalogue of job types.
///
/// Use [`resolve`](Self::resolve) to find out what applies to a type. The iterators only list what the settings define.
#[derive(Clone, Debug, PartialEq)]
pub struct JobTypes {
    defaults: Arc<JobTypeOptions>,
    tables: BTreeMap<JobType, Arc<JobTypeOptions>>,
    patterns: Arc<BTreeMap<TypePattern, Ceiling>>,
    plans: Arc<BTreeMap<String, Ceiling>>,
    deployments: BTreeMap<JobType, Arc<JobTypeOptions>>,
    /// The tenants of the queue. A pool keeps the directory that it was started with up to date.
    pub tenants: TenantDirectory,
    /// The maximum payload size of a follow-up, in bytes. Default 1 MiB.
    pub max_payload: usize,
    /// How long completed jobs are kept, which is the longest that they can hold their key. Default: forever.
    pub completed_kept: Option<Duration>,
}

/// What the catalogue knows about one job type.
#[derive(Clone, Debug)]
pub struct ResolvedType<'a> {
    /// The name that was resolved.
    pub name: &'a str,
    /// Who owns the type.
    pub owner: Owner<'a>,
    /// The options that its jobs run with.
    pub options: &'a Arc<JobTypeOptions>,
    catalogue: &'a JobTypes,
}

/// The owner of a job type, which determines its ceiling.
#[derive(Clone, Debug)]
pub enum Owner<'a> {
    /// The type belongs to the operator. It has its own table, or it matches nothing and uses the defaults.
    Operator,
    /// The type belongs to whoever may deploy under this pattern, which is the longest that matches.
    Pattern(&'a TypePattern, &'a Ceiling),
    /// The type has this tenant's prefix. The ceiling is the tenant's plan, in whose grants `self.*` hasn't been
    /// expanded yet.
    Tenant(Arc<Tenant>, &'a Ceiling),
}

/// Where a job type's handler is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HandlerSource {
    /// In external workers.
    External,
    /// In a plugin file, which may still fail to load, or in a function of the application.
    File,
    /// The type has a table, but no file. The file may be on another host, or arrive later.
    MissingFile,
    /// In the queue, if it has been deployed. The type has a ceiling, so that can happen at any time.
    Deployment,
    /// These settings don't define the type. A daemon with other settings may still serve it.
    Unknown,
}

/// The handlers that a host has locally.
pub trait PluginFiles {
    /// Returns whether there is a file for `job_type`, whether or not it loads.
    fn has_file(&self, job_type: &str) -> bool;
}

/// Why a tenant's jobs don't start, and why it gets no new jobs, schedules or deployments.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum Suspension {
    /// An operator has suspended it.
    #[error("the tenant `{0}` is suspended")]
    Requested(TenantName),
    /// Its erasure has begun.
    #[error("the tenant `{0}` is being erased")]
    Erasing(TenantName),
    /// Its plan isn't in the settings. The second field is the plan's name.
    #[error("the tenant `{0}` is suspended, because the settings have no plan `{1}`")]
    NoPlan(TenantName, String),
    /// The operator has added a table under its prefix, whose grants the tenant must not be able to use.
    #[error("the tenant `{0}` is suspended, because the settings have a table for one of its job types")]
    Overlap(TenantName),
}

impl Suspension {
    /// Returns the message, followed by what the operator can do.
    pub fn with_remedy(&self) -> String {
        match self {
            Self::Requested(name) => {
                format!("{self}; `PUT /v1/tenants/{name}` with `{{\"suspended\": false}}` resumes it")
            }
            Self::Erasing(_) => self.to_string(),
            Self::NoPlan(..) => format!("{self}; add that plan, or give the tenant another"),
            Self::Overlap(_) => format!("{self}; move that table to another prefix"),
        }
    }
}

impl Default for JobTypes {
    fn default() -> Self {
        Self::new(JobTypeOptions::default())
    }
}

impl JobTypes {
    /// Creates a catalogue in which every type has the options `defaults`.
    pub fn new(defaults: JobTypeOptions) -> Self {
        Self {
            defaults: Arc::new(defaults),
            tables: BTreeMap::new(),
            patterns: Arc::default(),
            plans: Arc::default(),
            deployments: BTreeMap::new(),
            tenants: TenantDirectory::default(),
            max_payload: 1 << 20,
            completed_kept: None,
        }
    }

    /// Looks up a job type. `name` may also be a pattern, or any text that another process has stored.
    ///
    /// The owner and the options come from the first of these that exists: the type's table, its tenant's plan, the
    /// longest matching pattern, or the defaults. A [deployment](Self::set_deployment) replaces only the options.
    pub fn resolve<'a>(&'a self, name: &'a str) -> ResolvedType<'a> {
        let (owner, configured) = if let Some(options) = self.tables.get(name) {
            (Owner::Operator, options)
        } else if let Some(tenant) = TenantName::owner_of(name).and_then(|owner| self.tenants.get(owner)) {
            let plan = self.plans.get(&tenant.plan).unwrap_or(&NO_PLAN);
            (Owner::Tenant(tenant, plan), &plan.options)
        } else if let Some((pattern, ceiling)) = TypePattern::longest_in(&self.patterns, name) {
            (Owner::Pattern(pattern, ceiling), &ceiling.options)
        } else {
            (Owner::Operator, &self.defaults)
        };
        let options = self.deployments.get(name).unwrap_or(configured);
        ResolvedType { name, owner, options, catalogue: self }
    }

    /// Returns why `tenant` is suspended, if it is.
    pub fn suspension(&self, tenant: &Tenant) -> Option<Suspension> {
        let name = tenant.name.clone();
        if tenant.is_erasing {
            Some(Suspension::Erasing(name))
        } else if tenant.is_suspended {
            Some(Suspension::Requested(name))
        } else if !self.plans.contains_key(&tenant.plan) {
            Some(Suspension::NoPlan(name, tenant.plan.clone()))
        } else if self.table_under(&name).is_some() {
            Some(Suspension::Overlap(name))
        } else {
            None
        }
    }

    /// Returns a type or a pattern that has a table, and is under the prefix of the tenant `name`.
    pub fn table_under(&self, name: &TenantName) -> Option<&str> {
        let prefix = format!("{name}.");
        let from_prefix = (Bound::Included(prefix.as_str()), Bound::Unbounded);
        let job_type = self.tables.range::<str, _>(from_prefix).map(|(name, _)| name.as_str()).next();
        let pattern = self.patterns.range::<str, _>(from_prefix).map(|(name, _)| name.as_str()).next();
        job_type.into_iter().chain(pattern).find(|table| table.starts_with(&prefix))
    }

    /// Returns the rules that a claim stores with the attempts of these types.
    pub(crate) fn rules<'a>(&self, types: impl IntoIterator<Item = &'a JobType>) -> RulesByType {
        types.into_iter().map(|job_type| (job_type.clone(), self.resolve(job_type.as_str()).options.rules())).collect()
    }
}

/// What the settings define.
impl JobTypes {
    /// Returns the options of `[defaults]`.
    pub fn defaults(&self) -> &JobTypeOptions {
        &self.defaults
    }

    /// Returns the types that have a table of their own, by name.
    pub fn tables(&self) -> impl Iterator<Item = (&JobType, &JobTypeOptions)> {
        self.tables.iter().map(|(job_type, options)| (job_type, &**options))
    }

    /// Returns the types whose table assigns them to external workers, by name.
    pub fn external(&self) -> impl Iterator<Item = &JobType> {
        self.tables().filter(|(_, options)| options.is_external).map(|(job_type, _)| job_type)
    }

    /// Returns the patterns that have a table, by name.
    pub fn patterns(&self) -> impl Iterator<Item = (&TypePattern, &Ceiling)> {
        self.patterns.iter()
    }

    /// Returns the options in the table of a type or a pattern.
    pub fn table(&self, name: &TypePattern) -> Option<&JobTypeOptions> {
        match name.prefix() {
            Some(_) => Some(&self.patterns.get(name)?.options),
            None => Some(self.tables.get(name.as_str())?),
        }
    }

    /// Returns the options in every `[jobs.NAME]` table, whether it is a type's or a pattern's.
    pub fn tables_and_patterns(&self) -> impl Iterator<Item = (TypePattern, &JobTypeOptions)> {
        let tables = self.tables().map(|(job_type, options)| (TypePattern::from(job_type), options));
        tables.chain(self.patterns().map(|(pattern, ceiling)| (pattern.clone(), &*ceiling.options)))
    }

    /// Returns the plans, by name.
    pub fn plans(&self) -> impl Iterator<Item = (&str, &Ceiling)> {
        self.plans.iter().map(|(name, plan)| (name.as_str(), plan))
    }

    /// Returns the ceilings of all patterns and plans.
    pub fn ceilings(&self) -> impl Iterator<Item = &Ceiling> {
        self.patterns.values().chain(self.plans.values())
    }

    /// Returns whether there is a pattern or a plan under which types can be deployed.
    pub fn has_ceilings(&self) -> bool {
        self.ceilings().next().is_some()
    }

    /// Returns whether any plan is defined. If none is, every tenant is suspended.
    pub fn has_plans(&self) -> bool {
        !self.plans.is_empty()
    }
}

/// Changes to the catalogue.
impl JobTypes {
    /// Gives a type options of its own.
    pub fn set_table(&mut self, job_type: JobType, options: JobTypeOptions) {
        self.tables.insert(job_type, Arc::new(options));
    }

    /// Sets the ceiling of the types that match `pattern`.
    pub fn set_pattern(&mut self, pattern: TypePattern, ceiling: Ceiling) {
        Arc::make_mut(&mut self.patterns).insert(pattern, ceiling);
    }

    /// Sets the ceiling of each tenant that has the plan `name`.
    pub fn set_plan(&mut self, name: String, ceiling: Ceiling) {
        Arc::make_mut(&mut self.plans).insert(name, ceiling);
    }

    /// Gives a type the options of one deployed version, which must already be within its ceiling.
    ///
    /// The queue may hold thousands of deployments, so a catalogue contains only those that the caller has added.
    pub fn set_deployment(&mut self, job_type: JobType, options: JobTypeOptions) {
        self.deployments.insert(job_type, Arc::new(options));
    }

    /// Copies a type's table from `other`, or removes the table if `other` has none.
    pub fn copy_table(&mut self, job_type: &JobType, other: &Self) {
        match other.tables.get(job_type) {
            Some(options) => self.tables.insert(job_type.clone(), options.clone()),
            None => self.tables.remove(job_type),
        };
    }

    /// Returns the options in the table of a type or a pattern.
    pub fn table_mut(&mut self, name: &TypePattern) -> Option<&mut JobTypeOptions> {
        let options = match name.prefix() {
            Some(_) => &mut Arc::make_mut(&mut self.patterns).get_mut(name)?.options,
            None => self.tables.get_mut(name.as_str())?,
        };
        Some(Arc::make_mut(options))
    }

    /// Returns the options of a plan.
    pub fn plan_mut(&mut self, name: &str) -> Option<&mut JobTypeOptions> {
        let plan = Arc::make_mut(&mut self.plans).get_mut(name)?;
        Some(Arc::make_mut(&mut plan.options))
    }
}

impl<'a> ResolvedType<'a> {
    /// Returns where the type's handler is, on a host that has these `files`. A file overrides a deployment.
    pub fn handler(&self, files: &(impl PluginFiles + ?Sized)) -> HandlerSource {
        if self.options.is_external {
            HandlerSource::External
        } else if files.has_file(self.name) {
            HandlerSource::File
        } else if self.has_table() {
            HandlerSource::MissingFile
        } else if matches!(self.owner, Owner::Operator) {
            HandlerSource::Unknown
        } else {
            HandlerSource::Deployment
        }
    }

    /// Returns whether the type has a `[jobs.NAME]` table.
    pub fn has_table(&self) -> bool {
        self.catalogue.tables.contains_key(self.name)
    }

    /// Returns the ceiling of the type, and the pattern of the types that share it. The operator's types have none.
    pub fn ceiling(&self) -> Option<(TypePattern, &'a Ceiling)> {
        match self.owner {
            Owner::Operator => None,
            Owner::Pattern(pattern, ceiling) => Some((pattern.clone(), ceiling)),
            Owner::Tenant(ref tenant, plan) => Some((tenant.name.types(), plan)),
        }
    }

    /// Returns the tenant that owns the type.
    pub fn tenant(&self) -> Option<Arc<Tenant>> {
        match &self.owner {
            Owner::Tenant(tenant, _) => Some(tenant.clone()),
            Owner::Operator | Owner::Pattern(..) => None,
        }
    }

    /// Returns why the type's tenant is suspended, or `None` if the type has no tenant or the tenant is active.
    pub fn suspension(&self) -> Option<Suspension> {
        self.catalogue.suspension(&*self.tenant()?)
    }
}

impl HandlerSource {
    /// Returns whether the settings or a file name the type. Any other type exists only if it has been deployed.
    pub const fn is_declared(self) -> bool {
        matches!(self, Self::External | Self::File | Self::MissingFile)
    }

    /// Returns whether a daemon with these settings and files can run the type's jobs, now or after a deployment.
    pub const fn may_be_served(self) -> bool {
        matches!(self, Self::External | Self::File | Self::Deployment)
    }
}

impl PluginFiles for Registry {
    fn has_file(&self, job_type: &str) -> bool {
        Self::has_file(self, job_type)
    }
}

impl PluginFiles for PluginTypes {
    fn has_file(&self, job_type: &str) -> bool {
        self.serving(job_type).is_ok()
    }
}
