//! Rejects cross-site requests and sets browser security headers.
//!
//! Local clients need no token, so other sites must not be able to reach the API through a browser, whether by DNS
//! rebinding or by cross-site request forgery.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{
    AUTHORIZATION, CACHE_CONTROL, CONTENT_SECURITY_POLICY, HOST, HeaderMap, HeaderName, HeaderValue, ORIGIN,
    REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS, X_FRAME_OPTIONS,
};
use axum::http::request::Parts;
use axum::http::uri::Authority;
use axum::http::{Method, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use jobq_config::Settings;

use super::access::Client;
use crate::server::app::App;
use crate::server::problem::Problem;

/// Restricts scripts, styles and requests to the daemon's own origin.
const CONTENT_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; \
     connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// The header in which a browser says whether a request is same-origin or cross-site. Scripts can't forge it.
pub(crate) const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");

/// The header of a response to a `GET` that has the time by the database's clock, in milliseconds since 1970.
pub const TIME: HeaderName = HeaderName::from_static("jobq-time");

const RESOURCE_POLICY: HeaderName = HeaderName::from_static("cross-origin-resource-policy");

/// Rejects cross-site requests, identifies the client, and adds browser security headers.
pub(crate) async fn guard(State(app): State<Arc<App>>, request: Request, next: Next) -> Response {
    let settings = app.settings();
    let (mut head, body) = request.into_parts();
    let is_read = head.method.is_safe();
    // Browsers send `Origin` with every request that may change something. Other clients would only waste time parsing
    // the security headers.
    let may_be_browser = is_read || head.headers.contains_key(ORIGIN) || head.headers.contains_key(FETCH_SITE);
    let mut response = match identify(&app, &head, &settings).await {
        Ok(client) => {
            head.extensions.insert(client);
            next.run(Request::from_parts(head, body)).await
        }
        Err(problem) => problem.into_response(),
    };

    // If a store error made the request fail, `Problem::into_response` has put it in the response's extensions.
    if let Some(error) = response.extensions_mut().remove()
        && let Some(host) = &app.host
    {
        host.health.request_failed(&error);
    }
    if is_read {
        response.headers_mut().insert(TIME, app.reads.now().as_millis().into());
    }
    response.headers_mut().entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    if may_be_browser {
        add_security_headers(response.headers_mut());
    }
    response
}

/// Identifies the sender of a request. A token that this daemon doesn't know may be one that another has just issued.
async fn identify(app: &App, head: &Parts, settings: &Settings) -> Result<Client, Problem> {
    if app.host.is_none() {
        return Ok(Client::CommandLine);
    }
    check(&head.method, &head.uri, &head.headers, &settings.server.hosts)?;
    let client = Client::of(&head.headers, head.extensions.get(), settings).await;
    let may_be_tenant = head.headers.contains_key(AUTHORIZATION) && settings.worker.job_types.has_plans();
    if client != Client::Anonymous || !may_be_tenant {
        return Ok(client);
    }
    app.refresh_tenants().await?;
    Ok(Client::of(&head.headers, head.extensions.get(), settings).await)
}

fn add_security_headers(headers: &mut HeaderMap) {
    for (name, value) in [
        (CONTENT_SECURITY_POLICY, CONTENT_POLICY),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (X_FRAME_OPTIONS, "DENY"),
        (REFERRER_POLICY, "no-referrer"),
        (RESOURCE_POLICY, "same-origin"),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
}

fn check(method: &Method, uri: &Uri, headers: &HeaderMap, hosts: &[String]) -> Result<(), Problem> {
    let host = headers.get(HOST).and_then(|host| host.to_str().ok()?.parse::<Authority>().ok());
    let host = uri.authority().cloned().or(host);
    let Some(host) = host else { return Err(Problem::bad_request("the `Host` header is missing or invalid")) };
    if !is_own_name(host.host(), hosts) {
        let problem = Problem::forbidden(format!("`{}` is not an allowed host name for this daemon", host.host()));
        return Err(problem.hint("to allow it, add it to `hosts` in [server] of jobq.toml"));
    }
    if method.is_safe() || is_from_own_page(headers, &host) {
        return Ok(());
    }
    let detail = "cross-site requests cannot change the queue";
    Err(Problem::forbidden(detail).hint("use the dashboard, or a non-browser client"))
}

/// Returns whether clients may address the daemon as `host`. Besides the configured `hosts`, IP addresses and
/// `localhost` are always allowed, because DNS rebinding can't affect them.
fn is_own_name(host: &str, hosts: &[String]) -> bool {
    let address = host.trim_start_matches('[').trim_end_matches(']');
    let name = host.trim_end_matches('.').to_ascii_lowercase();
    address.parse::<IpAddr>().is_ok() || name == "localhost" || name.ends_with(".localhost") || hosts.contains(&name)
}

/// Returns whether a request comes from the daemon's own pages or from a client that isn't a browser. A request with
/// neither `Sec-Fetch-Site` nor `Origin` is assumed not to come from a browser.
fn is_from_own_page(headers: &HeaderMap, host: &Authority) -> bool {
    match (headers.get(FETCH_SITE), headers.get(ORIGIN)) {
        (Some(site), _) => site == "same-origin",
        (None, Some(origin)) => {
            let origin = origin.to_str().ok().and_then(|origin| origin.parse::<Uri>().ok());
            origin.is_some_and(|origin| origin.authority() == Some(host))
        }
        (None, None) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(method: &Method, given: &[(HeaderName, &str)]) -> u16 {
        let headers = given.iter().map(|(name, value)| (name.clone(), value.parse().unwrap())).collect();
        let checked = check(method, &Uri::from_static("/v1/jobs"), &headers, &["jobs.example.com".to_owned()]);
        checked.map_or_else(|problem| problem.into_response().status().as_u16(), |()| 200)
    }

    #[test]
    fn only_names_that_nobody_else_controls_are_served() {
        for host in ["127.0.0.1:7440", "[::1]:7440", "localhost", "a.localhost:1", "LOCALHOST.", "Jobs.example.com:443"]
        {
            assert_eq!(status(&Method::GET, &[(HOST, host)]), 200, "{host}");
        }
        for host in ["evil.example:7440", "127.0.0.1.evil.example", "localhost.evil.example", "example.com"] {
            assert_eq!(status(&Method::GET, &[(HOST, host)]), 403, "{host}");
        }
        assert_eq!(status(&Method::GET, &[]), 400);
        assert_eq!(status(&Method::GET, &[(HOST, "a b")]), 400);
    }

    #[test]
    fn other_sites_cannot_post() {
        let post = |more: &[(HeaderName, &str)]| status(&Method::POST, &[&[(HOST, "localhost:7440")], more].concat());
        assert_eq!(post(&[]), 200, "a non-browser client");
        assert_eq!(post(&[(FETCH_SITE, "same-origin"), (ORIGIN, "http://localhost:7440")]), 200);
        assert_eq!(post(&[(ORIGIN, "http://localhost:7440")]), 200);
        for site in ["cross-site", "same-site", "none"] {
            assert_eq!(post(&[(FETCH_SITE, site)]), 403, "{site}");
        }
        for origin in ["http://evil.example", "http://localhost:3000", "null"] {
            assert_eq!(post(&[(ORIGIN, origin)]), 403, "{origin}");
            assert_eq!(
                status(&Method::GET, &[(HOST, "localhost:7440"), (ORIGIN, origin)]),
                200,
                "reading changes nothing"
            );
        }
    }
}
