//! How to reach a daemon, according to the environment and the settings.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use hyper::Uri;
use jobq_config::Settings;

/// Returns the value of `JOBQ_URL`, unless it is unset or empty.
pub(crate) fn url_variable() -> Option<String> {
    variable("JOBQ_URL")
}

/// Returns the value of `JOBQ_TOKEN`, unless it is unset or empty.
pub(crate) fn token_variable() -> Option<String> {
    variable("JOBQ_TOKEN")
}

/// Returns whether `JOBQ_URL` is set, and isn't the listening address in `settings`.
///
/// A name in `server.hosts` proves nothing, because a developer's machine often shares the server's settings file.
pub(crate) fn is_url_of_another_daemon(settings: &Settings) -> bool {
    let Some(url) = url_variable() else { return false };
    let Some(listen) = settings.server.listen else { return true };
    let uri: Uri = url.parse().unwrap_or_default();
    let Some(authority) = uri.authority() else { return true };

    let own_addresses = [reachable(listen).to_string(), format!("localhost:{}", listen.port())];
    !own_addresses.iter().any(|address| address == authority.as_str())
}

fn variable(name: &str) -> Option<String> {
    let value = std::env::var_os(name)?.to_string_lossy().trim().to_owned();
    if value.is_empty() { None } else { Some(value) }
}

/// Converts a listening address to one that a client can connect to, by replacing `0.0.0.0` or `::` with localhost.
pub(crate) fn reachable(listen: SocketAddr) -> SocketAddr {
    let ip = match listen.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(ip, listen.port())
}
