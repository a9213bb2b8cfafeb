//! Which names a guest may look up, and which addresses it may connect to.

use std::net::{IpAddr, SocketAddr};

use crate::Grants;
use crate::grants::address::reserved;
use crate::grants::origin::{Host, PrivateHost};
use crate::grants::tcp::TcpGrant;
use crate::output::denials::{place_of, private_address};

/// The maximum number of resolved addresses to remember. Without a limit, repeated lookups could fill the host's
/// memory.
const MAX_FOUND: usize = 256;

/// The TCP grants of one instance, and the addresses that the granted host names have resolved to so far. The methods'
/// errors are messages for the attempt's log.
pub(super) struct TcpPolicy {
    granted: Vec<TcpGrant>,
    private_hosts: Vec<PrivateHost>,
    pub(super) job_type: String,
    is_deployed: bool,
    /// See [`Grants::restored_by`].
    restored_by: Option<&'static str>,
    /// Each granted host name that has been looked up, paired with each of its addresses that the guest may connect to.
    /// The most recent lookup is at the end.
    found: Vec<(Host, IpAddr)>,
}

impl TcpPolicy {
    pub(super) fn new(grants: &Grants, job_type: String) -> Self {
        Self {
            granted: grants.tcp.clone(),
            private_hosts: grants.private_hosts.clone(),
            job_type,
            is_deployed: grants.is_deployed(),
            restored_by: grants.restored_by,
            found: Vec::new(),
        }
    }

    /// Fails unless a grant has the host `name`, with any port.
    pub(super) fn check_name(&self, name: &Host) -> Result<(), String> {
        if self.granted.iter().any(|grant| grant.host == *name) {
            return Ok(());
        }
        let needs = self.setting_with(format!("{name}:PORT"));
        Err(format!("denied the lookup of {name}: it needs {needs}; HTTP requests use the grant `http` instead"))
    }

    /// Remembers the permitted `addresses` of a granted name, and returns them. Fails if none of them is permitted.
    pub(super) fn add(&mut self, name: &Host, addresses: Vec<IpAddr>) -> Result<Vec<IpAddr>, String> {
        let grants = || self.granted.iter().filter(|grant| grant.host == *name);
        let (permitted, refused): (Vec<_>, Vec<_>) =
            addresses.into_iter().partition(|address| grants().any(|grant| self.permits(grant, *address)));
        if permitted.is_empty()
            && let Some(address) = refused.first()
            && let Some(grant) = grants().next()
        {
            return Err(self.reserved(grant, *address));
        }

        for address in &permitted {
            let entry = (name.clone(), *address);
            self.found.retain(|known| *known != entry);
            self.found.push(entry);
        }
        self.found.drain(..self.found.len().saturating_sub(MAX_FOUND));
        Ok(permitted)
    }

    /// Returns the grant that allows a connection to `address`. If several granted names share the address, the name
    /// that was looked up last wins.
    pub(super) fn peer(&self, address: SocketAddr) -> Result<TcpGrant, String> {
        if let Some(grant) = self.grants_for(address).next() {
            return Ok(grant.clone());
        }

        let ip = address.ip();
        let port = address.port();
        if let Some(grant) = self.names_of(ip).find_map(|name| self.grant(name, port)) {
            return Err(self.reserved(grant, ip));
        }
        let host = self.names_of(ip).next().cloned().unwrap_or(Host::Address(ip));
        let wanted = TcpGrant { host, port, tls: false };
        Err(format!("denied a connection to {wanted}: it needs {}", self.setting_with(&wanted)))
    }

    /// Fails unless the grant of `host` allows a connection to `address`, so that a server there may be verified as
    /// `host`.
    pub(super) fn check_server_name(&self, host: &Host, address: SocketAddr) -> Result<(), String> {
        if self.grants_for(address).any(|grant| grant.host == *host) {
            return Ok(());
        }
        let port = address.port();
        let remedy = if self.grant(host, port).is_some() {
            "connect to it by that name".to_owned()
        } else {
            let needs = self.setting_with(format!("{host}:{port}"));
            format!("set {needs}, and connect to it by that name")
        };
        Err(format!("the server name {host} isn't a granted host that leads to {address}; {remedy}"))
    }

