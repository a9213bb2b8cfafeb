//! Where a queue in PostgreSQL is and how it is opened.

use std::ffi::OsString;
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::PathBuf;
use std::time::Duration;

use percent_encoding::percent_decode_str;
use tokio_postgres::Config;
use tokio_postgres::config::TargetSessionAttrs;

use super::db::tls::Tls;
use crate::{Durability, TableName};

/// Where the queue is and how it is written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PostgresOptions {
    /// The server and the database.
    pub url: PostgresUrl,
    /// The schema of its tables. Default: `jobq`.
    pub schema: TableName,
    /// The table. Default: `jobs`.
    pub table: TableName,
    /// What an acknowledged write survives. Default: [`Durability::Full`].
    pub durability: Durability,
    /// A directory of this host in which each worker keeps a file while it lives. By that, the other workers of the host know at once
    /// that it was killed, and which of its jobs had started. They have to name the same directory. Default: none, and the jobs of a
    /// killed worker wait for their leases to expire.
    pub worker_files: Option<PathBuf>,
}

impl PostgresOptions {
    /// The queue `jobq.jobs` in this database, with everything else at its default.
    ///
    /// # Errors
    /// When the URL is not one of PostgreSQL.
    pub fn new(url: &str) -> Result<Self, PostgresUrlError> {
        Ok(Self {
            url: PostgresUrl::parse(url)?,
            schema: TableName::parse("jobq").unwrap_or_default(),
            table: TableName::default(),
            durability: Durability::Full,
            worker_files: None,
        })
    }

    /// With what the names of this queue's worker files begin. Queues may share a directory.
    pub(super) fn worker_prefix(&self) -> OsString {
        let mut server = DefaultHasher::new();
        if let Ok(Server { config, .. }) = self.url.server() {
            let location = (config.get_hosts(), config.get_hostaddrs(), config.get_ports(), config.get_dbname());
            format!("{location:?}").hash(&mut server);
        }
        format!("{}-{}-{:08x}-", self.schema, self.table, server.finish() as u32).into()
    }
}

/// `postgres://user:password@host:port/database?option=value`, with the options of libpq, and `pgbouncer=true` for a pooler that gives
/// each transaction another session. Its `Debug` and `Display` hide the
/// password.
#[derive(Clone, PartialEq, Eq)]
pub struct PostgresUrl(String);

/// Not a valid URL. The text is not repeated, because it may have a password.
#[derive(Clone, Debug, thiserror::Error, PartialEq, Eq)]
#[error("expected postgres://user@host/database: {0}")]
pub struct PostgresUrlError(String);

impl PostgresUrl {
    /// Checks the URL.
    ///
    /// # Errors
    /// When it has another form.
    pub fn parse(url: &str) -> Result<Self, PostgresUrlError> {
        let url = Self(url.to_owned());
        url.server().map(|_| url.clone())
    }

    /// Whether it is that of a pooler that gives each transaction another session.
    pub(super) fn is_pooled(&self) -> bool {
        self.server().is_ok_and(|server| server.is_pooled)
    }

