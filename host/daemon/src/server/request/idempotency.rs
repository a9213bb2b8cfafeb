//! `Idempotency-Key`: lets a client retry a request without enqueueing duplicates.

use std::time::{Duration, Instant};

use axum::http::StatusCode;
use axum::http::header::{HeaderMap, HeaderName};
use jobq_queue::{Digest, Enqueued, KeyedResponse, NewJob, RequestKey, StoreError, WriteContext};

use super::access::Client;
use super::author::Author;
use super::new_jobs::Admitted;
use crate::server::app::App;
use crate::server::problem::Problem;

const KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// The maximum length of a key, in bytes.
const MAX_KEY: usize = 255;

/// Returns the hashes of a request's `Idempotency-Key` and body, or `None` if it has no such header. The key is hashed
/// with the name of the client's token, so each token has its own keys.
pub(crate) fn key_of(headers: &HeaderMap, body: &[u8], client: &Client) -> Result<Option<RequestKey>, Problem> {
    let Some(key) = headers.get(KEY) else { return Ok(None) };
    if key.is_empty() || key.len() > MAX_KEY {
        return Err(Problem::bad_request(format!("the `Idempotency-Key` header must have 1 to {MAX_KEY} characters")));
    }
    // NUL separates the token's name from the key unambiguously, because neither can contain it.
    let owner = match client {
        Client::Known { name, tenant_since: Some(since), .. } => format!("{name} {}\0", since.as_millis()),
        Client::Known { name, .. } => format!("{name}\0"),
        Client::Anyone | Client::CommandLine | Client::Anonymous => String::new(),
    };
    Ok(Some(RequestKey { key: Digest::of(&[owner.as_bytes(), key.as_bytes()].concat()), body: Digest::of(body) }))
}

/// Enqueues the jobs of a request, unless a request with the same `key` has already been processed. Returns the
/// results, and `true` if they are the stored results of that earlier request.
///
/// `jobs` holds the admitted jobs, or why they were refused. A repeated request gets the original results even if its
/// jobs are no longer valid, for example because a parent has died since.
pub(crate) async fn enqueue(
    app: &App,
    author: &Author,
    key: Option<RequestKey>,
    jobs: Result<Admitted, Problem>,
    lock_timeout: Option<Duration>,
) -> Result<(Vec<Enqueued>, bool), Problem> {
    let response = match jobs {
        // `_room` keeps the jobs' reservation until they have been written.
        Ok(Admitted { jobs, room: _room, tenants }) => {
            let lock_deadline = lock_timeout.and_then(|timeout| Instant::now().checked_add(timeout));
            let context = WriteContext { lock_deadline, ..author.requiring(tenants) };
            match write(app, &context, key, jobs).await {
                Err(StoreError::Busy) if lock_timeout.is_some() => {
                    replay(app, key).await?.ok_or_else(Problem::database_locked)?
                }
                written => written?,
            }
        }
        Err(problem) if problem.is_forbidden() => return Err(problem),
        Err(problem) => replay(app, key).await?.ok_or(problem)?,
    };
    match response {
        KeyedResponse::First(results) => Ok((results, false)),
        KeyedResponse::Replayed(results) => Ok((results, true)),
        KeyedResponse::Conflict => {
            let detail = "the `Idempotency-Key` was already used for a request with a different body";
            Err(Problem::new(StatusCode::CONFLICT, "key_conflict", detail).hint("use a new key for each request"))
        }
    }
}

async fn write(
    app: &App,
    context: &WriteContext,
    key: Option<RequestKey>,
    jobs: Vec<NewJob>,
) -> Result<KeyedResponse, StoreError> {
    match key {
        Some(key) => app.store.enqueue_once(context, key, jobs).await,
        None => app.store.enqueue(context, jobs).await.map(KeyedResponse::First),
    }
}

async fn replay(app: &App, key: Option<RequestKey>) -> Result<Option<KeyedResponse>, StoreError> {
    let Some(key) = key else { return Ok(None) };
    app.reads.replay(key).await
}
