//! Deploys, restores and deletes job types.
//!
//! A new version is checked and loaded first, and stored last, in one transaction. That transaction fails if another
//! version has been stored in between, because the secrets to keep and the reported changes came from the old one.

use std::collections::BTreeSet;

use bytesize::ByteSize;
use jobq_queue::{
    Deployed, DeployedVersion, Deployment, DeploymentSpec, Digest, JobType, NewDeployment, PatternQuota, PluginReport,
    PluginSource, TypePattern, WriteContext,
};
use jobq_sandbox::{Kind, Limits, Plugin, SandboxOptions};
use jobq_worker::{HandlerSource, JobTypeOptions};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};

use super::code::{Code, DraftCode};
use super::error::DeployError;
use super::loader::{Loader, Purpose, Resolved, ceiling};
use super::secrets::{Opened, SecretValues};
use super::type_options::settings_of;

/// How often a request starts over because another one has deployed the same type.
const MAX_TRIES: usize = 10;

/// A new version, as a request describes it.
pub struct Draft {
    /// Its code.
    pub code: DraftCode,
    /// `None` keeps the newest version's settings.
    pub settings: Option<Map<String, Value>>,
    /// Its secrets.
    pub secrets: DraftSecrets,
}

/// Where the secrets of a new version come from.
pub enum DraftSecrets {
    /// Those of the newest version are kept.
    Keep,
    /// The `secrets` of the request.
    Given(Box<RawValue>),
    /// Those of the version that is restored.
    Of(DeploymentSpec),
}

/// What a request expects of the type's newest version (RFC 9110, section 13.1).
#[derive(Debug, Default)]
pub struct Precondition {
    /// The type must be deployed, and one of these must be `*` or the version's digest.
    pub if_match: Option<Vec<String>>,
    /// If the type is deployed, none of these may be `*` or the version's digest.
    pub if_none_match: Vec<String>,
}

impl Precondition {
    fn check(&self, job_type: &JobType, newest: Option<Digest>) -> Result<(), DeployError> {
        let matches = |tags: &[String]| {
            newest.is_some_and(|digest| tags.iter().any(|tag| tag == "*" || *tag == digest.to_string()))
        };
        if self.if_match.as_deref().is_none_or(matches) && !matches(&self.if_none_match) {
            return Ok(());
        }
        Err(DeployError::PreconditionFailed(job_type.clone()))
    }
}

/// The result of a deployment.
pub struct Outcome {
    /// The type's newest version or, after a dry run, what it would be.
    pub deployment: Deployment,
    /// What differs from the previous version, such as `code` or `secrets.API_KEY`.
    pub changes: Vec<String>,
    /// Whether the type wasn't deployed before.
    pub is_new: bool,
}

/// A version that has passed every check.
struct Checked {
    spec: DeploymentSpec,
    changes: Vec<String>,
    quota: PatternQuota,
}

impl Loader {
    /// Makes `draft` the newest version of `job_type`, unless it already is. A dry run stores nothing.
    ///
    /// # Errors
    ///
    /// Fails if the draft is invalid, exceeds its ceiling or doesn't load. Nothing is stored then.
    pub async fn deploy(
        &self,
        context: &WriteContext,
        job_type: &JobType,
        draft: &Draft,
        precondition: &Precondition,
        is_dry_run: bool,
    ) -> Result<Outcome, DeployError> {
        for _ in 0..MAX_TRIES {
            let newest = self.store.deployments(job_type.clone()).await?.into_iter().next();
            let replaces = newest.as_ref().map(|newest| newest.spec.digest);
            precondition.check(job_type, replaces)?;
            let code = Code::of(&draft.code, newest.as_ref())?;
            let purpose = if is_dry_run { Purpose::DryRun } else { Purpose::Deployment };
            let Checked { spec, changes, mut quota } =
                self.check(job_type, draft, &code, newest.as_ref(), purpose).await?;

            let is_new = newest.is_none();
            let number = match &newest {
                Some(deployment) if deployment.spec.digest == spec.digest => {
                    return Ok(Outcome { deployment: deployment.clone(), changes, is_new });
                }
                Some(deployment) => deployment.version.number + 1,
                None => 1,
            };
            let too_many = DeployError::TooManyTypes { pattern: quota.pattern.clone(), max: quota.max };
            if is_new {
                quota.max = quota.max.saturating_sub(self.count_leftovers(job_type, &quota.pattern).await?);
            }
            let deployment = self.describe(job_type, number, &spec, &code);
            if is_dry_run {
                if is_new && self.store.deployed_types(quota.pattern).await?.len() as u64 >= quota.max {
                    return Err(too_many);
                }
                return Ok(Outcome { deployment, changes, is_new });
            }

            // The tenant may have been suspended while its code was loading.
            ceiling(job_type, &self.settings.load())?;
            let code = code.read(self).await?.to_vec();
            let new = NewDeployment { job_type: job_type.clone(), spec, code, replaces, quota };
            match self.store.deploy(context, new).await? {
                Deployed::Stored => {
                    return Ok(Outcome { deployment: self.as_stored(deployment).await, changes, is_new });
                }
                Deployed::OverQuota => return Err(too_many),
                Deployed::Outdated => {}
            }
        }
        Err(DeployError::Contended(job_type.clone()))
    }