    /// How to connect. A server that can't be reached is given up after some seconds, unless the URL says otherwise.
    pub(super) fn server(&self) -> Result<Server, PostgresUrlError> {
        if !self.0.starts_with("postgres://") && !self.0.starts_with("postgresql://") {
            return Err(PostgresUrlError("it has another scheme".to_owned()));
        }
        // The `url` crate refuses libpq's `host:port,host:port`, and reads `+` in an option as a space.
        let (location, options) = self.0.split_once('?').unwrap_or((&self.0, ""));
        if location.matches('@').count() > 1 {
            return Err(PostgresUrlError("it has several `@`; one in a password is written as %40".to_owned()));
        }
        let (mut mode, mut roots, mut is_pooled, mut others) = (None, None, false, Vec::new());
        for option in options.split('&') {
            match option.split_once('=') {
                Some(("sslmode", value)) => mode = Some(value),
                Some(("sslrootcert", value)) => {
                    roots = Some(PathBuf::from(&*percent_decode_str(value).decode_utf8_lossy()))
                }
                Some(("pgbouncer", value)) => is_pooled = value == "true",
                _ => others.push(option),
            }
        }
        let tls = Tls::of(mode, roots).ok_or_else(|| {
            PostgresUrlError("sslmode must be disable, prefer, require, verify-ca or verify-full".to_owned())
        })?;
        let url = format!("{location}?{}", others.join("&"));
        let mut config: Config = url.parse().map_err(|error| PostgresUrlError(reason(&error)))?;
        config.ssl_mode(tls.mode).keepalives_idle(Duration::from_secs(10));
        if config.get_connect_timeout().is_none() {
            config.connect_timeout(Duration::from_secs(5));
        }
        if config.get_tcp_user_timeout().is_none() {
            config.tcp_user_timeout(Duration::from_secs(10));
        }
        if config.get_application_name().is_none() {
            config.application_name("jobq");
        }
        if config.get_hosts().len() > 1 {
            config.target_session_attrs(TargetSessionAttrs::ReadWrite);
        }
        if let Some(password) = std::env::var_os("PGPASSWORD").filter(|_| config.get_password().is_none()) {
            config.password(password.into_encoded_bytes());
        }
        Ok(Server { config, tls, is_pooled })
    }
}

/// How to connect.
pub(super) struct Server {
    pub(super) config: Config,
    pub(super) tls: Tls,
    /// Whether each transaction may have another session, as with PgBouncer in transaction mode.
    pub(super) is_pooled: bool,
}

/// What the parser says, without the prefix that it adds.
fn reason(error: &tokio_postgres::Error) -> String {
    std::error::Error::source(error).map_or_else(|| error.to_string(), ToString::to_string)
}

impl fmt::Display for PostgresUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (scheme, rest) = self.0.split_once("://").unwrap_or_default();
        // Options may have a password too.
        let rest = rest.split('?').next().unwrap_or_default();
        match rest.rsplit_once('@') {
            Some((user, location)) => write!(f, "{scheme}://{}@{location}", user.split(':').next().unwrap_or_default()),
            None => write!(f, "{scheme}://{rest}"),
        }
    }
}

impl fmt::Debug for PostgresUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

#[cfg(test)]
mod tests {
    use tokio_postgres::config::SslMode;

    use super::*;

    #[test]
    fn a_password_is_never_shown() {
        for (url, shown) in [
            ("postgres://ana:secret@db/app", "postgres://ana@db/app"),
            ("postgres://ana:s%40cret@db:5432/app?sslmode=require", "postgres://ana@db:5432/app"),
            ("postgresql://db/app?user=ana&password=secret", "postgresql://db/app"),
            ("postgres://ana:secr@t@db/app", "postgres://ana@db/app"),
        ] {
            let url = PostgresUrl(url.to_owned());
            assert_eq!((url.to_string(), format!("{url:?}")), (shown.to_owned(), shown.to_owned()));
        }
    }

    #[test]
    fn other_urls_are_refused_without_repeating_them() {
        for url in [
            "mysql://ana:secret@db/app",
            "postgres://ana:secret@db:port/app",
            "postgres://ana:secret@db/app?sslmode=secret",
            "postgres://ana:secret@secret@db/app",
            "secret",
        ] {
            assert!(!PostgresUrl::parse(url).unwrap_err().to_string().contains("secret"), "{url}");
        }
    }

    #[test]
    fn the_modes_of_libpq_are_known() {
        for (options, mode, is_verified) in [
            ("", SslMode::Prefer, false),
            ("?sslmode=disable", SslMode::Disable, false),
            ("?sslmode=require", SslMode::Require, false),
            ("?sslmode=require&sslrootcert=%2Fca.pem", SslMode::Require, true),
            ("?connect_timeout=3&sslmode=verify-full", SslMode::Require, true),
        ] {
            let tls = PostgresUrl::parse(&format!("postgres://db/app{options}")).unwrap().server().unwrap().tls;
            assert_eq!((tls.mode, tls.is_verified), (mode, is_verified), "{options}");
        }
    }
}
