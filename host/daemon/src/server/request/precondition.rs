//! The headers `If-Match` and `If-None-Match` (RFC 9110, section 13.1).

use axum::extract::FromRequestParts;
use axum::http::header::{HeaderMap, HeaderName, IF_MATCH, IF_NONE_MATCH};
use axum::http::request::Parts;
use jobq_hosting::Precondition;

use crate::server::problem::Problem;

/// The precondition in a request's headers.
pub(crate) struct IfMatch(pub(crate) Precondition);

impl<S: Sync> FromRequestParts<S> for IfMatch {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let headers = &parts.headers;
        let if_match = if headers.contains_key(IF_MATCH) { Some(tags(headers, IF_MATCH)) } else { None };
        Ok(Self(Precondition { if_match, if_none_match: tags(headers, IF_NONE_MATCH) }))
    }
}

/// Returns the entity tags in a header, without their quotes. A tag that has none is accepted too.
fn tags(headers: &HeaderMap, name: HeaderName) -> Vec<String> {
    let lists = headers.get_all(name).into_iter().filter_map(|value| value.to_str().ok());
    lists.flat_map(|list| list.split(',')).map(|tag| tag.trim().trim_matches('"').to_owned()).collect()
}
