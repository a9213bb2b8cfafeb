//! Turns the settings that were deployed with a type into its options.

use std::collections::BTreeSet;

use jobq_config::{DeployedSettings, Settings};
use jobq_queue::{DeploymentSpec, JobType, Store, StoreError};
use jobq_sandbox::UnknownImports;
use jobq_sandbox::plugins::PluginTypes;
use jobq_worker::{JobTypeOptions, JobTypes, Owner};
use serde_json::{Map, Value};

use super::error::DeployError;
use crate::ceiling::{Excess, ceiling_of_tenant, defaults_under, lower_to_ceiling, resolve_self};

/// A deployment's options, without its secrets.
pub(super) struct DeployedOptions {
    pub(super) options: JobTypeOptions,
    /// What happens if its code imports functions that jobq doesn't provide.
    pub(super) unknown_imports: UnknownImports,
    /// The typed export that its jobs call.
    pub(super) export: Option<String>,
    /// What had to be lowered to the ceiling.
    pub(super) excesses: Vec<Excess>,
    /// The values that don't fit together, which tightening a ceiling can cause.
    pub(super) conflicts: Vec<String>,
}

impl DeployedOptions {
    /// Reads the settings of `spec`, and lowers them to the ceiling of its type if that has one.
    ///
    /// # Errors
    ///
    /// An invalid key is an error even in a stored deployment, because the code must not run without its settings.
    pub(super) fn read(job_type: &JobType, spec: &DeploymentSpec, settings: &Settings) -> Result<Self, DeployError> {
        let name = job_type.as_str();
        let resolved = settings.resolve(name);
        let ceiling = match &resolved.owner {
            Owner::Operator => None,
            Owner::Pattern(_, ceiling) => Some(JobTypeOptions::clone(&ceiling.options)),
            Owner::Tenant(tenant, plan) => Some(ceiling_of_tenant(&plan.options, &tenant.name)),
        };
        let defaults = settings.worker.job_types.defaults();
        let inherited = defaults_under(ceiling.as_ref().unwrap_or(defaults), defaults);
        let unknown_imports = settings.plugins.source(name, String::new()).options.unknown_imports;

        let read = DeployedSettings::read(&settings_of(spec)?, name, inherited, unknown_imports);
        let DeployedSettings { mut options, unknown_imports, export, reserved_key, problems, conflicts } = read;
        if let Some(key) = reserved_key {
            return Err(DeployError::Reserved(key));
        }
        if let Some(problem) = problems.into_iter().next() {
            return Err(DeployError::Invalid(problem));
        }

        if let Some(tenant) = resolved.tenant() {
            resolve_self(&mut options, &tenant.name);
        }
        let excesses = match &ceiling {
            Some(ceiling) => lower_to_ceiling(&mut options, ceiling),
            None => Vec::new(),
        };
        Ok(Self { options, unknown_imports, export, excesses, conflicts })
    }
}

/// Returns the settings that were deployed with `spec`.
///
/// # Errors
///
/// Fails if the stored text isn't a JSON object, which only a write from outside jobq can cause.
pub fn settings_of(spec: &DeploymentSpec) -> Result<Map<String, Value>, DeployError> {
    serde_json::from_str(&spec.settings).map_err(|_| {
        DeployError::Invalid(
            "the stored settings aren't a JSON object; deploy the type again with `settings`".to_owned(),
        )
    })
}

/// Returns the catalogue of `settings`, with the newest deployment of each type in `names` that has one.
///
/// # Errors
///
/// Fails if the store fails.
pub async fn with_deployments(
    store: &dyn Store,
    names: BTreeSet<&str>,
    settings: &Settings,
) -> Result<JobTypes, StoreError> {
    let files = PluginTypes::read(&settings.plugins);
    let mut job_types = settings.worker.job_types.clone();
    for name in names {
        if !settings.resolve(name).handler(&files).is_declared()
            && let Ok(job_type) = JobType::parse(name)
            && let Some(newest) = store.deployments(job_type.clone()).await?.first()
            && let Ok(deployed) = DeployedOptions::read(&job_type, &newest.spec, settings)
        {
            job_types.set_deployment(job_type, deployed.options);
        }
    }
    Ok(job_types)
}