    /// Returns the grants that allow a connection to `address`: those of names, latest lookup first, and then that of
    /// the address itself.
    fn grants_for(&self, address: SocketAddr) -> impl Iterator<Item = &TcpGrant> {
        let ip = address.ip();
        let port = address.port();
        let of_names = self.names_of(ip).filter_map(move |name| self.grant(name, port));
        of_names.filter(move |grant| self.permits(grant, ip)).chain(self.grant(&Host::Address(ip), port))
    }

    /// Returns the names that have resolved to `address`, latest lookup first.
    fn names_of(&self, address: IpAddr) -> impl Iterator<Item = &Host> {
        self.found.iter().rev().filter(move |(_, found)| *found == address).map(|(name, _)| name)
    }

    fn grant(&self, host: &Host, port: u16) -> Option<&TcpGrant> {
        self.granted.iter().find(|grant| grant.host == *host && grant.port == port)
    }

    /// Whether the name in `grant` may resolve to `address`. The address must be public, have a grant of its own, or be
    /// a loopback address of `localhost`, unless the name is a private host.
    fn permits(&self, grant: &TcpGrant, address: IpAddr) -> bool {
        let is_local = grant.host.is_localhost() && address.is_loopback();
        let is_private_host = self.private_hosts.iter().any(|name| name.is(&grant.host));
        is_local || is_private_host || reserved(address).is_none() || self.granted.contains(&grant.at(address))
    }

    fn reserved(&self, grant: &TcpGrant, address: IpAddr) -> String {
        let reason = private_address(&grant.host, address, &self.job_type, self.is_deployed);
        format!("denied a connection to {grant}: {reason}")
    }

