//! Reads what there is to deploy: handler files, and their settings, secrets and schedules from jobq.toml.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::Context as _;
use jobq_config::{CEILING_KEYS, ConfigError, Settings};
use jobq_daemon::api::deployments::DeploymentFields;
use jobq_hosting::CodeLanguage;
use jobq_queue::{Digest, JobType, ScheduleSpec};
use jobq_sandbox::plugins::{PluginTypes, extension_of, pin_refusal, stem};
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value};

use super::build::{Build, BuiltFiles};
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

/// The keys of `[jobs.NAME]` that say what to send, and aren't sent themselves.
const LOCAL_KEYS: [&str; 5] = ["handler", "plugin", "digest", "secrets", "grants"];

/// The handlers and schedules to deploy.
pub(super) struct Project {
    pub(super) types: BTreeMap<JobType, Handler>,
    pub(super) schedules: Vec<ScheduleSpec>,
    /// The types that workers run, which aren't deployed.
    pub(super) external: Vec<JobType>,
    /// Whether there is a jobq.toml. Without one, nothing says what the types' settings should be.
    pub(super) has_settings: bool,
}

/// One job type to deploy.
pub(super) struct Handler {
    /// The request, which has no code until that turns out to differ from what is deployed.
    pub(super) fields: DeploymentFields,
    pub(super) code: Vec<u8>,
    pub(super) code_digest: Digest,
}

/// Where the values of secrets come from.
#[derive(Clone, Copy)]
pub(super) enum Secrets {
    /// From this machine's variables and files.
    Read,
    /// From the version that is deployed.
    Keep,
}

/// The project's jobq.toml, both validated and as it was written.
struct SettingsFile {
    settings: Settings,
    written: Value,
    secrets: Secrets,
}

impl Project {
    /// Reads one handler. Without `job_type`, it is deployed as every type that the settings give it, or else under its
    /// own name.
    pub(super) fn of_file(
        file: &Path,
        job_type: Option<JobType>,
        build: Build,
        secrets: Secrets,
        context: &Context,
    ) -> anyhow::Result<Self> {
        let source = SettingsFile::read(secrets, context)?;
        let own_type = file.file_stem().unwrap_or_default().to_string_lossy();
        source.refuse_external(job_type.as_ref().map_or(&own_type, |job_type| job_type.as_str()))?;
        let (built, file) = &BuiltFiles::of_file(file, build, &source.settings, context)?;
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let Some(own_name) = stem(&name) else {
            return Err(
                Failure::usage(format!("`{}` is not a .js, .ts, .py, .pyz or .wasm handler", file.display())).into()
            );
        };

        let mut job_types = match job_type {
            Some(job_type) => vec![job_type],
            None => source.settings.plugins.types_naming(&name).map(JobType::parse).collect::<Result<_, _>>()?,
        };
        if job_types.is_empty() {
            let parsed = JobType::parse(own_name);
            job_types
                .push(parsed.map_err(|error| Failure::usage(error.to_string()).hint("choose the type with `--type`"))?);
        }

        let mut types = BTreeMap::new();
        for job_type in job_types {
            types.insert(job_type.clone(), source.deployment(&job_type, file, built)?);
        }
        Ok(Self { types, schedules: Vec::new(), external: Vec::new(), has_settings: source.settings.file.is_some() })
    }

    /// Reads every handler and schedule.
    pub(super) fn whole(build: Build, secrets: Secrets, context: &Context) -> anyhow::Result<Self> {
        let source = SettingsFile::read(secrets, context)?;
        let built = BuiltFiles::of_project(build, &source.settings, context)?;
        if !source.settings.worker.hooks.is_empty() {
            print_stderr("warning: `[hooks]` are not deployed; add them to the daemon's jobq.toml");
        }

        let dir = &source.settings.plugins.dir;
        let plugins = PluginTypes::read(&source.settings.plugins);
        for ignored in plugins.unused() {
            print_stderr(format!("warning: {ignored}"));
        }
        let mut types = BTreeMap::new();
        let job_types = &source.settings.worker.job_types;
        for name in plugins.names().filter(|name| !job_types.resolve(name).options.is_external) {
            let served = plugins.serving(name).map_err(|why| Failure::new(Code::NotFound, why.message(name)))?;
            let job_type = JobType::parse(name)?;
            types.insert(job_type.clone(), source.deployment(&job_type, &dir.join(&served.file), &built)?);
        }

        let schedules = source.settings.worker.schedules.clone().unwrap_or_default();
        let external: Vec<JobType> = job_types.external().cloned().collect();
        if types.is_empty() && schedules.is_empty() && external.is_empty() {
            let failure = Failure::new(Code::NotFound, format!("there is nothing to deploy in `{}`", dir.display()));
            return Err(failure.hint("run this in the project's directory, or name a file").into());
        }
        Ok(Self { types, schedules, external, has_settings: source.settings.file.is_some() })
    }
}

