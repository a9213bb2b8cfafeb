//! Bundles an application's handlers whenever their sources change.

use jobq_daemon::config::Settings;

use super::builds::Builds;
use super::changes;
use crate::commands::plugin::application::{Application, Bundle, Ecosystem, lock_staging};
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

/// Runs until `builds` is stopped.
pub(super) fn watch(application: &Application, builds: &Builds, context: &Context) -> anyhow::Result<()> {
    application.install_sdk()?;
    match application.ecosystem {
        Ecosystem::JavaScript => run_watching_bundler(application, builds, context),
        // Python finds its imports at run time, so a bundle may depend on any file of the application.
        Ecosystem::Python => {
            changes::watch(&application.root, builds, context, |settings| bundle(application, settings, builds))
        }
    }
}

fn run_watching_bundler(application: &Application, builds: &Builds, context: &Context) -> anyhow::Result<()> {
    let (settings, _) = context.load_valid_parts()?;
    print_stderr(format!("watching the handlers in {}", application.handler_dir.display()));
    match builds.run(application.bundler(&settings)?.arg("--watch"))? {
        Some(_) => Err(Failure::new(Code::Problems, "the bundler has stopped").hint("see its message above").into()),
        None => Ok(()),
    }
}

/// The bundler reports its own errors, and the daemon reports a bundle that doesn't load.
fn bundle(application: &Application, settings: &Settings, builds: &Builds) -> anyhow::Result<()> {
    let _lock = lock_staging(&settings.plugins.dir)?;
    let Some(output) = builds.run(&mut application.bundler(settings)?)? else { return Ok(()) };
    if output.stdout.is_empty() {
        return Ok(());
    }
    for bundle in Bundle::parse_all(&output.stdout)?.iter().filter(|bundle| bundle.changed) {
        bundle.publish()?;
        print_stderr(bundle.summary());
    }
    Ok(())
}
