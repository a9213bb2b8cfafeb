//! Turns a PostgreSQL URL into connection settings, with libpq's environment variables and files.

mod error;
mod options;
mod passfile;
mod syntax;

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio_postgres::Config;
use tokio_postgres::config::SslMode;

pub use self::error::PostgresUrlError;
use self::options::{OPTIONS, Support};
use self::syntax::Parts;
use super::db::tls::{ClientCertificate, Tls, Verify};

/// Where Linux distributions put the server's Unix socket. If this directory doesn't exist, `/tmp` is used.
const SOCKET_DIRECTORY: &str = "/var/run/postgresql";

/// The values of options that neither the URL nor the environment sets. The timeouts are short so that an
/// unreachable server is noticed quickly. As in libpq, `tcp_user_timeout` is in milliseconds, and the others in seconds.
const DEFAULTS: [(&str, &str); 5] = [
    ("application_name", "jobq"),
    ("connect_timeout", "5"),
    ("keepalives_idle", "10"),
    ("port", "5432"),
    ("tcp_user_timeout", "10000"),
];

/// `postgres://user:password@host:port/database?option=value`, with the options of libpq. `pgbouncer=true` says that
/// it leads to a connection pooler, which is otherwise detected. `Debug` and `Display` omit the password and the options.
#[derive(Clone, PartialEq, Eq)]
pub struct PostgresUrl {
    shown: String,
    server: Arc<Server>,
}

/// The connection settings that result from a URL and the environment.
#[derive(PartialEq, Eq)]
pub(super) struct Server {
    pub(super) config: Config,
    pub(super) tls: Tls,
    /// Whether the URL has `pgbouncer=true`.
    pub(super) is_declared_pooled: bool,
    settings: Settings,
    password_file: Option<PathBuf>,
}

impl Server {
    /// Returns the settings for a new connection. The password file is read each time, so that it can be rotated.
    pub(super) fn config_with_password(&self) -> Config {
        let mut config = self.config.clone();
        if let Ok(Some(password)) = self.password_in_file() {
            config.password(password);
        }
        config
    }

    fn password_in_file(&self) -> Result<Option<String>, PostgresUrlError> {
        match &self.password_file {
            Some(file) if self.config.get_password().is_none() => self.settings.password_in(file),
            _ => Ok(None),
        }
    }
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
        let Parts { shown, options, may_have_stray_password } = Parts::of(url)?;
        let mut settings = Settings::gather(options, may_have_stray_password, variable)?;
        settings.add_defaults();
        let home = variable("HOME").map(PathBuf::from);
        let tls = settings.tls(home.as_deref())?;
        let mut config = settings.config()?;
        config.ssl_mode(tls.mode);
        let password_file = settings.path("passfile").or_else(|| Some(home?.join(".pgpass")));
        if config.get_password().is_none()
            && let Some(file) = &password_file
        {
            passfile::warn_if_ignored(file);
        }
        let is_declared_pooled = settings.get("pgbouncer") == Some("true");
        let server = Server { config, tls, is_declared_pooled, settings, password_file };
        server.password_in_file()?;
        Ok(Self { shown, server: Arc::new(server) })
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

    pub(super) fn server(&self) -> &Server {
        &self.server
    }
}

