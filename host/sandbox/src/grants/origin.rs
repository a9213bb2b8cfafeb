//! The origins of outgoing requests, `scheme://host[:port]`, and the grants that allow them.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use http::Uri;
use thiserror::Error;

use super::address::reserved;

/// The maximum length of a DNS name, in bytes.
const MAX_NAME_LEN: usize = 253;

/// Why a string isn't an origin. The message says how to fix it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum OriginError {
    /// The text has no `://`.
    #[error("start it with https:// or http://")]
    NoScheme,
    /// The scheme is neither `http` nor `https`.
    #[error("the scheme must be https or http")]
    Scheme,
    /// The text has a user name, path, query or fragment.
    #[error("remove the user name, path and query; grants apply to a whole host")]
    ExtraParts,
    /// The port is invalid.
    #[error("the port must be a number from 1 to 65535")]
    Port,
    /// The host is invalid.
    #[error("the host must be an ASCII name, an IPv4 address, or an IPv6 address in []")]
    Host,
    /// Resolvers treat `2130706433`, `127.1` and `0x7f.0.0.1` as addresses, so they aren't accepted as names.
    #[error("write an IPv4 address as four decimal numbers, such as 192.0.2.1")]
    Number,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scheme {
    Http,
    Https,
}

impl Scheme {
    fn parse(text: &str) -> Result<Self, OriginError> {
        match text {
            "http" => Ok(Self::Http),
            "https" => Ok(Self::Https),
            _ => Err(OriginError::Scheme),
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::Http => "http",
            Self::Https => "https",
        }
    }

    const fn port(self) -> u16 {
        match self {
            Self::Http => 80,
            Self::Https => 443,
        }
    }
}

/// A name, in lower case and without a trailing dot, or an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Host {
    Name(String),
    Address(IpAddr),
}

impl Host {
    pub(crate) fn parse(text: &str) -> Result<Self, OriginError> {
        if let Some(address) = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            return address.parse().map(|v6: Ipv6Addr| Self::Address(v6.into())).map_err(|_| OriginError::Host);
        }
        let name = text.strip_suffix('.').unwrap_or(text).to_ascii_lowercase();
        if let Ok(v4) = name.parse::<Ipv4Addr>() {
            return Ok(Self::Address(v4.into()));
        }
        if name.len() > MAX_NAME_LEN || !name.split('.').all(is_label) {
            return Err(OriginError::Host);
        }
        if name.rsplit('.').next().is_some_and(is_number) {
            return Err(OriginError::Number);
        }
        Ok(Self::Name(name))
    }

    /// Returns the addresses of this host if they are known without a lookup.
    pub(crate) fn fixed_addresses(&self) -> Option<Vec<IpAddr>> {
        match self {
            Self::Address(address) => Some(vec![*address]),
            Self::Name(_) if self.is_localhost() => Some(vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()]),
            Self::Name(_) => None,
        }
    }

    /// Whether this host is the name `localhost`. A loopback address doesn't count.
    pub(crate) fn is_localhost(&self) -> bool {
        matches!(self, Self::Name(name) if name == "localhost")
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name(name) => f.write_str(name),
            Self::Address(IpAddr::V4(v4)) => v4.fmt(f),
            Self::Address(IpAddr::V6(v6)) => write!(f, "[{v6}]"),
        }
    }
}

/// The exact name of an internal service, which the operator trusts wherever it resolves to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PrivateHost(Host);

impl PrivateHost {
    /// Parses a host name. Returns `None` for anything else, such as an address or a wildcard.
    pub fn parse(text: &str) -> Option<Self> {
        match Host::parse(text) {
            Ok(name @ Host::Name(_)) => Some(Self(name)),
            Ok(Host::Address(_)) | Err(_) => None,
        }
    }

    pub(crate) fn is(&self, host: &Host) -> bool {
        self.0 == *host
    }
}

impl fmt::Display for PrivateHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

fn is_label(label: &str) -> bool {
    (1..=63).contains(&label.len())
        && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'))
}

