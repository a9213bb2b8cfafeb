//! Turns a PostgreSQL URL into connection settings, with libpq's environment variables and files.

mod error;
pub(super) mod host;
mod options;
mod passfile;
pub(super) mod server;
mod settings;
mod ssl;
mod syntax;

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub use self::error::PostgresUrlError;
use self::server::Server;
use self::settings::Settings;
use self::syntax::Parts;

/// `postgres://user:password@host:port/database?option=value`, with the options of libpq. `pgbouncer=true` says that
/// it leads to a connection pooler, which is otherwise detected. `Debug` and `Display` omit the password and the options.
#[derive(Clone, PartialEq, Eq)]
pub struct PostgresUrl {
    shown: String,
    server: Arc<Server>,
}

impl PostgresUrl {
    /// Parses the URL. As with libpq, the `PG*` variables, `~/.pgpass` and the files in `~/.postgresql` supply what it
    /// omits.
    ///
    /// # Errors
    ///
    /// See [`PostgresUrlError`].
    pub fn parse(url: &str) -> Result<Self, PostgresUrlError> {
        Self::with_environment(url, |name| Some(std::env::var_os(name)?.to_string_lossy().into_owned()))
    }

    /// Like [`parse`](Self::parse), but looks the variables up with `variable`.
    ///
    /// # Errors
    ///
    /// See [`PostgresUrlError`].
    pub fn with_environment(url: &str, variable: impl Fn(&str) -> Option<String>) -> Result<Self, PostgresUrlError> {
        let variable = |name: &str| variable(name).filter(|value| !value.is_empty());
        let parts = Parts::of(url)?;
        let settings = Settings::gather(&parts, variable)?;
        // A service often runs without `HOME`. Like libpq, this then asks the user database.
        let home = variable("HOME").map(PathBuf::from).or_else(std::env::home_dir);
        let server = Server::new(&settings, home.as_deref())?;
        Ok(Self { shown: parts.shown, server: Arc::new(server) })
    }

    /// Returns whether `text` begins as a PostgreSQL URL does, whether or not the rest is valid.
    pub fn has_scheme(text: &str) -> bool {
        syntax::split_scheme(text).is_some()
    }

    /// Returns the file from `sslrootcert` or `PGSSLROOTCERT`, or `None` if the system's certificate authorities are
    /// used.
    pub fn root_certificates(&self) -> Option<&Path> {
        self.server.tls.roots.as_deref()
    }

    /// Returns the files that can hold credentials: the password file, even if it doesn't exist yet, and the key of the
    /// client certificate.
    pub fn credential_files(&self) -> impl Iterator<Item = &Path> {
        let key = self.server.tls.client.as_ref().map(|client| client.key.as_path());
        self.server.password_file.as_deref().into_iter().chain(key)
    }

    /// Describes the hosts and the database, whichever role or options are used to reach them.
    pub fn location(&self) -> String {
        let Server { hosts, config, .. } = &*self.server;
        let hosts: Vec<String> = hosts.iter().map(ToString::to_string).collect();
        format!("{}/{}", hosts.join(","), config.get_dbname().or(config.get_user()).unwrap_or_default())
    }

    pub(super) fn server(&self) -> &Server {
        &self.server
    }
}

impl fmt::Display for PostgresUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.shown)
    }
}

impl fmt::Debug for PostgresUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.shown)
    }
}

#[cfg(test)]
mod tests {
    use tokio_postgres::config::ChannelBinding;

    use super::options::{OPTIONS, Support};
    use super::*;
    use crate::postgres::db::tls::{Mode, Verify};

    /// `variable` is `NAME=value`, or empty.
    fn parse(url: &str, variable: &str) -> Result<PostgresUrl, PostgresUrlError> {
        let variables = [variable, "HOME=/nonexistent"];
        let value = |name: &str| variables.iter().find_map(|variable| variable.strip_prefix(name)?.strip_prefix('='));
        PostgresUrl::with_environment(url, |name| value(name).map(str::to_owned))
    }

