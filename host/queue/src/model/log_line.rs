//! The output of an attempt.

use crate::Timestamp;

/// The source of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogSource {
    /// The `log` import.
    Log,
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
}

impl LogSource {
    /// Returns the name that is stored in the database.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::Stdout => "stdout",
            Self::Stderr => "stderr",
        }
    }

    /// Parses the name that is stored in the database.
    pub fn parse(word: &str) -> Option<Self> {
        [Self::Log, Self::Stdout, Self::Stderr].into_iter().find(|source| source.as_str() == word)
    }
}

/// One line that an attempt wrote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    /// Number of the attempt. The store sets it on read.
    pub attempt: u32,
    /// Fencing token of the attempt. The store sets it on read.
    pub lease: i64,
    /// When the line was written.
    pub time: Timestamp,
    /// The line's source.
    pub source: LogSource,
    /// `debug`, `info`, `warn` or `error`; `None` for stdout and stderr.
    pub level: Option<&'static str>,
    /// The text of the line.
    pub message: String,
}
