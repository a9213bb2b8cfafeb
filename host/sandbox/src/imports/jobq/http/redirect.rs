//! Decides the method, body and headers of the request that follows a redirect, as RFC 9110 and the Fetch standard
//! specify.

use http::header::{
    AUTHORIZATION, CONTENT_ENCODING, CONTENT_LANGUAGE, CONTENT_LOCATION, CONTENT_TYPE, COOKIE, HeaderName, LOCATION,
};
use http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};

use super::request::Prepared;
use super::url;

/// The headers that describe a body. They are removed with the body when a redirect turns a request into a GET.
const OF_BODY: [HeaderName; 4] = [CONTENT_ENCODING, CONTENT_LANGUAGE, CONTENT_LOCATION, CONTENT_TYPE];

/// The headers that are always removed when a redirect leads to another origin.
const CREDENTIALS: [HeaderName; 2] = [AUTHORIZATION, COOKIE];

/// Returns the URL that a response redirects to, or `None` if the response isn't a redirect.
pub(super) fn target(url: &Uri, status: StatusCode, headers: &HeaderMap) -> Option<Result<Uri, String>> {
    if !matches!(status.as_u16(), 301 | 302 | 303 | 307 | 308) {
        return None;
    }
    let location = String::from_utf8_lossy(headers.get(LOCATION)?.as_bytes()).into_owned();
    Some(url::resolve(url, &location))
}

/// Builds the request that follows a redirect to `to`. Credentials and headers that contain a secret aren't sent to
/// another origin.
pub(super) fn follow(
    mut request: Prepared,
    status: StatusCode,
    to: Uri,
    is_secret: impl Fn(&HeaderValue) -> bool,
) -> Prepared {
    let becomes_get = match status {
        StatusCode::MOVED_PERMANENTLY | StatusCode::FOUND => request.method == Method::POST,
        StatusCode::SEE_OTHER => request.method != Method::GET && request.method != Method::HEAD,
        _ => false,
    };
    if becomes_get {
        request.method = Method::GET;
        request.body = None;
        for name in &OF_BODY {
            request.headers.remove(name);
        }
    }

    if !is_same_origin(&request.url, &to) {
        request.is_cross_origin = true;
        let secret: Vec<HeaderName> =
            request.headers.iter().filter(|(_, value)| is_secret(value)).map(|(name, _)| name.clone()).collect();
        for name in CREDENTIALS.iter().chain(&secret) {
            request.headers.remove(name);
        }
    }
    request.url = to;
    request
}

fn is_same_origin(one: &Uri, other: &Uri) -> bool {
    let port = |uri: &Uri| uri.port_u16().unwrap_or(if uri.scheme_str() == Some("https") { 443 } else { 80 });
    let host = |uri: &Uri| uri.host().unwrap_or_default().to_ascii_lowercase();
    one.scheme() == other.scheme() && host(one) == host(other) && port(one) == port(other)
}
