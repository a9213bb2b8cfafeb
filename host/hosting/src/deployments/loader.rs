//! Turns a stored deployment into a handler and its options, under the daemon's current settings.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use async_trait::async_trait;
use bytesize::ByteSize;
use jobq_config::Settings;
use jobq_queue::{Deployment, DeploymentSpec, JobType, Store, Tenant, TypePattern};
use jobq_sandbox::plugins::{Registry, TypeOptions, Upload, UploadLoader, Version};
use jobq_sandbox::{Sandbox, UnknownImports, Variables};
use jobq_worker::{Ceiling, DeploymentLoader, JobTypeOptions, LoadFailure, LoadedDeployment};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::cache::{Input, LoadedHandlers};
use super::error::DeployError;
use super::in_progress::ReleasesInProgress;
use super::language::CodeLanguage;
use super::secret_keys::SecretKeys;
use super::secrets::{Opened, SecretValues};
use super::type_options::DeployedOptions;
use crate::ceiling::Excess;

/// Loads the deployments of one daemon.
pub struct Loader {
    store: Arc<dyn Store>,
    pub(super) keys: Arc<SecretKeys>,
    settings: ArcSwap<Settings>,
    pub(super) sandbox: Arc<Sandbox>,
    pub(super) registry: Arc<Registry>,
    uploads: UploadLoader,
    loaded: Mutex<LoadedHandlers>,
    /// The loads of types that have due jobs.
    for_jobs: Lane,
    /// The loads that check new deployments. They have their own lane, so that they never delay a job.
    for_checks: Lane,
    pub(super) releases: ReleasesInProgress,
}

/// Why code is loaded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Jobs,
    Deployment,
    DryRun,
}

/// Limits concurrent loads. A pattern gets only half of them, because its top-level code can be slow on purpose.
struct Lane {
    all: Semaphore,
    share: usize,
    by_pattern: Mutex<HashMap<TypePattern, Arc<Semaphore>>>,
}

impl Lane {
    fn new(loads: usize) -> Self {
        Self { all: Semaphore::new(loads), share: loads / 2, by_pattern: Mutex::default() }
    }

    async fn run<T>(&self, pattern: &TypePattern, load: impl Future<Output = T>) -> T {
        let own = self.share_of(pattern);
        let _own = own.acquire().await;
        let _any = self.all.acquire().await;
        load.await
    }

    fn share_of(&self, pattern: &TypePattern) -> Arc<Semaphore> {
        let mut by_pattern = self.by_pattern.lock();
        // Tenants come and go, so only the semaphores that a load is using are kept.
        by_pattern.retain(|_, share| Arc::strong_count(share) > 1);
        by_pattern.entry(pattern.clone()).or_insert_with(|| Arc::new(Semaphore::new(self.share))).clone()
    }
}

/// A deployment that the settings allow.
pub(super) struct Resolved {
    pattern: TypePattern,
    tenant: Option<Arc<Tenant>>,
    pub(super) options: JobTypeOptions,
    unknown_imports: UnknownImports,
    export: Option<String>,
    /// What had to be lowered to the ceiling.
    pub(super) excesses: Vec<Excess>,
    /// The values that don't fit together, which tightening a ceiling can cause.
    pub(super) conflicts: Vec<String>,
}

/// Returns the ceiling under which `job_type` can be deployed.
pub(super) fn ceiling<'a>(
    job_type: &'a JobType,
    settings: &'a Settings,
) -> Result<(TypePattern, &'a Ceiling), DeployError> {
    let resolved = settings.resolve(job_type.as_str());
    if resolved.has_table() {
        return Err(DeployError::FromFile(job_type.clone()));
    }
    if let Some(suspension) = resolved.suspension() {
        return Err(DeployError::Suspended(suspension));
    }
    let (pattern, ceiling) = resolved.ceiling().ok_or_else(|| DeployError::NoCeiling(job_type.clone()))?;
    if ceiling.options.is_out_of_service {
        return Err(DeployError::OutOfService(pattern));
    }
    Ok((pattern, ceiling))
}

