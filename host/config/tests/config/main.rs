//! Tests of the settings: accepted and refused files, precedence, the shipped `jobq.toml`, and arbitrary input.

#![allow(clippy::unwrap_used, reason = "a test reports a failure by its panic")]

mod database_urls;
mod document;
mod goldens;
mod layers;
mod location;
mod properties;
mod reload;
mod rendering;
mod schema;
mod secrets;
mod variables;

use std::path::Path;

use jobq_config::{ConfigError, Environment, Settings, check};

/// Checks `text` as `conf/jobq.toml` with these variables.
fn check_text(text: &str, variables: &[(&str, &str)]) -> Result<Settings, ConfigError> {
    check(text, "jobq.toml", Path::new("conf"), &environment(variables))
}

fn environment(variables: &[(&str, &str)]) -> Environment {
    variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}
