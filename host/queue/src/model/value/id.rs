//! The two ways to refer to a job: its public id and its row.

use std::fmt;
use std::sync::Arc;

use thiserror::Error;

use crate::Digest;

/// The public id of a job: a UUID version 7, or any text that its creator chose.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Id(Arc<str>);

/// The error for an invalid [`Id`].
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("`{0}` is not a job id: expected 1 to 255 bytes without NUL")]
pub struct ParseIdError(String);

impl Id {
    /// Generates a version 7 UUID. These are ordered by time, so inserts append to the index on ids.
    pub fn generate() -> Self {
        Self(uuid::Uuid::now_v7().to_string().into())
    }

    /// Returns a version 7 UUID with the Unix timestamp `millis`. Its other 74 bits come from `hash`.
    pub fn derive(millis: u64, hash: Digest) -> Self {
        let bits = std::array::from_fn(|index| hash.0[index]);
        Self(uuid::Builder::from_unix_timestamp_millis(millis, &bits).into_uuid().to_string().into())
    }

    /// Parses an id from user input.
    ///
    /// # Errors
    ///
    /// Fails if the text is empty, is longer than 255 bytes, or contains NUL.
    pub fn parse(text: &str) -> Result<Self, ParseIdError> {
        if text.is_empty() || text.len() > 255 || text.contains('\0') {
            return Err(ParseIdError(text.chars().take(40).collect()));
        }
        Ok(Self(text.into()))
    }

    /// Wraps an id that was read from the database, without validating it.
    pub fn stored(text: &str) -> Self {
        Self(text.into())
    }

    /// Returns whether the id may be abbreviated. Only UUIDs may: `order-1000` must never stand for `order-10001`.
    pub fn is_uuid(&self) -> bool {
        uuid::Uuid::try_parse(&self.0).is_ok()
    }

    /// Returns the value as a string slice.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A job's row, opaque outside the backends. Ordered by insertion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct JobRef(i64);

impl JobRef {
    /// Creates a reference from a row's sequence number. Intended for backends.
    pub const fn from_seq(seq: i64) -> Self {
        Self(seq)
    }

    /// Returns the row's sequence number. Intended for backends.
    pub const fn seq(self) -> i64 {
        self.0
    }
}