    fn setting_with(&self, wanted: impl ToString) -> String {
        if let Some(remedy) = self.restored_by {
            return remedy.to_owned();
        }
        let all = self.granted.iter().map(ToString::to_string).chain([wanted.to_string()]);
        let list: Vec<_> = all.map(|peer| format!("\"{peer}\"")).collect();
        format!("`tcp = [{}]` {}", list.join(", "), place_of(&self.job_type, self.is_deployed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn policy(granted: &[&str]) -> TcpPolicy {
        let granted = granted.iter().map(|text| TcpGrant::parse(text).expect("a grant"));
        TcpPolicy::new(&Grants { tcp: granted.collect(), ..Grants::default() }, "report".to_owned())
    }

    fn host(text: &str) -> Host {
        Host::parse(text).expect("a host")
    }

    fn ip(text: &str) -> IpAddr {
        text.parse().expect("an address")
    }

    fn peer(policy: &TcpPolicy, address: &str) -> Result<String, String> {
        policy.peer(address.parse().expect("an address")).map(|grant| grant.to_string())
    }

    #[test]
    fn a_private_host_may_resolve_to_any_address_but_only_for_its_own_port() {
        let mut policy = policy(&["db:5432", "cache:6379"]);
        policy.private_hosts.extend(PrivateHost::parse("db"));
        let address = ip("172.18.0.7");
        assert!(policy.peer((address, 5432).into()).is_err(), "the name hasn't led there yet");
        policy.add(&host("db"), vec![address]).expect("a private host");
        assert!(policy.peer((address, 5432).into()).is_ok());
        assert!(policy.peer((address, 6379).into()).is_err());
        let denial = policy.add(&host("cache"), vec![address]).expect_err("no private host");
        assert!(denial.contains("\"cache\" in `private_hosts` under `[jobs.report]`"), "{denial}");
    }

    #[test]
    fn a_name_permits_the_addresses_it_was_found_at_and_no_others() {
        let mut policy = policy(&["db.example:5432", "db.example:6432/tls"]);
        assert!(peer(&policy, "8.8.8.8:5432").is_err(), "before the lookup");
        assert_eq!(policy.add(&host("db.example"), vec![ip("8.8.8.8")]), Ok(vec![ip("8.8.8.8")]));
        assert_eq!(peer(&policy, "8.8.8.8:5432"), Ok("db.example:5432".to_owned()));
        assert_eq!(peer(&policy, "8.8.8.8:6432"), Ok("db.example:6432/tls".to_owned()));
        let other = peer(&policy, "8.8.4.4:5432").unwrap_err();
        assert!(
            other.starts_with("denied a connection to 8.8.4.4:5432: it needs `tcp = [\"db.example:5432\", "),
            "{other}"
        );
        let port = peer(&policy, "8.8.8.8:22").unwrap_err();
        assert!(port.contains("\"db.example:22\"]` under `[jobs.report]` in jobq.toml"), "{port}");
        policy.add(&host("db.example"), vec![ip("8.8.4.4")]).unwrap();
        assert!(peer(&policy, "8.8.8.8:5432").is_ok() && peer(&policy, "8.8.4.4:5432").is_ok());
    }

    #[test]
    fn a_reserved_address_needs_a_grant_of_its_own() {
        let mut lone = policy(&["db.example:5432"]);
        let refused = lone.add(&host("db.example"), vec![ip("10.0.0.5"), ip("169.254.169.254")]).unwrap_err();
        assert!(refused.contains("resolves to 10.0.0.5, a private address"), "{refused}");
        assert!(refused.contains("needs \"db.example\" in `private_hosts`"), "{refused}");
        assert!(peer(&lone, "10.0.0.5:5432").is_err());
        assert_eq!(lone.add(&host("db.example"), vec![ip("127.0.0.1"), ip("8.8.8.8")]), Ok(vec![ip("8.8.8.8")]));

        let mut both = policy(&["db.example:5432", "10.0.0.5:5432", "db.example:6432"]);
        assert_eq!(both.add(&host("db.example"), vec![ip("10.0.0.5")]), Ok(vec![ip("10.0.0.5")]));
        assert_eq!(peer(&both, "10.0.0.5:5432"), Ok("db.example:5432".to_owned()));
        let other_port = peer(&both, "10.0.0.5:6432").unwrap_err();
        assert!(other_port.contains("db.example:6432") && other_port.contains("`private_hosts`"), "{other_port}");
    }

    #[test]
    fn the_metadata_address_of_a_cloud_is_denied_by_name_and_by_address() {
        let mut policy = policy(&["metadata.example:80"]);
        let by_name = policy.add(&host("metadata.example"), vec![ip("169.254.169.254")]).unwrap_err();
        assert!(by_name.contains("resolves to 169.254.169.254, a link-local or metadata address"), "{by_name}");
        let by_address = peer(&policy, "169.254.169.254:80").unwrap_err();
        assert!(by_address.starts_with("denied a connection to 169.254.169.254:80"), "{by_address}");
    }

    #[test]
    fn localhost_leads_to_this_machine_without_a_grant_of_the_address() {
        let mut policy = policy(&["localhost:6379"]);
        assert!(peer(&policy, "127.0.0.1:6379").is_err(), "before the lookup");
        policy.add(&host("localhost"), vec![ip("127.0.0.1"), ip("::1")]).unwrap();
        assert!(peer(&policy, "127.0.0.1:6379").is_ok() && peer(&policy, "[::1]:6379").is_ok());
        assert!(peer(&policy, "10.0.0.1:6379").is_err());
    }

    #[test]
    fn of_two_names_with_one_address_the_latest_counts() {
        let mut policy = policy(&["a.example:465/tls", "b.example:465/tls"]);
        for name in ["a.example", "b.example", "a.example"] {
            policy.add(&host(name), vec![ip("8.8.8.8")]).unwrap();
            assert_eq!(peer(&policy, "8.8.8.8:465"), Ok(format!("{name}:465/tls")));
        }
    }

    #[test]
    fn the_addresses_that_are_remembered_are_bounded() {
        let mut policy = policy(&["db.example:5432"]);
        for n in 0..1_000_u32 {
            policy.add(&host("db.example"), vec![IpAddr::from((0x0800_0000 + n).to_be_bytes())]).unwrap();
        }
        assert_eq!(policy.found.len(), MAX_FOUND);
        assert!(peer(&policy, "8.0.3.231:5432").is_ok() && peer(&policy, "8.0.0.1:5432").is_err());
    }
}
