//! Parsers for command-line values. Those shared with the HTTP API are in [`jobq_daemon::api::format::parse`].

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::str::FromStr;

use clap::ValueEnum;
use clap::builder::{PathBufValueParser, TypedValueParser};
use jobq_config::credentials::{is_connection_string, redact};
use jobq_daemon::api::format::parse::{instant, tags};
use jobq_queue::Priority;

use crate::exit::Failure;

pub(crate) use jobq_daemon::api::format::parse::{MAX_DELAY, duration, moment, tag};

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

/// Parses a time in this machine's zone, and formats it so that a daemon in another zone reads the same one.
pub(crate) fn time(text: &str) -> Result<String, Failure> {
    Ok(instant(text)?.to_string())
}

/// Validates and collects tags.
pub(crate) fn tag_map(given: &[(String, String)]) -> Result<BTreeMap<String, String>, Failure> {
    Ok(tags(given)?.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
}

/// Returns the word that was typed for `value`.
pub(crate) fn word(value: impl ValueEnum) -> String {
    value.to_possible_value().map(|word| word.get_name().to_owned()).unwrap_or_default()
}
