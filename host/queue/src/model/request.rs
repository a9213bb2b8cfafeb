//! Idempotent enqueue requests: a client that got no response can repeat its request, and gets the first response.

use std::time::Duration;

use crate::{Digest, Enqueued};

/// Identifies an enqueue request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestKey {
    /// A hash of the client's identity and the key that it chose.
    pub key: Digest,
    /// A hash of the request, to detect a key that is used for two different ones.
    pub body: Digest,
}

impl RequestKey {
    /// How long a response is stored, whatever happens to its jobs.
    pub const RETENTION: Duration = Duration::from_secs(7 * 86_400);
}

/// The response to a request with a [`RequestKey`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyedResponse {
    /// The jobs were enqueued now.
    First(Vec<Enqueued>),
    /// The request was carried out before, with these results. Nothing was written.
    Replayed(Vec<Enqueued>),
    /// The key was used for another request. Nothing was written.
    Conflict,
}
