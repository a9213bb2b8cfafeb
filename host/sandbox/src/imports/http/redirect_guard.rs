//! Prevents a server from using a redirect to trigger a request with another origin's secret headers.
//!
//! With `wasi:http` the guest follows redirects, so the host can't tell the next request from one that the handler
//! meant to send. The host therefore refuses the redirect response itself.

use http::header::LOCATION;
use http::{Response, Uri};
use url::Url;

use super::errors::{Failure, SendError};
use super::policy::HttpPolicy;
use crate::grants::origin::Origin;

/// Refuses a response from `origin` if it redirects to a different origin, and the host adds secret headers to requests
/// for that other origin.
pub(super) fn check<B>(response: &Response<B>, origin: &Origin, policy: &HttpPolicy) -> Result<(), SendError> {
    if policy.headers.is_empty() || !response.status().is_redirection() {
        return Ok(());
    }
    let has_secrets = |target: &Origin| policy.headers.iter().any(|header| header.origin.allows(target));
    for location in response.headers().get_all(LOCATION) {
        let reason = match target(origin, location.as_bytes()) {
            Some(target) if target == *origin || !has_secrets(&target) => continue,
            Some(target) => format!("it redirects to {target}, which would get the `headers` of its grant"),
            None => "it redirects to an ambiguous URL, which could lead to an origin with `headers`".to_owned(),
        };
        return Err(policy.deny(Failure::Denied, origin, &reason));
    }
    Ok(())
}

/// Returns the origin that `location` leads to, or `None` if HTTP libraries could disagree about it.
fn target(base: &Origin, location: &[u8]) -> Option<Origin> {
    let before_query = location.split(|byte| b"?#".contains(byte)).next()?;
    // URL parsers disagree on whether a backslash is a slash and whether tabs are removed, so the target is unknown.
    if before_query.iter().any(|byte| b"\\\t".contains(byte)) {
        return None;
    }

    let base = Url::parse(&base.to_string()).ok()?;
    let url = base.join(&String::from_utf8_lossy(location)).ok()?;
    if !url.username().is_empty() || url.password().is_some() {
        return None;
    }
    let uri: Uri = url.origin().ascii_serialization().parse().ok()?;
    Origin::of(&uri).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_location_has_one_origin_or_none() {
        let base = Origin::of(&Uri::from_static("https://hooks.test")).unwrap();
        for (location, expected) in [
            ("/next?path=C:\\", Some("https://hooks.test")),
            ("//API.test/v1", Some("https://api.test")),
            ("http://api.test:8080", Some("http://api.test:8080")),
            ("https://%61pi.test", Some("https://api.test")),
            ("https://hooks.test\\@api.test/", None),
            ("https://hooks.test@api.test/", None),
            ("/\t/api.test", None),
            ("https://", None),
        ] {
            assert_eq!(target(&base, location.as_bytes()).map(|origin| origin.to_string()).as_deref(), expected);
        }
    }

    /// `Url::origin` recursed once for each prefix before url 2.5.9 (RUSTSEC-2026-0592).
    #[test]
    fn nested_blob_urls_do_not_overflow_the_stack() {
        let base = Origin::of(&Uri::from_static("https://hooks.test")).unwrap();
        let location = "blob:".repeat(12_000) + "https://api.test/";
        assert_eq!(target(&base, location.as_bytes()), None);
    }
}
