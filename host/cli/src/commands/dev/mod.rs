//! `jobq dev`: a daemon that rebuilds handlers when their sources change, and prints what each attempt did.

mod bundler;
mod changes;
mod env_file;
mod processes;
mod project;
mod worker;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use jobq_config::Settings;

use self::processes::Processes;
use super::plugin::application::{Application, Ecosystem, HANDLER_DIR, HandlerFile};
use super::plugin::target::Target;
use super::run::dev::Dev;
use super::run::{self, Listening, Role};
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Runs a daemon as `jobq run` does, and prints each attempt's log and outcome when
the attempt ends. Scripts in the plugin directory are reloaded when you save
them, and need no build.

If DIR holds an application's JavaScript, TypeScript or Python handlers, they are
bundled again when their sources change. If DIR is a project in another language,
it is rebuilt when one of its files changes, and its plugin is copied to the
plugin directory. After a failed build, the previous version keeps serving.

The handlers of external types run in a worker, which this command starts with
your Node or Python, and restarts when a source file changes. The worker gets
the `env` and `secrets` of those types, and always uses this daemon.

The file `.env` beside jobq.toml is read once, at the start. It doesn't replace
variables that are already set.

Examples:
  jobq dev
  jobq dev src/handlers
  jobq dev resize  # a project from `jobq plugin new resize --lang rust`";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The directory to build [default: jobs/ in an application, or the current directory if it is a project]
    #[arg(value_name = "DIR")]
    dir: Option<PathBuf>,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let target = Target::find(args.dir.as_deref())?;
    let (settings, _) = context.load_valid_parts()?;
    let Some(settings_file) = &settings.file else {
        let failure = Failure::new(Code::NotFound, "there is no jobq.toml here");
        return Err(failure.hint("create one with `jobq init`, or name one with `--config`").into());
    };
    env_file::load(settings_file)?;
    if args.dir.is_none() {
        note_unwatched_handlers();
    }
    let listening = Listening::start()?;

    let dev = Dev::default();
    let watchers = match target {
        Some(Target::Applications(applications)) => {
            applications.into_iter().flat_map(|application| watch_application(application, &dev, context)).collect()
        }
        Some(Target::Project(project)) => vec![watch_project(project.dir, &dev, context)],
        None => Vec::new(),
    };
    let served = run::run_as(Role::Dev(dev), listening, context);
    let watched: Vec<_> = watchers.into_iter().map(Watcher::stop).collect();
    watched.into_iter().collect::<anyhow::Result<()>>().and(served)
}

/// Says what is missing if the current directory is only half an application.
fn note_unwatched_handlers() {
    let handler_dir = Path::new(HANDLER_DIR);
    for ecosystem in Ecosystem::ALL {
        let manifest = ecosystem.manifest();
        let has_manifest = Application::at(ecosystem, Path::new("")).is_some();
        if has_manifest && !handler_dir.is_dir() {
            return print_stderr("note: there is no jobs/ directory to bundle; restart `jobq dev` after you create it");
        }
        if !has_manifest && !HandlerFile::all_in(handler_dir, ecosystem).is_empty() {
            print_stderr(format!(
                "note: the handlers in jobs/ need a {manifest}; restart `jobq dev` after you create it"
            ));
        }
    }
}

fn watch_application(application: Application, dev: &Dev, context: &Context) -> [Watcher; 2] {
    let workers = Watcher::start(dev, {
        let application = application.clone();
        let phases = dev.phases();
        let running = dev.running_worker();
        move |processes| {
            let _running = running;
            worker::supervise(&application, &phases, processes);
            Ok(())
        }
    });
    let first_build = dev.first_build();
    let phases = dev.phases();
    let context = context.clone();
    let bundles =
        Watcher::start(dev, move |processes| bundler::watch(&application, first_build, &phases, processes, &context));
    [workers, bundles]
}

fn watch_project(dir: PathBuf, dev: &Dev, context: &Context) -> Watcher {
    let context = context.clone();
    Watcher::start(dev, move |processes| {
        let build = |settings: &Settings| project::build_and_deploy(&dir, &settings.plugins.dir, processes);
        changes::watch(&dir, processes, &context, build)
    })
}

/// A thread that starts processes whenever sources change.
struct Watcher {
    processes: Arc<Processes>,
    thread: JoinHandle<anyhow::Result<()>>,
}

impl Watcher {
    fn start(dev: &Dev, watch: impl FnOnce(&Processes) -> anyhow::Result<()> + Send + 'static) -> Self {
        let processes = Arc::new(Processes::default());
        let thread = thread::spawn({
            let processes = Arc::clone(&processes);
            let stop_daemon = dev.stop.clone().drop_guard();
            move || {
                // A daemon that outlived its watcher would silently keep running old code.
                let _stop_daemon = stop_daemon;
                watch(&processes)
            }
        });
        Self { processes, thread }
    }

    fn stop(self) -> anyhow::Result<()> {
        self.processes.stop();
        self.thread.join().map_err(|_| anyhow::anyhow!("the watcher panicked; please report this bug"))?
    }
}
