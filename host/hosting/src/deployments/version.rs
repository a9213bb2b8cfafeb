//! Checks a new version of a type against its ceiling, and loads its code.

use bytesize::ByteSize;
use jobq_queue::{CodeOwner, Deployment, DeploymentSpec, Digest, JobType, NewDeployment, PatternQuota};
use jobq_sandbox::{Kind, Limits, Plugin, SandboxOptions};
use jobq_worker::JobTypeOptions;
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};

use super::changes;
use super::code::{Code, DraftCode};
use super::deployer::Deployer;
use super::error::DeployError;
use super::loader::{Purpose, Resolved, ceiling};
use super::secret_keys::SecretKeys;
use super::secrets::{Opened, SecretValues};
use super::type_options::settings_of;

/// A new version, as a request describes it.
pub struct Draft {
    /// Its code.
    pub code: DraftCode,
    /// `None` keeps the newest version's settings.
    pub settings: Option<Map<String, Value>>,
    /// Its secrets.
    pub secrets: DraftSecrets,
    /// What the request expects of the version that it replaces.
    pub precondition: Precondition,
}

/// Where the secrets of a new version come from.
pub enum DraftSecrets {
    /// The newest version's secrets are kept.
    Keep,
    /// The `secrets` of the request.
    Given(Box<RawValue>),
    /// The secrets of the version that is restored.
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
    pub(super) fn check(&self, job_type: &JobType, newest: Option<Digest>) -> Result<(), DeployError> {
        let matches = |tags: &[String]| {
            newest.is_some_and(|digest| tags.iter().any(|tag| tag == "*" || *tag == digest.to_string()))
        };
        if self.if_match.as_deref().is_none_or(matches) && !matches(&self.if_none_match) {
            return Ok(());
        }
        Err(DeployError::PreconditionFailed(job_type.clone()))
    }
}

impl Draft {
    /// Returns a draft with the code, the settings and the secrets of a stored version.
    pub(super) fn of(deployment: Deployment, precondition: Precondition) -> Result<Self, DeployError> {
        Ok(Self {
            settings: Some(settings_of(&deployment.spec)?),
            secrets: DraftSecrets::Of(deployment.spec.clone()),
            code: DraftCode::Of(Box::new(deployment)),
            precondition,
        })
    }
}

/// A version that has passed every check except loading its code.
pub(super) struct Checked {
    pub(super) new: NewDeployment,
    pub(super) code: Code,
    /// The version that it replaces.
    pub(super) newest: Option<Deployment>,
    pub(super) changes: Vec<String>,
    resolved: Resolved,
}

impl Checked {
    /// Returns whether it differs from the version that it replaces.
    pub(super) fn is_new(&self) -> bool {
        self.newest.as_ref().is_none_or(|newest| newest.spec.digest != self.new.spec.digest)
    }
}

/// The secrets of a new version.
#[derive(Default)]
struct NewSecrets {
    names: Vec<String>,
    sealed: Vec<u8>,
    values: SecretValues,
}

