//! `POST /v1/jobs` and `/v1/jobs/bulk`: new jobs.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::{HeaderMap, HeaderName, HeaderValue, LOCATION};
use jobq_queue::{Enqueued, NewJob, Status, TraceParent};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::api::fleet::known_types::KnownTypes;
use crate::api::jobs::new_job::{EnqueuedObject, JobFields, ManyJobs};
use crate::api::status::count;
use crate::config::Settings;
use crate::server::app::App;
use crate::server::problem::{ItemProblem, Problem};
use crate::server::request::body::{LazyBody, read, require_type};
use crate::server::request::idempotency::RequestKey;
use crate::server::request::parameters::Parameters;
use crate::server::response::Created;

/// Bytes of the longest body with many jobs.
const MAX_BULK: usize = 64 << 20;

/// The most bad jobs that are reported.
const MAX_PROBLEMS: usize = 20;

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
    mut parameters: Parameters,
    body: LazyBody<JobFields>,
) -> Result<(HeaderMap, Created<EnqueuedObject>), Problem> {
    let force = force(&mut parameters)?;
    parameters.end()?;
    let (key, trace) = (RequestKey::of(body.request.headers())?, trace_of(body.request.headers()));
    let parse =
        |bytes: &[u8]| JobFields::parse(bytes).map_err(|error| Problem::bad_request(format!("the body: {error}")));
    let (fields, body) = body.read(app.settings().queue.max_payload, parse).await?;
    let settings = app.settings();
    let mut job = fields.job(fields.payload(), &settings)?;
    known(force, &settings).require(&job.job_type, &settings)?;
    require_capacity(&app).await?;
    job.after = fields.find_parents(&*app.reads).await?;
    job.trace_parent = job.trace_parent.or(trace);
    let (results, is_replay) = enqueue(&app, vec![job], key.as_ref(), &body).await?;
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
    mut parameters: Parameters,
    body: LazyBody<Vec<JobFields>>,
) -> Result<(HeaderMap, Json<EnqueuedJobs>), Problem> {
    let force = force(&mut parameters)?;
    parameters.end()?;
    let (key, trace) = (RequestKey::of(body.request.headers())?, trace_of(body.request.headers()));
    let form = require_type(body.request.headers(), &["application/x-ndjson", "application/json"])?;
    // Such bodies are held in memory, so only a few at once.
    let _permit = app.large_bodies.acquire().await;
    let body = read(body.request.into_body(), MAX_BULK.max(app.settings().queue.max_payload)).await?;
    let mut jobs = parse(&body, form, force, &app.settings())?;
    jobs.iter_mut().for_each(|job| job.trace_parent = job.trace_parent.take().or_else(|| trace.clone()));
    require_capacity(&app).await?;
    let (results, is_replay) = enqueue(&app, jobs, key.as_ref(), &body).await?;
    let jobs = results.iter().map(EnqueuedObject::from).collect();
    Ok((replay_headers(is_replay), Json(EnqueuedJobs { jobs })))
}

/// The trace of a request, which jobs without one of their own continue. What isn't valid is ignored, as the standard wants it.
fn trace_of(headers: &HeaderMap) -> Option<TraceParent> {
    TraceParent::parse(headers.get("traceparent")?.to_str().ok()?).ok()
}

fn force(parameters: &mut Parameters) -> Result<bool, Problem> {
    Ok(parameters.word("force", &[("true", true), ("false", false)])?.unwrap_or(false))
}

fn known(force: bool, settings: &Settings) -> KnownTypes {
    if force { KnownTypes::All } else { KnownTypes::of(settings, FORCE) }
}

fn replay_headers(is_replay: bool) -> HeaderMap {
    HeaderMap::from_iter(is_replay.then_some((REPLAYED, HeaderValue::from_static("true"))))
}

/// Parses many jobs. An error names each bad one by its number, from 0.
fn parse(body: &[u8], form: &str, force: bool, settings: &Settings) -> Result<Vec<NewJob>, Problem> {
    let array: Vec<Box<RawValue>>;
    let items: Vec<&[u8]> = if form == "application/json" {
        array = serde_json::from_slice(body)
            .map_err(|error| Problem::bad_request(format!("the body is not an array of jobs: {error}")))?;
        array.iter().map(|item| item.get().as_bytes()).collect()
    } else {
        body.split(|byte| *byte == b'\n').filter(|line| !line.trim_ascii().is_empty()).collect()
    };
    let known = known(force, settings);
    let (mut many, mut jobs, mut errors) = (ManyJobs::new(settings, &known), Vec::new(), Vec::new());
    for (index, item) in items.into_iter().enumerate() {
        match many.add(item) {
            Ok(job) => jobs.push(job),
            Err(detail) => errors.push(ItemProblem { index, detail }),
        }
    }
    if errors.is_empty() {
        return Ok(jobs);
    }
    let detail = format!("nothing was added: {} of {} jobs are wrong", errors.len(), errors.len() + jobs.len());
    errors.truncate(MAX_PROBLEMS);
    Err(Problem::bad_request(detail).with_errors(errors))
}

/// Refuses new jobs when more wait than the settings allow.
async fn require_capacity(app: &App) -> Result<(), Problem> {
    let Some(limit) = app.settings().server.max_pending else { return Ok(()) };
    let waiting: u64 = {
        let counts = app.counts().await?;
        [Status::Pending, Status::Failed].into_iter().map(|status| count(&counts, status)).sum()
    };
    if waiting < limit {
        return Ok(());
    }
    let detail = format!("{waiting} jobs are waiting, and `max_pending` in [server] of jobq.toml allows {limit}");
    Err(Problem::too_many_requests(detail, 5))
}

/// Adds the jobs, unless the same request has done so before. Returns whether it had.
async fn enqueue(
    app: &App,
    mut jobs: Vec<NewJob>,
    key: Option<&RequestKey>,
    body: &[u8],
) -> Result<(Vec<Enqueued>, bool), Problem> {
    let Some(key) = key else { return Ok((app.store.enqueue(jobs).await?, false)) };
    key.name(&mut jobs, body);
    if let Some(results) = key.replay(&*app.store, &jobs).await? {
        return Ok((results, true));
    }
    match app.store.enqueue(jobs.clone()).await {
        Ok(results) => Ok((results, false)),
        // The same request may have arrived twice at the same time.
        Err(error) => match key.replay(&*app.store, &jobs).await? {
            Some(results) => Ok((results, true)),
            None => Err(error.into()),
        },
    }
}
