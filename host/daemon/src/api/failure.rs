//! Errors that carry a code and a hint for the user.

use std::process::ExitCode;

use jobq_queue::StoreError;
use thiserror::Error;

/// The category of an error, which is also the process's exit code. Scripts rely on these values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Code {
    /// Success.
    Ok = 0,
    /// Something unexpected, such as a test case that failed.
    Unexpected = 1,
    /// The command line, the settings or the input are invalid.
    Usage = 2,
    /// No such job, type, queue or file.
    NotFound = 3,
    /// The request conflicts with a job's state, or with something that already exists.
    Conflict = 4,
    /// `check` has found problems, or a plugin cannot be loaded.
    Problems = 5,
    /// `plugin run` ended in a retry or a snooze.
    TryLater = 75,
    /// The awaited job died; `plugin run` ended in a fatal error, a trap or a limit.
    Died = 100,
    /// The awaited job was cancelled.
    Cancelled = 101,
    /// The wait timed out.
    TimedOut = 124,
    /// The wait was interrupted by Ctrl-C.
    Interrupted = 130,
}

impl From<Code> for ExitCode {
    fn from(code: Code) -> Self {
        Self::from(code as u8)
    }
}

/// An error with a [`Code`], and a hint if the user can act on it.
#[derive(Debug, Error)]
#[error("{message}")]
pub struct Failure {
    code: Code,
    message: String,
    hint: Option<String>,
}

impl Failure {
    /// Creates an error without a hint.
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), hint: None }
    }

    /// Creates an error for invalid input, with [`Code::Usage`].
    pub fn usage(message: impl Into<String>) -> Self {
        Self::new(Code::Usage, message)
    }

    /// Adds a hint on what the user can do.
    #[must_use]
    pub fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// Returns the error's code.
    pub const fn code(&self) -> Code {
        self.code
    }

    /// Returns the hint, if there is one.
    pub fn advice(&self) -> Option<&str> {
        self.hint.as_deref()
    }

    /// Returns `message; hint`, or only the message if there is no hint.
    pub fn in_one_line(&self) -> String {
        match &self.hint {
            Some(hint) => format!("{}; {hint}", self.message),
            None => self.message.clone(),
        }
    }
}

/// Why a request to the queue failed.
#[derive(Debug, Error)]
pub enum RequestError {
    /// The request is invalid, or conflicts with the state of the queue.
    #[error(transparent)]
    Refused(#[from] Failure),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}