    /// Returns a draft with the code, the settings and the secrets of a stored version.
    ///
    /// # Errors
    ///
    /// Returns [`DeployError::NoVersion`], or the store's error.
    pub async fn draft_of(&self, job_type: &JobType, number: u64) -> Result<Draft, DeployError> {
        let versions = self.store.deployments(job_type.clone()).await?;
        let found = versions.into_iter().find(|deployment| deployment.version.number == number);
        let deployment = found.ok_or_else(|| DeployError::NoVersion(job_type.clone(), number))?;
        let bytes = self.stored_code(&deployment).await?;
        Ok(Draft {
            code: DraftCode::Given { extension: deployment.spec.extension.clone(), bytes },
            settings: Some(settings_of(&deployment.spec)?),
            secrets: DraftSecrets::Of(deployment.spec),
        })
    }

    /// Deletes every version of a type.
    ///
    /// # Errors
    ///
    /// Fails if the type isn't deployed, or the precondition doesn't hold.
    pub async fn undeploy(
        &self,
        context: &WriteContext,
        job_type: &JobType,
        precondition: &Precondition,
    ) -> Result<(), DeployError> {
        for _ in 0..MAX_TRIES {
            let newest = self.store.deployed_versions(job_type.clone()).await?.first().map(|version| version.digest);
            precondition.check(job_type, newest)?;
            let newest = newest.ok_or_else(|| DeployError::NotDeployed(job_type.clone()))?;
            if self.store.undeploy(context, job_type.clone(), newest).await? {
                return Ok(());
            }
        }
        Err(DeployError::Contended(job_type.clone()))
    }

    /// Checks `draft` against its ceiling, and loads its code unless nothing has changed.
    async fn check(
        &self,
        job_type: &JobType,
        draft: &Draft,
        code: &Code<'_>,
        newest: Option<&Deployment>,
        purpose: Purpose,
    ) -> Result<Checked, DeployError> {
        let settings = self.settings.load_full();
        let (pattern, ceiling) = ceiling(job_type, &settings)?;
        self.check_has_no_file(job_type).await?;
        if code.len > ceiling.max_code {
            return Err(DeployError::TooLarge { pattern, len: code.len, max: ceiling.max_code });
        }

        let before = newest.map(|newest| &newest.spec);
        let (secrets, sealed_secrets) = self.secrets(job_type, &draft.secrets, before)?;
        // Secrets that are stored under the wrong key would be unreadable to the other daemons.
        if !sealed_secrets.is_empty() && self.keys.problem(&*self.store, &settings).await?.is_some() {
            return Err(DeployError::WrongSecretKey);
        }
        let type_settings = match (&draft.settings, before) {
            (Some(given), _) => given.clone(),
            (None, Some(before)) => settings_of(before)?,
            (None, None) => Map::new(),
        };
        let spec = spec_of(type_settings, code, secrets.names(), sealed_secrets);

        let mut resolved = Resolved::of(job_type, &spec, &settings)?;
        // An excess comes first, because a long `timeout` is also reported as a conflict with `max_timeout`.
        if let Some(excess) = resolved.excesses.first() {
            return Err(DeployError::OverCeiling { pattern, excess: excess.clone() });
        }
        if let Some(conflict) = resolved.conflicts.first() {
            return Err(DeployError::Invalid(conflict.clone()));
        }
        check_fits_sandbox(&resolved.options.limits, self.sandbox.options())?;
        resolved.add_secrets(&secrets)?;
        if before.is_none_or(|before| before.digest != spec.digest) {
            let version = self.load_code(purpose, job_type, &spec, &resolved, code.read(self)).await?;
            check_can_start(version.plugin(), &resolved.options)?;
        }

        let old_secrets = before.and_then(|before| Opened::of(before, job_type, &self.keys).ok()).unwrap_or_default();
        let changes = changes(before, &spec, |name| secrets.has_same_value(&old_secrets.values, name));
        Ok(Checked { spec, changes, quota: PatternQuota { pattern, max: ceiling.max_types } })
    }

