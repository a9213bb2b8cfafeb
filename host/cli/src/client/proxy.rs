//! Chooses the proxy for a daemon's URL from the variables that curl reads.

use std::fmt;
use std::net::IpAddr;

use hyper::Uri;
use hyper_util::client::proxy::matcher::{Intercept, Matcher};

use crate::exit::Failure;

/// The port of a proxy whose URL has none, as for curl. An HTTPS proxy has 443 instead.
const DEFAULT_PORT: u16 = 1080;

/// The proxy that leads to a daemon.
#[derive(Clone)]
pub(super) struct Proxy {
    /// The variable that names it.
    variable: &'static str,
    /// Where to connect to. The scheme is `https` if the proxy itself uses TLS, and otherwise `http`, even for SOCKS.
    pub(super) address: Uri,
    /// Its protocol and credentials.
    pub(super) intercept: Intercept,
}

impl Proxy {
    /// Returns the proxy for `daemon`, or `None` to connect directly. `variable` reads the environment.
    ///
    /// Fails if the variable that applies isn't the URL of a proxy.
    pub(super) fn for_url(daemon: &Uri, variable: impl Fn(&str) -> Option<String>) -> Result<Option<Self>, Failure> {
        let first_set = |names: &[&'static str]| {
            names.iter().find_map(|name| Some((*name, variable(name).filter(|value| !value.is_empty())?)))
        };
        let names: &[_] = if daemon.scheme_str() == Some("https") {
            &["https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"]
        } else if variable("REQUEST_METHOD").is_some() {
            // In a CGI script, the web server sets `HTTP_PROXY` to a header of the request.
            &["http_proxy", "all_proxy", "ALL_PROXY"]
        } else {
            &["http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"]
        };
        let Some((name, url)) = first_set(names) else { return Ok(None) };

        let exceptions = first_set(&["no_proxy", "NO_PROXY"]).map(|(_, list)| list).unwrap_or_default();
        let intercept = |url: &str| Matcher::builder().all(url).no(&exceptions).build_lossy().intercept(daemon);
        // The matcher gives the same answer for an exception and for an invalid URL, so ask with a valid one first.
        if is_this_machine(daemon) || intercept("http://proxy").is_none() {
            return Ok(None);
        }

        // The message doesn't quote the value, which may contain a password.
        let invalid = || {
            let failure =
                Failure::usage(format!("{name} must be the URL of a proxy, like http://proxy.example.com:3128"));
            failure
                .hint("the scheme can be http, https, socks4, socks4a, socks5 or socks5h; percent-encode any password")
        };
        let intercept = intercept(&url).ok_or_else(invalid)?;
        let address = address_of(intercept.uri()).ok_or_else(invalid)?;
        Ok(Some(Self { variable: name, address, intercept }))
    }

    /// Returns the scheme of the proxy's URL, such as `socks5h`.
    pub(super) fn scheme(&self) -> &str {
        self.intercept.uri().scheme_str().unwrap_or_default()
    }

    pub(super) fn is_on_this_machine(&self) -> bool {
        is_this_machine(&self.address)
    }
}

impl fmt::Display for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let authority = self.address.authority().map_or("", |authority| authority.as_str());
        write!(f, "the proxy {}://{authority} in {}", self.scheme(), self.variable)
    }
}

/// Returns the [`Proxy::address`] for a proxy's URL without credentials, or `None` if its host or port is invalid.
fn address_of(url: &Uri) -> Option<Uri> {
    let (scheme, default_port) =
        if url.scheme_str() == Some("https") { ("https", 443) } else { ("http", DEFAULT_PORT) };
    let authority = url.authority()?;
    let host = authority.host();
    let port = if authority == host { default_port } else { authority.port_u16()? };
    if host.is_empty() || authority.as_str().contains('@') {
        return None;
    }
    format!("{scheme}://{host}:{port}").parse().ok()
}

/// Returns whether the host of `url` is `localhost` or a loopback address. To a proxy, that would mean its own machine.
fn is_this_machine(url: &Uri) -> bool {
    let host = url.host().unwrap_or_default();
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(address) => address.to_canonical().is_loopback(),
        Err(_) => {
            host.trim_end_matches('.').rsplit('.').next().is_some_and(|top| top.eq_ignore_ascii_case("localhost"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proxy(url: &str, variables: &[(&str, &str)]) -> Result<Option<String>, String> {
        let variable =
            |name: &str| variables.iter().find(|(own, _)| *own == name).map(|(_, value)| (*value).to_owned());
        match Proxy::for_url(&url.parse().unwrap(), variable) {
            Ok(proxy) => Ok(proxy.map(|proxy| proxy.to_string())),
            Err(failure) => Err(failure.to_string()),
        }
    }

    #[test]
    fn a_proxy_has_the_defaults_of_curl_and_is_named_without_its_password() {
        for (value, shown) in [
            ("proxy", "http://proxy:1080"),
            ("proxy:3128", "http://proxy:3128"),
            ("https://proxy/", "https://proxy:443"),
            ("socks5h://ana:hunter2@[fd00::1]", "socks5h://[fd00::1]:1080"),
        ] {
            let expected = format!("the proxy {shown} in HTTPS_PROXY");
            assert_eq!(proxy("https://jobs.example", &[("HTTPS_PROXY", value)]), Ok(Some(expected)));
        }
    }

    #[test]
    fn an_invalid_proxy_is_an_error_only_if_it_applies() {
        for value in
            ["ftp://ana:hunter2@proxy", "http://ana:hunter2", "http://ana:a@hunter2@proxy:1", "http://:1", "a b"]
        {
            let error = proxy("https://jobs.example", &[("HTTPS_PROXY", value)]).unwrap_err();
            assert!(error.starts_with("HTTPS_PROXY must be") && !error.contains("hunter2"), "{error}");
            assert_eq!(proxy("http://jobs.example", &[("HTTPS_PROXY", value)]), Ok(None));
            assert_eq!(proxy("https://jobs.example", &[("HTTPS_PROXY", value), ("NO_PROXY", "*")]), Ok(None));
        }
    }

    #[test]
    fn this_machine_and_the_exceptions_are_reached_directly() {
        let variables = [("ALL_PROXY", "proxy"), ("NO_PROXY", "corp.example, 10.0.0.0/8")];
        for host in ["localhost", "a.LOCALHOST.", "127.0.0.2", "[::1]", "corp.example", "jobs.corp.example", "10.1.2.3"]
        {
            assert_eq!(proxy(&format!("https://{host}:7440"), &variables), Ok(None), "{host}");
        }
        for host in ["localhost.example", "notcorp.example", "192.168.0.1"] {
            assert!(proxy(&format!("https://{host}:7440"), &variables).unwrap().is_some(), "{host}");
        }
    }

    #[test]
    fn a_cgi_request_cannot_choose_the_proxy() {
        assert!(proxy("http://jobs.example", &[("HTTP_PROXY", "proxy")]).unwrap().is_some());
        assert_eq!(proxy("http://jobs.example", &[("HTTP_PROXY", "proxy"), ("REQUEST_METHOD", "GET")]), Ok(None));
    }
}
