//! Reads what there is to deploy: handler files, and their settings, secrets and schedules from jobq.toml.

use jobq_config::Needs;
use jobq_daemon::api::new_schedule::ScheduleFields;
use jobq_daemon::api::releases::ReleaseFields;
use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context as _;
use jobq_config::{CEILING_KEYS, ConfigError, SANDBOX_KEYS, Settings};
use jobq_daemon::api::deployments::DeploymentFields;
use jobq_hosting::CodeLanguage;
use jobq_queue::{Digest, JobType};
use jobq_sandbox::plugins::{self, PluginTypes, extension_of, pin_refusal, stem};
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value};

use super::build::{Build, BuiltFiles};
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

/// The keys of `[jobs.NAME]` that say what to send, and aren't sent themselves.
const LOCAL_KEYS: [&str; 4] = ["plugin", "digest", "secrets", "grants"];

/// The grants that a deployment would inherit from its ceiling if they were left out.
const INHERITED_GRANTS: [&str; 5] = ["http", "tcp", "private_hosts", "enqueue", "read_results"];

/// The types and schedules to deploy.
#[derive(Default)]
pub(super) struct Project {
    /// The request, which names its code but doesn't include it.
    pub(super) release: ReleaseFields,
    /// The handlers' files, by their SHA-256 in hex.
    pub(super) code: BTreeMap<String, Vec<u8>>,
    /// Whether there is a jobq.toml. Without one, nothing says what the types' settings should be.
    pub(super) has_settings: bool,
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
        let named = job_type.as_ref().map_or(&*own_type, JobType::as_str);
        if source.settings.resolve(named).options.is_external {
            let failure = Failure::usage(format!("`{named}` has `handler = \"external\"`, so its code isn't deployed"));
            return Err(failure
                .hint("`jobq deploy` without a file sends its settings; restart its workers to run new code")
                .into());
        }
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

        let mut project = Self { has_settings: source.settings.file.is_some(), ..Self::default() };
        for job_type in job_types {
            project.add_handler(&job_type, file, &source, built)?;
        }
        Ok(project)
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
        let mut project = Self { has_settings: source.settings.file.is_some(), ..Self::default() };
        let job_types = &source.settings.worker.job_types;
        for name in plugins.names().filter(|name| !job_types.resolve(name).options.is_external) {
            let served = plugins.serving(name).map_err(|why| Failure::new(Code::NotFound, why.message(name)))?;
            project.add_handler(&JobType::parse(name)?, &dir.join(&served.file), &source, &built)?;
        }

        for (_, warning) in source.settings.unmapped_directories() {
            print_stderr(format!("warning: {warning}"));
        }
        for job_type in job_types.external() {
            project.release.types.insert(job_type.to_string(), source.external_type(job_type)?);
        }
        for spec in source.settings.worker.schedules.iter().flatten() {
            project.release.schedules.insert(spec.name.clone(), ScheduleFields::of(spec)?);
        }

        if project.release.types.is_empty() && project.release.schedules.is_empty() {
            let failure = Failure::new(Code::NotFound, format!("there is nothing to deploy in `{}`", dir.display()));
            return Err(failure.hint("run this in the project's directory, or name a file").into());
        }
        Ok(project)
    }

    fn add_handler(
        &mut self,
        job_type: &JobType,
        file: &Path,
        source: &SettingsFile,
        built: &BuiltFiles,
    ) -> anyhow::Result<()> {
        if !file.exists() {
            return Err(Failure::new(Code::NotFound, format!("there is no file `{}`", file.display())).into());
        }
        let code = plugins::read(file).map_err(|error| Failure::new(Code::Problems, error.to_string()))?;
        let digest = built.digest_of(file).unwrap_or_else(|| Digest::of(&code)).to_string();
        source.check_digest(job_type, &code)?;
        built.check_is_current(file, &source.settings)?;

        let language =
            CodeLanguage::of_extension(extension_of(&file.file_name().unwrap_or_default().to_string_lossy()));
        let fields = DeploymentFields {
            language: Some(language),
            code_sha256: Some(digest.clone()),
            ..source.sandboxed_type(job_type)?
        };
        self.release.types.insert(job_type.to_string(), fields);
        self.code.insert(digest, code);
        Ok(())
    }
}

impl SettingsFile {
    fn read(secrets: Secrets, context: &Context) -> anyhow::Result<Self> {
        let (settings, problems) = context.load_valid_parts(Needs::Release)?;
        ConfigError::unless_empty(problems)?;
        if let Some(name) = settings.overrides_of_release().first() {
            let hint = "unset it, and write `${NAME}` in jobq.toml for a value that differs between environments";
            return Err(Failure::usage(format!("{name} overrides a setting, but only jobq.toml is deployed"))
                .hint(hint)
                .into());
        }
        if let Some(file) = settings.variables.file().path().filter(|file| file.is_file())
            && settings.variables.unreadable().is_none()
        {
            print_stderr(format!("using the variables in {}", file.display()));
        }
        let written = settings.as_written().context("cannot read the settings")?;
        Ok(Self { settings, written, secrets })
    }

    /// Returns the settings and the secrets of a type that has code.
    fn sandboxed_type(&self, job_type: &JobType) -> anyhow::Result<DeploymentFields> {
        let table = self.table_of(job_type);
        let mut settings = merged(&self.written["defaults"], &table);
        settings.remove("handler");
        for grant in INHERITED_GRANTS {
            settings.entry(grant).or_insert_with(|| Value::Array(Vec::new()));
        }
        // The ceiling says where each directory is on the daemon's host.
        for dir in settings
            .get_mut("dirs")
            .and_then(Value::as_array_mut)
            .into_iter()
            .flatten()
            .filter_map(Value::as_object_mut)
        {
            dir.remove("host");
        }

        let lists_secrets = !table["secrets"].is_null() || !table["grants"].is_null();
        let secrets = if lists_secrets { Some(self.secrets_of(job_type)?) } else { None };
        Ok(DeploymentFields { settings: Some(to_raw_value(&settings)?), secrets, ..DeploymentFields::default() })
    }

    /// Returns the settings of an external type, without those that only the sandbox enforces.
    fn external_type(&self, job_type: &JobType) -> anyhow::Result<DeploymentFields> {
        let mut settings = merged(&self.written["defaults"], &self.table_of(job_type));
        settings.retain(|key, _| !SANDBOX_KEYS.contains(&key.as_str()));
        settings.entry("read_results").or_insert_with(|| Value::Array(Vec::new()));
        Ok(DeploymentFields { settings: Some(to_raw_value(&settings)?), ..DeploymentFields::default() })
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
                Secrets::Read => source.value(&self.settings.variables).map(Value::String),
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
