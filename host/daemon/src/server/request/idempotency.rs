//! `Idempotency-Key`: lets a client retry a request without enqueueing duplicates.
//!
//! A repetition is recognised by the stored response to its key, or by its job's id if the key is
//! [automatic](crate::api::jobs::automatic_key).

use std::time::{Duration, Instant};

use axum::http::header::{HeaderMap, HeaderName};
use jobq_queue::{Digest, Enqueued, Id, KeyedResponse, NewJob, RequestKey, StoreError, WriteContext};

use super::access::Client;
use super::author::Author;
use super::new_jobs::Admitted;
use crate::api::jobs::automatic_key::AutomaticKey;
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
        Client::LocalOperator | Client::OtherLocalUser | Client::CommandLine | Client::Anonymous => String::new(),
    };
    Ok(Some(RequestKey { key: Digest::of(&[owner.as_bytes(), key.as_bytes()].concat()), body: Digest::of(body) }))
}

/// Returns a request's `Idempotency-Key` if a client has generated it for its own retries.
pub(crate) fn automatic_key_of(headers: &HeaderMap) -> Option<AutomaticKey> {
    AutomaticKey::parse(headers.get(KEY)?.to_str().ok()?)
}

/// How a repetition of a request is recognised.
#[derive(Clone, Default)]
pub(crate) struct Repetition {
    key: Option<RequestKey>,
    /// The id of the request's only job, if it is derived from the key.
    id: Option<Id>,
    /// Whether that id is enough, so that no response has to be stored.
    is_id_enough: bool,
}

impl Repetition {
    /// Recognises a repetition by the stored response to `key`.
    pub(crate) fn by_response(key: Option<RequestKey>) -> Self {
        Self { key, ..Self::default() }
    }

    /// Gives `job` the id derived from its automatic key. `job` is `None` if it was refused this time.
    ///
    /// The job gets that id even if a response is stored too, because the retention may differ on a retry.
    pub(crate) fn by_id(app: &App, key: RequestKey, automatic: AutomaticKey, job: Option<&mut NewJob>) -> Self {
        let id = automatic.job_id(key);
        let mut is_id_enough = false;
        if let Some(job) = job {
            job.id = id.clone();
            let retention = app.host.as_ref().and_then(|host| host.gate.retention(&job.job_type));
            // With a unique key, the response may name another job instead.
            is_id_enough = job.key.is_none() && retention.is_some_and(|kept| !automatic.may_outlast(kept));
        }
        Self { key: Some(key), id: Some(id), is_id_enough }
    }

    async fn write(&self, app: &App, context: &WriteContext, jobs: Vec<NewJob>) -> Result<KeyedResponse, StoreError> {
        match self.key {
            Some(key) if !self.is_id_enough => app.store.enqueue_once(context, key, jobs).await,
            _ => app.store.enqueue(context, jobs).await.map(KeyedResponse::First),
        }
    }

    /// Returns the original response, if the request has already been carried out.
    async fn replay(&self, app: &App) -> Result<Option<KeyedResponse>, StoreError> {
        let Some(key) = self.key else { return Ok(None) };
        if let Some(response) = app.reads.replay(key).await? {
            return Ok(Some(response));
        }
        let Some(id) = &self.id else { return Ok(None) };
        Ok(app.reads.find(id).await?.map(|job| KeyedResponse::Replayed(vec![Enqueued::Added(job.id)])))
    }
}

/// Enqueues the jobs of a request, unless it is a repetition of one that was carried out. Returns the results, and
/// `true` if they are those of that earlier request.
///
/// `jobs` holds the admitted jobs, or why they were refused. A repeated request gets the original results even if its
/// jobs are no longer valid, for example because a parent has died since.
pub(crate) async fn enqueue(
    app: &App,
    author: &Author,
    repetition: Repetition,
    jobs: Result<Admitted, Problem>,
    lock_timeout: Option<Duration>,
) -> Result<(Vec<Enqueued>, bool), Problem> {
    let response = match jobs {
        // `_room` keeps the jobs' reservation until they have been written.
        Ok(Admitted { jobs, room: _room, tenants }) => {
            let lock_deadline = lock_timeout.and_then(|timeout| Instant::now().checked_add(timeout));
            let context = WriteContext { lock_deadline, ..author.requiring(tenants) };
            match repetition.write(app, &context, jobs).await {
                Err(StoreError::Busy) if lock_timeout.is_some() => {
                    repetition.replay(app).await?.ok_or_else(Problem::database_locked)?
                }
                // The database refuses an id that is taken.
                Err(error @ StoreError::Refused(_)) => repetition.replay(app).await?.ok_or(error)?,
                written => written?,
            }
        }
        Err(problem) if problem.is_forbidden() => return Err(problem),
        Err(problem) => repetition.replay(app).await?.ok_or(problem)?,
    };
    match response {
        KeyedResponse::First(results) => Ok((results, false)),
        KeyedResponse::Replayed(results) => Ok((results, true)),
        KeyedResponse::Conflict => Err(Problem::key_conflict()),
    }
}
