//! Turns the project's jobq.toml into the settings and secrets of each deployed type.

use anyhow::Context as _;
use jobq_config::{CEILING_KEYS, ConfigError, Needs, SANDBOX_KEYS, Settings, Variables};
use jobq_daemon::api::deployments::DeploymentFields;
use jobq_queue::{Digest, JobType};
use jobq_sandbox::plugins::pin_refusal;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value};

use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

/// The keys of `[jobs.NAME]` that say what to send, and aren't sent themselves.
const LOCAL_KEYS: [&str; 4] = ["plugin", "digest", "secrets", "grants"];

/// The grants that a deployment would inherit from its ceiling if they were left out.
const INHERITED_GRANTS: [&str; 5] = ["http", "tcp", "private_hosts", "enqueue", "read_results"];

/// Where the values of secrets come from.
#[derive(Clone, Copy)]
pub(super) enum Secrets {
    /// From this machine's variables and files.
    Read,
    /// From the version that is deployed.
    Keep,
}

/// The project's jobq.toml, both validated and as it was written.
pub(super) struct SettingsFile {
    pub(super) settings: Settings,
    pub(super) written: Value,
    secrets: Secrets,
}

impl SettingsFile {
    /// Reads the settings with the variables that may be deployed to the daemon at `url`.
    pub(super) fn read(url: &str, secrets: Secrets, context: &Context) -> anyhow::Result<Self> {
        let (location, environment) = context.sources(Needs::Release)?;
        let default = Variables::of_process().with_file(context.default_env_file())?;
        let variables = environment.variables().for_deploy(url, &default);
        let is_file_used = environment.variables().is_file_for(url);
        let (settings, problems) = jobq_config::load_valid_parts(&location, &environment.with_variables(variables))?;
        ConfigError::unless_empty(problems)?;
        if let Some(name) = settings.overrides_of_release().first() {
            let hint = "unset it, and write `${NAME}` in jobq.toml for a value that differs between environments";
            return Err(Failure::usage(format!("{name} overrides a setting, but only jobq.toml is deployed"))
                .hint(hint)
                .into());
        }
        if let Some(file) = settings.variables.file().path().filter(|file| file.is_file())
            && is_file_used
        {
            print_stderr(format!("using the variables in {}", file.display()));
        }
        let written = settings.as_written().context("cannot read the settings")?;
        Ok(Self { settings, written, secrets })
    }

    /// Returns the settings and the secrets of a type that has code.
    pub(super) fn sandboxed_type(&self, job_type: &JobType) -> anyhow::Result<DeploymentFields> {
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
    pub(super) fn external_type(&self, job_type: &JobType) -> anyhow::Result<DeploymentFields> {
        let mut settings = merged(&self.written["defaults"], &self.table_of(job_type));
        settings.retain(|key, _| !SANDBOX_KEYS.contains(&key.as_str()));
        settings.entry("read_results").or_insert_with(|| Value::Array(Vec::new()));
        Ok(DeploymentFields { settings: Some(to_raw_value(&settings)?), ..DeploymentFields::default() })
    }

    /// Returns the name of the table that applies to a type in this project: its own, or else its pattern.
    pub(super) fn table_name(&self, job_type: &str) -> String {
        self.settings
            .resolve(job_type)
            .ceiling()
            .map_or_else(|| job_type.to_owned(), |(pattern, _)| pattern.to_string())
    }

    fn table_of(&self, job_type: &JobType) -> Value {
        let table = &self.written["jobs"][self.table_name(job_type.as_str())];
        let mut table = table.as_object().cloned().unwrap_or_default();
        table.retain(|key, _| !CEILING_KEYS.contains(&key.as_str()));
        Value::Object(table)
    }

    pub(super) fn check_digest(&self, job_type: &JobType, code: &[u8]) -> Result<(), Failure> {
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
