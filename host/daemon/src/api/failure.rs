//! Errors that carry a code, and say what the user can do.

use std::process::ExitCode;

use jobq_queue::StoreError;
use thiserror::Error;

/// What an error or an exit code means. A contract: scripts rely on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Code {
    /// Done.
    Ok = 0,
    /// Something unexpected, such as a test case that failed.
    Unexpected = 1,
    /// The command line, the settings or the input are wrong.
    Usage = 2,
    /// No such job, type, queue or file.
    NotFound = 3,
    /// The state of a job, or something that exists, forbids it.
    Conflict = 4,
    /// `check` has found problems, or a plugin cannot be loaded.
    Problems = 5,
    /// `plugin run` ended in a retry or a snooze.
    TryLater = 75,
    /// The awaited job died; `plugin run` ended in a fatal answer, a trap or a limit.
    Died = 100,
    /// The awaited job was cancelled.
    Cancelled = 101,
    /// The wait timed out.
    TimedOut = 124,
    /// Ctrl-C ended the wait, as it ends any other command.
    Interrupted = 130,
}

impl From<Code> for ExitCode {
    fn from(code: Code) -> Self {
        Self::from(code as u8)
    }
}

/// An error that knows its code, and a hint where the user can act on it.
#[derive(Debug, Error)]
#[error("{message}")]
pub struct Failure {
    code: Code,
    message: String,
    hint: Option<String>,
}

impl Failure {
    /// An error with its code.
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), hint: None }
    }

    /// Wrong input.
    pub fn usage(message: impl Into<String>) -> Self {
        Self::new(Code::Usage, message)
    }

    /// Adds what the user can do.
    #[must_use]
    pub fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// Its code.
    pub const fn code(&self) -> Code {
        self.code
    }

    /// What the user can do.
    pub fn advice(&self) -> Option<&str> {
        self.hint.as_deref()
    }

    /// The message and what the user can do.
    pub(crate) fn in_one_line(&self) -> String {
        let hint = self.hint.as_ref().map_or(String::new(), |hint| format!("; {hint}"));
        format!("{}{hint}", self.message)
    }
}

/// Why a request to the queue failed.
#[derive(Debug, Error)]
pub enum RequestError {
    /// The request is wrong, or the state of the queue forbids it.
    #[error(transparent)]
    Refused(#[from] Failure),
    /// The queue failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}