    #[test]
    fn a_password_is_used_but_not_shown() {
        for (url, password, shown) in [
            ("postgres://ana:s%40cret@db:5432/app?sslmode=require", "s@cret", "postgres://ana@db:5432/app"),
            ("postgresql://db/app?user=ana&password=secret", "secret", "postgresql://db/app"),
            ("postgres://ana:a?b/c#d@db/app?sslmode=verify-full", "a?b/c#d", "postgres://ana@db/app"),
            ("postgres://ana:1a/b@db/app", "1a/b", "postgres://ana@db/app"),
            ("postgres://db:1/app?password=a@b", "a@b", "postgres://db:1/app"),
            ("postgresql+psycopg://ana:50%off@db/app", "50%off", "postgresql+psycopg://ana@db/app"),
            ("postgres://ana@db/app", "variable", "postgres://ana@db/app"),
        ] {
            let url = parse(url, "PGPASSWORD=variable").unwrap();
            assert_eq!(url.server.config.get_password(), Some(password.as_bytes()));
            assert_eq!([url.to_string(), format!("{url:?}")], [shown; 2]);
        }
        for ambiguous in ["postgres://ana%3asecret@db/app", "postgres://ana:1/secret@db/app"] {
            assert!(matches!(parse(ambiguous, ""), Err(PostgresUrlError::Syntax(_))), "{ambiguous}");
        }
    }

    #[test]
    fn no_unescaped_character_exposes_part_of_a_password() {
        let marks = ["", "@", ":", "/", "?", "&", "=", "#", "%", " ", ",", "["];
        let forms = [
            "ana:PW@db/app",
            "db:1/app?password=PW",
            "db?password=PW",
            "ana@db?password=PW",
            "db/app;password=PW",
            "db?user=ana;password=PW",
        ];
        for (first, second) in marks.iter().flat_map(|first| marks.map(|second| (first, second))) {
            for form in forms {
                let url = format!("postgres://{}", form.replace("PW", &format!("secret{first}secret{second}secret")));
                let visible = match parse(&url, "") {
                    Ok(url) => format!("{url} {:?} {:?}", url.server.config, url.server.hosts),
                    Err(error) => error.to_string(),
                };
                assert!(!visible.contains("secret"), "{url}: {visible}");
            }
        }
    }

    #[test]
    fn tls_follows_the_url_and_then_the_environment() {
        for (options, variable, mode, verify) in [
            ("", "", Mode::Prefer, Verify::Nothing),
            ("?sslmode=require", "", Mode::Require, Verify::Nothing),
            ("?ssl%6dode=require", "", Mode::Require, Verify::Nothing),
            ("?ssl=true", "", Mode::Require, Verify::Nothing),
            ("?ssl=true", "PGSSLMODE=disable", Mode::Require, Verify::Nothing),
            ("?sslmode=verify-full&ssl=true", "", Mode::Require, Verify::HostName),
            ("?ssl=verify-full", "", Mode::Require, Verify::HostName),
            ("?sslmode=require&sslrootcert=%2Fca.pem", "", Mode::Require, Verify::Authority),
            ("?sslmode=verify-ca&sslrootcert=%2Fca.pem", "", Mode::Require, Verify::Authority),
            ("?sslmode=verify-ca", "", Mode::Require, Verify::HostName),
            ("?sslmode=require&sslrootcert=system", "", Mode::Require, Verify::HostName),
            ("?connect_timeout=3&sslmode=verify-full", "PGSSLMODE=disable", Mode::Require, Verify::HostName),
            ("?sslmode=disable", "PGSSLMODE=require", Mode::Disable, Verify::Nothing),
            ("?host=/run", "PGSSLMODE=require", Mode::Disable, Verify::Nothing),
            ("?host=/run", "PGHOSTADDR=10.0.0.1", Mode::Prefer, Verify::Nothing),
            ("", "PGSSLMODE=verify-full", Mode::Require, Verify::HostName),
            ("", "PGREQUIRESSL=1", Mode::Require, Verify::Nothing),
            ("", "PGSSLROOTCERT=/ca.pem", Mode::Require, Verify::HostName),
            ("", "PGGSSENCMODE=disable", Mode::Prefer, Verify::Nothing),
        ] {
            let server = parse(&format!("postgres://db/app{options}"), variable).unwrap().server;
            assert_eq!((server.tls.mode, server.tls.verify), (mode, verify), "{options} {variable}");
        }
        let server = parse("postgres://db?sslrootcert=system", "PGCHANNELBINDING=require").unwrap().server;
        assert_eq!((server.config.get_channel_binding(), &server.tls.roots), (ChannelBinding::Require, &None));
    }

