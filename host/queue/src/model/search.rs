//! Text to search for in jobs.

use std::collections::BTreeSet;

use thiserror::Error;

/// Describes a JSON encoder by the characters that it escapes even though JSON doesn't require it to.
struct Encoder {
    escapes_non_ascii: bool,
    escaped_ascii: &'static str,
}

/// The default JSON encoders of common languages.
const ENCODERS: [Encoder; 5] = [
    Encoder { escapes_non_ascii: false, escaped_ascii: "" }, // JavaScript, Rust
    Encoder { escapes_non_ascii: true, escaped_ascii: "" },  // Python
    Encoder { escapes_non_ascii: true, escaped_ascii: "/" }, // PHP
    Encoder { escapes_non_ascii: false, escaped_ascii: "<>&" }, // Go, Rails
    Encoder { escapes_non_ascii: true, escaped_ascii: "<>&+'`\"" }, // .NET
];

impl Encoder {
    /// Returns `text` as this encoder writes it inside a JSON string. Control characters are left as they are.
    fn escape(&self, text: &str) -> String {
        let mut escaped = String::new();
        for c in text.chars() {
            let has_optional_escape = self.escaped_ascii.contains(c) || (self.escapes_non_ascii && !c.is_ascii());
            match c {
                '/' if has_optional_escape => escaped += "\\/",
                _ if has_optional_escape => {
                    let mut buffer = [0; 2];
                    let units = c.encode_utf16(&mut buffer);
                    escaped.extend(units.iter().map(|unit| format!("\\u{unit:04x}")));
                }
                '"' | '\\' => escaped.extend(['\\', c]),
                _ => escaped.push(c),
            }
        }
        escaped
    }
}

/// A substring of a job's id, payload, unique key, group or error, or of one of its tags written as `name=value`.
///
/// The case of ASCII letters is ignored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Search(String);

/// The text to search for is empty or too long.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("the search text must be 1 to {} bytes long", Search::MAX_LEN)]
pub struct SearchError;

impl Search {
    /// The maximum length in bytes.
    pub const MAX_LEN: usize = 1024;

    /// Validates the text.
    ///
    /// # Errors
    ///
    /// Fails if the text is empty, which would match every job, or is longer than [`MAX_LEN`](Self::MAX_LEN).
    pub fn parse(text: &str) -> Result<Self, SearchError> {
        if text.is_empty() || text.len() > Self::MAX_LEN {
            return Err(SearchError);
        }
        Ok(Self(text.to_ascii_lowercase()))
    }

    /// Returns the text, with ASCII letters in lowercase.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the other ways in which common encoders write the text inside a JSON string, in lowercase.
    ///
    /// Payloads are stored byte for byte, so a search has to try each of these spellings.
    pub fn escaped(&self) -> BTreeSet<String> {
        ENCODERS.iter().map(|encoder| encoder.escape(&self.0)).filter(|text| *text != self.0).collect()
    }
}
