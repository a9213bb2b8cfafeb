//! The two ways in which an attempt fails.

use std::{fmt, io};

/// Why there are no totals.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// A later attempt may succeed.
    #[error("{0}")]
    Retry(String),
    /// The input must be corrected.
    #[error("{0}")]
    Fatal(String),
}

impl Failure {
    pub(crate) fn at(line: u64, problem: impl fmt::Display) -> Failure {
        Failure::Fatal(format!("line {line}: {problem}"))
    }

    /// Prefixes the message with the path of the file.
    pub fn in_file(self, path: &str) -> Failure {
        match self {
            Failure::Retry(message) => Failure::Retry(format!("{path}: {message}")),
            Failure::Fatal(message) => Failure::Fatal(format!("{path}: {message}")),
        }
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        Failure::Retry(format!("failed to read the file: {error}"))
    }
}

/// Quotes text from the file for a message, shortened to `limit` characters.
pub(crate) fn excerpt(text: &str, limit: usize) -> String {
    let mut chars = text.chars().map(|c| if c.is_control() { ' ' } else { c });
    let start: String = chars.by_ref().take(limit).collect();
    format!("`{start}{}`", if chars.next().is_some() { "…" } else { "" })
}
