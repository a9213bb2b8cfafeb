//! The files of a directory that are handlers. Each serves the job type that it is named after.

use std::fs;
use std::path::Path;

use jobq_config::Settings;

use super::ecosystem::Ecosystem;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct HandlerFile {
    pub(crate) job_type: String,
    /// Without the dot.
    pub(crate) extension: String,
}

impl HandlerFile {
    /// Returns the handlers of one language in `dir`, sorted. A directory that can't be read has none.
    pub(crate) fn all_in(dir: &Path, ecosystem: Ecosystem) -> Vec<Self> {
        let files = fs::read_dir(dir).into_iter().flatten().flatten().filter(|file| file.path().is_file());
        let mut handlers: Vec<Self> =
            files.filter_map(|file| Self::parse(file.file_name().to_str()?, ecosystem)).collect();
        handlers.sort();
        handlers
    }

    fn parse(name: &str, ecosystem: Ecosystem) -> Option<Self> {
        let (stem, extension) = name.rsplit_once('.')?;
        if is_hidden_or_shared(name) || !ecosystem.extensions().contains(&extension) || is_for_tools(stem, ecosystem) {
            return None;
        }
        Some(Self { job_type: stem.to_owned(), extension: extension.to_owned() })
    }

    pub(crate) fn file_name(&self) -> String {
        format!("{}.{}", self.job_type, self.extension)
    }

    pub(crate) fn is_external(&self, settings: &Settings) -> bool {
        settings.resolve(&self.job_type).options.is_external
    }
}

/// Whether `name` marks a file or directory as hidden or shared, and so not a handler.
pub(crate) fn is_hidden_or_shared(name: &str) -> bool {
    name.starts_with(['.', '_'])
}

/// Whether a file is a test or holds type declarations.
fn is_for_tools(stem: &str, ecosystem: Ecosystem) -> bool {
    match ecosystem {
        Ecosystem::JavaScript => [".test", ".spec", ".d"].iter().any(|suffix| stem.ends_with(suffix)),
        Ecosystem::Python => {
            matches!(stem, "conftest" | "tests") || stem.starts_with("test_") || stem.ends_with("_test")
        }
    }
}
