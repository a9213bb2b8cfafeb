//! Parsers for command-line values. Those shared with the HTTP API are in [`jobq_daemon::api::format::parse`].

use std::str::FromStr;

use clap::builder::{PossibleValuesParser, TypedValueParser};
pub(crate) use jobq_daemon::api::format::parse::{MAX_DELAY, duration, moment, tag, tags};
use jobq_queue::{Priority, Status};

use crate::exit::Failure;

/// One of these states; completions and errors list them. Needs `ignore_case`.
pub(crate) fn status(states: &'static [Status]) -> impl TypedValueParser<Value = Status> {
    let words = states.iter().map(|status| status.as_str());
    PossibleValuesParser::new(words).try_map(|word| {
        Status::parse(&word.to_lowercase()).ok_or_else(|| Failure::usage(format!("`{word}` is not a state")))
    })
}

/// A priority.
pub(crate) fn priority(text: &str) -> Result<Priority, Failure> {
    let expected = || Failure::usage(format!("expected a whole number from {} to {}", Priority::MIN, Priority::MAX));
    text.parse().map_err(|_| expected())
}

/// A number of things.
pub(crate) fn count(text: &str) -> Result<usize, Failure> {
    text.parse().map_err(|_| Failure::usage("expected a whole number"))
}

/// A number of things, at least 1.
pub fn positive<T: FromStr>(text: &str) -> Result<T, Failure> {
    text.parse().map_err(|_| Failure::usage("expected a whole number, 1 or more"))
}
