//! The state that every change to deployments needs. `release`, `rollback`, `version` and `code` add the methods.

use super::error::DeployError;
use super::secret_keys::SecretKeys;
use std::sync::Arc;

use jobq_config::Settings;
use jobq_queue::{Store, TypeSet};

use super::loader::Loader;

/// One caller's access to the deployments of a queue.
pub struct Deployer<'a> {
    /// The queue.
    pub store: &'a dyn Store,
    /// The settings in effect, which hold the ceilings.
    pub settings: Arc<Settings>,
    /// The job types that the caller is limited to, if any.
    pub types: Option<&'a TypeSet>,
    /// The daemon's loader. Without one, only stored versions can be deployed again, and they aren't loaded first.
    pub loader: Option<&'a Loader>,
}

impl Deployer<'_> {
    /// Returns the daemon's keys, or else those in the variables of this command.
    pub(super) fn keys(&self) -> Result<Arc<SecretKeys>, DeployError> {
        match self.loader {
            Some(loader) => Ok(loader.keys.clone()),
            None => SecretKeys::of(&self.settings.variables)
                .map(Arc::new)
                .map_err(|error| DeployError::Invalid(error.to_string())),
        }
    }

    /// Returns whether the caller may deploy the type or the schedule `name`.
    pub(super) fn covers(&self, name: &str) -> bool {
        self.types.is_none_or(|types| types.contains(name))
    }
}
