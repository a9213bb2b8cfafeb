//! Bundles a project's application before it is deployed, so that neither a bare source nor an outdated bundle is sent.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use jobq_daemon::config::Settings;

use crate::commands::plugin::application::{Application, Bundle, Ecosystem, HANDLER_DIR};
use crate::commands::plugin::build::bundle_all;
use crate::commands::plugin::target::Target;
use crate::context::Context;
use crate::exit::Failure;
use crate::print::output::print_stderr;

/// How the JavaScript bundler begins a bundle.
const JAVASCRIPT_MARKER: &[u8] = b"// Bundled by jobq from ";

/// The bundles that this command has brought up to date.
#[derive(Default)]
pub(super) struct Bundles(Vec<Bundle>);

impl Bundles {
    /// Bundles every handler in the project's `jobs/`.
    pub(super) fn of_project(settings: &Settings, context: &Context) -> anyhow::Result<Self> {
        let root = root_of(settings)?;
        for ecosystem in Ecosystem::ALL {
            if ecosystem.has_sources_in(&root.join(HANDLER_DIR)) && Application::at(ecosystem, &root).is_none() {
                let manifest = ecosystem.manifest();
                print_stderr(format!(
                    "warning: handlers in {HANDLER_DIR}/ are left out, because there is no {manifest}"
                ));
            }
        }
        match Target::applications_at(&root) {
            Some(Target::Applications(applications)) => Ok(Self(bundle_all(&applications, context)?)),
            _ => Ok(Self::default()),
        }
    }

    /// Bundles the project if `file` is one of the handlers in its `jobs/`, or the bundle of one. Also returns the file
    /// to deploy.
    pub(super) fn of_file(file: &Path, settings: &Settings, context: &Context) -> anyhow::Result<(Self, PathBuf)> {
        let handler_dir = root_of(settings)?.join(HANDLER_DIR);
        let is_script = file.extension().is_some_and(|extension| extension != "wasm");
        let is_bundle = is_script && is_in(file, &settings.plugins.dir) && has_namesake_in(file, &handler_dir);
        if !is_bundle && !is_in(file, &handler_dir) {
            return Ok((Self::default(), file.to_owned()));
        }

        let bundles = Self::of_project(settings, context)?;
        let file = match bundles.0.iter().find(|bundle| bundle.file.file_stem() == file.file_stem()) {
            Some(bundle) => bundle.file.clone(),
            None if bundles.0.is_empty() || is_bundle => file.to_owned(),
            None => return Err(Failure::usage(format!("`{}` is not a handler", file.display())).into()),
        };
        Ok((bundles, file))
    }

    /// Warns if `file`, which holds `code`, is a bundle whose sources are somewhere else.
    pub(super) fn warn_unless_rebuilt(&self, file: &Path, code: &[u8]) {
        let is_bundle = code.starts_with(JAVASCRIPT_MARKER) || file.extension().is_some_and(|found| found == "pyz");
        if is_bundle && !self.0.iter().any(|bundle| bundle.file.file_name() == file.file_name()) {
            print_stderr(format!(
                "warning: `{}` is deployed as it was last built, because its source is not in this project's \
                 {HANDLER_DIR}/; `jobq plugin build DIR` updates it",
                file.display()
            ));
        }
    }
}

/// Returns the directory of the settings file if it has a `jobs/`, or else the current directory.
fn root_of(settings: &Settings) -> anyhow::Result<PathBuf> {
    let current = std::env::current_dir().context("cannot read the current directory")?;
    let beside_settings = settings.file.as_ref().and_then(|file| current.join(file).parent().map(Path::to_owned));
    Ok(beside_settings.filter(|dir| dir.join(HANDLER_DIR).is_dir()).unwrap_or(current))
}

fn is_in(file: &Path, dir: &Path) -> bool {
    let Ok(file) = file.canonicalize() else { return false };
    dir.canonicalize().is_ok_and(|dir| file.parent() == Some(&dir))
}

fn has_namesake_in(file: &Path, dir: &Path) -> bool {
    let mut entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.any(|entry| entry.path().file_stem() == file.file_stem())
}
