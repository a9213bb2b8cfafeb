//! Reads what there is to deploy: handler files, and their settings, secrets and schedules from jobq.toml.

use std::collections::BTreeMap;
use std::path::Path;

use jobq_daemon::api::deployments::DeploymentFields;
use jobq_daemon::api::new_schedule::ScheduleFields;
use jobq_daemon::api::releases::ReleaseFields;
use jobq_hosting::CodeLanguage;
use jobq_queue::{Digest, JobType};
use jobq_sandbox::plugins::{self, PluginTypes, extension_of, stem};

use super::build::{Build, BuiltFiles};
use super::settings_file::SettingsFile;
use super::unsent;
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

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

impl Project {
    /// Reads one handler. Without `job_type`, it is deployed as every type that the settings give it, or else under its
    /// own name.
    pub(super) fn of_file(
        file: &Path,
        job_type: Option<JobType>,
        build: Build,
        source: &SettingsFile,
        context: &Context,
    ) -> anyhow::Result<Self> {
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
            project.add_handler(&job_type, file, source, built)?;
        }
        Ok(project)
    }

    /// Reads every handler and schedule.
    pub(super) fn whole(build: Build, source: &SettingsFile, context: &Context) -> anyhow::Result<Self> {
        let built = BuiltFiles::of_project(build, &source.settings, context)?;

        let dir = &source.settings.plugins.dir;
        let plugins = PluginTypes::read(&source.settings.plugins);
        for ignored in plugins.unused() {
            print_stderr(format!("warning: {ignored}"));
        }
        let mut project = Self { has_settings: source.settings.file.is_some(), ..Self::default() };
        let job_types = &source.settings.worker.job_types;
        for name in plugins.names().filter(|name| !job_types.resolve(name).options.is_external) {
            let served = plugins.serving(name).map_err(|why| Failure::new(Code::NotFound, why.message(name)))?;
            project.add_handler(&JobType::parse(name)?, &dir.join(&served.file), source, &built)?;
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
        // Without a jobq.toml, nothing says which schedules the project has.
        project.release.whole_project = project.has_settings;
        for note in unsent::notes(source, &project.release) {
            print_stderr(format!("note: {note}"));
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
