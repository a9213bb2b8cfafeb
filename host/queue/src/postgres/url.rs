//! Parses a PostgreSQL URL, together with libpq's environment variables for passwords and TLS.

use std::collections::HashMap;
use std::ffi::OsString;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use percent_encoding::percent_decode_str;
use tokio_postgres::Config;
use tokio_postgres::config::{ChannelBinding, TargetSessionAttrs};

use super::db::tls::Tls;

/// The options that jobq handles instead of the driver.
const OWN_OPTIONS: [&str; 4] = ["sslmode", "sslrootcert", "channel_binding", "pgbouncer"];

/// libpq's security options that jobq doesn't implement: the option, its variable, and the values that are safe to ignore.
const UNSUPPORTED: [(&str, &str, &[&str]); 10] = [
    ("sslcert", "PGSSLCERT", &[]),
    ("sslkey", "PGSSLKEY", &[]),
    ("sslcertmode", "PGSSLCERTMODE", &["disable", "allow"]),
    ("sslcrl", "PGSSLCRL", &[]),
    ("sslcrldir", "PGSSLCRLDIR", &[]),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION", &["TLSv1", "TLSv1.1", "TLSv1.2"]),
    ("gssencmode", "PGGSSENCMODE", &["disable", "prefer"]),
    ("require_auth", "PGREQUIREAUTH", &[]),
    ("requirepeer", "PGREQUIREPEER", &[]),
    // A service file can set any of the others.
    ("service", "PGSERVICE", &[]),
];

/// `postgres://user:password@host:port/database?option=value`, with the options of libpq, and `pgbouncer=true` for a pooler in
/// transaction mode. `Debug` and `Display` omit the password and the options.
#[derive(Clone, PartialEq, Eq)]
pub struct PostgresUrl {
    shown: String,
    server: Arc<Server>,
}

/// How to connect.
#[derive(PartialEq, Eq)]
pub(super) struct Server {
    pub(super) config: Config,
    pub(super) tls: Tls,
    /// Whether each transaction may use a different session, as with PgBouncer in transaction mode.
    pub(super) is_pooled: bool,
}

/// Why a URL can't be used. Never repeats any of its text, because any part of a malformed URL could be the password.
#[derive(Clone, Debug, thiserror::Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum PostgresUrlError {
    /// It doesn't start with `postgres://` or `postgresql://`.
    #[error("expected a URL such as postgres://user@host/database")]
    Scheme,
    /// It is malformed or ambiguous.
    #[error("{0}; in a user name or password, write @ : / ? & = as %40 %3A %2F %3F %26 %3D")]
    Syntax(String),
    /// There is no such TLS mode.
    #[error("sslmode or PGSSLMODE must be disable, prefer, require, verify-ca or verify-full")]
    SslMode,
    /// There is no such channel binding.
    #[error("channel_binding or PGCHANNELBINDING must be disable, prefer or require")]
    ChannelBinding,
    /// This option or environment variable asks for protection that jobq can't provide.
    #[error("jobq doesn't support the security setting {0}; unset it to connect without it")]
    Unsupported(&'static str),
}

impl PostgresUrl {
    /// Parses the URL. `PGPASSWORD`, `PGSSLMODE`, `PGREQUIRESSL`, `PGSSLROOTCERT` and `PGCHANNELBINDING` supply what it omits.
    ///
    /// # Errors
    /// See [`PostgresUrlError`].
    pub fn parse(url: &str) -> Result<Self, PostgresUrlError> {
        Self::with_environment(url, |name| std::env::var_os(name).filter(|value| !value.is_empty()))
    }

    fn with_environment(url: &str, variable: impl Fn(&str) -> Option<OsString>) -> Result<Self, PostgresUrlError> {
        let Parts { shown, for_driver, own } = Parts::of(url)?;
        let setting = |option: &str, name: &str| {
            own.get(option).cloned().or_else(|| variable(name).map(|value| value.to_string_lossy().into_owned()))
        };
        for (option, name, harmless) in UNSUPPORTED {
            if setting(option, name).is_some_and(|value| !harmless.contains(&value.as_str())) {
                return Err(PostgresUrlError::Unsupported(if own.contains_key(option) { option } else { name }));
            }
        }
        let legacy_mode = variable("PGREQUIRESSL").filter(|value| value != "0").map(|_| "require");
        let (mode, roots) = (setting("sslmode", "PGSSLMODE"), setting("sslrootcert", "PGSSLROOTCERT"));
        let tls =
            Tls::of(mode.as_deref().or(legacy_mode), roots.map(PathBuf::from)).ok_or(PostgresUrlError::SslMode)?;
        let binding = match setting("channel_binding", "PGCHANNELBINDING").as_deref() {
            Some("disable") => ChannelBinding::Disable,
            Some("prefer") | None => ChannelBinding::Prefer,
            Some("require") => ChannelBinding::Require,
            Some(_) => return Err(PostgresUrlError::ChannelBinding),
        };
        let mut config = with_defaults(for_driver.parse().map_err(|error| syntax_error(&error))?);
        config.ssl_mode(tls.mode).channel_binding(binding);
        if let Some(password) = variable("PGPASSWORD").filter(|_| config.get_password().is_none()) {
            config.password(password.into_encoded_bytes());
        }
        let is_pooled = own.get("pgbouncer").is_some_and(|value| value == "true");
        Ok(Self { shown, server: Arc::new(Server { config, tls, is_pooled }) })
    }

