//! Text to search for in jobs.

use thiserror::Error;

/// A substring of a job's id, payload, unique key, group or error, or of one of its tags written as `name=value`.
///
/// The case of ASCII letters is ignored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Search(String);

/// The text to search for is empty or too long.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("the text to search for must have 1 to {} bytes", Search::MAX_LEN)]
pub struct SearchError;

impl Search {
    /// The maximum length in bytes.
    pub const MAX_LEN: usize = 1024;

    /// Validates the text.
    ///
    /// # Errors
    /// If it is empty, which would match every job, or longer than [`MAX_LEN`](Self::MAX_LEN).
    pub fn parse(text: &str) -> Result<Self, SearchError> {
        (1..=Self::MAX_LEN).contains(&text.len()).then(|| Self(text.to_ascii_lowercase())).ok_or(SearchError)
    }

    /// Returns the text, with ASCII letters in lowercase.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the text as it appears inside a JSON string from an encoder that only writes ASCII, such as Python's.
    ///
    /// Payloads are stored byte for byte, so both forms occur.
    pub fn escaped(&self) -> String {
        let quoted = serde_json::Value::from(self.as_str()).to_string();
        let escape = |unit: u16| match u8::try_from(unit) {
            Ok(byte) if byte.is_ascii() => char::from(byte).to_string(),
            _ => format!("\\u{unit:04x}"),
        };
        quoted[1..quoted.len() - 1].encode_utf16().map(escape).collect()
    }
}
