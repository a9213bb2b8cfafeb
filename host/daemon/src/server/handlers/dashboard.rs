//! Serves the dashboard, whose files are embedded in the binary.

use std::io::{self, Read};

use axum::body::Body;
use axum::http::header::{
    ACCEPT, ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, HeaderMap, HeaderValue, VARY,
};
use axum::http::uri::PathAndQuery;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Redirect, Response};
use flate2::read::GzDecoder;

use crate::server::problem::Problem;

/// The path and gzip-compressed content of each file of the dashboard. `build.rs` generates the list.
static FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/dashboard.rs"));

/// The page served by a binary that was built without the dashboard.
const NO_DASHBOARD: &str = "<!doctype html><html lang=\"en\"><title>jobq</title><h1>jobq</h1>\
     <p>This binary was built without the dashboard. The API is at <a href=\"v1/status\">/v1</a>, \
     and <a href=\"openapi.json\">/openapi.json</a> describes it.</p></html>";

/// The names of files in this directory contain a hash of their content, so browsers may cache them indefinitely.
const ASSETS: &str = "/assets/";

/// Responds with the dashboard's file at `uri`. The file is compressed if the request headers in `client` accept gzip.
pub(crate) fn file(uri: &Uri, client: &HeaderMap) -> Response {
    let path = uri.path();
    let wanted = if path == "/" { "index.html" } else { path.strip_prefix('/').unwrap_or(path) };
    let Some((name, content)) = FILES.iter().find(|(name, _)| *name == wanted) else {
        return missing_file(uri, client);
    };

    let is_compressed = takes_gzip(client);
    let body = if is_compressed { Ok(Body::from(*content)) } else { unpacked(content).map(Body::from) };
    let Ok(body) = body else { return StatusCode::INTERNAL_SERVER_ERROR.into_response() };
    let mut response = (StatusCode::OK, body).into_response();
    let headers = response.headers_mut();
    headers.insert(VARY, HeaderValue::from_name(ACCEPT_ENCODING));
    if is_compressed {
        headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    }
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type(name)));
    let lifetime = if path.starts_with(ASSETS) { "public, max-age=31536000, immutable" } else { "no-cache" };
    headers.insert(CACHE_CONTROL, HeaderValue::from_static(lifetime));
    response
}

/// Responds to a path that isn't one of the dashboard's files. A browser is redirected to the dashboard's page for it.
fn missing_file(uri: &Uri, client: &HeaderMap) -> Response {
    let path = uri.path();
    if path == "/" {
        return ([(CONTENT_TYPE, "text/html; charset=utf-8")], NO_DASHBOARD).into_response();
    }

    let accept = client.get(ACCEPT).and_then(|value| value.to_str().ok());
    let is_browser = accept.is_some_and(|accept| accept.contains("text/html"));
    if is_browser && !path.starts_with(ASSETS) {
        return Redirect::temporary(&route_of(uri)).into_response();
    }
    Problem::not_found(format!("there is nothing at `{path}`")).into_response()
}

/// Converts a path such as `/jobs/ID` to the dashboard's URL for that page, `./../#/jobs/ID`. The URL is relative,
/// because a reverse proxy may add a path prefix that the daemon doesn't know.
fn route_of(uri: &Uri) -> String {
    let up = "../".repeat(uri.path().matches('/').count().saturating_sub(1));
    format!("./{up}#{}", uri.path_and_query().map_or("/", PathAndQuery::as_str))
}

/// Whether `Accept-Encoding` lists gzip with a non-zero weight.
fn takes_gzip(client: &HeaderMap) -> bool {
    for value in client.get_all(ACCEPT_ENCODING) {
        let Ok(codings) = value.to_str() else { continue };
        for coding in codings.split(',') {
            let (name, weight) = coding.split_once(';').unwrap_or((coding, "q=1"));
            let weight = weight.trim().strip_prefix("q=").and_then(|weight| weight.trim().parse::<f32>().ok());
            if name.trim().eq_ignore_ascii_case("gzip") && weight != Some(0.0) {
                return true;
            }
        }
    }
    false
}

fn unpacked(content: &[u8]) -> io::Result<Vec<u8>> {
    let mut unpacked = Vec::new();
    GzDecoder::new(content).read_to_end(&mut unpacked)?;
    Ok(unpacked)
}

fn content_type(name: &str) -> &'static str {
    match name.rsplit('.').next().unwrap_or_default() {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "ico" => "image/x-icon",
        "woff2" => "font/woff2",
        "json" | "webmanifest" => "application/json",
        _ => "application/octet-stream",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_compressed_for_clients_that_accept_it() {
        for (value, takes) in [
            ("gzip, deflate, br, zstd", true),
            ("br;q=1.0, GZIP;q=0.5", true),
            ("gzip;q=0", false),
            ("gzip; q=0.000", false),
            ("identity", false),
        ] {
            let client = HeaderMap::from_iter([(ACCEPT_ENCODING, HeaderValue::from_static(value))]);
            assert_eq!(takes_gzip(&client), takes, "{value}");
        }
        assert!(!takes_gzip(&HeaderMap::new()));
    }

    #[test]
    fn a_browser_loads_less_than_150_kb() {
        let sum: usize = FILES.iter().map(|(_, content)| content.len()).sum();
        assert!(sum < 150_000, "{sum} bytes, compressed");
    }
}
