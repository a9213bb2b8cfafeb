//! The settings, queue and runtime that commands share.

use jobq_config::{EnvFile, EnvFileError, Needs, UserDirs, Variables};
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::Context as _;
use jobq_config::{ConfigError, Environment, Location, Problem, Scope, Settings};
use jobq_daemon::api::fleet::known_types::{NO_SETTINGS, known_types};
use jobq_daemon::server::InProcess;
use jobq_queue::{JobType, OpenError, OpenMode, Store, TypePattern};
use parking_lot::Mutex;

use crate::args::parse;
use crate::client::{Client, DaemonUrl, Remote};
use crate::exit::{Code, Failure};
use crate::print::output::{self, Format};
use crate::sys;

/// How long a command waits for another process to release the database lock.
const TIMEOUT: Duration = Duration::from_secs(30);

/// How long a finished command waits for its store to close.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// The maximum number of problems in the settings that a command warns about.
const LISTED_PROBLEMS: usize = 3;

/// The flags that every command accepts.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Global {
    // `Location` reads `JOBQ_CONFIG`. If clap read it, setting the variable would add `--config` to every usage line.
    /// The settings file [default: jobq.toml] [env: JOBQ_CONFIG]
    #[arg(long, global = true, value_name = "FILE", value_parser = parse::file(), help_heading = "Global options")]
    pub(crate) config: Option<PathBuf>,
    /// A file of variables; `--env-file=` reads none [default: .env beside the settings file]
    #[arg(long, global = true, value_name = "FILE", help_heading = "Global options")]
    pub(crate) env_file: Option<OsString>,

    /// The daemon to act on; `--url=` uses the database in the settings instead [env: JOBQ_URL]
    #[arg(long, global = true, value_name = "URL", help_heading = "Global options")]
    pub(crate) url: Option<String>,
    /// The output format: `table`, `json` (one document) or `ndjson` (one object per line)
    #[arg(
        short,
        long,
        global = true,
        value_enum,
        default_value_t,
        hide_possible_values = true,
        value_name = "FORMAT",
        help_heading = "Global options"
    )]
    pub(crate) output: Format,
}

/// What a command does with the queue. This decides how the database is opened if there is no URL.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    /// Like `Read`, for a command that reports problems in the settings itself.
    ReadQuietly,
    Write,
    /// Like `Write`, for a command that reports problems in the settings itself.
    WriteQuietly,
    /// Like `Write`, for a command whose result depends on the settings of job types.
    WriteByType,
    /// Like `WriteByType`, for a command that also needs the grants of the ceilings.
    Deploy,
    /// Like `WriteByType`, but a project's queue is created if it is missing.
    Create,
}

/// The state that is passed to every command.
#[derive(Clone)]
pub(crate) struct Context {
    global: Global,
    /// The variables as they were first read. If they came from a pipe, nothing is left to read again.
    first_variables: Arc<OnceLock<Result<Variables, EnvFileError>>>,
    /// The most recently opened store, which [`Context::close`] closes. Earlier stores must be dropped: `jobq cleanup`
    /// reopens the store to free disk space, and the space of a deleted write-ahead log isn't freed while an earlier
    /// store still has that file open.
    to_close: Arc<Mutex<Option<Arc<dyn Store>>>>,
}

impl Context {
    pub(crate) fn new(global: Global) -> Self {
        Self { global, first_variables: Arc::default(), to_close: Arc::default() }
    }

    pub(crate) const fn flags(&self) -> &Global {
        &self.global
    }

    /// Returns the output format.
    pub(crate) fn format(&self) -> Format {
        self.global.output
    }

    /// Returns the variables of the process and of the env file, as it is now.
    pub(crate) fn variables(&self) -> Result<Variables, ConfigError> {
        match self.first_variables.get() {
            Some(first) => Ok(first.clone()?.reread()?),
            None => Ok(self.first_variables.get_or_init(|| self.read_variables()).clone()?),
        }
    }

    fn read_variables(&self) -> Result<Variables, EnvFileError> {
        let file = match &self.global.env_file {
            Some(path) if path.is_empty() => EnvFile::None,
            Some(path) => EnvFile::named(path.into()),
            None => self.default_env_file(),
        };
        Variables::of_process().with_file(file)
    }

    /// Returns the `.env` beside the settings file.
    pub(crate) fn default_env_file(&self) -> EnvFile {
        let location = Location::choose(self.global.config.clone(), std::env::var_os("JOBQ_CONFIG"));
        EnvFile::Default(location.path().with_file_name(".env"))
    }

    fn location(&self, variables: &Variables) -> Result<Location, ConfigError> {
        let variable = if self.global.config.is_some() { Ok(None) } else { variables.get("JOBQ_CONFIG") };
        let variable = variable.map_err(|error| ConfigError::new(vec![Problem::new(error.to_string())]))?;
        Ok(Location::choose(self.global.config.clone(), variable))
    }

