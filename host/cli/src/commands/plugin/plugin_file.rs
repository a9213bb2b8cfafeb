//! A plugin's file, and the settings of the type it would serve.

use crate::client::Call;
use crate::client::Client;
use crate::context::Access;
use jobq_config::Needs;
use jobq_daemon::api::deployments::DeploymentObject;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context as _;
use hyper::body::Bytes;
use jobq_config::{DeployedSettings, Settings, suggest};
use jobq_queue::JobType;
use jobq_sandbox::plugins::{Cache, LoadFileError, PluginTypes, Version, load_file, stem};
use jobq_sandbox::{EngineError, LoadError, LoadOptions, Metering, Sandbox, UnknownImports, table_of};
use jobq_worker::JobTypeOptions;
use tempfile::TempDir;

use crate::compiler;
use crate::context::Context;
use crate::exit::{self, Code, Failure};
use crate::print::loading::while_loading;
use crate::print::output::print_stderr;

/// The arguments that name a plugin file and its job type.
#[derive(Debug, clap::Args)]
pub(crate) struct FileArgs {
    /// The plugin's `.js`, `.ts`, `.py`, `.pyz` or `.wasm` file
    pub(super) file: PathBuf,
    /// The job type that the plugin serves [default: the file name without its extension]
    #[arg(long = "type", value_name = "TYPE")]
    pub(super) job_type: Option<String>,
}

pub(super) struct PluginFile {
    pub(super) file: PathBuf,
    pub(super) job_type: JobType,
    pub(super) settings: Settings,
    pub(super) type_options: Arc<JobTypeOptions>,
    /// Set if `file` was copied from the database.
    deployed: Option<DeployedCopy>,
}

/// The temporary copy of a deployed type's code, and the settings for loading it.
struct DeployedCopy {
    /// The directory that holds the copy. It is deleted on drop.
    _dir: TempDir,
    /// The settings that decide whether the code loads, and which function is called.
    export: Option<String>,
    unknown_imports: UnknownImports,
}

impl PluginFile {
    pub(super) fn of(args: &FileArgs, context: &Context) -> anyhow::Result<Self> {
        let settings = context.settings(Needs::Files)?;
        let job_type = job_type(args, &settings)?;
        let type_options = Arc::clone(settings.resolve(job_type.as_str()).options);
        Ok(Self { file: args.file.clone(), job_type, settings, type_options, deployed: None })
    }

    /// Like [`of`](Self::of), but if the settings have no job type with the file's name, uses the first type that the
    /// file serves.
    pub(super) fn as_served(args: &FileArgs, context: &Context) -> anyhow::Result<Self> {
        let settings = context.settings(Needs::Files)?;
        let name = args.file.file_name().unwrap_or_default().to_string_lossy();
        let has_own_type = stem(&name).is_some_and(|own| settings.resolve(own).has_table());
        let served: Vec<&str> = settings.plugins.types_naming(&name).collect();
        if args.job_type.is_some() || has_own_type || served.is_empty() {
            return Self::of(args, context);
        }
        if served.len() > 1 {
            print_stderr(format!("note: {name} serves `{}`: use `--type` to choose one", served.join("`, `")));
        }
        Self::of_type(served[0], Some(args.file.clone()), context)
    }

    /// Uses `file` as the plugin of `job_type`. Without `file`, uses the plugin that a daemon would load.
    pub(super) fn of_type(job_type: &str, file: Option<PathBuf>, context: &Context) -> anyhow::Result<Self> {
        let settings = context.settings(Needs::Files)?;
        let job_type = JobType::parse(job_type).map_err(|error| Failure::usage(error.to_string()))?;
        let type_options = Arc::clone(settings.resolve(job_type.as_str()).options);
        let (file, deployed) = match file {
            Some(file) => (file, None),
            None => code_of(&job_type, &settings, context)?,
        };
        Ok(Self { file, job_type, settings, type_options, deployed })
    }

    /// Resolves the secrets of the plugin's type, which the plugin needs in order to run.
    pub(super) fn with_secrets(self, context: &Context) -> anyhow::Result<Self> {
        let settings = context.load_to_try(&self.job_type)?;
        let type_options = Arc::clone(settings.resolve(self.job_type.as_str()).options);
        Ok(Self { settings, type_options, ..self })
    }

