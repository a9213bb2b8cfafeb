//! The JSON input of a job, validated and stored byte for byte.

use thiserror::Error;

/// JSON text, kept byte for byte.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Payload(String);

/// The error for an invalid [`Payload`].
#[derive(Debug, Error)]
pub enum PayloadError {
    /// Not JSON (RFC 8259).
    #[error("the payload is not JSON: {0}")]
    NotJson(serde_json::Error),
    /// JSON nested too deeply.
    #[error("the payload nests deeper than {max} levels")]
    TooDeep {
        /// The maximum depth.
        max: usize,
    },
    /// Larger than `queue.max_payload`.
    #[error("the payload is {len} bytes, more than the {max} that `queue.max_payload` allows")]
    TooLong {
        /// The size of the payload in bytes.
        len: usize,
        /// The maximum size in bytes.
        max: usize,
    },
}

impl Payload {
    /// The maximum nesting depth. This is the limit of SQLite's JSON parser, which jobq checks first to give a clearer
    /// error.
    pub const MAX_DEPTH: usize = 1000;

    /// Checks that `text` is a single JSON value of at most `max` bytes.
    ///
    /// # Errors
    ///
    /// Fails if the text is too long, is nested too deeply, or isn't JSON.
    pub fn parse(text: String, max: usize) -> Result<Self, PayloadError> {
        if text.len() > max {
            return Err(PayloadError::TooLong { len: text.len(), max });
        }
        serde_json::from_str::<serde::de::IgnoredAny>(&text).map_err(PayloadError::NotJson)?;
        if depth(&text) > Self::MAX_DEPTH {
            return Err(PayloadError::TooDeep { max: Self::MAX_DEPTH });
        }
        Ok(Self(text))
    }

    /// Returns the value as a string slice.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns whether `json` is the same text, apart from whitespace outside strings.
    pub fn is_same(&self, json: &str) -> bool {
        is_same_json(&self.0, json)
    }

    /// Converts the payload into its JSON text.
    pub fn into_text(self) -> String {
        self.0
    }
}

/// Returns whether two JSON texts differ only in whitespace outside strings. The triggers on signals compare alike.
pub(crate) fn is_same_json(one: &str, other: &str) -> bool {
    minified(one).eq(minified(other))
}

fn minified(json: &str) -> impl Iterator<Item = u8> {
    let mut is_in_string = false;
    let mut is_escaped = false;
    json.bytes().filter(move |&byte| {
        if byte == b'"' && !is_escaped {
            is_in_string = !is_in_string;
        }
        is_escaped = byte == b'\\' && !is_escaped;
        is_in_string || !byte.is_ascii_whitespace()
    })
}

/// Returns how deeply the arrays and objects in `json` are nested. The text must be valid JSON.
fn depth(json: &str) -> usize {
    let mut depth = 0_usize;
    let mut deepest = 0;
    let mut in_string = false;
    let mut escaped = false;
    for byte in json.bytes() {
        match byte {
            _ if escaped => escaped = false,
            b'\\' if in_string => escaped = true,
            b'"' => in_string = !in_string,
            b'[' | b'{' if !in_string => {
                depth += 1;
                deepest = deepest.max(depth);
            }
            b']' | b'}' if !in_string => depth -= 1,
            _ => {}
        }
    }
    deepest
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn payloads_keep_their_bytes() {
        for text in [r#" {"n": 12345678901234567890} "#, r#""\u0000 \ud800 🦀 \u202e""#, "[]"] {
            assert_eq!(Payload::parse(text.to_owned(), 1024).unwrap().as_str(), text);
        }
    }

    #[test]
    fn payloads_that_are_not_json_are_refused() {
        for text in ["", "{", "{'a':1}", "\"\0\"", "1 2", "NaN"] {
            assert!(matches!(Payload::parse(text.to_owned(), 1024), Err(PayloadError::NotJson(_))), "{text:?}");
        }
    }

    #[test]
    fn payloads_have_a_maximum_depth_and_length() {
        let nested = |n: usize| "[".repeat(n) + &"]".repeat(n);
        assert!(Payload::parse(nested(Payload::MAX_DEPTH), 1 << 20).is_ok());
        assert_matches!(Payload::parse(nested(Payload::MAX_DEPTH + 1), 1 << 20), Err(PayloadError::TooDeep { .. }));
        assert_matches!(Payload::parse("[1]".into(), 2), Err(PayloadError::TooLong { len: 3, max: 2 }));
        assert!(Payload::parse(format!("\"{}\"", "[".repeat(5000)), 1 << 20).is_ok());
    }
}
