//! What a guest may access. Everything else is denied.

pub(crate) mod address;
pub(crate) mod header;
pub(crate) mod origin;
pub(crate) mod secrets;
pub(crate) mod spellings;
pub(crate) mod tcp;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;

use self::header::SecretHeader;
use self::origin::{HttpGrant, PrivateHost};
use self::secrets::Secrets;
use self::tcp::TcpGrant;

/// The grants of one job type. The default is none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Grants {
    /// The environment variables that the guest gets, by name.
    pub env: BTreeMap<String, String>,
    /// Environment variables whose values only the guest sees.
    pub secrets: Secrets,
    /// The host directories that the guest can access.
    pub dirs: Vec<DirGrant>,
    /// The origins that the guest may send HTTP requests to.
    pub http: Vec<HttpGrant>,
    /// Set for a deployment, whose author has chosen [`http`](Self::http): the operator's grants, which must allow each
    /// request too. Only they can trust a name to resolve to a private address.
    pub http_ceiling: Option<Vec<HttpGrant>>,
    /// The headers that the host adds to the guest's HTTP requests.
    pub headers: Vec<SecretHeader>,
    /// The hosts and ports that the guest may connect to over TCP.
    pub tcp: Vec<TcpGrant>,
    /// The names in [`http`](Self::http) and [`tcp`](Self::tcp) that may resolve to any address, even a private one.
    pub private_hosts: Vec<PrivateHost>,
    /// The job types that the guest may enqueue as follow-ups, or patterns such as `acme.*`.
    /// [`FollowUps`](crate::FollowUps) enforces this.
    pub enqueue: BTreeSet<String>,
    /// What restores the type's network and write access, such as a flag, if the caller has withheld it. A denial
    /// names this instead of a setting, which the type may already have.
    pub restored_by: Option<&'static str>,
    /// How much the kernel may hold for each connection.
    pub socket_buffers: SocketBuffers,
}

/// The sizes of the kernel's buffers for a guest's connections.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SocketBuffers {
    /// The kernel grows them as the path requires.
    #[default]
    Growing,
    /// They are small, and count against `memory`.
    Fixed,
}

impl Grants {
    /// Returns whether these are the grants of a deployment, which has no table in jobq.toml.
    pub(crate) fn is_deployed(&self) -> bool {
        self.http_ceiling.is_some()
    }

    /// Returns the names and values of `env` and `secrets`.
    pub(crate) fn variables(&self) -> impl Iterator<Item = (&str, &str)> {
        let plain = self.env.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        plain.chain(self.secrets.values().map(|(name, value)| (name, value.reveal())))
    }

    /// Returns what both these grants and `newer` allow. A secret or a header that both have gets its newer value.
    #[must_use]
    pub fn common_with(&self, newer: &Self) -> Self {
        // This names every field, so that a new grant doesn't compile until it has a rule.
        let Self {
            env,
            secrets,
            dirs,
            http,
            http_ceiling,
            headers,
            tcp,
            private_hosts,
            enqueue,
            restored_by,
            socket_buffers,
        } = self;
        let has_header =
            |new: &&SecretHeader| headers.iter().any(|old| old.origin == new.origin && old.name == new.name);
        let shared_dir = |old: &DirGrant| {
            let new = newer.dirs.iter().find(|new| new.host == old.host && new.guest == old.guest)?;
            Some(DirGrant { write: old.write && new.write, ..old.clone() })
        };
        let includes_type = |wider: &String, name: &String| {
            wider == name || wider.strip_suffix('*').is_some_and(|prefix| name.starts_with(prefix))
        };
        let secrets = newer.secrets.values().filter(|(name, _)| secrets.names().any(|old| old == *name));
        Self {
            env: env.clone().into_iter().filter(|(name, _)| newer.env.contains_key(name)).collect(),
            secrets: secrets.map(|(name, value)| (name.to_owned(), value.clone())).collect(),
            dirs: dirs.iter().filter_map(shared_dir).collect(),
            http: narrower(http, &newer.http, HttpGrant::includes),
            http_ceiling: http_ceiling.clone(),
            headers: newer.headers.iter().filter(has_header).cloned().collect(),
            tcp: narrower(tcp, &newer.tcp, TcpGrant::eq),
            private_hosts: narrower(private_hosts, &newer.private_hosts, PrivateHost::eq),
            enqueue: BTreeSet::from_iter(narrower(enqueue, &newer.enqueue, includes_type)),
            restored_by: *restored_by,
            socket_buffers: *socket_buffers,
        }
    }

    /// Returns whether an HTTP or TCP grant leads to `listener`. Names other than `localhost` aren't resolved.
    pub fn names_listener(&self, listener: SocketAddr) -> bool {
        let http_peers = self.http.iter().filter_map(HttpGrant::peer);
        let tcp_peers = self.tcp.iter().map(|peer| (&peer.host, peer.port));
        for (host, port) in http_peers.chain(tcp_peers) {
            let addresses = host.fixed_addresses().unwrap_or_default();
            if addresses.into_iter().any(|ip| address::reaches(SocketAddr::new(ip, port), listener)) {
                return true;
            }
        }
        false
    }
}

/// Returns each grant of either list that some grant of the other `includes`.
fn narrower<'a, T: Clone + PartialEq + 'a>(
    old: impl IntoIterator<Item = &'a T> + Copy,
    new: impl IntoIterator<Item = &'a T> + Copy,
    includes: impl Fn(&T, &T) -> bool,
) -> Vec<T> {
    let kept = old.into_iter().filter(|grant| new.into_iter().any(|wider| includes(wider, grant)));
    let mut common: Vec<T> = kept.cloned().collect();
    for grant in new {
        if !common.contains(grant) && old.into_iter().any(|wider| includes(wider, grant)) {
            common.push(grant.clone());
        }
    }
    common
}

/// A host directory that a guest can access.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirGrant {
    /// The directory on the host. It is resolved for each attempt, following symbolic links, so the path must not
    /// pass through a directory that any guest can write to. The daemon checks this when it loads its settings.
    pub host: PathBuf,
    /// The absolute path at which the guest sees it.
    pub guest: String,
    /// Whether the guest may create, modify and delete files in it.
    pub write: bool,
}
