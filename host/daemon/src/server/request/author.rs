//! Identifies the author of a request, for the audit log.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use jobq_queue::acting_for;

use super::access::Client;
use super::guard::FETCH_SITE;
use crate::server::problem::Problem;
use crate::server::transport::peer::Peer;

/// Who made a request, as `NAME@ADDRESS`. `NAME` is the token's name. Without a token, it is `dashboard` for a browser
/// and `http` for other clients.
pub(crate) struct Author(Arc<str>);

impl<S: Sync> FromRequestParts<S> for Author {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let address = parts.extensions.get::<Peer>().map_or_else(|| "unknown".to_owned(), |peer| peer.0.to_string());
        let name = match parts.extensions.get() {
            Some(Client::Known { name, .. }) => name,
            // Only browsers send `Sec-Fetch-Site`.
            _ if parts.headers.contains_key(FETCH_SITE) => "dashboard",
            _ => "http",
        };
        Ok(Self(format!("{name}@{address}").into()))
    }
}

impl Author {
    /// Runs `change`, so that the audit log attributes its writes to this author.
    pub(crate) async fn scope<T>(self, change: impl Future<Output = T>) -> T {
        acting_for(self.0, change).await
    }
}
