//! Tries the hosts of a URL and their addresses in turn, as libpq does.
//!
//! The driver can do that too, but its timeout ends once TCP has connected, so a host that accepts and never answers
//! would hide the others.

use std::net::IpAddr;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::net::lookup_host;
use tokio::time::timeout;
use tokio_postgres::Config;
use tokio_postgres::config::SslNegotiation;
use tokio_postgres_rustls::MakeRustlsConnect;

use super::connect_error::{Cause, ConnectError};
use super::login::{LoggedIn, log_in};
use super::tls::Mode;
use crate::postgres::url::host::Host;
use crate::postgres::url::server::{ConnectTimeout, DEFAULT_CONNECT_TIMEOUT, Server, Target};

/// Logs in to the first host that can be reached and is of the kind that the URL asks for. A host that refuses the
/// login ends the search.
pub(crate) async fn connect(server: &Server) -> Result<LoggedIn, ConnectError> {
    let connector = server.tls.connector().map_err(|error| ConnectError::new(Cause::Refused, error))?;
    let mut hosts: Vec<&Host> = server.hosts.iter().collect();
    if server.is_load_balanced {
        fastrand::shuffle(&mut hosts);
    }
    let mut tries = Vec::new();
    for &target in server.targets {
        for &host in &hosts {
            let search = Search { server, connector: &connector, host, target };
            tries.push(async move {
                let result = search.try_host().await;
                result.map_err(|error| if server.hosts.len() > 1 { error.at(host) } else { error })
            });
        }
    }
    first_to_succeed(tries, server.connect_timeout).await
}

/// The search for one kind of server at one host.
struct Search<'a> {
    server: &'a Server,
    connector: &'a MakeRustlsConnect,
    host: &'a Host,
    target: Target,
}

impl Search<'_> {
    async fn try_host(&self) -> Result<LoggedIn, ConnectError> {
        let mut config = self.server.config_for(self.host);
        if let Some(directory) = self.host.socket_directory() {
            // The server offers no TLS on a Unix socket.
            config.host_path(directory).ssl_negotiation(SslNegotiation::Postgres);
            return self.try_address(config, Mode::Disable).await;
        }
        let mut tries = Vec::new();
        for address in self.addresses().await? {
            let mut config = config.clone();
            // TLS needs a name, which a directory isn't.
            let name =
                if self.host.name.starts_with(['/', '@']) { address.to_string() } else { self.host.name.clone() };
            config.host(name).hostaddr(address);
            tries.push(self.try_address(config, self.server.tls.mode));
        }
        first_to_succeed(tries, self.server.connect_timeout).await
    }

    async fn addresses(&self) -> Result<Vec<IpAddr>, ConnectError> {
        if let Some(address) = self.host.address {
            return Ok(vec![address]);
        }
        let found = lookup_host((self.host.name.as_str(), self.host.port)).await;
        let found = found.map_err(|error| ConnectError::new(Cause::Unreachable, error))?;
        let mut addresses: Vec<IpAddr> = found.map(|address| address.ip()).collect();
        if self.server.is_load_balanced {
            fastrand::shuffle(&mut addresses);
        }
        Ok(addresses)
    }

    async fn try_address(&self, config: Config, mode: Mode) -> Result<LoggedIn, ConnectError> {
        let login = log_in(config, mode, self.connector, self.target);
        let ConnectTimeout::After(limit) = self.server.connect_timeout else { return login.await };
        let expired =
            |_| ConnectError::new(Cause::Unreachable, format!("no response within {limit:?} (connect_timeout)"));
        timeout(limit, login).await.map_err(expired)?
    }
}

/// Starts each try when the one before it has found its server unreachable.
///
/// Without `connect_timeout`, a slow try isn't abandoned, because it may be the only one that can succeed. The next
/// starts beside it instead.
async fn first_to_succeed(
    tries: Vec<impl Future<Output = Result<LoggedIn, ConnectError>>>,
    connect_timeout: ConnectTimeout,
) -> Result<LoggedIn, ConnectError> {
    let mut waiting = tries.into_iter();
    let mut running = FuturesUnordered::new();
    let mut failures = ConnectError::default();
    while failures.cause == Cause::Unreachable {
        running.extend(waiting.next());
        let finished = if connect_timeout == ConnectTimeout::Default {
            let Ok(finished) = timeout(DEFAULT_CONNECT_TIMEOUT, running.next()).await else { continue };
            finished
        } else {
            running.next().await
        };
        match finished {
            Some(Ok(logged_in)) => return Ok(logged_in),
            Some(Err(error)) => failures = failures.followed_by(error),
            None => break,
        }
    }
    Err(failures)
}
