//! Signals: named values that are sent to a job, which its handler can wait for.

use thiserror::Error;

use crate::{Id, JobType, Key, Payload, PayloadError, Status, Timestamp};

/// A validated signal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signal {
    name: String,
    value: Payload,
}

/// Why a signal is invalid.
#[derive(Debug, Error)]
pub enum InvalidSignal {
    /// The name is empty, too long, or contains NUL.
    #[error("a signal name must be 1 to {} bytes long, without NUL", Signal::MAX_NAME)]
    Name,
    /// The value isn't JSON (RFC 8259).
    #[error("the signal's value is not JSON: {0}")]
    NotJson(serde_json::Error),
    /// The value is nested more deeply than [`Payload::MAX_DEPTH`].
    #[error("the signal's value is nested more than {} levels deep", Payload::MAX_DEPTH)]
    TooDeep,
    /// The value has this many bytes, which exceeds [`Signal::MAX_VALUE`].
    #[error("the signal's value is {0} bytes, but the limit is 256 KiB; send a reference to the data instead")]
    TooLarge(usize),
}

impl Signal {
    /// The maximum length of a name, in bytes.
    pub const MAX_NAME: usize = 128;

    /// The maximum size of a value, in bytes.
    pub const MAX_VALUE: usize = 256 << 10;

    /// The maximum number of signals that one job can receive.
    pub const MAX_PER_JOB: usize = 100;

    /// Creates a signal. `value` is JSON text.
    ///
    /// # Errors
    ///
    /// Returns [`InvalidSignal`] if the name or the value is malformed or exceeds its limit.
    pub fn new(name: String, value: String) -> Result<Self, InvalidSignal> {
        if name.is_empty() || name.len() > Self::MAX_NAME || name.contains('\0') {
            return Err(InvalidSignal::Name);
        }
        let value = Payload::parse(value, Self::MAX_VALUE).map_err(|error| match error {
            PayloadError::NotJson(error) => InvalidSignal::NotJson(error),
            PayloadError::TooDeep { .. } => InvalidSignal::TooDeep,
            PayloadError::TooLong { len, .. } => InvalidSignal::TooLarge(len),
        })?;
        Ok(Self { name, value })
    }

    /// Returns the name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the value, as JSON text.
    pub fn value(&self) -> &str {
        self.value.as_str()
    }

    /// Returns whether `json` is this signal's value, apart from whitespace.
    pub fn has_value(&self, json: &str) -> bool {
        self.value.is_same(json)
    }
}

/// The job that a signal is addressed to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Recipient {
    /// The job with this id.
    Id(Id),
    /// The job of this type that currently holds this unique key or, if none does, the latest dead job with it.
    Key(JobType, Key),
}

/// The result of sending a signal to a job. Only [`Delivered`](Self::Delivered) changes anything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// The signal is stored, and any wait for it will return its value.
    Delivered,
    /// The job already has this signal, with the same value. It may have finished since.
    Duplicate,
    /// The job already has a signal with this name and another value.
    Conflict,
    /// The job has completed or was cancelled. A dead job accepts signals, because it may be retried.
    Finished(Status),
    /// The job's wait for this signal has timed out.
    TimedOut,
    /// The job already has [`Signal::MAX_PER_JOB`] signals.
    TooMany,
    /// The signal was addressed by key, and the key's holder has a [successor](crate::policy::key) and isn't waiting
    /// for it.
    Ambiguous,
}

/// A signal that a job has received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignalRecord {
    /// The signal's name.
    pub name: String,
    /// The first [`SignalRecord::MAX_PREVIEW`] characters of the signal's value.
    pub preview: String,
    /// The size of the signal's value, in bytes.
    pub size: u64,
    /// When the signal was sent.
    pub sent_at: Timestamp,
    /// Who sent the signal. `None` if an application inserted it with SQL.
    pub sent_by: Option<String>,
}

impl SignalRecord {
    /// The maximum length of a preview, in characters.
    pub const MAX_PREVIEW: usize = 300;
}
