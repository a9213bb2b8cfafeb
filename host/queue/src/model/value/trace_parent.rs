//! The W3C Trace Context of the code that enqueued a job: `traceparent: 00-TRACE-SPAN-FLAGS`.

use std::fmt;
use std::sync::Arc;

use thiserror::Error;

/// A valid `traceparent`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceParent(Arc<str>);

/// The error for an invalid [`TraceParent`].
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
#[error(
    "the traceparent is not valid: expected 00, a trace id, a span id and flags, such as {example}",
    example = TraceParent::EXAMPLE
)]
pub struct TraceParentError;

impl TraceParent {
    /// An example for error messages.
    const EXAMPLE: &'static str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

    /// Parses a `traceparent`. For a later version of the standard, only the fields of version 00 are kept.
    ///
    /// # Errors
    ///
    /// Fails if a field is missing or isn't lower-case hex, or if an id is zero.
    pub fn parse(text: &str) -> Result<Self, TraceParentError> {
        let mut parts = text.split('-');
        let version = hex_field(parts.next(), 2)?;
        let trace = hex_field(parts.next(), 32)?;
        let span = hex_field(parts.next(), 16)?;
        let flags = hex_field(parts.next(), 2)?;

        // The standard forbids version ff, and allows extra fields only in versions after 00.
        let has_extra_fields = parts.next().is_some();
        if version == "ff" || (version == "00" && has_extra_fields) {
            return Err(TraceParentError);
        }

        let is_zero = |id: &str| id.bytes().all(|c| c == b'0');
        if is_zero(trace) || is_zero(span) {
            return Err(TraceParentError);
        }
        Ok(Self(format!("00-{trace}-{span}-{flags}").into()))
    }

    /// Returns the value as a string slice.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the id of the trace: 32 hex digits.
    pub fn trace_id(&self) -> &str {
        self.0.split('-').nth(1).unwrap_or_default()
    }
}

/// Checks that a field is present and consists of exactly `length` lower-case hex digits.
fn hex_field(field: Option<&str>, length: usize) -> Result<&str, TraceParentError> {
    let field = field.ok_or(TraceParentError)?;
    let is_hex = field.bytes().all(|c| matches!(c, b'0'..=b'9' | b'a'..=b'f'));
    if field.len() != length || !is_hex {
        return Err(TraceParentError);
    }
    Ok(field)
}

impl fmt::Display for TraceParent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_standard_allows_is_a_traceparent() {
        let good = TraceParent::parse(TraceParent::EXAMPLE).unwrap();
        assert_eq!((good.as_str(), good.trace_id()), (TraceParent::EXAMPLE, "4bf92f3577b34da6a3ce929d0e0e4736"));
        let later = TraceParent::EXAMPLE.replacen("00", "07", 1) + "-what-comes-next";
        assert_eq!(TraceParent::parse(&later), Ok(good));
        for bad in [
            "",
            "00",
            "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7",
            "00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01",
            "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
            "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01",
            "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-more",
            "ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
        ] {
            assert_eq!(TraceParent::parse(bad), Err(TraceParentError), "{bad}");
        }
    }
}
