//! Identifies the author of a request, and builds the [`WriteContext`] of its writes.

use std::sync::Arc;
use std::time::Instant;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use jobq_queue::{TenantName, WriteContext};

use super::access::Client;
use super::guard::FETCH_SITE;
use super::lock_timeout::LockDeadline;
use crate::api::addition::Addition;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::repeats::Work;
use crate::server::transport::peer::Peer;

/// Who made a request, and how long they will wait for SQLite's write lock.
pub(crate) struct Author {
    /// `NAME@ADDRESS`, where `NAME` is the token's name. Without a token, it is `dashboard` for a browser and `http`
    /// for other clients. For a command that has opened the database itself, it is `USER@HOST`.
    name: Arc<str>,
    lock_deadline: Option<Instant>,
    /// The work of a request that loads code, which its author may have stopped waiting for.
    work: Option<Work>,
}

impl<S: Sync> FromRequestParts<S> for Author {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let lock_deadline = parts.extensions.get().map(|LockDeadline(deadline)| *deadline);
        let work = parts.extensions.get().cloned();
        if parts.extensions.get() == Some(&Client::CommandLine) {
            return Ok(Self { name: WriteContext::local().author.clone(), lock_deadline, work });
        }
        let address = parts.extensions.get::<Peer>().map_or_else(|| "unknown".to_owned(), |peer| peer.ip().to_string());
        let name = match parts.extensions.get() {
            Some(Client::Known { name, .. }) => name,
            // Only browsers send `Sec-Fetch-Site`.
            _ if parts.headers.contains_key(FETCH_SITE) => "dashboard",
            _ => "http",
        };
        Ok(Self { name: format!("{name}@{address}").into(), lock_deadline, work })
    }
}

impl Author {
    /// Returns whether the author of a request that loads code is still waiting for its response.
    pub(crate) fn is_waiting(&self) -> bool {
        self.work.as_ref().is_none_or(Work::is_awaited)
    }

    /// Checks a client's write that adds something to the queue, and returns its context.
    pub(crate) async fn to_add(
        &self,
        app: &App,
        client: &Client,
        addition: &Addition,
    ) -> Result<WriteContext, Problem> {
        Ok(self.requiring(app.admit(client.name(), addition).await?))
    }

    /// Returns the context of a write that stores something for the types of `tenants`.
    pub(crate) fn requiring(&self, tenants: Vec<TenantName>) -> WriteContext {
        WriteContext { author: self.name.clone(), required_tenants: tenants, lock_deadline: self.lock_deadline }
    }

    /// Returns the context of a write that stops work, deletes something or belongs to an attempt. It requires no tenant,
    /// because an erasure deletes those rows whether it comes before or after the write.
    pub(crate) fn to_change(&self) -> WriteContext {
        self.requiring(Vec::new())
    }
}