    /// Counts the types under the ceiling of `pattern`, other than `new`, that have no handler but have waiting jobs or
    /// are paused. Daemons keep track of these, so deleting types must not be a way to get any number of them.
    async fn count_leftovers(&self, new: &JobType, pattern: &TypePattern) -> Result<u64, DeployError> {
        let waiting = self.store.types_with_waiting_jobs(pattern.clone()).await?;
        let states = self.store.types().await?.by_type;
        let paused = states.into_iter().filter(|(_, state)| state.pause.is_some()).map(|(name, _)| name);
        let mut names: BTreeSet<String> = waiting.into_iter().chain(paused).collect();

        let settings = self.settings.load_full();
        names.retain(|name| {
            let resolved = settings.resolve(name);
            let is_under_pattern = resolved.ceiling().is_some_and(|(own, _)| own == *pattern);
            name != new.as_str() && is_under_pattern && resolved.handler(&*self.registry) == HandlerSource::Deployment
        });
        if !names.is_empty() {
            for deployed in self.store.deployed_types(pattern.clone()).await? {
                names.remove(deployed.job_type.as_str());
            }
        }
        Ok(names.len() as u64)
    }

    async fn check_has_no_file(&self, job_type: &JobType) -> Result<(), DeployError> {
        let mut running = self.store.daemons().await?;
        running.retain(|daemon| daemon.is_running(self.store.now()));
        let is_file =
            |report: &PluginReport| report.job_type == job_type.as_str() && report.source != PluginSource::Deployment;
        let handler = self.settings.load().resolve(job_type.as_str()).handler(&*self.registry);
        if handler.is_declared() || running.iter().flat_map(|daemon| &daemon.plugins).any(is_file) {
            return Err(DeployError::FromFile(job_type.clone()));
        }
        Ok(())
    }

    /// Returns the secrets of a new version, in the clear and encrypted. Secrets that haven't changed keep their
    /// ciphertext, so that an unchanged deployment keeps its digest.
    fn secrets(
        &self,
        job_type: &JobType,
        wanted: &DraftSecrets,
        newest: Option<&DeploymentSpec>,
    ) -> Result<(SecretValues, Vec<u8>), DeployError> {
        let open = |spec: Option<&DeploymentSpec>| match spec {
            Some(spec) => Opened::of(spec, job_type, &self.keys),
            None => Ok(Opened::default()),
        };
        let (values, source) = match wanted {
            DraftSecrets::Keep => (open(newest)?.values, newest),
            DraftSecrets::Given(json) => (SecretValues::requested(json, || Ok(open(newest)?.values))?, newest),
            DraftSecrets::Of(spec) => (open(Some(spec))?.values, Some(spec)),
        };
        if let Some(source) = source
            && open(Some(source)).is_ok_and(|stored| stored.has_current_key && stored.values == values)
        {
            return Ok((values, source.sealed_secrets.clone()));
        }
        let sealed = values.seal(job_type, &self.keys)?;
        Ok((values, sealed))
    }

