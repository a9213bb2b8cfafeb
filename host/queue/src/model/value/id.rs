//! The two ways to refer to a job: its public id and its row.

use std::fmt;
use std::sync::Arc;

use thiserror::Error;

/// The public id of a job: a UUID version 7, or any text that its creator chose.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Id(Arc<str>);

/// Not a valid job id.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("`{0}` is not a job id: expected 1 to 255 characters without NUL")]
pub struct ParseIdError(String);

impl Id {
    /// A new UUID version 7: ordered by time, so that the index on ids grows at its end.
    pub fn generate() -> Self {
        Self(uuid::Uuid::now_v7().to_string().into())
    }

    /// Checks an id from user input.
    ///
    /// # Errors
    /// When it is empty, longer than 255 bytes, or holds a NUL.
    pub fn parse(text: &str) -> Result<Self, ParseIdError> {
        if text.is_empty() || text.len() > 255 || text.contains('\0') {
            return Err(ParseIdError(text.chars().take(40).collect()));
        }
        Ok(Self(text.into()))
    }

    /// An id from the table, unchecked.
    pub fn stored(text: &str) -> Self {
        Self(text.into())
    }

    /// Whether the id may be abbreviated. Only UUIDs may: `order-1000` must never stand for `order-10001`.
    pub fn is_uuid(&self) -> bool {
        uuid::Uuid::try_parse(&self.0).is_ok()
    }

    /// The text.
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
    /// For backends: the row with this number.
    pub const fn from_seq(seq: i64) -> Self {
        Self(seq)
    }

    /// For backends: its number.
    pub const fn seq(self) -> i64 {
        self.0
    }
}
