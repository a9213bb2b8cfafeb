//! What a URL and the environment say about where and how to connect.

use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio_postgres::Config;
use tokio_postgres::config::{ChannelBinding, SslNegotiation};

use super::error::PostgresUrlError;
use super::host::Host;
use super::settings::Settings;
use super::{passfile, ssl};
use crate::postgres::db::tls::Tls;

/// Without `connect_timeout`, how long a TCP connection may take, and how long a host has before the next is tried too.
/// This and the following defaults are shorter than libpq's, so that an unreachable server is noticed quickly.
pub(crate) const DEFAULT_CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const DEFAULT_KEEPALIVES_IDLE: Duration = Duration::from_secs(10);
const DEFAULT_TCP_USER_TIMEOUT: Duration = Duration::from_secs(10);

/// The connection settings that result from a URL and the environment.
#[derive(PartialEq, Eq)]
pub(crate) struct Server {
    pub(crate) hosts: Vec<Host>,
    /// Whether hosts and addresses are tried in random order.
    pub(crate) is_load_balanced: bool,
    /// The kinds of server to look for, best first.
    pub(crate) targets: &'static [Target],
    pub(crate) connect_timeout: ConnectTimeout,
    pub(crate) tls: Tls,
    /// Whether the URL has `pgbouncer=true`.
    pub(crate) is_declared_pooled: bool,
    /// The driver's settings that are the same for all hosts.
    pub(crate) config: Config,
    pub(super) password_file: Option<PathBuf>,
}

/// A kind of server that `target_session_attrs` can ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    Any,
    ReadWrite,
    ReadOnly,
    Primary,
    Standby,
}

/// How long connecting to one address and logging in may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectTimeout {
    /// `connect_timeout` isn't set. See [`DEFAULT_CONNECT_TIMEOUT`].
    Default,
    After(Duration),
    /// `connect_timeout` is zero or negative.
    Never,
}

impl Server {
    pub(super) fn new(settings: &Settings, home: Option<&Path>) -> Result<Self, PostgresUrlError> {
        let hosts = Host::all(settings)?;
        let targets: &[Target] = match settings.get("target_session_attrs") {
            Some("read-write") => &[Target::ReadWrite],
            Some("read-only") => &[Target::ReadOnly],
            Some("primary") => &[Target::Primary],
            Some("standby") => &[Target::Standby],
            Some("prefer-standby") => &[Target::Standby, Target::Any],
            // libpq would take the first host, but after a failover that may be one on which no job can run.
            None if hosts.len() > 1 => &[Target::ReadWrite],
            _ => &[Target::Any],
        };
        let connect_timeout = match positive(settings, "connect_timeout") {
            Some(seconds) => ConnectTimeout::After(Duration::from_secs(seconds.into())),
            None if settings.is_set("connect_timeout") => ConnectTimeout::Never,
            None => ConnectTimeout::Default,
        };
        let mut config = login_config(settings);
        configure_tcp(&mut config, settings);

        let password_file = settings.path("passfile").or_else(|| Some(home?.join(".pgpass")));
        if config.get_password().is_none()
            && let Some(file) = &password_file
        {
            passfile::warn_if_ignored(file);
        }
        Ok(Self {
            tls: ssl::tls(settings, &hosts, home)?,
            hosts,
            is_load_balanced: settings.get("load_balance_hosts") == Some("random"),
            targets,
            connect_timeout,
            is_declared_pooled: settings.get("pgbouncer") == Some("true"),
            config,
            password_file,
        })
    }

    /// Returns the driver's settings with the port and the password of `host`. The password file is read each time, so
    /// that it can be rotated.
    pub(crate) fn config_for(&self, host: &Host) -> Config {
        let mut config = self.config.clone();
        config.port(host.port);
        if config.get_password().is_none()
            && let Some(password) = self.password_in_file(host)
        {
            config.password(password);
        }
        config
    }

    fn password_in_file(&self, host: &Host) -> Option<String> {
        let user = self.config.get_user().map(str::to_owned).or_else(|| whoami::username().ok())?;
        let database = self.config.get_dbname().unwrap_or(&user);
        let port = host.port.to_string();
        let names = host.names_in_password_file();
        let logins: Vec<_> = names.into_iter().map(|name| [name, &port, database, &user]).collect();
        passfile::find(self.password_file.as_ref()?, &logins)
    }
}

fn login_config(settings: &Settings) -> Config {
    let mut config = Config::new();
    if let Some(user) = settings.get("user") {
        config.user(user);
    }
    if let Some(password) = settings.get("password") {
        config.password(password);
    }
    if let Some(database) = settings.get("dbname") {
        config.dbname(database);
    }
    if let Some(options) = settings.get("options") {
        config.options(options);
    }
    if let Some(name) = settings.get("application_name") {
        config.application_name(name);
    } else if !settings.is_set("application_name") {
        config.application_name(settings.get("fallback_application_name").unwrap_or("jobq"));
    }
    config.channel_binding(match settings.get("channel_binding") {
        Some("disable") => ChannelBinding::Disable,
        Some("require") => ChannelBinding::Require,
        _ => ChannelBinding::Prefer,
    });
    if settings.get("sslnegotiation") == Some("direct") {
        config.ssl_negotiation(SslNegotiation::Direct);
    }
    config
}

/// Sets the options of a TCP socket. Zero or a negative number selects the system's default, instead of jobq's.
fn configure_tcp(config: &mut Config, settings: &Settings) {
    if !settings.is_set("connect_timeout") {
        config.connect_timeout(DEFAULT_CONNECT_TIMEOUT);
    }
    if let Some(millis) = positive(settings, "tcp_user_timeout") {
        config.tcp_user_timeout(Duration::from_millis(millis.into()));
    } else if !settings.is_set("tcp_user_timeout") {
        config.tcp_user_timeout(DEFAULT_TCP_USER_TIMEOUT);
    }
    config.keepalives(settings.integer("keepalives") != Some(0));
    if let Some(seconds) = positive(settings, "keepalives_idle") {
        config.keepalives_idle(Duration::from_secs(seconds.into()));
    } else if !settings.is_set("keepalives_idle") {
        config.keepalives_idle(DEFAULT_KEEPALIVES_IDLE);
    }
    if let Some(seconds) = positive(settings, "keepalives_interval") {
        config.keepalives_interval(Duration::from_secs(seconds.into()));
    }
    if let Some(count) = positive(settings, "keepalives_count") {
        config.keepalives_retries(count);
    }
}

fn positive(settings: &Settings, option: &str) -> Option<u32> {
    u32::try_from(settings.integer(option)?).ok().filter(|number| *number > 0)
}
