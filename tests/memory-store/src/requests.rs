//! The responses to requests with an idempotency key.

use std::collections::BTreeMap;

use jobq_queue::{Digest, Enqueued, KeyedResponse, RequestKey, Timestamp};

/// By key: the hash of the body, the results, and their time.
#[derive(Debug, Default)]
pub(crate) struct Requests(BTreeMap<Digest, (Digest, Vec<Enqueued>, Timestamp)>);

impl Requests {
    pub(crate) fn find(&self, request: RequestKey) -> Option<KeyedResponse> {
        let (body, results, _) = self.0.get(&request.key)?;
        Some(if *body == request.body { KeyedResponse::Replayed(results.clone()) } else { KeyedResponse::Conflict })
    }

    pub(crate) fn add(&mut self, request: RequestKey, results: Vec<Enqueued>, now: Timestamp) {
        self.0.insert(request.key, (request.body, results, now));
    }

    pub(crate) fn prune(&mut self, now: Timestamp) {
        self.0.retain(|_, (.., at)| *at >= now.before(RequestKey::RETENTION));
    }
}
