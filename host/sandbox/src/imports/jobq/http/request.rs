//! Validates a guest's request and fills in its default headers.

use bytes::Bytes;
use http::header::{ACCEPT_ENCODING, CONTENT_LENGTH, HOST};
use http::{HeaderMap, HeaderName, HeaderValue, Method, Uri};

use super::url;
use crate::bindings::jobq::handler::http::{HttpError, Request};
use crate::grants::header::CONNECTION_HEADERS;
use crate::imports::http::{CrossOrigin, fields};

/// An invalid header name is truncated to this many bytes in the error.
const SHOWN: usize = 100;

/// A guest's request that has been validated and given its default headers.
#[derive(Clone, Debug)]
pub(super) struct Prepared {
    pub(super) method: Method,
    pub(super) url: Uri,
    pub(super) headers: HeaderMap,
    pub(super) body: Option<Bytes>,
    /// Whether the host decompresses the response, which it does unless the guest set `accept-encoding` itself.
    pub(super) decodes: bool,
    /// Whether any redirect so far has changed the origin.
    pub(super) is_cross_origin: bool,
}

impl Prepared {
    /// Validates a guest's request. `max` is the maximum size of its body, in bytes.
    pub(super) fn new(request: Request, max: usize) -> Result<Self, HttpError> {
        let Request { method, url, headers, body, timeout_ms: _, max_redirects: _ } = request;
        let method = Method::from_bytes(method.as_bytes()).map_err(|_| {
            HttpError::Invalid("the method must be a word such as GET, without spaces or line breaks".into())
        })?;
        let url = url::parse(&url).map_err(HttpError::Invalid)?;
        let mut headers = checked(headers).map_err(HttpError::Invalid)?;

        if let Some(host) = headers.remove(HOST)
            && !is_host_of(&host, &url)
        {
            return Err(HttpError::Invalid("the header `host` does not match the URL's host; remove it".into()));
        }
        let length = body.as_ref().map_or(0, Vec::len);
        if let Some(given) = headers.remove(CONTENT_LENGTH)
            && given.as_bytes() != length.to_string().as_bytes()
        {
            let text = format!("the header `content-length` does not match the body's {length} bytes; remove it");
            return Err(HttpError::Invalid(text));
        }
        if length > max {
            return Err(HttpError::TooLarge(max as u64));
        }

        let decodes = !headers.contains_key(ACCEPT_ENCODING);
        if decodes {
            headers.insert(ACCEPT_ENCODING, HeaderValue::from_static("gzip, br"));
        }
        Ok(Self { method, url, headers, body: body.map(Bytes::from), decodes, is_cross_origin: false })
    }

    /// Builds the request to send. It is called once at first, and again after each redirect.
    pub(super) fn request(&self) -> http::Request<Bytes> {
        let mut request = http::Request::new(self.body.clone().unwrap_or_default());
        *request.method_mut() = self.method.clone();
        *request.uri_mut() = self.url.clone();
        *request.headers_mut() = self.headers.clone();
        if self.is_cross_origin {
            request.extensions_mut().insert(CrossOrigin);
        }
        // Servers may refuse these methods without a `content-length`, even if there is no body.
        let expects_body = [Method::POST, Method::PUT, Method::PATCH].contains(&self.method);
        if self.body.is_some() || expects_body {
            let length = request.body().len();
            request.headers_mut().insert(CONTENT_LENGTH, HeaderValue::from(length));
        }
        request
    }
}

fn checked(list: Vec<(String, String)>) -> Result<HeaderMap, String> {
    let lengths = list.iter().map(|(name, value)| name.len() + value.len());
    fields::check_lengths(lengths).map_err(|limits| format!("the headers are too large: {limits}"))?;
    let mut headers = HeaderMap::with_capacity(list.len() + 4);
    for (name, value) in list {
        let shown = || name[..name.floor_char_boundary(SHOWN)].escape_default();
        let lower = name.to_ascii_lowercase();
        if CONNECTION_HEADERS.contains(&lower.as_str()) {
            return Err(format!("the header `{lower}` can't be set, because the host manages connections"));
        }
        let Ok(name) = HeaderName::try_from(&name) else {
            return Err(format!("`{}` is not a header name", shown()));
        };
        let Ok(value) = HeaderValue::from_bytes(value.trim_matches([' ', '\t']).as_bytes()) else {
            return Err(format!("the value of the header `{name}` contains a line break or another control character"));
        };
        let is_single = name == HOST || name == CONTENT_LENGTH;
        if headers.append(name.clone(), value) && is_single {
            return Err(format!("the header `{name}` is set twice"));
        }
    }
    Ok(headers)
}

fn is_host_of(host: &HeaderValue, url: &Uri) -> bool {
    let authority = url.authority().map_or("", |authority| authority.as_str());
    let port = if url.scheme_str() == Some("https") { ":443" } else { ":80" };
    let plain = |text: &str| text.strip_suffix(port).unwrap_or(text).to_ascii_lowercase();
    host.to_str().is_ok_and(|host| plain(host) == plain(authority))
}
