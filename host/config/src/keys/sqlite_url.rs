//! Finds the file that a framework's SQLite URL names.
//!
//! These URLs have no standard. One that frameworks read differently is refused, because a queue in the wrong file
//! would never see the application's jobs.

use std::path::{Path, PathBuf};

use thiserror::Error;

/// Why a URL names no single file. Never repeats text that could be a password.
#[derive(Debug, Error)]
pub(super) enum SqliteUrlError {
    #[error("is neither a path nor the URL of a SQLite or PostgreSQL database")]
    Scheme,
    #[error("is not a file")]
    InMemory,
    #[error("has options, which jobq can't apply to a SQLite file")]
    Options,
    #[error("has a character that frameworks read differently in a URL: one of ~ : % #")]
    Character,
    #[error("is a URL that frameworks read differently, as a relative path or as an absolute one")]
    Slashes,
    #[error("could also mean `{}`, where {framework} looks for it", file.display())]
    Elsewhere { file: PathBuf, framework: &'static str },
}

impl SqliteUrlError {
    pub(super) const fn help(&self) -> &'static str {
        match self {
            Self::Scheme => "write postgres://user@host/database, or a path; start it with ./ if it contains : or =",
            Self::InMemory => "an in-memory queue could not be shared, and would be lost when the process exits",
            Self::Options | Self::Character => "write the path of the file instead of a URL",
            Self::Slashes => {
                "start a relative path with ./ as in sqlite:///./data/app.db, or write an absolute one as in \
                 sqlite:////data/app.db"
            }
            Self::Elsewhere { .. } => {
                "write the path of the application's file instead of a URL, or put its absolute path in the URL"
            }
        }
    }
}

/// Returns the file that `url` names. A relative path starts at `base`, as the root of the project.
pub(super) fn file(url: &str, base: &Path) -> Result<PathBuf, SqliteUrlError> {
    let (scheme, rest) = match url.split_once(':') {
        Some((scheme @ ("file" | "sqlite" | "sqlite3" | "sqlite+aiosqlite" | "sqlite+pysqlite"), rest)) => {
            (scheme, rest)
        }
        _ if url == ":memory:" => return Err(SqliteUrlError::InMemory),
        _ => return Err(SqliteUrlError::Scheme),
    };
    let (location, query) = rest.split_once('?').unwrap_or((rest, ""));
    if matches!(location.trim_start_matches('/'), "" | ":memory:") || query.contains("mode=memory") {
        return Err(SqliteUrlError::InMemory);
    }
    // `mode=rwc` creates a missing file, as jobq does anyway.
    if !matches!(query, "" | "mode=rwc") {
        return Err(SqliteUrlError::Options);
    }
    if location.contains([':', '%', '#', '\0']) || location.trim_start_matches('/').starts_with('~') {
        return Err(SqliteUrlError::Character);
    }

    let path = Path::new(path_in(scheme, location).ok_or(SqliteUrlError::Slashes)?);
    let (directory, framework) = match scheme {
        "file" => ("prisma", "Prisma before version 7"),
        _ => ("instance", "Flask-SQLAlchemy"),
    };
    let elsewhere = base.join(directory).join(path);
    if path.is_relative() && elsewhere.exists() {
        return Err(SqliteUrlError::Elsewhere { file: elsewhere, framework });
    }
    Ok(base.join(path))
}

/// Returns the path in what follows a URL's scheme, or `None` if it could be either relative or absolute.
fn path_in<'a>(scheme: &str, location: &'a str) -> Option<&'a str> {
    let name = location.trim_start_matches('/');
    let slashes = location.len() - name.len();
    match (scheme, slashes) {
        (_, 0) => Some(name),
        ("file", 2) if name.starts_with("localhost/") => name.strip_prefix("localhost"),
        (_, 1..=3) if name.starts_with("./") || name.starts_with("../") => Some(name),
        // SQLAlchemy and Django take a relative path after three slashes, and sqlx and Doctrine an absolute one. Nobody
        // keeps a database in the root directory, so a bare name is relative.
        (_, 2) | ("sqlite", 3) => (!name.contains('/')).then_some(name),
        ("sqlite+aiosqlite" | "sqlite+pysqlite", 3) => Some(name),
        _ => location.get(slashes - 1..),
    }
}