/// Whether a resolver treats a name with this last label as an IPv4 address.
fn is_number(label: &str) -> bool {
    label.bytes().all(|byte| byte.is_ascii_digit())
        || label.strip_prefix("0x").is_some_and(|hex| hex.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// The origin of one request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Origin {
    pub(crate) scheme: Scheme,
    pub(crate) host: Host,
    pub(crate) port: u16,
}

impl Origin {
    /// Returns the origin of `uri`. A URI with a user name is refused, because `http://granted@elsewhere` looks like a
    /// request to `granted` but goes to `elsewhere`.
    pub(crate) fn of(uri: &Uri) -> Result<Self, OriginError> {
        let scheme = Scheme::parse(uri.scheme_str().ok_or(OriginError::NoScheme)?)?;
        let authority = uri.authority().ok_or(OriginError::Host)?.as_str();
        if authority.contains('@') {
            return Err(OriginError::ExtraParts);
        }
        let (host, port) = split(authority);
        Self::new(scheme, Host::parse(host)?, port)
    }

    fn new(scheme: Scheme, host: Host, port: Option<&str>) -> Result<Self, OriginError> {
        Ok(Self { scheme, host, port: port_of(scheme, port)? })
    }

    /// Returns the host and port as they are written in the `Host` header, which omits the scheme's default port.
    pub(crate) fn authority(&self) -> String {
        if self.port == self.scheme.port() { self.host.to_string() } else { format!("{}:{}", self.host, self.port) }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.scheme.name(), self.authority())
    }
}

/// Splits host and port; colons inside `[]` belong to an IPv6 address.
pub(crate) fn split(authority: &str) -> (&str, Option<&str>) {
    match authority.rfind(':') {
        Some(colon) if !authority[colon..].contains(']') => (&authority[..colon], Some(&authority[colon + 1..])),
        _ => (authority, None),
    }
}

fn port_of(scheme: Scheme, written: Option<&str>) -> Result<u16, OriginError> {
    written.map_or(Ok(scheme.port()), parse_port)
}

pub(crate) fn parse_port(text: &str) -> Result<u16, OriginError> {
    // `parse` alone would accept a leading `+`.
    let is_digits = text.bytes().all(|byte| byte.is_ascii_digit());
    match text.parse() {
        Ok(port) if is_digits && port > 0 => Ok(port),
        _ => Err(OriginError::Port),
    }
}

/// A granted origin, every host below a domain, or every public host. Scheme and port must match exactly.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpGrant {
    scheme: Scheme,
    hosts: Hosts,
    port: u16,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Hosts {
    One(Host),
    /// Every subdomain of this domain, which is stored with a leading dot. `.example.com` doesn't match `example.com`
    /// itself.
    Below(String),
    /// Any host with a public address.
    Public,
}

impl HttpGrant {
    /// Parses `scheme://host[:port]`. The host may start with `*.`, or be `*` for any public host.
    ///
    /// # Errors
    ///
    /// Fails if `text` has any other form.
    pub fn parse(text: &str) -> Result<Self, OriginError> {
        let (scheme, authority) = text.split_once("://").ok_or(OriginError::NoScheme)?;
        let scheme = Scheme::parse(scheme)?;
        if authority.contains(['/', '?', '#', '@']) {
            return Err(OriginError::ExtraParts);
        }
        let (host, port) = split(authority);
        let hosts = match host.strip_prefix("*.").map(Host::parse) {
            None if host == "*" => Hosts::Public,
            None => Hosts::One(Host::parse(host)?),
            Some(Ok(Host::Name(domain))) => Hosts::Below(format!(".{domain}")),
            Some(Ok(Host::Address(_))) => return Err(OriginError::Host),
            Some(Err(error)) => return Err(error),
        };
        Ok(Self { scheme, hosts, port: port_of(scheme, port)? })
    }

    /// Returns the grant that a request to `url` needs.
    ///
    /// # Errors
    ///
    /// Fails if `url` isn't a valid `http` or `https` URL.
    pub fn for_url(url: &str) -> Result<Self, OriginError> {
        let Origin { scheme, host, port } = Origin::of(&url.parse().map_err(|_| OriginError::Host)?)?;
        Ok(Self { scheme, hosts: Hosts::One(host), port })
    }