    fn describe(&self, job_type: &JobType, number: u64, spec: &DeploymentSpec, code: &Code<'_>) -> Deployment {
        Deployment {
            version: DeployedVersion { job_type: job_type.clone(), number, digest: spec.digest },
            spec: spec.clone(),
            code_len: code.len as u64,
            deployed_at: self.store.now(),
            deployed_by: String::new(),
        }
    }

    /// Returns the stored form of a version that has just been deployed. The deployment has succeeded even if that
    /// can't be read, so this then returns `expected`.
    async fn as_stored(&self, expected: Deployment) -> Deployment {
        let versions = self.store.deployments(expected.version.job_type.clone()).await.unwrap_or_default();
        versions.into_iter().find(|stored| stored.spec.digest == expected.spec.digest).unwrap_or(expected)
    }
}

/// Refuses limits above those that the sandbox was created with, which a reload of the settings can't raise.
fn check_fits_sandbox(limits: &Limits, sandbox: &SandboxOptions) -> Result<(), DeployError> {
    if limits.memory > sandbox.max_memory {
        let max = ByteSize::b(sandbox.max_memory as u64).to_string();
        return Err(DeployError::NeedsRestart { key: "memory", max });
    }
    if limits.max_table_elements > sandbox.max_table_elements {
        let max = sandbox.max_table_elements.to_string();
        return Err(DeployError::NeedsRestart { key: "max_table_elements", max });
    }
    Ok(())
}

/// Refuses code that has loaded, but whose every attempt would fail under `options`.
fn check_can_start(plugin: &Plugin, options: &JobTypeOptions) -> Result<(), DeployError> {
    if plugin.minimum_table() > options.limits.max_table_elements as u64 {
        return Err(DeployError::needs_table(plugin.minimum_table()));
    }
    if plugin.kind() != Kind::Program
        && let Some(setting) = options.command.program_setting()
    {
        let message = format!("`settings.{setting}` only applies to programs, but this code is a handler");
        return Err(DeployError::Invalid(message));
    }
    Ok(())
}

fn spec_of(
    settings: Map<String, Value>,
    code: &Code<'_>,
    secret_names: Vec<String>,
    sealed_secrets: Vec<u8>,
) -> DeploymentSpec {
    let mut settings = Value::Object(settings);
    settings.sort_all_objects();
    let settings = settings.to_string();

    // The digest covers the ciphertext of the secrets. Covering their values would let anyone test guesses.
    let mut digest = Sha256::new();
    for part in [code.extension.as_bytes(), &code.digest.0, settings.as_bytes(), &sealed_secrets] {
        digest.update(Sha256::digest(part));
    }
    DeploymentSpec {
        digest: Digest(digest.finalize().into()),
        extension: code.extension.to_owned(),
        code_digest: code.digest,
        settings,
        secret_names,
        sealed_secrets,
    }
}

/// Names what differs between two versions.
fn changes(old: Option<&DeploymentSpec>, new: &DeploymentSpec, has_same_secret: impl Fn(&str) -> bool) -> Vec<String> {
    let mut changes = Vec::new();
    if old.is_none_or(|old| old.code_digest != new.code_digest || old.extension != new.extension) {
        changes.push("code".to_owned());
    }

    // If the old settings can't be read, every new one is a change.
    let old_settings = old.and_then(|old| settings_of(old).ok()).unwrap_or_default();
    let new_settings = settings_of(new).unwrap_or_default();
    let keys: BTreeSet<&String> = old_settings.keys().chain(new_settings.keys()).collect();
    for key in keys.into_iter().filter(|key| old_settings.get(*key) != new_settings.get(*key)) {
        changes.push(format!("settings.{key}"));
    }

    let names: BTreeSet<&String> = old.into_iter().chain([new]).flat_map(|spec| &spec.secret_names).collect();
    for name in names.into_iter().filter(|name| !new.secret_names.contains(name) || !has_same_secret(name)) {
        changes.push(format!("secrets.{name}"));
    }

    // The digest can differ even if no value does: the secrets were encrypted with a new key, or the stored settings
    // aren't the text that the old digest covers.
    if changes.is_empty()
        && let Some(old) = old
        && old.digest != new.digest
    {
        changes.push(if old.sealed_secrets == new.sealed_secrets { "settings" } else { "secrets" }.to_owned());
    }
    changes
}
