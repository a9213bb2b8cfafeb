//! `jobq dev`: a daemon that rebuilds handlers when their sources change, and prints what each attempt did.

mod builds;
mod project;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;

use tokio_util::sync::CancellationToken;

use self::builds::Builds;
use super::plugin::application::{self, Application};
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

If DIR holds an application's JavaScript or TypeScript handlers, each is rebuilt
when a file that it imports changes. If DIR is a project in another language, it
is rebuilt when one of its files changes, and its plugin is copied to the plugin
directory. After a failed build, the previous version keeps serving.

Examples:
  jobq dev
  jobq dev src/handlers
  jobq dev resize  # a project from `jobq plugin new resize --lang python`";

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
        if Application::at(Path::new("")).is_some() {
            print_stderr("note: there is no jobs/ directory to bundle; restart `jobq dev` after you create it");
        }
        application::install_types_for_scripts(&settings.plugins.dir)?;
        return run::run_as(Role::Dev { stop: CancellationToken::new() }, listening, context);
    };

    let builds = Arc::new(Builds::default());
    let stop = CancellationToken::new();
    let watcher = thread::spawn({
        let builds = Arc::clone(&builds);
        let context = context.clone();
        let stop_daemon = stop.clone().drop_guard();
        move || {
            // A daemon that outlived its watcher would silently keep running old code.
            let _stop_daemon = stop_daemon;
            match target {
                Target::Application(application) => watch_application(&application, &builds, &context),
                Target::Project(project) => project::watch(&project.dir, &builds, &context),
            }
        }
    });

    let served = run::run_as(Role::Dev { stop }, listening, context);
    builds.stop();
    let watched = watcher.join().map_err(|_| anyhow::anyhow!("the watcher panicked; please report this bug"))?;
    watched.and(served)
}

/// Runs the bundler in its watch mode until `builds` is stopped.
fn watch_application(application: &Application, builds: &Builds, context: &Context) -> anyhow::Result<()> {
    let (settings, _) = context.load_valid_parts()?;
    print_stderr(format!("watching the handlers in {}", application.handler_dir.display()));
    application.install_sdk()?;
    match builds.run(application.bundler(&settings.plugins.dir)?.arg("--watch"))? {
        Some(_) => Err(Failure::new(Code::Problems, "the bundler has stopped").hint("see its message above").into()),
        None => Ok(()),
    }
}
