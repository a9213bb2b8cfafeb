//! Pairs the lists in `host`, `hostaddr` and `port`.

use std::fmt;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use super::error::PostgresUrlError;
use super::settings::Settings;

const DEFAULT_PORT: u16 = 5432;

/// One of the servers that a URL lists.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Host {
    /// A host name, an IP address, or the directory of a Unix socket. The password file and the server's certificate
    /// are matched against it.
    pub(crate) name: String,
    /// Where to connect, instead of looking up `name`.
    pub(crate) address: Option<IpAddr>,
    pub(crate) port: u16,
}

impl Host {
    /// Returns the hosts in order. There is at least one.
    pub(super) fn all(settings: &Settings) -> Result<Vec<Self>, PostgresUrlError> {
        let names = settings.list("host");
        let addresses = settings.list("hostaddr");
        let ports = settings.list("port");
        if !names.is_empty() && !addresses.is_empty() && names.len() != addresses.len() {
            return Err(settings.invalid("hostaddr", "a list with one address for each host"));
        }
        let count = names.len().max(addresses.len()).max(1);
        if ports.len() > 1 && ports.len() != count {
            return Err(settings.invalid("port", "one number, or a list with one for each host"));
        }

        let mut hosts = Vec::new();
        for index in 0..count {
            let address = match addresses.get(index) {
                None | Some(&"") => None,
                Some(text) => Some(text.parse::<IpAddr>().map_err(|_| settings.invalid("hostaddr", "an IP address"))?),
            };
            let name = match names.get(index) {
                None | Some(&"") => address.map_or_else(|| default_socket_directory().to_owned(), |ip| ip.to_string()),
                Some(name) => (*name).to_owned(),
            };
            let port = match ports.get(index).or(ports.first()) {
                None | Some(&"") => DEFAULT_PORT,
                Some(text) => match text.trim().parse::<u16>() {
                    Ok(port @ 1..) => port,
                    _ => return Err(settings.invalid("port", "a number from 1 to 65535")),
                },
            };
            hosts.push(Self { name, address, port });
        }
        Ok(hosts)
    }

    /// Returns the directory of the host's Unix socket, or `None` if it is reached by TCP.
    pub(crate) fn socket_directory(&self) -> Option<PathBuf> {
        if self.address.is_some() {
            return None;
        }
        match self.name.split_at_checked(1)? {
            ("/", _) => Some(PathBuf::from(&self.name)),
            // A name in Linux's abstract namespace begins with a NUL, which libpq writes as `@`.
            ("@", name) => Some(PathBuf::from(format!("\0{name}"))),
            _ => None,
        }
    }

    /// Returns the names that a line of the password file can have for this host.
    pub(super) fn names_in_password_file(&self) -> Vec<&str> {
        if self.name == default_socket_directory() { vec![&self.name, "localhost"] } else { vec![&self.name] }
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} port {}", self.name, self.port)
    }
}

/// Linux distributions build libpq with the first directory, and others leave it at the second.
fn default_socket_directory() -> &'static str {
    const OF_DISTRIBUTIONS: &str = "/var/run/postgresql";
    if Path::new(OF_DISTRIBUTIONS).is_dir() { OF_DISTRIBUTIONS } else { "/tmp" }
}
