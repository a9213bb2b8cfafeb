//! Loads and validates `jobq.toml` and the `JOBQ_*` environment variables.
//!
//! Start with [`load_valid_parts`], which returns the [`Settings`] and every [`Problem`]. [`Location`] finds the file,
//! and [`Environment`] has the variables that its values refer to, or that override them.
//!
//! To add a key, declare it under `keys/` and document it in `reference.toml`. The declaration drives both parsing and
//! the JSON Schema.
//!
//! Loading reads only the settings file and, on request, the secrets that it names ([`Settings::with_secrets`]).
//! [`Exposure`] checks the other files that the settings refer to.

mod as_written;
mod backend;
mod before_error;
mod check;
pub mod credentials;
mod expansion;
mod exposure;
mod keys;
mod kind;
mod problem;
mod schema;
mod section;
mod setting;
mod settings;
mod source;
pub mod suggest;

use std::path::Path;

pub use jobq_text::TextFile;

pub use self::check::{check, check_valid_parts};
pub use self::exposure::Exposure;
pub use self::keys::ceiling::CEILING_KEYS;
pub use self::keys::database::Database;
pub use self::keys::deployed::DeployedSettings;
pub use self::keys::jobs::SANDBOX_KEYS;
pub use self::keys::secrets::SecretSource;
pub use self::keys::server::{AccessToken, Role, Server, TlsFiles};
pub use self::keys::tables::{DEFAULT_RETENTION, MAX_PAYLOAD};
pub use self::kind::size_text;
pub use self::problem::{ConfigError, Problem, RenderStyle, Scope, render, shown};
pub use self::schema::{keys, schema};
pub use self::settings::{Queue, Settings};
pub use self::source::environment::{Environment, Needs};
pub use self::source::location::Location;
pub use self::source::user_dirs::UserDirs;
pub use self::source::variables::is_variable;
pub use self::source::variables::{EnvFile, EnvFileError, ExpansionBudget, VariableError, Variables};
pub use self::source::written::Written;

/// Loads and validates the settings. Environment variables override the file, which overrides the defaults. Each
/// invalid setting is replaced with its default, and returned as a problem.
///
/// # Errors
///
/// Fails if the file can't be read or has a syntax error.
pub fn load_valid_parts(
    location: &Location,
    environment: &Environment,
) -> Result<(Settings, Vec<Problem>), ConfigError> {
    let read = location.read().map_err(|problem| ConfigError::new(vec![problem]))?;
    match read {
        Some(found) => {
            let name = found.path.display().to_string();
            let (settings, problems) = check_valid_parts(&found.text, &name, found.base(), environment)?;
            Ok((Settings { file: Some(found.path), ..settings }, problems))
        }
        None => {
            let (mut settings, problems) = check_valid_parts("", "jobq.toml", Path::new(""), environment)?;
            let note =
                "there is no jobq.toml here: the defaults apply, and paths are relative to the current directory";
            settings.notes.push(note.to_owned());
            Ok((settings, problems))
        }
    }
}

/// Like [`load_valid_parts`], for a caller that only needs to know which queue to use. After a syntax error, it
/// ignores the rest of the file instead of failing, provided that the rest doesn't mention the queue.
///
/// # Errors
///
/// Fails if a problem leaves it uncertain which queue the settings name.
pub fn load_for_queue(location: &Location, environment: &Environment) -> Result<(Settings, Vec<Problem>), ConfigError> {
    let (settings, problems) = match load_valid_parts(location, environment) {
        Ok(loaded) => loaded,
        Err(error) => before_error::load(location, environment, &error).ok_or(error)?,
    };
    if problems.iter().any(|problem| *problem.scope() == Scope::Queue) {
        return Err(ConfigError::new(problems));
    }
    Ok((settings, problems))
}