    #[test]
    fn the_environment_supplies_what_the_url_omits() {
        for (url, variable, expected) in [
            ("postgres:///app", "PGHOST=db", &[("db", 5432)][..]),
            ("postgres://db/app", "PGHOST=other", &[("db", 5432)]),
            ("postgres://db/app", "PGPORT=7", &[("db", 7)]),
            ("postgres://db:1/app?port=2", "PGPORT=7", &[("db", 2)]),
            ("postgres://[::1]:1,db", "", &[("::1", 1), ("db", 5432)]),
            ("postgres://a,b", "PGPORT=7", &[("a", 5432), ("b", 5432)]),
            ("postgres://?host=a,b", "PGPORT=7", &[("a", 7), ("b", 7)]),
            ("postgres://%2Frun%2Fit's", "", &[("/run/it's", 5432)]),
        ] {
            let server = parse(url, variable).unwrap().server;
            let hosts: Vec<_> = server.hosts.iter().map(|host| (host.name.as_str(), host.port)).collect();
            assert_eq!(hosts, expected, "{url}");
        }
        assert_eq!(parse("postgres://db", "PGUSER=ana").unwrap().server.config.get_user(), Some("ana"));
    }

    #[test]
    fn a_password_from_the_file_reaches_only_hosts_that_it_is_for() {
        // A temporary file has mode 0600.
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "a:*:*:*:one\nb:*:*:*:two\nlocalhost:*:*:*:local\n*:7:*:*:any\n").unwrap();
        let variable = format!("PGPASSFILE={}", file.path().display());
        // The empty host is the default socket.
        let server = parse("postgres://ana@a,b,unlisted,:7,%2Felsewhere/app", &variable).unwrap().server;
        let password = |host| server.config_for(host).get_password().map(|bytes| bytes.escape_ascii().to_string());
        let passwords: Vec<_> = server.hosts.iter().map(|host| password(host).unwrap_or_default()).collect();
        assert_eq!(passwords, ["one", "two", "", "local", ""]);
    }

    #[test]
    fn the_urls_of_hosted_providers_are_accepted_or_explained() {
        for accepted in [
            "postgresql://ana:pw@ep-1-pooler.neon.example/app?sslmode=require&channel_binding=require",
            "postgresql://ana:pw@ep-1.neon.example/app?sslmode=require&options=endpoint%3Dep-1",
            "postgresql://postgres.ref:pw@pooler.supabase.example:6543/postgres?pgbouncer=true&connection_limit=1",
            "postgresql://ana%40server:pw@server.azure.example/app?sslmode=require",
            "postgresql://ana:pw@/app?host=/cloudsql/project:region:instance",
            "postgresql://ana:pw@db.example/app?sslmode=verify-full&sslrootcert=system&sslnegotiation=direct",
        ] {
            parse(accepted, "").unwrap();
        }
        for (query, option) in [("sslmode=require&supa=base-pooler.x", "supa"), ("sslmod=verify-full", "sslmod")] {
            let error = parse(&format!("postgres://ana:pw@db/app?{query}"), "").unwrap_err();
            assert_eq!(error, PostgresUrlError::UnknownOption(option.to_owned()));
        }
    }

    #[test]
    fn an_option_that_is_not_implemented_is_refused_by_name() {
        for &(option, name, _) in OPTIONS.iter().filter(|(.., support)| matches!(support, Support::Only(_))) {
            let refused = |url: &str, variable: &str| parse(url, variable).unwrap_err();
            assert_eq!(refused(&format!("postgres://db?{option}=require"), ""), PostgresUrlError::Unsupported(option));
            if let Some(name) = name {
                assert_eq!(refused("postgres://db", &format!("{name}=require")), PostgresUrlError::Unsupported(name));
            }
        }
    }

    #[test]
    fn a_wrong_value_is_refused_under_the_name_that_has_set_it() {
        for (query, variable, expected) in [
            ("", "PGSSLMODE=verify_full", "PGSSLMODE must be one of disable, allow,"),
            ("sslmode=", "PGSSLMODE=verify-full", "sslmode must be one of"),
            ("", "PGPORT=http", "PGPORT must be a number"),
            ("pgbouncer=1", "", "pgbouncer must be one of true, false"),
            ("sslmode=prefer&sslrootcert=system", "", "sslmode must be verify-full"),
            ("sslnegotiation=direct", "", "sslmode must be require"),
            ("schema=shop", "", "`schema` is an option of Prisma"),
        ] {
            let error = parse(&format!("postgres://db?{query}"), variable).unwrap_err().to_string();
            assert!(error.starts_with(expected), "{error}");
        }
    }
}
