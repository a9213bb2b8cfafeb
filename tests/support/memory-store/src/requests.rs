//! The responses to requests with an idempotency key.

use std::collections::BTreeMap;

use jobq_queue::{Digest, Enqueued, KeyedResponse, RequestKey, Timestamp};

/// The stored responses, by the hash of their idempotency key.
#[derive(Debug, Default)]
pub(crate) struct Requests(BTreeMap<Digest, Response>);

#[derive(Debug)]
struct Response {
    /// The hash of the request's body, which detects a key that is reused for a different request.
    body: Digest,
    results: Vec<Enqueued>,
    stored_at: Timestamp,
}

impl Requests {
    pub(crate) fn find(&self, request: RequestKey) -> Option<KeyedResponse> {
        let response = self.0.get(&request.key)?;
        if response.body != request.body {
            return Some(KeyedResponse::Conflict);
        }
        Some(KeyedResponse::Replayed(response.results.clone()))
    }

    pub(crate) fn add(&mut self, request: RequestKey, results: Vec<Enqueued>, now: Timestamp) {
        self.0.insert(request.key, Response { body: request.body, results, stored_at: now });
    }

    pub(crate) fn prune(&mut self, now: Timestamp) {
        self.0.retain(|_, response| response.stored_at >= now.before(RequestKey::RETENTION));
    }
}
