//! The URL of a request, and where a redirect leads.
//!
//! Requests use [`Uri`] instead of [`Url`], because `Url` normalizes what it parses. `Url` turns hosts that grants
//! refuse, such as `2130706433`, into hosts that grants allow. It also rewrites `..` in a path and `'` in a query,
//! which breaks signed URLs.

use http::Uri;
use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use url::{ParseError, Url};

/// The maximum length of a URL, in bytes.
const MAX_LEN: usize = 64 << 10;

/// The characters that `parse` percent-encodes in the path and query. They are invalid in a URL, but people write them
/// anyway, and browsers escape them too.
const ESCAPED: &AsciiSet =
    &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'\\').add(b'^').add(b'`').add(b'{').add(b'|').add(b'}');

/// The characters that [`join_paths`] percent-encodes so that [`Url`] can't normalize them: everything except letters,
/// digits, `/` and `.`.
const OPAQUE: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.');

/// Parses an absolute URL; the error says what is wrong, and quotes nothing, because URLs may contain secrets.
pub(super) fn parse(text: &str) -> Result<Uri, String> {
    if text.len() > MAX_LEN {
        return Err(format!("the URL has {} bytes; at most {MAX_LEN} are allowed", text.len()));
    }
    if text.bytes().any(|byte| byte.is_ascii_control()) {
        return Err("the URL contains a control character, such as a line break; percent-encode it".into());
    }
    let Some((scheme, rest)) = text.split_once("://") else {
        return Err("the URL has no scheme: start it with https:// or http://".into());
    };
    if !scheme.eq_ignore_ascii_case("http") && !scheme.eq_ignore_ascii_case("https") {
        return Err("the scheme of the URL must be https or http".into());
    }

    let rest = rest.split('#').next().unwrap_or_default();
    let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    if authority.is_empty() {
        return Err("the URL has no host".into());
    }
    let slash = if path.starts_with('/') { "" } else { "/" };
    let url = format!("{}://{authority}{slash}{}", scheme.to_ascii_lowercase(), utf8_percent_encode(path, ESCAPED));
    Uri::try_from(url).map_err(|error| format!("the URL is malformed: {error}"))
}

/// Resolves a redirect's `location`, which may be relative, against `base`.
pub(super) fn resolve(base: &Uri, location: &str) -> Result<Uri, String> {
    let location = location.trim_matches([' ', '\t']);
    let scheme = base.scheme_str().unwrap_or_default();
    let authority = base.authority().map_or("", |a| a.as_str());
    if Url::parse(location) != Err(ParseError::RelativeUrlWithoutBase) {
        return parse(location);
    }
    if location.starts_with("//") {
        return parse(&format!("{scheme}:{location}"));
    }

    let end = location.find(['?', '#']).unwrap_or(location.len());
    let (path, suffix) = location.split_at(end);
    let path = match path {
        "" => base.path().to_owned(),
        path => join_paths(base.path(), path).map_err(|error| format!("the URL is malformed: {error}"))?,
    };
    // An empty location, or one with only a fragment, keeps the query of `base` (RFC 3986, section 5.2.2).
    let keeps_query = location.is_empty() || location.starts_with('#');
    let query = match base.query() {
        Some(query) if keeps_query => format!("?{query}"),
        _ => String::new(),
    };
    parse(&format!("{scheme}://{authority}{path}{query}{suffix}"))
}

/// Joins two paths and resolves `.` and `..`. Other punctuation is escaped during the join, so that [`Url`] can't
/// normalize it.
fn join_paths(base: &str, path: &str) -> Result<String, ParseError> {
    let base = utf8_percent_encode(base, OPAQUE).to_string();
    let path = utf8_percent_encode(path, OPAQUE).to_string();
    let joined = Url::parse(&format!("http://host{base}"))?.join(&path)?;
    Ok(percent_decode_str(joined.path()).decode_utf8_lossy().into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_absolute_url_is_parsed_and_escaped() {
        for (text, wanted) in [
            ("http://example.com", "http://example.com/"),
            ("HTTP://example.com?q=1", "http://example.com/?q=1"),
            ("https://example.com/a#fragment", "https://example.com/a"),
            ("https://example.com/a b/ü?q=\"{}\"", "https://example.com/a%20b/%C3%BC?q=%22%7B%7D%22"),
            ("https://example.com/a/../%2e?q='", "https://example.com/a/../%2e?q='"),
            ("http://2130706433/a\\b", "http://2130706433/a%5Cb"),
            ("https://example.com/%20", "https://example.com/%20"),
        ] {
            assert_eq!(parse(text).expect(text).to_string(), wanted);
        }
    }

    #[test]
    fn a_malformed_url_is_refused_without_quoting_it() {
        let long = format!("http://example.com/secret{}", "x".repeat(100_000));
        for (text, wanted) in [
            ("example.com/secret", "no scheme"),
            ("/secret", "no scheme"),
            ("", "no scheme"),
            ("ftp://example.com/secret", "must be https or http"),
            ("http:///secret", "no host"),
            ("http://", "no host"),
            ("http://example.com/secret\r\nx: y", "control character"),
            ("http://exa mple.com/secret", "malformed"),
            ("http://[::1/secret", "malformed"),
            (&long, "100025 bytes"),
        ] {
            let error = parse(text).expect_err(text);
            assert!(error.contains(wanted) && !error.contains("secret"), "{text}: {error}");
        }
    }

    #[test]
    fn a_location_is_resolved_as_rfc_3986_says() {
        let base: Uri = "http://a/b/c/d;p?q".parse().expect("a URL");
        for (location, wanted) in [
            ("https://other:8/x", "https://other:8/x"),
            ("g", "http://a/b/c/g"),
            ("./g", "http://a/b/c/g"),
            ("g/", "http://a/b/c/g/"),
            ("/g", "http://a/g"),
            ("//g", "http://g/"),
            ("?y", "http://a/b/c/d;p?y"),
            ("g?y", "http://a/b/c/g?y"),
            ("#s", "http://a/b/c/d;p?q"),
            ("g#s", "http://a/b/c/g"),
            ("", "http://a/b/c/d;p?q"),
            (".", "http://a/b/c/"),
            ("..", "http://a/b/"),
            ("../g", "http://a/b/g"),
            ("../..", "http://a/"),
            ("../../g", "http://a/g"),
            ("../../../g", "http://a/g"),
            ("/./g", "http://a/g"),
            ("/../g", "http://a/g"),
            ("g.", "http://a/b/c/g."),
            ("..g", "http://a/b/c/..g"),
            ("./g/.", "http://a/b/c/g/"),
            ("g/../h", "http://a/b/c/h"),
            ("g?y/../x", "http://a/b/c/g?y/../x"),
            (" /g\t", "http://a/g"),
            ("/ü x", "http://a/%C3%BC%20x"),
            ("%2e%2e/g%2f?q='", "http://a/b/c/%2e%2e/g%2f?q='"),
            ("/\\other", "http://a/%5Cother"),
            ("//0x7f.1", "http://0x7f.1/"),
            ("g\th", ""),
            ("http:g", ""),
            ("a:8/x", ""),
        ] {
            let resolved = resolve(&base, location).map(|uri| uri.to_string()).unwrap_or_default();
            assert_eq!(resolved, wanted, "{location}");
        }
    }
}