impl Resolved {
    /// Checks that `spec` may be deployed, and applies its settings to its type's ceiling. The result has no secrets.
    pub(super) fn of(job_type: &JobType, spec: &DeploymentSpec, settings: &Settings) -> Result<Self, DeployError> {
        let tenant = settings.resolve(job_type.as_str()).tenant();
        let (pattern, ceiling) = ceiling(job_type, settings)?;
        if !ceiling.allows_wasm && CodeLanguage::of(spec) == Some(CodeLanguage::Wasm) {
            return Err(DeployError::NoWasm);
        }
        if tenant.is_some() && !spec.has_code() {
            return Err(DeployError::ExternalTenant);
        }
        let DeployedOptions { options, unknown_imports, export, excesses, conflicts } =
            DeployedOptions::read(job_type, spec, settings)?;
        Ok(Self { pattern, tenant, options, unknown_imports, export, excesses, conflicts })
    }

    pub(super) fn add_secrets(&mut self, secrets: &SecretValues) -> Result<(), DeployError> {
        let names = secrets.names();
        if let Some(name) = names.iter().find(|name| self.options.grants.env.contains_key(*name)) {
            return Err(DeployError::Invalid(format!("`{name}` is both in `settings.env` and in `secrets`")));
        }
        if !names.is_empty() {
            self.options.grants.secrets = secrets.to_grant();
        }
        Ok(())
    }

    fn input(&self, job_type: &JobType, spec: &DeploymentSpec) -> Input {
        let JobTypeOptions { limits, grants, .. } = &self.options;
        let options = TypeOptions {
            unknown_imports: self.unknown_imports,
            export: self.export.clone(),
            variables: Variables::of(grants),
            ..TypeOptions::new(limits.metering())
        };
        let source = options.source(format!("{job_type}.{}", spec.extension));
        Input { file: source.file, code: spec.code_digest, options: source.options, max_memory: limits.memory }
    }
}

impl Loader {
    /// Creates a loader whose handlers run in `sandbox`. A type that has a file in `registry` can't be deployed.
    pub fn new(
        store: Arc<dyn Store>,
        keys: SecretKeys,
        settings: Settings,
        sandbox: Arc<Sandbox>,
        registry: Arc<Registry>,
        uploads: UploadLoader,
    ) -> Self {
        Self {
            store,
            keys: Arc::new(keys),
            settings: ArcSwap::from_pointee(settings),
            sandbox,
            registry,
            uploads,
            loaded: Mutex::default(),
            // The sandbox has six slots for uploads.
            for_jobs: Lane::new(4),
            for_checks: Lane::new(2),
            releases: ReleasesInProgress::default(),
        }
    }

    /// Returns the settings in effect.
    pub fn settings(&self) -> Arc<Settings> {
        self.settings.load_full()
    }

    /// Returns the sandbox that the handlers run in.
    pub fn sandbox(&self) -> &Sandbox {
        &self.sandbox
    }

    /// Returns the keys that encrypt the secrets.
    pub fn keys(&self) -> &SecretKeys {
        &self.keys
    }

    /// Applies new settings. Call this before the pool gets them, because that makes it load its types again.
    pub fn reconfigure(&self, settings: Settings) {
        self.settings.store(Arc::new(settings));
    }

    /// Unloads the handlers of the tenants that have been erased, and with them their idle instances.
    pub fn unload_erased(&self) {
        let settings = self.settings.load();
        self.loaded.lock().remove_erased(&settings.worker.job_types.tenants);
    }

    /// Returns the loaded code of `spec`. `code` is only awaited if it has to be loaded.
    pub(super) async fn load_code(
        &self,
        purpose: Purpose,
        job_type: &JobType,
        spec: &DeploymentSpec,
        resolved: &Resolved,
        code: impl Future<Output = Result<Arc<[u8]>, DeployError>>,
    ) -> Result<Arc<Version>, DeployError> {
        let input = resolved.input(job_type, spec);
        if let Some(version) = self.loaded.lock().get(job_type, &input) {
            return Ok(version);
        }

        let load = async {
            // The load that this one has waited for may have been of the same code.
            if let Some(version) = self.loaded.lock().get(job_type, &input) {
                return Ok(version);
            }
            self.load_anew(purpose, job_type, resolved, input, code.await?).await
        };
        let lane = if purpose == Purpose::Jobs { &self.for_jobs } else { &self.for_checks };
        lane.run(&resolved.pattern, load).await
    }

