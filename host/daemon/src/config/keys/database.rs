//! `queue.database`: a SQLite file or a PostgreSQL server.

use std::fmt;
use std::path::{Path, PathBuf};

use jobq_queue::postgres::PostgresUrl;
use serde_json::json;

use crate::config::kind;
use crate::config::kind::Kind;
use crate::config::problem::Problem;

const EXPECTED: &str = "the path of a SQLite file, such as \"jobq.db\"";

/// Where the jobs are kept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Database {
    /// A SQLite file.
    File(PathBuf),
    /// A database of a PostgreSQL server.
    Postgres(PostgresUrl),
}

impl Database {
    /// The SQLite file.
    pub fn file(&self) -> Option<&Path> {
        match self {
            Self::File(file) => Some(file),
            Self::Postgres(_) => None,
        }
    }
}

impl fmt::Display for Database {
    /// Without a password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(file) => file.display().fmt(f),
            Self::Postgres(url) => url.fmt(f),
        }
    }
}

pub(crate) fn database(base: &Path) -> Kind<'_, Database> {
    let path = kind::path(EXPECTED, base);
    Kind::with_findings(json!({ "type": "string", "minLength": 1 }), move |setting, findings| {
        let text = findings.take(setting.text(EXPECTED))?;
        let (what, help) = match text {
            _ if text.starts_with("postgres://") || text.starts_with("postgresql://") => {
                return findings.take(postgres(text).map_err(|(what, help)| {
                    // The line may have a password, so it is not drawn.
                    let span = &setting.value.span;
                    let (line, _) = span.line_and_column();
                    let message = format!("{}:{line}: `{}` {what}", span.source.text.name(), setting.path);
                    Problem::new(message).with_help(help)
                }));
            }
            _ if text.contains("://") || text.starts_with("file:") => {
                ("is a URL of neither SQLite nor PostgreSQL", "write the path, or postgres://user@host/database")
            }
            ":memory:" => ("is not a file", "a queue in memory could not be shared, and would not survive the process"),
            _ => return path.read(setting, findings).map(Database::File),
        };
        findings.problems.push(setting.problem(what, format!("expected {EXPECTED}")).with_help(help));
        None
    })
}

/// The server of a URL, or what is wrong with it and what to do.
fn postgres(url: &str) -> Result<Database, (String, &'static str)> {
    let help = "characters such as @ : / in a password are written as %40 %3A %2F";
    PostgresUrl::parse(url).map(Database::Postgres).map_err(|error| (format!("cannot be used: {error}"), help))
}
