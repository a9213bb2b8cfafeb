//! An application: one package.json or pyproject.toml, and a directory of handlers that are bundled into scripts.

mod bundle;
mod javascript;
mod python;
mod sdk_copy;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use jobq_daemon::config::Settings;

pub(crate) use self::bundle::{Bundle, lock_staging};
use super::project::Language;

/// Where an application keeps its handlers, unless a command is given another directory.
pub(crate) const HANDLER_DIR: &str = "jobs";

/// The languages that have a bundler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ecosystem {
    JavaScript,
    Python,
}

impl Ecosystem {
    pub(crate) const ALL: [Self; 2] = [Self::JavaScript, Self::Python];

    /// Returns `None` for a language whose handlers are compiled projects.
    pub(crate) fn of(language: Language) -> Option<Self> {
        match language {
            Language::Js | Language::Ts => Some(Self::JavaScript),
            Language::Python => Some(Self::Python),
            Language::C | Language::Go | Language::Rust | Language::Zig => None,
        }
    }

    pub(crate) fn manifest(self) -> &'static str {
        match self {
            Self::JavaScript => javascript::MANIFEST,
            Self::Python => python::MANIFEST,
        }
    }

    /// Whether `dir` has a source file in this language.
    pub(crate) fn has_sources_in(self, dir: &Path) -> bool {
        let extensions: &[&str] = match self {
            Self::JavaScript => &["js", "ts", "jsx", "tsx", "mjs", "mts", "cjs", "cts"],
            Self::Python => &["py"],
        };
        let mut files = fs::read_dir(dir).into_iter().flatten().flatten();
        files.any(|file| file.path().extension().is_some_and(|found| extensions.iter().any(|known| found == *known)))
    }

    /// Returns the file extension of a bundle.
    pub(crate) fn bundle_extension(self) -> &'static str {
        match self {
            Self::JavaScript => "js",
            Self::Python => "pyz",
        }
    }

    /// Installs or updates the copy of the SDK below `root`.
    fn install_sdk(self, root: &Path) -> anyhow::Result<()> {
        match self {
            Self::JavaScript => javascript::install_sdk(root),
            Self::Python => python::install_sdk(root),
        }
    }
}

#[derive(Debug)]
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

    /// Returns the command that bundles the handlers. It prints a JSON array of [`Bundle`]s.
    pub(crate) fn bundler(&self, settings: &Settings) -> anyhow::Result<Command> {
        let mut command = match self.ecosystem {
            Ecosystem::JavaScript => javascript::bundler()?,
            Ecosystem::Python => python::bundler(settings)?,
        };
        command.arg(&self.handler_dir).arg(&settings.plugins.dir);
        Ok(command)
    }

    pub(crate) fn install_sdk(&self) -> anyhow::Result<()> {
        self.ecosystem.install_sdk(&self.root)
    }
}

/// Installs the SDK of each language that has scripts in `plugin_dir` next to that directory, where editors find it.
pub(crate) fn install_sdks_for_scripts(plugin_dir: &Path) -> anyhow::Result<()> {
    let Some(parent) = plugin_dir.parent() else { return Ok(()) };
    for ecosystem in Ecosystem::ALL {
        if ecosystem.has_sources_in(plugin_dir) {
            ecosystem.install_sdk(parent)?;
        }
    }
    Ok(())
}
