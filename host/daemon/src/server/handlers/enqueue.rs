//! `POST /v1/jobs` and `/v1/jobs/bulk`: new jobs.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::{HeaderMap, HeaderName, HeaderValue, LOCATION};
use jobq_queue::{Enqueued, Id, NewJob, TraceParent};
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::fleet::known_types::KnownTypes;
use crate::api::jobs::bulk::{self, Format};
use crate::api::jobs::new_job::{self, EnqueuedObject, JobFields};
use crate::config::Settings;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::body::{RawBody, require_type};
use crate::server::request::idempotency::RequestKey;
use crate::server::request::parameters::Parameters;
use crate::server::request::view::View;
use crate::server::response::Created;

/// Bytes of the longest body with many jobs.
const MAX_BULK: usize = 64 << 20;

/// The maximum number of jobs in one request.
const MAX_JOBS: usize = 100_000;

/// How a type that nothing serves is enqueued anyway.
const FORCE: &str = "the parameter `force=true` enqueues it anyway";

/// Tells a client that its request had been carried out before.
const REPLAYED: HeaderName = HeaderName::from_static("idempotency-replayed");

/// The jobs that were enqueued together, in the same order.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct EnqueuedJobs {
    jobs: Vec<EnqueuedObject>,
}

/// Enqueue a job
pub(crate) async fn add(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
    body: RawBody<JobFields>,
) -> Result<(HeaderMap, Created<EnqueuedObject>), Problem> {
    let force = force(&mut parameters)?;
    parameters.end()?;
    let (key, trace) = (RequestKey::of(&body.headers, &client)?, trace_of(&body.headers));
    let fields = JobFields::parse(body.json()?).map_err(|error| Problem::bad_request(format!("the body: {error}")))?;
    client.check_type(&fields.r#type)?;
    let settings = app.settings();
    let mut job = fields.job(fields.payload(), &settings)?;
    known(force, FORCE, &client, &settings).require(&job.job_type, &settings)?;
    if !client.may_read_all() {
        for (parent, _) in fields.parents() {
            View::new(&app, &client).resolve(parent).await?;
        }
    }
    job.after = fields.find_parents(&*app.reads).await?;
    job.trace_parent = job.trace_parent.or(trace);
    let mut jobs = vec![job];
    key.iter().for_each(|key| key.name(&mut jobs, &body.bytes));
    let (results, is_replay) = enqueue(&app, jobs, key).await?;
    let Some(result) = results.first() else { return Err(Problem::unavailable("the queue returned no result", 1)) };
    let object = EnqueuedObject::from(result);
    let location = HeaderValue::from_str(&format!("/v1/jobs/{}", object.id));
    let mut headers = replay_headers(is_replay);
    headers.extend(location.ok().map(|location| (LOCATION, location)));
    Ok((headers, Created { is_new: object.added, object }))
}

/// Enqueue many jobs in one transaction, all or none
///
/// The body is a JSON array, or has an object a line.
pub(crate) async fn add_many(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
    body: RawBody<Vec<JobFields>>,
) -> Result<(HeaderMap, Json<EnqueuedJobs>), Problem> {
    let force = force(&mut parameters)?;
    parameters.end()?;
    let (key, trace) = (RequestKey::of(&body.headers, &client)?, trace_of(&body.headers));
    let form = require_type(&body.headers, &["application/x-ndjson", "application/json"])?;
    let format = if form == "application/json" { Format::Array } else { Format::Lines };
    let settings = app.settings();
    let known = known(force, FORCE, &client, &settings);
    // This can take a second, which would delay other requests on an async thread.
    let parse = move || -> Result<_, Problem> {
        let mut jobs = bulk::parse(&body.bytes, format, MAX_JOBS, &settings, &known)?;
        jobs.iter_mut().for_each(|job| job.trace_parent = job.trace_parent.take().or_else(|| trace.clone()));
        key.iter().for_each(|key| key.name(&mut jobs, &body.bytes));
        Ok(jobs)
    };
    let jobs = tokio::task::spawn_blocking(parse).await??;
    if client.is_limited() {
        View::new(&app, &client).check_new(&jobs).await?;
    }
    new_job::check_parents(&jobs, &*app.reads).await?;
    let (results, is_replay) = enqueue(&app, jobs, key).await?;
    let jobs = results.iter().map(EnqueuedObject::from).collect();
    Ok((replay_headers(is_replay), Json(EnqueuedJobs { jobs })))
}

/// The maximum size of a body with many jobs, in bytes.
pub(crate) fn max_bulk(settings: &Settings) -> usize {
    MAX_BULK.max(settings.queue.max_payload)
}

/// The trace of a request, which jobs without one of their own continue. What isn't valid is ignored, as the standard wants it.
fn trace_of(headers: &HeaderMap) -> Option<TraceParent> {
    TraceParent::parse(headers.get("traceparent")?.to_str().ok()?).ok()
}

fn force(parameters: &mut Parameters) -> Result<bool, Problem> {
    Ok(parameters.word("force", &[("true", true), ("false", false)])?.unwrap_or(false))
}

/// The types that count as known. A limited token is checked against its own list instead, which reveals no other types.
pub(super) fn known(force: bool, remedy: &'static str, client: &Client, settings: &Settings) -> KnownTypes {
    if force || client.is_limited() { KnownTypes::All } else { KnownTypes::of(settings, remedy) }
}

fn replay_headers(is_replay: bool) -> HeaderMap {
    HeaderMap::from_iter(is_replay.then_some((REPLAYED, HeaderValue::from_static("true"))))
}

/// Adds the jobs, unless the same request has done so before. Returns whether it had.
async fn enqueue(app: &App, jobs: Vec<NewJob>, key: Option<RequestKey>) -> Result<(Vec<Enqueued>, bool), Problem> {
    let Some(key) = key else { return Ok((insert(app, jobs).await?, false)) };
    let ids: Vec<Id> = jobs.iter().map(|job| job.id.clone()).collect();
    if let Some(results) = key.replay(&*app.store, &ids).await? {
        return Ok((results, true));
    }
    match insert(app, jobs).await {
        Ok(results) => Ok((results, false)),
        // The same request may have arrived twice at the same time.
        Err(problem) => key.replay(&*app.store, &ids).await?.map(|results| (results, true)).ok_or(problem),
    }
}

/// Adds the jobs if `max_pending` leaves room for all of them.
async fn insert(app: &App, jobs: Vec<NewJob>) -> Result<Vec<Enqueued>, Problem> {
    let _room = match app.settings().server.max_pending {
        Some(limit) => Some(app.backlog.reserve(app.reads.clone(), jobs.len() as u64, limit).await?),
        None => None,
    };
    Ok(app.store.enqueue(jobs).await?)
}
