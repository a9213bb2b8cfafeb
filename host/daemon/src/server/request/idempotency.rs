//! `Idempotency-Key`: lets a client retry a request without enqueueing duplicates.
//!
//! Nothing is stored for it. Job ids are derived from the token's name, the key, the body and each job's index, so that
//! the jobs themselves prove that the request was carried out, for every daemon of the queue, as long as they are kept.

use std::collections::HashMap;
use std::mem;

use axum::http::StatusCode;
use axum::http::header::{HeaderMap, HeaderName};
use jobq_queue::{Enqueued, Filter, Id, Inspector, NewJob, StoreError};
use sha2::{Digest, Sha256};
use uuid::Builder;

use super::access::Client;
use crate::server::problem::Problem;

const KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// The most bytes of a key.
const MAX_KEY: usize = 255;

/// Characters of an id that are made of the key alone, up to the last `-` but one.
const OWN: usize = "00000000-0000-8000-".len();

/// The key of a request, as the first half of the ids of its jobs.
#[derive(Clone, Copy)]
pub(crate) struct RequestKey([u8; 8]);

impl RequestKey {
    /// The key of a request, if it has one.
    pub(crate) fn of(headers: &HeaderMap, client: &Client) -> Result<Option<Self>, Problem> {
        let Some(key) = headers.get(KEY) else { return Ok(None) };
        if key.is_empty() || key.len() > MAX_KEY {
            return Err(Problem::bad_request(format!("the header `Idempotency-Key` needs 1 to {MAX_KEY} characters")));
        }
        // Neither a name nor a header can contain NUL.
        let owner = client.name().map(|name| format!("{name}\0")).unwrap_or_default();
        Ok(Some(Self(half(&[owner.as_bytes(), key.as_bytes()]))))
    }

    /// Gives the jobs of a request their ids.
    pub(crate) fn name(&self, jobs: &mut [NewJob], body: &[u8]) {
        let body = Sha256::digest(body);
        let mut renamed = HashMap::new();
        for (number, job) in jobs.iter_mut().enumerate() {
            let mut id = [0; 16];
            id[..8].copy_from_slice(&self.0);
            id[8..].copy_from_slice(&half(&[&body, &number.to_be_bytes()]));
            let id = Id::stored(&Builder::from_custom_bytes(id).into_uuid().to_string());
            renamed.insert(mem::replace(&mut job.id, id.clone()), id);
            // Jobs refer only to earlier ones.
            for dependency in &mut job.after {
                if let Some(parent) = renamed.get(&dependency.parent) {
                    dependency.parent = parent.clone();
                }
            }
        }
    }

    /// The responses for jobs that the same request has added before; `None` if it hasn't.
    ///
    /// # Errors
    /// When another request had the same key.
    pub(crate) async fn replay(&self, store: &dyn Inspector, ids: &[Id]) -> Result<Option<Vec<Enqueued>>, Problem> {
        let mut results = Vec::new();
        for id in ids {
            match store.find(id).await? {
                Some(_) => results.push(Enqueued::Added(id.clone())),
                // Another job held its key, or it was deleted.
                None => results.push(Enqueued::Held(id.clone())),
            }
        }
        if results.iter().any(|result| matches!(result, Enqueued::Added(_))) {
            return Ok(Some(results));
        }
        if !self.is_used(store, ids).await? {
            return Ok(None);
        }
        let detail = "the `Idempotency-Key` was used for a request with another body";
        Err(Problem::new(StatusCode::CONFLICT, "key_conflict", detail).hint("use a new key for each request"))
    }

    async fn is_used(&self, store: &dyn Inspector, ids: &[Id]) -> Result<bool, StoreError> {
        let Some(own) = ids.first().and_then(|id| id.as_str().get(..OWN)) else { return Ok(false) };
        let filter = Filter { id: Some(own.to_owned()), limit: 1, ..Filter::default() };
        Ok(!store.summaries(filter).await?.jobs.is_empty())
    }
}

/// Half of an id, made of these parts.
fn half(parts: &[&[u8]]) -> [u8; 8] {
    let digest = parts.iter().fold(Sha256::new(), |digest, part| digest.chain_update(part)).finalize();
    let mut half = [0; 8];
    half.copy_from_slice(&digest[..8]);
    half
}
