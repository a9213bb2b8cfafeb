//! Redirects, by the rules of the Fetch standard, which the host's `send` follows too.

use super::error::ErrorKind;
use super::request::Outgoing;
use super::response::Response;

const BODY_HEADERS: [&str; 4] = ["content-encoding", "content-language", "content-location", "content-type"];
const CREDENTIAL_HEADERS: [&str; 2] = ["authorization", "cookie"];

/// The minimum length of a secret in jobq.toml, in bytes.
const MIN_SECRET: usize = 8;

/// Where a response redirects to; `None` if it doesn't.
pub(super) fn location(response: &Response) -> Option<&str> {
    match response.status() {
        301 | 302 | 303 | 307 | 308 => response.header("location"),
        _ => None,
    }
}

/// Turns a request into the one that follows its redirect.
pub(super) fn follow(request: &mut Outgoing, status: u16, location: &str) -> Result<(), ErrorKind> {
    let invalid = |error| ErrorKind::Broken(format!("it redirects to an invalid URL: {error}"));
    let url = request.url.resolve(location).map_err(invalid)?;
    let becomes_get = match status {
        301 | 302 => request.method == "POST",
        303 => request.method != "HEAD",
        _ => false,
    };
    if becomes_get {
        request.method = "GET".into();
        request.body = None;
        request.headers.retain(|(name, _)| !is_one_of(&BODY_HEADERS, name));
    }
    if url.origin() != request.url.origin() {
        request.headers.retain(|(name, value)| !is_one_of(&CREDENTIAL_HEADERS, name) && !may_contain_secret(value));
    }
    request.url = url;
    Ok(())
}

fn is_one_of(names: &[&str], name: &str) -> bool {
    names.iter().any(|other| other.eq_ignore_ascii_case(name))
}

/// Whether a header contains the value of an environment variable. A guest can't tell which variables are secrets.
fn may_contain_secret(header: &str) -> bool {
    std::env::vars_os().any(|(_, value)| value.len() >= MIN_SECRET && header.contains(&*value.to_string_lossy()))
}

#[cfg(test)]
mod tests {
    use crate::http::{Request, Response, post, put};
    use crate::testing::{Fake, HttpRequest};

    fn redirected(request: Request, status: u16, location: &str) -> HttpRequest {
        let fake = Fake::new().http(Response::new(status).with_header("location", location)).http(Response::new(200));
        assert_eq!(request.stream(&fake.context()).unwrap().status(), 200);
        fake.requests().remove(1)
    }

    #[test]
    fn the_status_decides_about_method_and_body() {
        let url = "https://a.example";
        for (request, status, method, body) in [
            (post(url), 302, "GET", ""),
            (put(url), 302, "PUT", "1"),
            (put(url), 303, "GET", ""),
            (post(url), 307, "POST", "1"),
        ] {
            let next = redirected(request.json(&1), status, "/next");
            assert_eq!((next.method.as_str(), &*next.text()), (method, body), "{status}");
            assert_eq!(next.header("content-type").is_some(), !body.is_empty(), "{status}");
        }
    }

    #[test]
    fn credentials_stay_at_their_origin() {
        let variable = std::env::var("CARGO_MANIFEST_DIR").unwrap();
        let request = put("https://a.example")
            .header("Authorization", "Bearer 1")
            .header("X-Api-Key", format!("key {variable}"))
            .header("Range", "bytes=0-9");
        let kept = |location| {
            let next = redirected(request.clone(), 307, location);
            ["authorization", "x-api-key", "range"].map(|name| next.header(name).is_some())
        };
        assert_eq!(kept("/next"), [true, true, true]);
        assert_eq!(kept("https://b.example"), [false, false, true]);
        assert_eq!(kept("http://a.example"), [false, false, true]);
    }
}
