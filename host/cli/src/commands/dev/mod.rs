//! `jobq dev`: a daemon that rebuilds handlers when their sources change, and prints what each attempt did.

mod application;
mod builds;
mod changes;
mod project;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use tokio_util::sync::CancellationToken;

use self::builds::Builds;
use super::plugin::application::{Application, Ecosystem, install_sdks_for_scripts};
use super::plugin::target::Target;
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
    if settings.file.is_none() {
        let failure = Failure::new(Code::NotFound, "there is no jobq.toml here");
        return Err(failure.hint("create one with `jobq init`, or name one with `--config`").into());
    }
    let listening = Listening::start()?;
    let Some(target) = target else {
        if Ecosystem::ALL.iter().any(|ecosystem| Application::at(*ecosystem, Path::new("")).is_some()) {
            print_stderr("note: there is no jobs/ directory to bundle; restart `jobq dev` after you create it");
        }
        install_sdks_for_scripts(&settings.plugins.dir)?;
        return run::run_as(Role::Dev { stop: CancellationToken::new() }, listening, context);
    };

    let stop = CancellationToken::new();
    let mut watchers = Vec::new();
    match target {
        Target::Applications(applications) => {
            for application in applications {
                let watch = move |builds: &Builds, context: &Context| application::watch(&application, builds, context);
                watchers.push(Watcher::start(watch, &stop, context));
            }
        }
        Target::Project(project) => {
            let watch = move |builds: &Builds, context: &Context| {
                let dir = &project.dir;
                changes::watch(dir, builds, context, |settings| {
                    project::build_and_deploy(dir, &settings.plugins.dir, builds)
                })
            };
            watchers.push(Watcher::start(watch, &stop, context));
        }
    }

    let served = run::run_as(Role::Dev { stop }, listening, context);
    let watched: Vec<_> = watchers.into_iter().map(Watcher::stop).collect();
    watched.into_iter().collect::<anyhow::Result<()>>().and(served)
}

/// A thread that builds whenever sources change.
struct Watcher {
    builds: Arc<Builds>,
    thread: JoinHandle<anyhow::Result<()>>,
}

impl Watcher {
    fn start(
        watch: impl FnOnce(&Builds, &Context) -> anyhow::Result<()> + Send + 'static,
        stop_daemon: &CancellationToken,
        context: &Context,
    ) -> Self {
        let builds = Arc::new(Builds::default());
        let thread = thread::spawn({
            let builds = Arc::clone(&builds);
            let context = context.clone();
            let stop_daemon = stop_daemon.clone().drop_guard();
            move || {
                // A daemon that outlived its watcher would silently keep running old code.
                let _stop_daemon = stop_daemon;
                watch(&builds, &context)
            }
        });
        Self { builds, thread }
    }

    fn stop(self) -> anyhow::Result<()> {
        self.builds.stop();
        self.thread.join().map_err(|_| anyhow::anyhow!("the watcher panicked; please report this bug"))?
    }
}
