//! What an [`Error`](crate::Error) keeps of the error that it was made from.

use std::fmt;
use std::ops::Deref;

/// Why an attempt or a try of a step has failed. Use it like a string: `Error::Fatal("no customer".into())`,
/// `reason.contains("customer")`.
///
/// If it was made from an [HTTP error](crate::http::Error), it also carries the status of the response, which becomes
/// [`StepFailed::status`](crate::StepFailed::status). Two reasons are equal if their messages are.
#[derive(Clone, Debug, Eq)]
pub struct Reason {
    pub(crate) message: String,
    pub(crate) status: Option<u16>,
}

impl PartialEq for Reason {
    fn eq(&self, other: &Reason) -> bool {
        self.message == other.message
    }
}

impl From<String> for Reason {
    fn from(message: String) -> Reason {
        Reason { message, status: None }
    }
}

impl From<&str> for Reason {
    fn from(message: &str) -> Reason {
        Reason::from(message.to_owned())
    }
}

impl Deref for Reason {
    type Target = str;

    fn deref(&self) -> &str {
        &self.message
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}