    /// The file from `sslrootcert` or `PGSSLROOTCERT`, or `None` if the system's certificate authorities are used.
    pub fn root_certificates(&self) -> Option<&Path> {
        self.server.tls.roots.as_deref()
    }

    /// Whether the URL points to a pooler in transaction mode.
    pub(super) fn is_pooled(&self) -> bool {
        self.server.is_pooled
    }

    pub(super) fn server(&self) -> &Server {
        &self.server
    }
}

/// A URL, split where the driver splits it. The `url` crate refuses libpq's `host:port,host:port`, and reads `+` as a space.
struct Parts {
    /// Without the password and the options.
    shown: String,
    /// Without the options in `own`.
    for_driver: String,
    /// The decoded options that jobq interprets.
    own: HashMap<String, String>,
}

impl Parts {
    fn of(url: &str) -> Result<Self, PostgresUrlError> {
        let Some((scheme @ ("postgres" | "postgresql"), rest)) = url.split_once("://") else {
            return Err(PostgresUrlError::Scheme);
        };
        let (login, at, rest) = rest.split_once('@').map_or(("", "", rest), |(login, rest)| (login, "@", rest));
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        let (location, query) = rest.split_once('?').unwrap_or((rest, ""));
        let options = query.split('&').map(|option| (option, option.split_once('=').unwrap_or((option, ""))));
        let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let has_password = |text: &str| decode(text).to_ascii_lowercase().contains("password=");
        // In each of these cases, part of a password could be taken for a name, and the server's errors repeat names.
        if user.contains(['/', '?', '='])
            || password.split_once('?').is_some_and(|(_, query)| query.contains('='))
            || (password.is_empty() && user.to_ascii_uppercase().contains("%3A"))
            || location.contains(['@', '='])
            || decode(location).split_once('@').is_some_and(|(before, _)| at.is_empty() && before.contains(':'))
            || has_password(location)
            || options.clone().any(|(_, (_, value))| has_password(value))
        {
            return Err(PostgresUrlError::Syntax("the URL is ambiguous".to_owned()));
        }
        let (mut own, mut others) = (HashMap::new(), Vec::new());
        for (option, (name, value)) in options {
            let name = decode(name);
            if OWN_OPTIONS.contains(&name.as_str()) || UNSUPPORTED.iter().any(|(known, ..)| *known == name) {
                own.insert(name, decode(value));
            } else {
                others.push(option);
            }
        }
        let for_driver = format!("{scheme}://{login}{at}{location}?{}", others.join("&"));
        Ok(Self { shown: format!("{scheme}://{user}{at}{location}"), for_driver, own })
    }
}

/// Gives up on an unreachable server after a few seconds, unless the URL says otherwise.
fn with_defaults(mut config: Config) -> Config {
    config.keepalives_idle(Duration::from_secs(10));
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
    config
}

/// Keeps the driver's reason only where it names a known option. An unknown one could be the rest of a password with an `&`.
fn syntax_error(error: &tokio_postgres::Error) -> PostgresUrlError {
    let reason = std::error::Error::source(error).map(ToString::to_string);
    let reason = reason.filter(|reason| reason.starts_with("invalid value for option"));
    PostgresUrlError::Syntax(reason.unwrap_or_else(|| "the URL has an unknown or malformed option".to_owned()))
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
    use tokio_postgres::config::SslMode;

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
        for (options, variable, mode, is_verified) in [
            ("", "", SslMode::Prefer, false),
            ("?sslmode=require", "", SslMode::Require, false),
            ("?ssl%6dode=require", "", SslMode::Require, false),
            ("?sslmode=require&sslrootcert=%2Fca.pem", "", SslMode::Require, true),
            ("?connect_timeout=3&sslmode=verify-full", "PGSSLMODE=disable", SslMode::Require, true),
            ("?sslmode=disable", "PGSSLMODE=require", SslMode::Disable, false),
            ("", "PGSSLMODE=verify-full", SslMode::Require, true),
            ("", "PGREQUIRESSL=1", SslMode::Require, false),
            ("", "PGSSLROOTCERT=/ca.pem", SslMode::Require, true),
            ("", "PGGSSENCMODE=disable", SslMode::Prefer, false),
        ] {
            let server = parse(&format!("postgres://db/app{options}"), variable).unwrap().server;
            assert_eq!(
                (server.config.get_ssl_mode(), server.tls.is_verified),
                (mode, is_verified),
                "{options} {variable}"
            );
        }
        let server = parse("postgres://db?sslrootcert=system", "PGCHANNELBINDING=require").unwrap().server;
        assert_eq!((server.config.get_channel_binding(), &server.tls.roots), (ChannelBinding::Require, &None));
    }

    #[test]
    fn protection_that_is_not_implemented_is_refused() {
        for (option, name, _) in UNSUPPORTED {
            assert_eq!(
                parse(&format!("postgres://db?{option}=require"), ""),
                Err(PostgresUrlError::Unsupported(option))
            );
            assert_eq!(parse("postgres://db", &format!("{name}=require")), Err(PostgresUrlError::Unsupported(name)));
        }
        assert_eq!(parse("postgres://db", "PGSSLMODE=verify_full"), Err(PostgresUrlError::SslMode));
    }
}