impl Deployer<'_> {
    /// Checks `draft` against its ceiling.
    pub(super) async fn check(
        &self,
        job_type: &JobType,
        draft: &Draft,
        owner: &CodeOwner,
    ) -> Result<Checked, DeployError> {
        let newest = self.store.deployments(job_type.clone()).await?.into_iter().next();
        let before = newest.as_ref().map(|newest| &newest.spec);
        draft.precondition.check(job_type, before.map(|before| before.digest))?;
        let (pattern, ceiling) = ceiling(job_type, &self.settings)?;

        let type_settings = match (&draft.settings, before) {
            (Some(given), _) => given.clone(),
            (None, Some(before)) => settings_of(before)?,
            (None, None) => Map::new(),
        };
        let is_external = type_settings.get("handler").is_some_and(|handler| handler == "external");
        let code = if is_external {
            Code::none(&draft.code)?
        } else {
            self.find_code(&draft.code, newest.as_ref(), owner).await?
        };
        if code.len > ceiling.max_code as u64 {
            return Err(DeployError::TooLarge { pattern, len: code.len, max: ceiling.max_code });
        }
        let secrets = match &draft.secrets {
            DraftSecrets::Given(_) if is_external => {
                return Err(DeployError::Invalid(
                    "an external type has no `secrets`; its workers have their own".to_owned(),
                ));
            }
            _ if is_external => NewSecrets::default(),
            wanted => self.secrets(job_type, wanted, before).await?,
        };

        let spec = spec_of(type_settings, &code, secrets.names, secrets.sealed);
        let mut resolved = Resolved::of(job_type, &spec, &self.settings)?;
        // Report an exceeded ceiling first, because a long `timeout` is also reported as a conflict with `max_timeout`.
        if let Some(excess) = resolved.excesses.first() {
            return Err(DeployError::OverCeiling { pattern, excess: excess.clone() });
        }
        if let Some(conflict) = resolved.conflicts.first() {
            return Err(DeployError::Invalid(conflict.clone()));
        }
        resolved.add_secrets(&secrets.values)?;

        let keys = self.keys()?;
        let old_secrets = before.and_then(|before| Opened::of(before, job_type, &keys).ok());
        let has_same_secret =
            |name: &str| old_secrets.as_ref().is_some_and(|old| secrets.values.has_same_value(&old.values, name));
        let changes = changes::names(before, &spec, has_same_secret);
        let quota = PatternQuota { pattern, max: ceiling.max_types };
        let limits = resolved.options.queue_limits;
        let new = NewDeployment { job_type: job_type.clone(), spec, code_len: code.len, limits, quota };
        Ok(Checked { new, code, newest, changes, resolved })
    }

    /// Loads the code of a new version, and checks that it can start.
    pub(super) async fn load(&self, checked: &Checked, purpose: Purpose) -> Result<Option<Plugin>, DeployError> {
        let Checked { new: NewDeployment { job_type, spec, .. }, code, resolved, .. } = checked;
        let Some(loader) = self.loader else { return Ok(None) };
        if !spec.has_code() {
            return Ok(None);
        }
        check_fits_sandbox(&resolved.options.limits, loader.sandbox.options())?;
        let version = loader.load_code(purpose, job_type, spec, resolved, self.read_code(code)).await?;
        check_can_start(version.plugin(), &resolved.options)?;
        Ok(Some(version.plugin().clone()))
    }

    async fn secrets(
        &self,
        job_type: &JobType,
        wanted: &DraftSecrets,
        newest: Option<&DeploymentSpec>,
    ) -> Result<NewSecrets, DeployError> {
        let keys = &*self.keys()?;
        let (values, sealed) = seal(job_type, wanted, newest, keys)?;
        // Secrets that are stored under the wrong key would be unreadable to the other daemons.
        if !sealed.is_empty() && keys.problem(self.store, &self.settings).await?.is_some() {
            return Err(DeployError::WrongSecretKey);
        }
        Ok(NewSecrets { names: values.names(), sealed, values })
    }
}

/// Returns the secrets of a new version, as plaintext and encrypted. Unchanged secrets keep their ciphertext,
/// so that an unchanged deployment keeps its digest.
fn seal(
    job_type: &JobType,
    wanted: &DraftSecrets,
    newest: Option<&DeploymentSpec>,
    keys: &SecretKeys,
) -> Result<(SecretValues, Vec<u8>), DeployError> {
    let open = |spec: Option<&DeploymentSpec>| match spec {
        Some(spec) => Opened::of(spec, job_type, keys),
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
    let sealed = values.seal(job_type, keys)?;
    Ok((values, sealed))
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

/// Refuses code that loads but would fail on every attempt under `options`.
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
    code: &Code,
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
        extension: code.extension.clone(),
        code_digest: code.digest,
        settings,
        secret_names,
        sealed_secrets,
    }
}
