//! Network grants round-trip, and agree with an independent URL parser about what they allow.
//!
//! The input is a grant, a space and a URL.

#![no_main]

use std::net::IpAddr;

use jobq_sandbox::{HttpGrant, TcpGrant};
use url::{Host, Url};

libfuzzer_sys::fuzz_target!(|text: &str| {
    let (grant, url) = text.split_once(' ').unwrap_or((text, text));
    if let Ok(grant) = TcpGrant::parse(grant) {
        assert_eq!(TcpGrant::parse(&grant.to_string()), Ok(grant));
    }
    let Ok(grant) = HttpGrant::parse(grant) else { return };
    assert_eq!(HttpGrant::parse(&grant.to_string()).as_ref(), Ok(&grant));
    if HttpGrant::for_url(url).is_ok_and(|needed| grant.includes(&needed))
        && let Ok(granted) = Url::parse(&grant.to_string())
        && let Ok(url) = Url::parse(url)
    {
        assert_eq!((granted.scheme(), granted.port()), (url.scheme(), url.port()));
        let [pattern, host] = [&granted, &url].map(|url| url.host_str().unwrap().trim_end_matches('.'));
        match pattern.strip_prefix('*') {
            Some("") => assert!(!is_private(&url), "{url}"),
            Some(domain) => assert!(host.ends_with(domain), "{url}"),
            None => assert_eq!(host, pattern),
        }
    }
});

fn is_private(url: &Url) -> bool {
    let address = match url.host().unwrap() {
        Host::Domain(name) => return name.trim_end_matches('.') == "localhost",
        Host::Ipv4(address) => IpAddr::V4(address),
        Host::Ipv6(address) => address.to_canonical(),
    };
    let is_local = match address {
        IpAddr::V4(v4) => v4.is_private() || v4.is_link_local() || v4.is_broadcast(),
        IpAddr::V6(v6) => v6.is_unique_local() || v6.is_unicast_link_local(),
    };
    is_local || address.is_loopback() || address.is_unspecified() || address.is_multicast()
}