    /// Returns where the settings are, and what else they depend on.
    pub(crate) fn sources(&self, needs: Needs) -> Result<(Location, Environment), ConfigError> {
        let variables = self.variables()?;
        let location = self.location(&variables)?;
        let environment = Environment::new(variables).with_needs(needs).with_user_dirs(UserDirs::of_process());
        Ok((location, environment.with_memory_limit(sys::cgroup_memory_limit())))
    }

    /// Loads the settings without their secrets. A problem in a job type's table only causes a warning.
    ///
    /// # Errors
    ///
    /// Fails with a [`ConfigError`] that lists every problem, if any of them is outside such a table.
    pub(crate) fn settings(&self, needs: Needs) -> anyhow::Result<Settings> {
        let (settings, problems) = self.load_valid_parts(needs)?;
        if !problems.iter().all(|problem| matches!(problem.scope(), Scope::Type(_))) {
            ConfigError::unless_empty(problems.clone())?;
        }
        warn(&problems);
        Ok(settings)
    }

    /// Loads the settings for a command that only needs the database, or the daemon's address. A problem only causes a
    /// warning, unless it makes it unclear which queue to use.
    pub(crate) fn queue_settings(&self, needs: Needs) -> anyhow::Result<Settings> {
        let (location, environment) = self.sources(needs)?;
        let (settings, problems) = jobq_config::load_for_queue(&location, &environment)?;
        warn(&problems);
        Ok(settings)
    }

    /// Like [`queue_settings`](Self::queue_settings), but also fails on a syntax error, which would hide the settings
    /// of job types.
    fn settings_of_types(&self, needs: Needs) -> anyhow::Result<Settings> {
        let (settings, problems) = self.load_valid_parts(needs)?;
        if problems.iter().any(|problem| *problem.scope() == Scope::Queue) {
            ConfigError::unless_empty(problems.clone())?;
        }
        warn(&problems);
        Ok(settings)
    }

    /// Like [`queue_settings`](Self::queue_settings), without the warnings.
    pub(crate) fn queue_settings_quietly(&self) -> anyhow::Result<Settings> {
        let (location, environment) = self.sources(Needs::Queue)?;
        let (settings, _) = jobq_config::load_for_queue(&location, &environment)?;
        Ok(settings)
    }

    /// Loads the settings, using defaults in place of invalid values, and also returns the problems. Fails only if a
    /// file can't be read at all.
    pub(crate) fn load_valid_parts(&self, needs: Needs) -> Result<(Settings, Vec<Problem>), ConfigError> {
        let (location, environment) = self.sources(needs)?;
        jobq_config::load_valid_parts(&location, &environment)
    }

    /// Loads the settings and resolves the secrets of one job type, so that its handler can run. Problems in other
    /// types are ignored.
    pub(crate) fn load_to_try(&self, job_type: &JobType) -> Result<Settings, ConfigError> {
        let (settings, mut problems) = self.load_valid_parts(Needs::Handler(job_type.clone()))?;
        problems.extend(jobq_config::Exposure::default().problems(&settings));
        problems.retain(|problem| problem.affects(job_type.as_str()));
        ConfigError::unless_empty(problems)?;
        settings.with_secrets_of_none_but(job_type).with_secrets()
    }

    /// Returns the daemon's URL from `--url`, or else from `JOBQ_URL`. An empty value means no daemon.
    ///
    /// # Errors
    ///
    /// Fails if the env file can't be read, or if `--env-file` and the environment name different daemons.
    pub(crate) fn url(&self) -> anyhow::Result<Option<DaemonUrl>> {
        match self.global.url.as_deref() {
            Some("") => return Ok(None),
            Some(text) => return Ok(Some(DaemonUrl { text: text.to_owned(), source: "--url" })),
            None => {}
        }
        let variables = self.variables()?;
        let url = text_of(&variables, "JOBQ_URL")?;
        if let EnvFile::Named(file) | EnvFile::Stream(file) = variables.file()
            && let Some(in_file) = variables.in_file("JOBQ_URL").map_err(|error| Failure::usage(error.to_string()))?
            && in_file.trim() != url.as_deref().unwrap_or_default()
        {
            let message = format!("JOBQ_URL has one value in the environment, and another in `{}`", file.display());
            return Err(Failure::usage(message).hint("unset it, or choose the daemon with `--url`").into());
        }
        // The `.env` beside a misspelt file isn't found, although it may name another daemon.
        if url.is_some()
            && let Some(file) = self.global.config.as_ref().filter(|file| !file.exists())
        {
            return Err(Failure::usage(format!("--config names `{}`, which doesn't exist", file.display())).into());
        }
        Ok(url.map(|text| DaemonUrl { text, source: "JOBQ_URL" }))
    }

    /// Returns the daemon at [`url`](Self::url), with the token in `JOBQ_TOKEN`.
    pub(crate) fn remote(&self) -> anyhow::Result<Option<Remote>> {
        let Some(url) = self.url()? else { return Ok(None) };
        let token = text_of(&self.variables()?, "JOBQ_TOKEN")?;
        Remote::new(&url, token.as_deref()).map(Some)
    }