/// The value of each connection option that is set, keyed by its name in [`OPTIONS`].
#[derive(PartialEq, Eq)]
struct Settings(BTreeMap<&'static str, String>);

impl Settings {
    fn gather(
        mut in_url: BTreeMap<String, String>,
        may_have_stray_password: bool,
        variable: impl Fn(&str) -> Option<String>,
    ) -> Result<Self, PostgresUrlError> {
        let mut settings = BTreeMap::new();
        for &(option, name, support) in OPTIONS {
            let given = in_url.remove(option).filter(|value| !value.is_empty()).map(|value| (option, value));
            let Some((source, value)) = given.or_else(|| Some((name?, variable(name?)?))) else { continue };
            if matches!(support, Support::Only(values) if !values.contains(&value.as_str())) {
                return Err(PostgresUrlError::Unsupported(source));
            }
            settings.insert(option, value);
        }
        if let Some(option) = in_url.into_keys().next() {
            if may_have_stray_password {
                return Err(PostgresUrlError::Syntax("the URL has an unknown or malformed option".to_owned()));
            }
            return Err(PostgresUrlError::UnknownOption(option));
        }
        Ok(Self(settings))
    }

    fn add_defaults(&mut self) {
        let socket = || if Path::new(SOCKET_DIRECTORY).is_dir() { SOCKET_DIRECTORY } else { "/tmp" };
        let host = self.get("host").or(self.get("hostaddr")).unwrap_or_else(socket).to_owned();
        if self.get("target_session_attrs").map_or(host.contains(','), |attributes| attributes == "primary") {
            self.0.insert("target_session_attrs", "read-write".to_owned());
        }
        self.0.insert("host", host);
        if let Some(count) = self.0.remove("keepalives_count") {
            self.0.insert("keepalives_retries", count);
        }
        for (option, value) in DEFAULTS {
            self.0.entry(option).or_insert_with(|| value.to_owned());
        }
    }

    fn get(&self, option: &str) -> Option<&str> {
        self.0.get(option).map(String::as_str)
    }

    fn path(&self, option: &str) -> Option<PathBuf> {
        self.get(option).map(PathBuf::from)
    }

    fn list(&self, option: &str) -> impl Iterator<Item = &str> + Clone {
        self.get(option).unwrap_or_default().split(',')
    }

    /// Builds the `tokio_postgres` configuration. The options that the driver implements itself are formatted as
    /// `name='value'` pairs, which the driver then parses.
    fn config(&self) -> Result<Config, PostgresUrlError> {
        let options = OPTIONS.iter().filter(|(.., support)| *support == Support::Driver);
        let quoted = |value: &str| value.replace('\\', "\\\\").replace('\'', "\\'");
        let text: String =
            options.filter_map(|(name, ..)| Some(format!("{name}='{}' ", quoted(self.get(name)?)))).collect();
        // The driver's error is safe to show: it names the option, but never its value, which could be a password.
        text.parse().map_err(|error: tokio_postgres::Error| {
            PostgresUrlError::Syntax(
                std::error::Error::source(&error).map_or_else(|| error.to_string(), ToString::to_string),
            )
        })
    }

    fn tls(&self, home: Option<&Path>) -> Result<Tls, PostgresUrlError> {
        let by_default = |name: &str| Some(home?.join(".postgresql").join(name)).filter(|file| file.exists());
        let is_required = self.get("requiressl").is_some_and(|value| value != "0") || self.get("ssl") == Some("true");
        let mut mode = self.get("sslmode");
        if mode.is_none() && is_required {
            mode = Some("require");
        }

        let mut roots = self.path("sslrootcert");
        if roots.is_none() && matches!(mode, Some("require" | "verify-ca" | "verify-full")) {
            roots = by_default("root.crt");
        }
        let has_roots = roots.is_some();
        let roots = roots.filter(|file| file != Path::new("system"));
        // Anyone can get a certificate from a public authority. If the system's authorities are trusted, the signature
        // alone therefore proves nothing, and the host name is checked too.
        let authority = if roots.is_some() { Verify::Authority } else { Verify::HostName };
        let if_roots = if has_roots { authority } else { Verify::Nothing };
        let (mode, verify) = match mode {
            Some("disable") => (SslMode::Disable, Verify::Nothing),
            None if has_roots => (SslMode::Require, Verify::HostName),
            None | Some("allow" | "prefer") => (SslMode::Prefer, if_roots),
            Some("require") => (SslMode::Require, if_roots),
            Some("verify-ca") => (SslMode::Require, authority),
            Some("verify-full") => (SslMode::Require, Verify::HostName),
            Some(_) => return Err(PostgresUrlError::SslMode),
        };
        // The server offers no TLS on a Unix socket.
        let is_local = self.get("hostaddr").is_none() && self.list("host").all(|host| host.starts_with('/'));
        if is_local || mode == SslMode::Disable {
            return Ok(Tls { mode: SslMode::Disable, verify: Verify::Nothing, roots: None, client: None });
        }
        let certificate = self.path("sslcert").or_else(|| by_default("postgresql.crt"));
        let mut client = None;
        if let Some(certificate) = certificate
            && self.get("sslcertmode") != Some("disable")
        {
            let key = self.path("sslkey").or_else(|| by_default("postgresql.key"));
            client = Some(ClientCertificate { key: key.unwrap_or_else(|| certificate.clone()), certificate });
        }
        Ok(Tls { mode, verify, roots, client })
    }

    fn password_in(&self, file: &Path) -> Result<Option<String>, PostgresUrlError> {
        let user = self.get("user").map(str::to_owned).or_else(|| whoami::username().ok()).unwrap_or_default();
        let database = self.get("dbname").unwrap_or(&user);
        let mut passwords = self.list("host").zip(self.list("port").cycle()).map(|(host, port)| {
            let port = if port.is_empty() { "5432" } else { port };
            let mut logins = vec![[host, port, database, &user]];
            if [SOCKET_DIRECTORY, "/tmp"].contains(&host) {
                logins.push(["localhost", port, database, &user]);
            }
            passfile::find(file, &logins)
        });
        let first = passwords.next().flatten();
        if passwords.any(|other| other != first) {
            return Err(PostgresUrlError::PasswordPerHost);
        }
        Ok(first)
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
    use tokio_postgres::config::{ChannelBinding, Host};

    use super::*;

    /// `variable` is `NAME=value`, or empty.
    fn parse(url: &str, variable: &str) -> Result<PostgresUrl, PostgresUrlError> {
        PostgresUrl::with_environment(url, |name| Some(variable.strip_prefix(name)?.strip_prefix('=')?.into()))
    }

    #[test]
    fn a_password_is_used_but_not_shown() {
        for (url, password, shown) in [
            ("postgres://ana:s%40cret@db:5432/app?sslmode=require", "s@cret", "postgres://ana@db:5432/app"),
            ("postgresql://db/app?user=ana&password=secret", "secret", "postgresql://db/app"),
            ("postgres://ana:a?b/c#d@db/app?sslmode=verify-full", "a?b/c#d", "postgres://ana@db/app"),
            ("postgres://ana@db/app", "variable", "postgres://ana@db/app"),
        ] {
            let url = parse(url, "PGPASSWORD=variable").unwrap();
            assert_eq!(url.server.config.get_password(), Some(password.as_bytes()));
            assert_eq!([url.to_string(), format!("{url:?}")], [shown; 2]);
        }
        assert!(parse("postgres://ana%3asecret@db/app", "").is_err());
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
                    Ok(url) => format!("{url} {:?}", url.server.config),
                    Err(error) => error.to_string(),
                };
                assert!(!visible.contains("secret"), "{url}: {visible}");
            }
        }
    }

    #[test]
    fn tls_follows_the_url_and_then_the_environment() {
        for (options, variable, mode, verify) in [
            ("", "", SslMode::Prefer, Verify::Nothing),
            ("?sslmode=require", "", SslMode::Require, Verify::Nothing),
            ("?ssl%6dode=require", "", SslMode::Require, Verify::Nothing),
            ("?ssl=true", "", SslMode::Require, Verify::Nothing),
            ("?sslmode=require&sslrootcert=%2Fca.pem", "", SslMode::Require, Verify::Authority),
            ("?sslmode=verify-ca&sslrootcert=%2Fca.pem", "", SslMode::Require, Verify::Authority),
            ("?sslmode=verify-ca", "", SslMode::Require, Verify::HostName),
            ("?sslmode=require&sslrootcert=system", "", SslMode::Require, Verify::HostName),
            ("?connect_timeout=3&sslmode=verify-full", "PGSSLMODE=disable", SslMode::Require, Verify::HostName),
            ("?sslmode=disable", "PGSSLMODE=require", SslMode::Disable, Verify::Nothing),
            ("?host=/run", "PGSSLMODE=require", SslMode::Disable, Verify::Nothing),
            ("?host=/run", "PGHOSTADDR=10.0.0.1", SslMode::Prefer, Verify::Nothing),
            ("", "PGSSLMODE=verify-full", SslMode::Require, Verify::HostName),
            ("", "PGREQUIRESSL=1", SslMode::Require, Verify::Nothing),
            ("", "PGSSLROOTCERT=/ca.pem", SslMode::Require, Verify::HostName),
            ("", "PGGSSENCMODE=disable", SslMode::Prefer, Verify::Nothing),
        ] {
            let server = parse(&format!("postgres://db/app{options}"), variable).unwrap().server;
            assert_eq!((server.config.get_ssl_mode(), server.tls.verify), (mode, verify), "{options} {variable}");
        }
        let server = parse("postgres://db?sslrootcert=system", "PGCHANNELBINDING=require").unwrap().server;
        assert_eq!((server.config.get_channel_binding(), &server.tls.roots), (ChannelBinding::Require, &None));
    }

    #[test]
    fn the_environment_supplies_what_the_url_omits() {
        let tcp = |host: &str| Host::Tcp(host.to_owned());
        for (url, variable, hosts, ports) in [
            ("postgres:///app", "PGHOST=db", vec![tcp("db")], vec![5432]),
            ("postgres://db/app", "PGHOST=other", vec![tcp("db")], vec![5432]),
            ("postgres://db/app", "PGPORT=7", vec![tcp("db")], vec![7]),
            ("postgres://db:1/app?port=2", "PGPORT=7", vec![tcp("db")], vec![2]),
            ("postgres://[::1]:1,db", "", vec![tcp("::1"), tcp("db")], vec![1, 5432]),
            ("postgres://%2Frun%2Fit's", "", vec![Host::Unix("/run/it's".into())], vec![5432]),
        ] {
            let server = parse(url, variable).unwrap().server;
            assert_eq!((server.config.get_hosts(), server.config.get_ports()), (&hosts[..], &ports[..]), "{url}");
        }
        assert_eq!(parse("postgres://db", "PGUSER=ana").unwrap().server.config.get_user(), Some("ana"));
    }

    #[test]
    fn a_password_from_the_file_reaches_only_hosts_that_it_is_for() {
        // A temporary file has mode 0600.
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "a:*:*:*:one\nb:*:*:*:one\nc:*:*:*:two\n").unwrap();
        let variable = format!("PGPASSFILE={}", file.path().display());
        let server = |hosts: &str| parse(&format!("postgres://{hosts}/app"), &variable).map(|url| url.server);
        assert_eq!(server("a,b").unwrap().config_with_password().get_password(), Some(&b"one"[..]));
        for hosts in ["a,c", "a,unlisted", "unlisted,a"] {
            assert_eq!(server(hosts).err(), Some(PostgresUrlError::PasswordPerHost), "{hosts}");
        }
    }

    #[test]
    fn the_urls_of_hosted_providers_are_accepted_or_explained() {
        for accepted in [
            "postgresql://ana:pw@ep-1-pooler.neon.example/app?sslmode=require&channel_binding=require",
            "postgresql://ana:pw@ep-1.neon.example/app?sslmode=require&options=endpoint%3Dep-1",
            "postgresql://postgres.ref:pw@pooler.supabase.example:6543/postgres?pgbouncer=true",
            "postgresql://ana%40server:pw@server.azure.example/app?sslmode=require",
            "postgresql://ana:pw@/app?host=/cloudsql/project:region:instance",
            "postgresql://ana:pw@db.example/app?sslmode=verify-full&sslrootcert=system&sslnegotiation=direct",
        ] {
            parse(accepted, "").unwrap();
        }
        for (query, option) in [
            ("sslmode=require&supa=base-pooler.x", "supa"),
            ("pgbouncer=true&connection_limit=1", "connection_limit"),
            ("schema=public", "schema"),
            ("sslmod=verify-full", "sslmod"),
        ] {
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
        let error = parse("postgres://db?target_session_attrs=standby", "").unwrap_err();
        assert!(error.to_string().contains("`target_session_attrs`"), "{error}");
        assert_eq!(parse("postgres://db", "PGSSLMODE=verify_full"), Err(PostgresUrlError::SslMode));
    }
}