    /// Returns whether this grant allows everything that `other` allows.
    pub fn includes(&self, other: &Self) -> bool {
        let allows = |host| self.allows(&Origin { scheme: other.scheme, host, port: other.port });
        match &other.hosts {
            Hosts::One(host) => allows(host.clone()),
            // No label is a `*`, so a wildcard that allows this name allows every name below the domain.
            Hosts::Below(domain) => allows(Host::Name(format!("*{domain}"))),
            Hosts::Public => self == other,
        }
    }

    /// Returns whether the host is `*`.
    pub fn is_any_public_host(&self) -> bool {
        self.hosts == Hosts::Public
    }

    /// Returns the host and port, or `None` for a wildcard.
    pub(super) fn peer(&self) -> Option<(&Host, u16)> {
        if let Hosts::One(host) = &self.hosts { Some((host, self.port)) } else { None }
    }

    pub(crate) fn allows(&self, origin: &Origin) -> bool {
        if self.scheme != origin.scheme || self.port != origin.port {
            return false;
        }
        match (&self.hosts, &origin.host) {
            (Hosts::One(granted), host) => granted == host,
            (Hosts::Below(domain), Host::Name(name)) => name.strip_suffix(domain).is_some_and(|sub| !sub.is_empty()),
            (Hosts::Below(_), Host::Address(_)) => false,
            // Every name is allowed here except `localhost` and its subdomains. Whether the name's addresses are public
            // is checked later, when it is resolved.
            (Hosts::Public, Host::Name(name)) => name.rsplit('.').next() != Some("localhost"),
            (Hosts::Public, Host::Address(address)) => reserved(*address).is_none(),
        }
    }
}

impl fmt::Display for HttpGrant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let host = match &self.hosts {
            Hosts::One(host) => host.clone(),
            Hosts::Below(domain) => Host::Name(format!("*{domain}")),
            Hosts::Public => Host::Name("*".to_owned()),
        };
        Origin { scheme: self.scheme, host, port: self.port }.fmt(f)
    }
}

/// An HTTP proxy, `http://host:port`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpProxy(pub(crate) Origin);

impl HttpProxy {
    /// Parses `http://host:port`; a `/` may follow.
    ///
    /// # Errors
    ///
    /// Fails if `text` has any other form.
    pub fn parse(text: &str) -> Result<Self, OriginError> {
        let (scheme, authority) = text.split_once("://").ok_or(OriginError::NoScheme)?;
        let authority = authority.strip_suffix('/').unwrap_or(authority);
        if Scheme::parse(scheme)? != Scheme::Http {
            return Err(OriginError::Scheme);
        }
        if authority.contains(['/', '?', '#', '@']) {
            return Err(OriginError::ExtraParts);
        }
        let (host, port) = split(authority);
        let port = port.ok_or(OriginError::Port)?;
        Origin::new(Scheme::Http, Host::parse(host)?, Some(port)).map(Self)
    }
}

