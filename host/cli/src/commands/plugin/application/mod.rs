//! An application: one package.json or pyproject.toml, and a directory of handlers. Each is bundled into a script, or
//! run by a worker if its type is external.

mod declarations;
mod ecosystem;
mod handlers;
mod javascript;
mod python;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;
use jobq_config::Settings;

pub(crate) use self::ecosystem::Ecosystem;
pub(crate) use self::handlers::{HandlerFile, is_hidden_or_shared};
use super::built::{ignore_built, is_built};
use crate::exit::{Code, Failure};
use crate::print::output::print_stderr;

/// Where a project keeps its handlers, unless a command is given another directory.
pub(crate) const HANDLER_DIR: &str = "jobs";

#[derive(Clone, Debug)]
pub(crate) struct Application {
    pub(crate) ecosystem: Ecosystem,
    /// The directory with the manifest.
    pub(crate) root: PathBuf,
    pub(crate) handler_dir: PathBuf,
}

impl Application {
    /// Returns the application whose manifest is in `root`. Its handler directory may not exist yet.
    pub(crate) fn at(ecosystem: Ecosystem, root: &Path) -> Option<Self> {
        if !root.join(ecosystem.manifest()).is_file() {
            return None;
        }
        Some(Self { ecosystem, root: root.to_owned(), handler_dir: root.join(HANDLER_DIR) })
    }

    /// Returns the nearest application in or above `handler_dir`, which must be absolute.
    pub(crate) fn containing(ecosystem: Ecosystem, handler_dir: &Path) -> Option<Self> {
        let application = handler_dir.ancestors().find_map(|root| Self::at(ecosystem, root))?;
        Some(Self { handler_dir: handler_dir.to_owned(), ..application })
    }

    pub(crate) fn handlers(&self) -> Vec<HandlerFile> {
        HandlerFile::all_in(&self.handler_dir, self.ecosystem)
    }

    pub(crate) fn has_handlers(&self) -> bool {
        !self.handlers().is_empty()
    }

    /// Prepares the plugin directory for a build, and returns the command that bundles the sandboxed handlers, or `None`
    /// if there are none. The command prints a JSON array of [`Built`](super::built::Built) files.
    pub(crate) fn bundler(&self, settings: &Settings) -> anyhow::Result<Option<Command>> {
        let dir = &settings.plugins.dir;
        if dir.canonicalize().is_ok_and(|dir| dir == self.handler_dir) {
            let message = format!("`{}` is the plugin directory", dir.display());
            return Err(Failure::new(Code::Problems, message)
                .hint("move the handlers that need bundling to jobs/")
                .into());
        }
        let bundle_name = |handler: &HandlerFile| format!("{}.{}", handler.job_type, self.ecosystem.bundle_extension());
        let (external, sandboxed): (Vec<_>, Vec<_>) =
            self.handlers().into_iter().partition(|it| it.is_external(settings));

        // If its type returned to the sandbox, an old bundle would run jobs until it is rebuilt.
        for file in external.iter().map(|handler| dir.join(bundle_name(handler))).filter(|file| is_built(file)) {
            fs::remove_file(&file).with_context(|| format!("cannot delete `{}`", file.display()))?;
            print_stderr(format!("deleted {}, because its type is external", file.display()));
        }
        if sandboxed.is_empty() {
            return Ok(None);
        }
        let ignored = ignore_built(dir, sandboxed.iter().map(bundle_name));
        ignored.with_context(|| format!("cannot write to `{}`", dir.display()))?;

        let mut command = match self.ecosystem {
            Ecosystem::JavaScript => javascript::bundler()?,
            Ecosystem::Python => python::bundler(settings)?,
        };
        command.arg(&self.handler_dir).arg(dir);
        command.args(sandboxed.iter().map(|handler| self.handler_dir.join(handler.file_name())));
        Ok(Some(command))
    }

    /// Brings `jobq.d.ts` up to date, if this is a JavaScript application that has installed `jobq-sdk`.
    pub(crate) fn write_declarations(&self, settings: &Settings) -> anyhow::Result<()> {
        if self.ecosystem != Ecosystem::JavaScript || javascript::sdk_command(&self.root).is_none() {
            return Ok(());
        }
        let file = self.handler_dir.join(declarations::FILE);
        let text = declarations::render(&self.handler_dir, settings);
        if fs::read_to_string(&file).is_ok_and(|old| declarations::is_same(&old, &text)) {
            return Ok(());
        }
        fs::write(&file, text).with_context(|| format!("cannot write `{}`", file.display()))
    }

    /// Returns the worker command of the application's own `jobq-sdk`, without options.
    pub(crate) fn worker(&self) -> Result<Command, Failure> {
        let not_installed = |place: &Path| {
            let message =
                format!("external handlers need the package jobq-sdk, which `{}` doesn't have", place.display());
            Failure::new(Code::NotFound, message).hint("install it as docs/install.md describes")
        };
        let mut command = match self.ecosystem {
            Ecosystem::JavaScript => {
                Command::new(javascript::sdk_command(&self.root).ok_or_else(|| not_installed(&self.root))?)
            }
            Ecosystem::Python => {
                let interpreter = python::interpreter(&self.root);
                if !python::has_sdk(&interpreter) {
                    return Err(not_installed(&interpreter));
                }
                let mut command = Command::new(interpreter);
                command.args(["-u", "-m", "jobq"]);
                command
            }
        };
        command.arg("worker").arg("--dir").arg(&self.handler_dir).current_dir(&self.root);
        Ok(command)
    }

    /// Returns the directories that change when a package is installed. They may not exist.
    pub(crate) fn package_dirs(&self) -> Vec<PathBuf> {
        match self.ecosystem {
            Ecosystem::JavaScript => javascript::package_dirs(&self.root),
            Ecosystem::Python => python::package_dirs(&self.root),
        }
    }
}
