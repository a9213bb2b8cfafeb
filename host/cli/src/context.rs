//! The settings, queue and runtime that commands share.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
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
    /// Like `WriteByType`, but a project's queue is created if it is missing.
    Create,
}

/// The state that is passed to every command.
#[derive(Clone)]
pub(crate) struct Context {
    global: Global,
    /// The most recently opened store, which [`Context::close`] closes. Earlier stores must be dropped: `jobq cleanup`
    /// reopens the store to free disk space, and the space of a deleted write-ahead log isn't freed while an earlier
    /// store still has that file open.
    to_close: Arc<Mutex<Option<Arc<dyn Store>>>>,
}

impl Context {
    pub(crate) fn new(global: Global) -> Self {
        Self { global, to_close: Arc::default() }
    }

    /// Returns the output format.
    pub(crate) fn format(&self) -> Format {
        self.global.output
    }

    /// Returns where the settings are.
    pub(crate) fn location(&self) -> Location {
        Location::find(self.global.config.clone())
    }

    /// Loads the settings without their secrets. A problem in a job type's table only causes a warning.
    ///
    /// # Errors
    ///
    /// Fails with a [`ConfigError`] that lists every problem, if any of them is outside such a table.
    pub(crate) fn settings(&self) -> anyhow::Result<Settings> {
        let (settings, problems) = self.load_valid_parts()?;
        if !problems.iter().all(|problem| matches!(problem.scope(), Scope::Type(_))) {
            ConfigError::unless_empty(problems.clone())?;
        }
        warn(&problems);
        Ok(settings)
    }

    /// Loads the settings for a command that only needs the database. A problem only causes a warning, unless it leaves
    /// it uncertain which queue to use.
    pub(crate) fn queue_settings(&self) -> anyhow::Result<Settings> {
        let (settings, problems) = jobq_config::load_for_queue(&self.location(), &environment())?;
        warn(&problems);
        Ok(settings)
    }

    /// Like [`queue_settings`](Self::queue_settings), but also fails on a syntax error, which would hide the settings
    /// of job types.
    fn settings_of_types(&self) -> anyhow::Result<Settings> {
        let (settings, problems) = self.load_valid_parts()?;
        if problems.iter().any(|problem| *problem.scope() == Scope::Queue) {
            ConfigError::unless_empty(problems.clone())?;
        }
        warn(&problems);
        Ok(settings)
    }

    /// Like [`queue_settings`](Self::queue_settings), without the warnings.
    pub(crate) fn queue_settings_quietly(&self) -> anyhow::Result<Settings> {
        let (settings, _) = jobq_config::load_for_queue(&self.location(), &environment())?;
        Ok(settings)
    }

    /// Loads the settings, using defaults in place of invalid values, and also returns the problems. Fails only if the
    /// file can't be read at all.
    pub(crate) fn load_valid_parts(&self) -> Result<(Settings, Vec<Problem>), ConfigError> {
        jobq_config::load_valid_parts(&self.location(), &environment())
    }

    /// Loads the settings and resolves the secrets of one job type, so that its handler can run. Problems in other
    /// types are ignored.
    pub(crate) fn load_to_try(&self, job_type: &JobType) -> Result<Settings, ConfigError> {
        let (settings, mut problems) = self.load_valid_parts()?;
        problems.extend(jobq_config::Exposure::default().problems(&settings));
        problems.retain(|problem| problem.affects(job_type.as_str()));
        ConfigError::unless_empty(problems)?;
        settings.with_secrets_of_none_but(job_type).with_secrets(|name| std::env::var_os(name))
    }

    /// Returns the value of an environment variable, unless it is unset or blank.
    fn variable(&self, name: &str) -> Option<String> {
        let value = std::env::var_os(name)?.to_string_lossy().trim().to_owned();
        if value.is_empty() { None } else { Some(value) }
    }

    /// Returns the daemon that `--url` or else `JOBQ_URL` names. An empty value names none.
    pub(crate) fn url(&self) -> Option<DaemonUrl> {
        match self.global.url.as_deref() {
            Some("") => None,
            Some(text) => Some(DaemonUrl { text: text.to_owned(), source: "--url" }),
            None => Some(DaemonUrl { text: self.variable("JOBQ_URL")?, source: "JOBQ_URL" }),
        }
    }

    /// Returns the daemon at [`url`](Self::url), with the token in `JOBQ_TOKEN`.
    pub(crate) fn remote(&self) -> anyhow::Result<Option<Remote>> {
        self.url().map(|url| Remote::new(&url, self.variable("JOBQ_TOKEN").as_deref())).transpose()
    }

    /// Runs a command's work with the API of the queue that the user means: that of the daemon at the
    /// [`url`](Self::url) if there is one, and otherwise that of the database in the settings.
    pub(crate) fn call<T>(
        &self,
        access: Access,
        work: impl AsyncFnOnce(&Client) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        if let Some(remote) = self.remote()? {
            return self.block_on(work(&Client::remote(remote)));
        }

        let settings = match access {
            Access::Read | Access::Write => self.queue_settings()?,
            Access::ReadQuietly | Access::WriteQuietly => self.queue_settings_quietly()?,
            Access::WriteByType | Access::Create => self.settings_of_types()?,
        };
        let store = match access {
            Access::Read | Access::ReadQuietly => self.open_to_read(&settings)?,
            Access::Create if is_project(&settings) => self.open(&settings, OpenMode::Create)?,
            _ => self.open(&settings, OpenMode::Existing)?,
        };
        let database = settings.queue.database.to_string();
        self.block_on(async { work(&Client::in_process(InProcess::new(store, settings).await?, database)).await })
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

/// Returns what the settings of this process depend on, besides their file.
pub(crate) fn environment() -> Environment {
    Environment::of_process().with_memory_limit(sys::cgroup_memory_limit())
}

/// Returns whether anything says that a queue belongs here: a settings file, a chosen database, or handlers.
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
