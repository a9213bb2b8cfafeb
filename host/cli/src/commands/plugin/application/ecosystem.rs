//! The languages whose handlers can be bundled, or run by a worker.

use std::path::Path;

use crate::commands::plugin::project::Language;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ecosystem {
    JavaScript,
    Python,
}

impl Ecosystem {
    pub(crate) const ALL: [Self; 2] = [Self::JavaScript, Self::Python];

    /// Returns `None` for a language whose handlers are components.
    pub(crate) fn of(language: Language) -> Option<Self> {
        match language {
            Language::Js | Language::Ts => Some(Self::JavaScript),
            Language::Python => Some(Self::Python),
            Language::C | Language::Go | Language::Rust | Language::Zig => None,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::JavaScript => "Node",
            Self::Python => "Python",
        }
    }

    pub(crate) fn manifest(self) -> &'static str {
        match self {
            Self::JavaScript => "package.json",
            Self::Python => "pyproject.toml",
        }
    }

    /// Returns the file extensions of source code.
    pub(crate) fn extensions(self) -> &'static [&'static str] {
        match self {
            Self::JavaScript => &["js", "ts", "jsx", "tsx", "mjs", "mts", "cjs", "cts"],
            Self::Python => &["py"],
        }
    }

    /// Returns the file extension of a bundle.
    pub(crate) fn bundle_extension(self) -> &'static str {
        match self {
            Self::JavaScript => "js",
            Self::Python => "pyz",
        }
    }

    /// Whether a handler can import `file`, or it is the manifest.
    pub(crate) fn is_source(self, file: &Path) -> bool {
        let extension = file.extension().unwrap_or_default();
        let is_code = self.extensions().iter().any(|known| extension == *known);
        match self {
            Self::JavaScript => is_code || extension == "json",
            Self::Python => is_code || file.ends_with(self.manifest()),
        }
    }
}
