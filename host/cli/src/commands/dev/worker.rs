//! Runs an application's external handlers in its own worker, and replaces that when anything that it uses changes.

use jobq_config::{EnvFile, SecretSource, TextFile, Variables};
use serde_json::Value;
use std::path::Path;
use std::path::{self, PathBuf};
use std::process::Command;
use std::thread;
use std::time::Duration;

use jobq_config::Settings;

use super::changes::{POLL_INTERVAL, output_dirs};
use super::processes::{Process, Processes};
use crate::commands::plugin::application::Application;
use crate::commands::plugin::project::Sources;
use crate::commands::run::dev::{Phase, Phases};
use crate::exit::{self, Code, Failure};
use crate::print::output::print_stderr;

/// The exit code of a worker that can't start, which only a change can fix.
const CANNOT_START: i32 = 2;

/// How long a worker that has crashed stays down, so that one that crashes at once doesn't flood the terminal.
const RESTART_DELAY: Duration = Duration::from_secs(1);

/// What a worker is started from.
#[derive(Clone, PartialEq)]
struct Inputs {
    job_types: Vec<String>,
    settings_file: Option<PathBuf>,
    env_file: EnvFile,
    /// The variables, if they came from a pipe, which the worker can't read again.
    streamed: Option<Variables>,
    /// The tables of these types. The worker reads them itself, as it does in production.
    tables: Vec<Value>,
    /// The contents of the env file, and of the files that hold these types' secrets.
    files: Vec<Option<TextFile>>,
    url: Option<String>,
    grace: Duration,
    sources: Sources,
}

/// Runs until the daemon begins to stop, and the workers have exited.
pub(super) fn supervise(application: &Application, phases: &Phases, processes: &Processes) {
    let mut previous = None;
    let mut started: Option<Inputs> = None;
    let mut worker: Option<Process<'_>> = None;
    // Like the sandbox, a replaced worker finishes its running jobs with the old code.
    let mut replaced: Vec<Process<'_>> = Vec::new();
    while !processes.is_stopped() {
        thread::sleep(POLL_INTERVAL);
        let inputs = match phases.current() {
            Phase::Starting => continue,
            Phase::Running { settings, url } => {
                // The daemon reports a syntax error, and the worker continues until it is corrected.
                let Ok(written) = settings.as_written() else { continue };
                Inputs::read(application, &settings, &written, url)
            }
            Phase::Stopping => return,
        };
        // An editor may be saving several files.
        if inputs == previous && inputs != started {
            if let Some((current, old)) = inputs.as_ref().zip(started.as_ref()) {
                current.print_changed_file(old, &application.root);
            }
            if let Some(mut old) = worker.take() {
                old.ask_to_exit();
                replaced.push(old);
            }
            worker = inputs.as_ref().and_then(|inputs| start_or_report(application, inputs, processes));
            started.clone_from(&inputs);
        }
        previous = inputs;

        replaced.retain_mut(|old| old.status().is_none());
        let Some(status) = worker.as_mut().and_then(Process::status) else { continue };
        worker = None;
        let name = application.ecosystem.name();
        if status.code() == Some(CANNOT_START) {
            print_stderr(format!("the {name} worker starts again after the next change"));
        } else if !processes.is_stopped() {
            print_stderr(format!("the {name} worker has ended with {status}"));
            thread::sleep(RESTART_DELAY);
            started = None;
        }
    }
}

fn start_or_report<'a>(application: &Application, inputs: &Inputs, processes: &'a Processes) -> Option<Process<'a>> {
    start(application, inputs, processes).unwrap_or_else(|error| {
        exit::report(&error.context(format!("cannot start the {} worker", application.ecosystem.name())));
        None
    })
}

fn start<'a>(
    application: &Application,
    inputs: &Inputs,
    processes: &'a Processes,
) -> anyhow::Result<Option<Process<'a>>> {
    let Some(url) = &inputs.url else {
        let failure = Failure::new(Code::Problems, "this daemon doesn't serve its HTTP API");
        return Err(failure.hint("set `server.listen` to a free address").into());
    };
    let mut command = application.worker()?;
    if let Some(file) = &inputs.settings_file {
        command.arg("--config").arg(path::absolute(file)?);
    }
    inputs.pass_variables(&mut command)?;
    command.args(["--dev", "--grace", &format!("{}ms", inputs.grace.as_millis()), "--"]).args(&inputs.job_types);
    // Whatever JOBQ_URL says, the jobs of another daemon must never run on code that is being edited.
    command.env("JOBQ_URL", url);
    print_stderr(format!("starting a {} worker for {}", application.ecosystem.name(), inputs.job_types.join(", ")));
    processes.start(&mut command)
}

impl Inputs {
    /// Returns `None` if the application has no external handler.
    fn read(application: &Application, settings: &Settings, written: &Value, url: Option<String>) -> Option<Self> {
        let external = application.handlers().into_iter().filter(|handler| handler.is_external(settings));
        let job_types: Vec<String> = external.map(|handler| handler.job_type).collect();
        if job_types.is_empty() {
            return None;
        }
        let mut sources = Sources::scan(&application.root, &output_dirs(settings));
        // The handlers may write any other file.
        sources.retain(|file| application.ecosystem.is_source(file));
        application.package_dirs().into_iter().for_each(|dir| sources.add_dir(dir));
        let env_file = settings.variables.file();
        let secrets = job_types.iter().flat_map(|job_type| settings.secret_variables(job_type));
        let files = secrets.filter_map(SecretSource::file).chain(env_file.path());
        Some(Self {
            settings_file: settings.file.clone(),
            env_file: env_file.clone(),
            streamed: matches!(env_file, EnvFile::Stream(_)).then(|| settings.variables.clone()),
            tables: job_types.iter().map(|job_type| written["jobs"][job_type].clone()).collect(),
            files: files.map(|file| TextFile::read(file, EnvFile::MAX_BYTES).ok()).collect(),
            job_types,
            url,
            grace: settings.worker.shutdown_grace,
            sources,
        })
    }

    /// Gives a worker's `command` the daemon's env file.
    fn pass_variables(&self, command: &mut Command) -> anyhow::Result<()> {
        match &self.env_file {
            // The worker would refuse to start without a file that is named.
            EnvFile::Default(file)
                if !file.is_file() || Variables::default().with_file(self.env_file.clone())?.unreadable().is_some() => {
            }
            EnvFile::Default(file) | EnvFile::Named(file) => _ = command.arg("--env-file").arg(path::absolute(file)?),
            // Node looks at this flag too, and refuses an empty value.
            EnvFile::None | EnvFile::Stream(_) => _ = command.arg("--env-file=/dev/null"),
        }
        let Some(variables) = &self.streamed else { return Ok(()) };
        for name in variables.names() {
            match variables.get(name) {
                Ok(value) => _ = command.env(name, value.unwrap_or_default()),
                Err(error) => print_stderr(format!("warning: the worker doesn't get a variable: {error}")),
            }
        }
        Ok(())
    }

    fn print_changed_file(&self, old: &Self, root: &Path) {
        if let Some(file) = self.sources.changed_since(&old.sources).next() {
            print_stderr(format!("{} changed", file.strip_prefix(root).unwrap_or(file).display()));
        }
    }
}
