//! Builds a project's handlers before they are deployed, so that neither a bare source nor an outdated file is sent.

use std::fs;
use std::path::{Path, PathBuf};

use jobq_config::Settings;
use jobq_queue::Digest;

use crate::commands::plugin::application::HANDLER_DIR;
use crate::commands::plugin::build::build_all;
use crate::commands::plugin::built::{Built, is_built};
use crate::commands::plugin::target::Target;
use crate::context::Context;
use crate::exit::{Code, Failure};

/// Whether to build a project's handlers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Build {
    Yes,
    No,
}

/// The built files that may be deployed.
pub(super) enum BuiltFiles {
    /// Those that this command has brought up to date.
    Current(Vec<Built>),
    /// All of them, because the user has built them.
    Any,
}

impl BuiltFiles {
    /// Builds every handler in the project's `jobs/`.
    pub(super) fn of_project(build: Build, settings: &Settings, context: &Context) -> anyhow::Result<Self> {
        if build == Build::No {
            return Ok(Self::Any);
        }
        let target = Target::find(None, settings)?;
        target.check_manifests(settings)?;
        Ok(Self::Current(build_all(&target, settings, context)?))
    }

    /// Builds what `file` needs, if it is one of the handlers in the project's `jobs/`, or the plugin of one. Also
    /// returns the file to deploy.
    pub(super) fn of_file(
        file: &Path,
        build: Build,
        settings: &Settings,
        context: &Context,
    ) -> anyhow::Result<(Self, PathBuf)> {
        if build == Build::No {
            return Ok((Self::Any, file.to_owned()));
        }
        let jobs = Target::find(None, settings)?;
        let is_source = is_in(file, &jobs.dir);
        let is_plugin = is_in(file, &settings.plugins.dir);
        let is_named = |name: String| file.file_name().is_some_and(|own| *own == *name);

        let mut components = jobs.components().into_iter();
        let component = components
            .find(|it| (is_source && is_named(it.dir.name())) || (is_plugin && is_named(it.dir.plugin_name())));
        if let Some(component) = component {
            let built = build_all(&Target::find(Some(&component.dir.path), settings)?, settings, context)?;
            return Ok((Self::Current(built), settings.plugins.dir.join(component.dir.plugin_name())));
        }

        let is_script = file.extension().is_some_and(|extension| extension != "wasm");
        let is_bundle = is_script && is_plugin && has_namesake_in(file, &jobs.dir);
        if !is_bundle && !is_source {
            return Ok((Self::Current(Vec::new()), file.to_owned()));
        }
        let built = build_all(&jobs, settings, context)?;
        let file = match built.iter().find(|built| built.file.file_stem() == file.file_stem()) {
            Some(bundle) => bundle.file.clone(),
            None if built.is_empty() || is_bundle => file.to_owned(),
            None => return Err(Failure::usage(format!("`{}` is not a handler", file.display())).into()),
        };
        Ok((Self::Current(built), file))
    }

    /// Returns the SHA-256 of `file` if the build knows it. Hashing large files would dominate a dry run.
    pub(super) fn digest_of(&self, file: &Path) -> Option<Digest> {
        let Self::Current(built) = self else { return None };
        let file = file.canonicalize().ok()?;
        built.iter().find(|built| built.file.canonicalize().is_ok_and(|path| path == file))?.digest
    }

    /// Refuses `file` if an earlier build has written it to the plugin directory, and its sources may have changed.
    pub(super) fn check_is_current(&self, file: &Path, settings: &Settings) -> Result<(), Failure> {
        let Self::Current(built) = self else { return Ok(()) };
        let is_current = built.iter().any(|built| built.file.file_name() == file.file_name());
        if is_current || !is_in(file, &settings.plugins.dir) || !is_built(file) {
            return Ok(());
        }
        let message = format!(
            "`{}` may be out of date, because it was built from a source that is not in this project's {HANDLER_DIR}/",
            file.display()
        );
        let hint = "update it with `jobq plugin build DIR` and deploy with `--no-build`, or delete it if its handler \
                    is gone";
        Err(Failure::new(Code::Problems, message).hint(hint))
    }
}

/// Whether `file` is an entry of `dir`, or will be once it is built.
fn is_in(file: &Path, dir: &Path) -> bool {
    let real = |path: &Path| path.canonicalize().or_else(|_| std::path::absolute(path)).ok();
    let parent = std::path::absolute(file).ok().and_then(|file| real(file.parent()?));
    parent.is_some() && parent == real(dir)
}

fn has_namesake_in(file: &Path, dir: &Path) -> bool {
    let mut entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.any(|entry| entry.path().file_stem() == file.file_stem())
}