    /// Loads `code`, and keeps it loaded unless this is a dry run.
    async fn load_anew(
        &self,
        purpose: Purpose,
        job_type: &JobType,
        resolved: &Resolved,
        input: Input,
        code: Arc<[u8]>,
    ) -> Result<Arc<Version>, DeployError> {
        let Input { file, options, max_memory, .. } = input.clone();
        let upload = Upload { name: file, code, options, max_memory, is_of_tenant: resolved.tenant.is_some() };
        let version = self.uploads.load(upload).await.map_err(|error| DeployError::from_load(&error, max_memory))?;
        let version = Arc::new(version);
        if let Some(warning) = version.plugin().warning() {
            tracing::warn!("the deployment of `{job_type}`: {warning}");
        }
        let needed = version.plugin().minimum_memory();
        if needed > input.max_memory as u64 {
            return Err(DeployError::needs_memory(input.max_memory));
        }
        // A dry run must not displace the handler that is serving.
        if purpose == Purpose::DryRun {
            return Ok(version);
        }

        let max_bytes = self.settings.load().max_loaded as u64;
        if self.loaded.lock().take_unloaded(job_type, input.code) {
            tracing::warn!(
                "the handler of `{job_type}` ({}) was loaded again, because it didn't fit into `plugins.max_loaded` \
                 ({}); raise that setting in jobq.toml to keep it loaded between jobs",
                ByteSize::b(version.size()),
                ByteSize::b(max_bytes),
            );
        }
        self.loaded.lock().insert(job_type.clone(), resolved.tenant.clone(), input, version.clone(), max_bytes);
        // The tenant may have been erased during the load.
        self.unload_erased();
        Ok(version)
    }

    async fn stored_code(&self, deployment: &Deployment) -> Result<Arc<[u8]>, DeployError> {
        let version = &deployment.version;
        let code = self.store.deployed_code(version.job_type.clone(), version.digest).await?;
        Ok(code.ok_or_else(|| DeployError::NoVersion(version.job_type.clone(), version.number))?.into())
    }

    async fn load_for_jobs(&self, deployment: &Deployment) -> Result<LoadedDeployment, DeployError> {
        let Deployment { version, spec, .. } = deployment;
        let job_type = &version.job_type;
        let mut resolved = Resolved::of(job_type, spec, &self.settings.load())?;
        resolved.add_secrets(&Opened::of(spec, job_type, &self.keys)?.values)?;
        let version = self.load_code(Purpose::Jobs, job_type, spec, &resolved, self.stored_code(deployment)).await?;
        Ok(LoadedDeployment { sandbox: self.sandbox.clone(), version, options: resolved.options })
    }
}

#[async_trait]
impl DeploymentLoader for Loader {
    async fn load(&self, deployment: &Deployment) -> Result<LoadedDeployment, LoadFailure> {
        self.load_for_jobs(deployment).await.map_err(|error| match error {
            DeployError::Store(error) => LoadFailure::Store(error),
            error => LoadFailure::Unusable(error.to_string()),
        })
    }

    fn external_options(&self, Deployment { version, spec, .. }: &Deployment) -> Result<JobTypeOptions, String> {
        let resolved = Resolved::of(&version.job_type, spec, &self.settings.load());
        resolved.map(|resolved| resolved.options).map_err(|error| error.to_string())
    }

    fn start_within(&self, Deployment { version, spec, .. }: &Deployment) -> Option<Duration> {
        DeployedOptions::read(&version.job_type, spec, &self.settings.load()).ok()?.options.start_within
    }
}