impl SettingsFile {
    fn read(secrets: Secrets, context: &Context) -> anyhow::Result<Self> {
        let (settings, problems) = context.load_valid_parts()?;
        ConfigError::unless_empty(problems)?;
        let written = settings.as_written().context("cannot read the settings")?;
        Ok(Self { settings, written, secrets })
    }

    fn refuse_external(&self, job_type: &str) -> Result<(), Failure> {
        if !self.settings.resolve(job_type).options.is_external {
            return Ok(());
        }
        let message = format!("`{job_type}` cannot be deployed, because it has `handler = \"external\"`");
        Err(Failure::usage(message).hint("to run its new code, restart its workers"))
    }

    fn deployment(&self, job_type: &JobType, file: &Path, built: &BuiltFiles) -> anyhow::Result<Handler> {
        if !file.exists() {
            return Err(Failure::new(Code::NotFound, format!("there is no file `{}`", file.display())).into());
        }
        let code = fs::read(file).with_context(|| format!("cannot read `{}`", file.display()))?;
        let code_digest = built.digest_of(file).unwrap_or_else(|| Digest::of(&code));
        self.check_digest(job_type, &code)?;
        built.check_is_current(file, &self.settings)?;

        let table = self.table_of(job_type);
        let settings = merged(&self.written["defaults"], &table);
        let lists_secrets = !table["secrets"].is_null() || !table["grants"].is_null();
        let secrets = if lists_secrets { Some(self.secrets_of(job_type)?) } else { None };
        let fields = DeploymentFields {
            language: CodeLanguage::of_extension(extension_of(&file.file_name().unwrap_or_default().to_string_lossy())),
            source: None,
            source_base64: None,
            settings: Some(to_raw_value(&settings)?),
            secrets,
        };
        Ok(Handler { fields, code, code_digest })
    }

    /// Returns the table that applies to a type in this project: its own, or else that of its pattern.
    fn table_of(&self, job_type: &JobType) -> Value {
        let Some((pattern, _)) = self.settings.resolve(job_type.as_str()).ceiling() else {
            return self.written["jobs"][job_type.as_str()].clone();
        };
        let mut table = self.written["jobs"][pattern.as_str()].as_object().cloned().unwrap_or_default();
        table.retain(|key, _| !CEILING_KEYS.contains(&key.as_str()));
        Value::Object(table)
    }

    fn check_digest(&self, job_type: &JobType, code: &[u8]) -> Result<(), Failure> {
        if let Some(options) = self.settings.plugins.types.get(job_type.as_str())
            && options.pin.is_some()
            && let Some(reason) = pin_refusal(Digest::of(code).0, options.pin)
        {
            return Err(Failure::new(Code::Problems, format!("`{job_type}` is refused: {reason}")));
        }
        Ok(())
    }

    fn secrets_of(&self, job_type: &JobType) -> anyhow::Result<Box<RawValue>> {
        let mut values = Map::new();
        let mut problems = Vec::new();
        for source in self.settings.secret_variables(job_type.as_str()) {
            let value = match self.secrets {
                Secrets::Read => source.value(|name| std::env::var_os(name)).map(Value::String),
                Secrets::Keep => Ok(Value::Bool(true)),
            };
            match value {
                Ok(value) => _ = values.insert(source.name().to_owned(), value),
                Err(problem) => {
                    problems
                        .push(problem.without_help().with_help("provide it on this machine, or use `--keep-secrets`"));
                }
            }
        }
        ConfigError::unless_empty(problems)?;
        Ok(to_raw_value(&values)?)
    }
}

/// Combines `[defaults]` with a type's table as a daemon does: a key of the table replaces the default's whole value.
fn merged(defaults: &Value, table: &Value) -> Map<String, Value> {
    let mut settings = defaults.as_object().cloned().unwrap_or_default();
    settings.extend(table.as_object().cloned().unwrap_or_default());
    settings.retain(|key, _| !LOCAL_KEYS.contains(&key.as_str()));
    settings
}
