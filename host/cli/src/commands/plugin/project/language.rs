//! The languages that have a template.

use std::fmt;

/// A language in `guest-sdk/`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Language {
    C,
    #[value(alias = "golang")]
    Go,
    #[value(alias = "javascript")]
    Js,
    #[value(alias = "py")]
    Python,
    #[value(alias = "rs")]
    Rust,
    #[value(alias = "typescript")]
    Ts,
    Zig,
}

impl fmt::Display for Language {
    /// Writes its value for `--lang`. Except for TypeScript, that is also the name of its folder in `guest-sdk/`.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::C => "c",
            Self::Go => "go",
            Self::Js => "js",
            Self::Python => "python",
            Self::Rust => "rust",
            Self::Ts => "ts",
            Self::Zig => "zig",
        })
    }
}
