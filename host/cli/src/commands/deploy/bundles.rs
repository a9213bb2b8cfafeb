//! Bundles a project's application before it is deployed, so that neither a bare source nor an outdated bundle is sent.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use jobq_config::Settings;
use jobq_queue::Digest;

use crate::commands::plugin::application::{Application, Bundle, Ecosystem, HANDLER_DIR, HandlerFile, is_bundle};
use crate::commands::plugin::build::bundle_all;
use crate::commands::plugin::target::applications_at;
use crate::context::Context;
use crate::exit::{Code, Failure};

/// Whether to bundle a project's handlers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Build {
    Yes,
    No,
}

/// The bundles that may be deployed.
pub(super) enum Bundles {
    /// Those that this command has brought up to date.
    Built(Vec<Bundle>),
    /// All of them, because the user has built them.
    Any,
}

impl Bundles {
    /// Bundles every handler in the project's `jobs/`.
    pub(super) fn of_project(build: Build, settings: &Settings, context: &Context) -> anyhow::Result<Self> {
        if build == Build::No {
            return Ok(Self::Any);
        }
        let root = root_of(settings)?;
        check_has_manifests(&root, settings)?;
        Ok(Self::Built(bundle_at(&root, context)?))
    }

    /// Bundles the project if `file` is one of the handlers in its `jobs/`, or the bundle of one. Also returns the file
    /// to deploy.
    pub(super) fn of_file(
        file: &Path,
        build: Build,
        settings: &Settings,
        context: &Context,
    ) -> anyhow::Result<(Self, PathBuf)> {
        if build == Build::No {
            return Ok((Self::Any, file.to_owned()));
        }
        let root = root_of(settings)?;
        let handler_dir = root.join(HANDLER_DIR);
        let is_script = file.extension().is_some_and(|extension| extension != "wasm");
        let is_bundle = is_script && is_in(file, &settings.plugins.dir) && has_namesake_in(file, &handler_dir);
        if !is_bundle && !is_in(file, &handler_dir) {
            return Ok((Self::Built(Vec::new()), file.to_owned()));
        }

        let bundles = bundle_at(&root, context)?;
        let file = match bundles.iter().find(|bundle| bundle.file.file_stem() == file.file_stem()) {
            Some(bundle) => bundle.file.clone(),
            None if bundles.is_empty() || is_bundle => file.to_owned(),
            None => return Err(Failure::usage(format!("`{}` is not a handler", file.display())).into()),
        };
        Ok((Self::Built(bundles), file))
    }

    /// Returns the SHA-256 of `file` if the build knows it. Hashing large bundles takes longer than the rest of a dry run.
    pub(super) fn digest_of(&self, file: &Path) -> Option<Digest> {
        let Self::Built(built) = self else { return None };
        let file = file.canonicalize().ok()?;
        built.iter().find(|bundle| bundle.file.canonicalize().is_ok_and(|path| path == file))?.digest
    }

    /// Refuses `file` if it is a bundle in the plugin directory whose sources may have changed.
    pub(super) fn check_is_current(&self, file: &Path, settings: &Settings) -> Result<(), Failure> {
        let Self::Built(built) = self else { return Ok(()) };
        let is_built = built.iter().any(|bundle| bundle.file.file_name() == file.file_name());
        if !is_bundle(file) || is_built || !is_in(file, &settings.plugins.dir) {
            return Ok(());
        }
        let message = format!(
            "`{}` may be out of date, because it is a bundle whose source is not in this project's {HANDLER_DIR}/",
            file.display()
        );
        let hint = "update it with `jobq plugin build DIR` and deploy with `--no-build`, or delete it if its handler \
                    is gone";
        Err(Failure::new(Code::Problems, message).hint(hint))
    }
}

fn bundle_at(root: &Path, context: &Context) -> anyhow::Result<Vec<Bundle>> {
    let applications = applications_at(root);
    if applications.is_empty() {
        return Ok(Vec::new());
    }
    bundle_all(&applications, context)
}

/// Refuses handlers in `jobs/` that can't be bundled, because the project would be deployed without them.
fn check_has_manifests(root: &Path, settings: &Settings) -> Result<(), Failure> {
    for ecosystem in Ecosystem::ALL {
        let handlers = HandlerFile::all_in(&root.join(HANDLER_DIR), ecosystem);
        if handlers.iter().any(|handler| !handler.is_external(settings)) && Application::at(ecosystem, root).is_none() {
            let manifest = ecosystem.manifest();
            let message = format!("the handlers in {HANDLER_DIR}/ cannot be bundled, because there is no {manifest}");
            let hint = format!("create a {manifest}, or deploy only the plugin directory with `--no-build`");
            return Err(Failure::new(Code::Problems, message).hint(hint));
        }
    }
    Ok(())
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