    /// Returns the file's name, without its directory.
    pub(super) fn name(&self) -> String {
        self.file.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Returns whether the plugin's job type counts fuel. The plugin is compiled differently if it does.
    pub(super) fn metering(&self) -> Metering {
        self.type_options.limits.metering()
    }

    /// A sandbox for one guest, with the same options as the daemon's.
    pub(super) fn sandbox(&self) -> Result<Sandbox, EngineError> {
        self.settings.sandbox(1)
    }

    /// Opens the cache of compiled code, which the daemon uses too.
    pub(super) fn cache(&self) -> Cache {
        Cache::open(&self.settings.plugins.cache)
    }

    pub(super) fn load_options(&self) -> LoadOptions {
        let options = self.settings.plugins.source(self.job_type.as_str(), self.name()).options;
        match &self.deployed {
            Some(copy) => LoadOptions { export: copy.export.clone(), unknown_imports: copy.unknown_imports, ..options },
            None => options,
        }
    }

    /// Loads the file as the daemon would.
    pub(super) fn load(&self, sandbox: &Sandbox, cache: &Cache) -> Result<Version, LoadFileError> {
        self.load_with(self.load_options(), sandbox, cache)
    }

    pub(super) fn load_with(
        &self,
        options: LoadOptions,
        sandbox: &Sandbox,
        cache: &Cache,
    ) -> Result<Version, LoadFileError> {
        let compiler = compiler::child_process(&self.settings);
        while_loading(&self.file, || load_file(&self.file, options, sandbox, cache, &compiler))
    }

    /// Converts a load error to a message and an exit code. For a missing file, suggests a plugin with a similar name.
    pub(super) fn load_failure(&self, error: &LoadFileError) -> Failure {
        let file = self.file.display();
        match error {
            LoadFileError::Unreadable { source, .. } if source.kind() == std::io::ErrorKind::NotFound => {
                let failure = Failure::new(Code::NotFound, format!("there is no file `{file}`"));
                match self.nearby() {
                    Some(near) => failure.hint(format!("did you mean `{}`?", near.display())),
                    None => failure,
                }
            }
            error => Failure::new(Code::Problems, format!("`{file}` cannot be loaded: {error}")),
        }
    }

    /// Finds a plugin in the project whose name resembles that of the missing file.
    fn nearby(&self) -> Option<PathBuf> {
        let name = self.file.file_name()?.to_str()?;
        let name = stem(name).unwrap_or(name);
        let known = jobq_daemon::api::fleet::known_types::known_types(&self.settings);
        let near = suggest::closest(name, known.iter().map(String::as_str))?;
        let path = served_by(near, &self.settings);
        if path.is_file() { Some(path) } else { None }
    }
}

/// Returns the functions that `export` could name instead, if `error` is about that setting.
pub(super) fn export_choices(error: &LoadFileError) -> &[String] {
    if let LoadFileError::Invalid(LoadError::Export(error)) = error { error.choices() } else { &[] }
}

/// The path of the file that serves `job_type`.
fn served_by(job_type: &str, settings: &Settings) -> PathBuf {
    settings.plugins.dir.join(PluginTypes::read(&settings.plugins).file(job_type))
}

/// Returns the type from `--type`, or else from the file's name. Prints a note if the user probably meant another type.
fn job_type(args: &FileArgs, settings: &Settings) -> Result<JobType, Failure> {
    if let Some(asked) = &args.job_type {
        let job_type = JobType::parse(asked).map_err(|error| Failure::usage(error.to_string()))?;
        if !settings.resolve(asked).has_table() && settings.file.is_some() {
            let near = suggest::closest(asked, settings.plugins.types.keys().map(String::as_str));
            let near = near.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
            print_stderr(format!("note: the defaults apply, because jobq.toml has no `{}`{near}", table_of(asked)));
        }
        return Ok(job_type);
    }

    let name = args.file.file_name().map(|name| name.to_string_lossy()).unwrap_or_default();
    let stem = Path::new(&*name).file_stem().map(|stem| stem.to_string_lossy()).unwrap_or_default();
    let job_type = JobType::parse(&stem).map_err(|error| {
        Failure::usage(format!("the name of `{}` is not a job type: {error}", args.file.display()))
            .hint("choose the type whose limits and grants apply with `--type NAME`")
    })?;

    let served: Vec<_> = settings.plugins.types_naming(&name).map(|other| format!("`{other}`")).collect();
    if !settings.resolve(job_type.as_str()).has_table() && !served.is_empty() {
        let types = served.join(", ");
        print_stderr(format!(
            "note: the defaults apply; in jobq.toml, {name} serves {types}: use `--type` to apply those settings"
        ));
    }
    Ok(job_type)
}

/// Returns the path of the code that a daemon would run for `job_type`. For a deployed type, that is a temporary copy.
fn code_of(
    job_type: &JobType,
    settings: &Settings,
    context: &Context,
) -> anyhow::Result<(PathBuf, Option<DeployedCopy>)> {
    let file = served_by(job_type.as_str(), settings);
    if file.exists() {
        return Ok((file, None));
    }

    let Some((serving, code)) = context.call(Access::ReadQuietly, async |client| download(client, job_type).await)?
    else {
        return Ok((file, None));
    };
    let extension = serving.language.map_or("", |language| language.extension(&code));
    print_stderr(format!(
        "note: the code of `{job_type}` is deployed; it runs here without its deployed limits, grants and secrets"
    ));

    let dir = tempfile::tempdir().context("cannot create a temporary directory")?;
    let copy = dir.path().join(format!("{job_type}.{extension}"));
    std::fs::write(&copy, code).with_context(|| format!("cannot write `{}`", copy.display()))?;
    let name = job_type.as_str();
    let default = settings.plugins.source(name, String::new()).options.unknown_imports;
    let DeployedSettings { export, unknown_imports, .. } =
        DeployedSettings::read(&serving.settings.unwrap_or_default(), name, JobTypeOptions::default(), default);
    Ok((copy, Some(DeployedCopy { _dir: dir, export, unknown_imports })))
}

/// Returns the newest version of a type and its code, if it is deployed with code.
async fn download(client: &Client, job_type: &JobType) -> anyhow::Result<Option<(DeploymentObject, Bytes)>> {
    let newest: DeploymentObject = match client.send(Call::get(format!("/v1/types/{job_type}"))).await {
        Err(error) if exit::code_of(&error) == Code::NotFound => return Ok(None),
        read => read.context("cannot get the deployed code; name a local file to run instead")?,
    };
    if newest.language.is_none() {
        return Ok(None);
    }
    let code =
        client.fetch(Call::get(format!("/v1/types/{job_type}/code")).query("version", newest.version.version)).await?;
    Ok(Some((newest, code)))
}