impl fmt::Display for HttpProxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allows(grant: &str, uri: &str) -> bool {
        let grant = HttpGrant::parse(grant).expect("a grant");
        uri.parse().ok().and_then(|uri| Origin::of(&uri).ok()).is_some_and(|origin| grant.allows(&origin))
    }

    #[test]
    fn a_grant_allows_its_own_scheme_host_and_port() {
        for (grant, uri) in [
            ("https://api.example.com", "https://api.example.com"),
            ("https://api.example.com", "https://API.Example.COM:443/a/path?and=query"),
            ("https://api.example.com", "https://api.example.com./"),
            ("https://API.example.com.", "https://api.example.com"),
            ("https://api.example.com:443", "https://api.example.com"),
            ("http://127.0.0.1:8080", "http://127.0.0.1:8080/"),
            ("http://[::1]:9000", "http://[0:0:0:0:0:0:0:1]:9000/"),
            ("https://*.example.com", "https://a.example.com"),
            ("https://*.example.com", "https://a.b.Example.com."),
            ("http://under_score.example.com", "http://under_score.example.com"),
        ] {
            assert!(allows(grant, uri), "{grant} does not allow {uri}");
        }
    }

    #[test]
    fn a_grant_allows_no_other_origin() {
        for (grant, uri) in [
            ("https://api.example.com", "http://api.example.com"),
            ("https://api.example.com", "http://api.example.com:443"),
            ("https://api.example.com", "https://api.example.com:444"),
            ("https://api.example.com", "https://api.example.com.evil.org"),
            ("https://api.example.com", "https://evil-api.example.com"),
            ("https://api.example.com", "https://api.example.com@evil.org"),
            ("https://api.example.com", "https://user@api.example.com"),
            ("https://api.example.com", "https://api.example.com:99999"),
            ("https://api.example.com", "https://api.example.com:0"),
            ("https://api.example.com", "https://api.example.com.."),
            ("https://*.example.com", "https://example.com"),
            ("https://*.example.com", "https://.example.com"),
            ("https://*.example.com", "https://notexample.com"),
            ("http://127.0.0.1:8080", "http://127.0.0.1:8081"),
            ("http://127.0.0.1:8080", "http://127.0.0.2:8080"),
            ("http://127.0.0.1", "http://2130706433"),
            ("http://127.0.0.1", "http://0x7f.1"),
            ("http://127.0.0.1", "http://0x7f000001"),
            ("http://127.0.0.1", "http://127.1"),
            ("http://127.0.0.1", "http://0177.0.0.1"),
            ("http://127.0.0.1", "http://127.0.0.01"),
            ("http://127.0.0.1", "http://[::ffff:127.0.0.1]"),
            ("http://localhost", "http://127.0.0.1"),
            ("http://[::1]", "http://localhost"),
        ] {
            assert!(!allows(grant, uri), "{grant} allows {uri}");
        }
    }

    #[test]
    fn the_grant_of_any_host_allows_public_hosts_with_its_scheme_and_port() {
        for uri in ["https://example.com/", "https://8.8.8.8/", "https://[2606:4700::1111]/"] {
            assert!(
                allows("https://*", uri) && !allows("https://*:8443", uri) && !allows("http://*:443", uri),
                "{uri}"
            );
        }
        assert!(allows("https://*:8443", "https://example.com:8443/"));
    }

    #[test]
    fn the_grant_of_any_host_allows_no_reserved_address() {
        for host in [
            "10.0.0.1",
            "169.254.169.254",
            "[::ffff:169.254.169.254]",
            "[::127.0.0.1]",
            "[64:ff9b::7f00:1]",
            "[2002:7f00:1::]",
            "[fe80::1]",
            "[fe80::1%25lo]",
            "example.com@10.0.0.1",
        ] {
            assert!(!allows("http://*", &format!("http://{host}/")), "{host}");
        }
    }

    #[test]
    fn names_that_resolvers_read_as_addresses_are_refused() {
        for text in ["http://2130706433", "http://0x7f.1", "http://127.1", "http://1.2.3.4.5", "http://256.1.1.1"] {
            assert_eq!(HttpGrant::parse(text), Err(OriginError::Number), "{text}");
        }
        for text in ["http://*.1", "http://*.10.0.0.1", "http://*.", "http://*.*.com", "http://a.*.com", "http://:80"] {
            assert!(HttpGrant::parse(text).is_err(), "{text}");
        }
        assert!(HttpGrant::parse("http://0x7f.example").is_ok());
    }

    #[test]
    fn a_grant_displays_as_it_was_written() {
        for text in ["https://api.example.com", "http://*.example.com:81", "http://[::1]:9000", "https://10.0.0.1"] {
            assert_eq!(HttpGrant::parse(text).expect("a grant").to_string(), text);
        }
        assert_eq!(HttpGrant::parse("HTTPS://x"), Err(OriginError::Scheme));
    }

    #[test]
    fn a_proxy_has_a_host_and_a_port() {
        for text in ["http://proxy.corp:3128", "http://10.0.0.1:8080", "http://[::1]:8080"] {
            assert_eq!(HttpProxy::parse(text).expect("a proxy").to_string(), text);
        }
        for (text, error) in [
            ("proxy.corp:3128", OriginError::NoScheme),
            ("https://proxy.corp:3128", OriginError::Scheme),
            ("socks5://proxy.corp:3128", OriginError::Scheme),
            ("http://proxy.corp", OriginError::Port),
            ("http://user@proxy.corp:3128", OriginError::ExtraParts),
            ("http://proxy.corp:3128/path", OriginError::ExtraParts),
            ("http://*.corp:3128", OriginError::Host),
        ] {
            assert_eq!(HttpProxy::parse(text), Err(error), "{text}");
        }
    }
}
