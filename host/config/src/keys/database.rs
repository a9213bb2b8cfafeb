//! `queue.database`: a SQLite file or a PostgreSQL server.

use crate::source::variables::Variables;
use std::cell::OnceCell;
use std::fmt;
use std::path::{Path, PathBuf};

use jobq_queue::postgres::PostgresUrl;
use serde_json::json;

use super::sqlite_url::{self, SqliteUrlError};
use crate::credentials::is_connection_string;
use crate::kind;
use crate::kind::Kind;

const EXPECTED: &str = "the path of a SQLite file, such as \"jobq.db\"";

/// Where the jobs are kept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Database {
    /// A SQLite file.
    File(PathBuf),
    /// A PostgreSQL database.
    Postgres(PostgresUrl),
}

impl Database {
    /// Returns the path of the SQLite file, or `None` for PostgreSQL.
    pub fn file(&self) -> Option<&Path> {
        match self {
            Self::File(file) => Some(file),
            Self::Postgres(_) => None,
        }
    }
}

impl fmt::Display for Database {
    /// Omits the password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(file) => file.display().fmt(f),
            Self::Postgres(url) => url.fmt(f),
        }
    }
}

pub(crate) fn database<'k>(base: &'k Path, variables: &'k Variables) -> Kind<'k, Database> {
    let path = kind::path(EXPECTED, base);
    Kind::with_findings(json!({ "type": "string", "minLength": 1 }), move |setting, findings| {
        let text = findings.take(setting.text(EXPECTED))?;
        if PostgresUrl::has_scheme(text) {
            let unusable = OnceCell::new();
            let variable = |name: &str| {
                let value = variables.get(name).map_err(|error| unusable.set(error)).ok()??;
                Some(value.to_string_lossy().into_owned())
            };
            let url = PostgresUrl::with_environment(text, variable).map(Database::Postgres);
            if let Some(error) = unusable.get() {
                findings.problems.push(setting.problem(&format!("cannot be used: {error}"), "this URL"));
                return None;
            }
            return findings
                .take(url.map_err(|error| setting.problem(&format!("cannot be used: {error}"), "this URL")));
        }
        let (what, help) = match sqlite_url::file(text, base) {
            Ok(file) => return Some(Database::File(file)),
            Err(SqliteUrlError::Scheme) if !is_connection_string(text) => {
                return path.read(setting, findings).map(Database::File);
            }
            Err(error) => (error.to_string(), error.help()),
        };
        findings.problems.push(setting.problem(&what, format!("expected {EXPECTED}")).with_help(help));
        None
    })
}
