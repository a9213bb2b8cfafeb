//! Parsers for command-line values. Those shared with the HTTP API are in [`jobq_daemon::api::format::parse`].

use std::path::PathBuf;
use std::str::FromStr;

use clap::builder::{PathBufValueParser, PossibleValuesParser, TypedValueParser};
pub(crate) use jobq_daemon::api::format::parse::{MAX_DELAY, duration, moment, tag, tags};
use jobq_daemon::config::credentials::{is_connection_string, redact};
use jobq_queue::{Priority, Status};

use crate::exit::Failure;

/// Returns a parser that accepts only `states`, and lists them in completions and errors. The clap argument that uses
/// this parser must set `ignore_case`, or clap rejects a state that isn't typed in lower case.
pub(crate) fn status(states: &'static [Status]) -> impl TypedValueParser<Value = Status> {
    let words = states.iter().map(|status| status.as_str());
    PossibleValuesParser::new(words).try_map(|word| {
        Status::parse(&word.to_lowercase()).ok_or_else(|| Failure::usage(format!("`{word}` is not a state")))
    })
}

/// Returns a parser for file paths. It rejects a connection string that may hold a password, because the password would
/// leak into messages or a file name.
pub(crate) fn file() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(|path| {
        let text = path.to_string_lossy();
        if is_connection_string(&text) && redact(&text) != text {
            return Err(Failure::usage("expected the path of a file, not a connection string"));
        }
        Ok(path)
    })
}

pub(crate) fn priority(text: &str) -> Result<Priority, Failure> {
    let expected = || Failure::usage(format!("expected a whole number from {} to {}", Priority::MIN, Priority::MAX));
    text.parse().map_err(|_| expected())
}

pub(crate) fn count(text: &str) -> Result<usize, Failure> {
    text.parse().map_err(|_| Failure::usage("expected a whole number"))
}

/// Parses a positive integer. `T` must be a `NonZero` type, because that is what rejects zero.
pub(crate) fn positive<T: FromStr>(text: &str) -> Result<T, Failure> {
    text.parse().map_err(|_| Failure::usage("expected a whole number, 1 or more"))
}