    /// Runs a command's work against the API. Uses the daemon at [`url`](Self::url) if there is one, and otherwise the
    /// database in the settings.
    pub(crate) fn call<T>(
        &self,
        access: Access,
        work: impl AsyncFnOnce(&Client) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        if let Some(remote) = self.remote()? {
            return self.block_on(work(&Client::remote(remote)));
        }

        let settings = match access {
            Access::Read | Access::Write => self.queue_settings(Needs::Queue)?,
            Access::ReadQuietly | Access::WriteQuietly => self.queue_settings_quietly()?,
            Access::WriteByType | Access::Create => self.settings_of_types(Needs::Jobs)?,
            Access::Deploy => self.settings_of_types(Needs::Everything)?,
        };
        let store = match access {
            Access::Read | Access::ReadQuietly => self.open_to_read(&settings)?,
            Access::Create if is_project(&settings) => self.open(&settings, OpenMode::Create)?,
            _ => self.open(&settings, OpenMode::Existing)?,
        };
        let database = settings.queue.database.to_string();
        self.block_on(async {
            let client = Client::in_process(InProcess::new(store, settings).await?, database);
            if matches!(access, Access::Write | Access::WriteByType | Access::Deploy | Access::Create) {
                client.note_missing_daemon().await;
            }
            work(&client).await
        })
    }

    pub(crate) fn open(&self, settings: &Settings, mode: OpenMode) -> anyhow::Result<Arc<dyn Store>> {
        self.try_open(settings, mode).map_err(|error| explain(error, settings))
    }

    /// Opens the queue for a command that only reads. Falls back to read-only mode if the user may not write to it.
    pub(crate) fn open_to_read(&self, settings: &Settings) -> anyhow::Result<Arc<dyn Store>> {
        match self.try_open(settings, OpenMode::Existing) {
            Err(OpenError::ReadOnly(_)) => self.open(settings, OpenMode::ReadOnly),
            opened => opened.map_err(|error| explain(error, settings)),
        }
    }

    /// Returns the names of the deployed job types. A queue that can't be opened or read has none: the caller reports
    /// that when it needs the queue. This never migrates the queue.
    pub(crate) fn deployed_types(&self, settings: &Settings) -> BTreeSet<String> {
        let Ok(store) = self.try_open(settings, OpenMode::ReadOnly) else { return BTreeSet::new() };
        let deployed = self.block_on(async { Ok(store.deployed_types(TypePattern::any()).await?) });
        deployed.unwrap_or_default().iter().map(|version| version.job_type.to_string()).collect()
    }

    fn try_open(&self, settings: &Settings, mode: OpenMode) -> Result<Arc<dyn Store>, OpenError> {
        let store = jobq_queue::open(settings.store_options(Some(TIMEOUT)), mode)?;
        *self.to_close.lock() = Some(store.clone());
        Ok(store)
    }

    /// Closes the store, so that it can finish its background work: a checkpoint on SQLite, or notifying the daemons on
    /// PostgreSQL.
    pub(crate) fn close(&self) {
        let Some(store) = self.to_close.lock().take() else { return };
        // The command's writes are durable even if this times out.
        _ = self.block_on(async { Ok(tokio::time::timeout(CLOSE_TIMEOUT, store.close()).await?) });
    }

    /// Runs a command's work on one thread.
    pub(crate) fn block_on<T>(&self, work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.context("cannot start the runtime")?;
        let done = runtime.block_on(work);
        // Don't wait for blocking tasks: a guest that is stuck on an unresponsive file system would prevent the exit.
        runtime.shutdown_background();
        done
    }
}

/// Returns the value of a variable, unless it is unset or blank.
pub(crate) fn text_of(variables: &Variables, name: &str) -> Result<Option<String>, Failure> {
    let value = variables.get(name).map_err(|error| Failure::usage(error.to_string()))?.unwrap_or_default();
    let text = value.to_string_lossy().trim().to_owned();
    Ok(if text.is_empty() { None } else { Some(text) })
}

/// Returns whether there is any sign of a project here: a settings file, a chosen database, or handlers.
fn is_project(settings: &Settings) -> bool {
    let is_default_database = settings.queue.database.file() == Some(Path::new("jobq.db"));
    settings.file.is_some() || !is_default_database || !known_types(settings).is_empty()
}

/// Prints a warning for each of the first few `problems`.
fn warn(problems: &[Problem]) {
    for problem in problems.iter().take(LISTED_PROBLEMS) {
        output::print_stderr(format!("warning: {}", problem.summary()));
    }
    let more = problems.len().saturating_sub(LISTED_PROBLEMS);
    if more > 0 {
        output::print_stderr(format!("warning: `jobq check` shows {more} more problems in the settings"));
    }
}

/// Adds a hint if the queue is missing, and the user seems to be in the wrong directory.
fn explain(error: OpenError, settings: &Settings) -> anyhow::Error {
    match error {
        OpenError::Missing(_) if settings.file.is_none() => {
            let message = format!("there is no queue here: neither jobq.toml nor `{}`", settings.queue.database);
            Failure::new(Code::NotFound, message).hint(NO_SETTINGS).into()
        }
        error => error.into(),
    }
}
