//! `POST /v1/jobs` and `/v1/jobs/bulk`: new jobs.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::header::{HeaderMap, HeaderName, HeaderValue, LOCATION};
use jobq_config::Settings;
use jobq_hosting::with_deployments;
use jobq_queue::{Dependency, NewJob, Quota, TraceParent};

use crate::api::fleet::handler_state::HandlerState;
use crate::api::format::parse;
use crate::api::jobs::bulk::Format;
use crate::api::jobs::new_job::{EnqueuedJobs, EnqueuedObject, JobFields};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::batch::{Batch, OnUnknown, refused_types};
use crate::server::request::body::{RawBody, require_type};
use crate::server::request::idempotency::{self, Repetition};
use crate::server::request::new_jobs::{Admitted, admit};
use crate::server::request::parameters::Parameters;
use crate::server::request::view::View;
use crate::server::response::Created;

/// The maximum size of a bulk request's body in bytes, unless `max_payload` is larger.
const MAX_BULK: usize = 64 << 20;

/// The hint in the error for a job type that has no handler.
const FORCE: &str = "`--force` (`force=true` over HTTP) enqueues it anyway";

/// The header that tells a client that its `Idempotency-Key` was used before, and that it is getting the original
/// response again.
const REPLAYED: HeaderName = HeaderName::from_static("idempotency-replayed");

/// Enqueues one job. The status is 201 if the job was added, and 200 if another job already holds its unique key.
pub(crate) async fn add(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    mut parameters: Parameters,
    body: RawBody<JobFields>,
) -> Result<(HeaderMap, Created<EnqueuedObject>), Problem> {
    let force = parameters.flag("force")?;
    let lock_timeout = parameters.parsed("lock_timeout", parse::duration)?;
    let wants_notes = parameters.flag("notes")?;
    parameters.end()?;

    let key = idempotency::key_of(&body.headers, &body.bytes, &client)?;
    let mut jobs = admit_one(&app, &client, force, &body).await;
    let notes = match &jobs {
        Ok(admitted) if wants_notes && client.may_read() => notes(&admitted.jobs, &app, &client).await?,
        _ => Vec::new(),
    };
    let repetition = match key.zip(idempotency::automatic_key_of(&body.headers)) {
        Some((key, automatic)) => {
            let job = jobs.as_mut().ok().and_then(|admitted| admitted.jobs.first_mut());
            Repetition::by_id(&app, key, automatic, job)
        }
        None => Repetition::by_response(key),
    };
    let (results, is_replay) = idempotency::enqueue(&app, &author, repetition, jobs, lock_timeout).await?;
    let Some(result) = results.first() else { return Err(Problem::unavailable("the queue returned no result", 1)) };
    let object = EnqueuedObject { notes, ..EnqueuedObject::from(result) };
    let location = HeaderValue::from_str(&format!("/v1/jobs/{}", object.id));
    let mut headers = replay_headers(is_replay);
    if let Ok(location) = location {
        headers.insert(LOCATION, location);
    }
    Ok((headers, Created { is_new: object.added, object }))
}

async fn admit_one(app: &App, client: &Client, force: bool, body: &RawBody<JobFields>) -> Result<Admitted, Problem> {
    let fields = JobFields::parse(body.json()?)
        .map_err(|error| Problem::bad_request(format!("invalid request body: {error}")))?;
    let settings = app.settings();
    let caller = client.caller();
    caller.check_type(&fields.r#type, &settings.worker.job_types)?;
    let mut job = fields.job(fields.payload(), &settings)?;
    if let Some((_, failure)) = refused_types(&[&job.job_type], on_unknown(force), client, app).await?.pop_first() {
        return Err(failure.into());
    }
    for (typed, any_end) in fields.parents() {
        let parent = View::new(app, client).resolve(typed).await?;
        job.after.push(Dependency { parent, any_end });
    }
    job.trace_parent = job.trace_parent.or_else(|| trace_of(&body.headers));
    admit(app, &caller, vec![job]).await
}

/// Returns what may surprise the client about how `jobs` will run.
async fn notes(jobs: &[NewJob], app: &App, client: &Client) -> Result<Vec<String>, Problem> {
    let settings = app.settings();
    let mut notes = Vec::new();
    for NewJob { job_type, group, .. } in jobs {
        let name = job_type.as_str();
        let job_types = with_deployments(&*app.reads, [name].into(), &settings).await?;
        if group.is_none() && job_types.resolve(name).options.queue_limits.per_group != Quota::default() {
            notes.push(format!("the `per_group` limits of `{name}` don't apply, because the job has no group"));
        }
        notes.extend(HandlerState::new(name, View::new(app, client).daemons().await?, &settings).older_version());
    }
    Ok(notes)
}

/// Enqueues many jobs in one transaction.
///
/// The body is a JSON array, or has one object per line.
pub(crate) async fn add_many(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    mut parameters: Parameters,
    body: RawBody<Vec<JobFields>>,
) -> Result<(HeaderMap, Json<EnqueuedJobs>), Problem> {
    let force = parameters.flag("force")?;
    let lock_timeout = parameters.parsed("lock_timeout", parse::duration)?;
    parameters.end()?;
    // Hashing and parsing a large body can take a second each. Both run on a blocking thread, so that they don't delay
    // other requests.
    let headers = body.headers.clone();
    let bytes = body.bytes.clone();
    let owner = client.clone();
    let key = tokio::task::spawn_blocking(move || idempotency::key_of(&headers, &bytes, &owner)).await??;
    let jobs = admit_many(&app, &client, force, body).await;
    let (results, is_replay) =
        idempotency::enqueue(&app, &author, Repetition::by_response(key), jobs, lock_timeout).await?;
    let jobs = results.iter().map(EnqueuedObject::from).collect();
    Ok((replay_headers(is_replay), Json(EnqueuedJobs { jobs })))
}

async fn admit_many(
    app: &App,
    client: &Client,
    force: bool,
    body: RawBody<Vec<JobFields>>,
) -> Result<Admitted, Problem> {
    let form = require_type(&body.headers, &["application/x-ndjson", "application/json"])?;
    let format = if form == "application/json" { Format::Array } else { Format::Lines };
    let caller = client.caller();
    let batch = Batch { body: body.bytes, format, caller: caller.clone() };
    let mut jobs = batch.parse(on_unknown(force), client, app).await?;
    let trace = trace_of(&body.headers);
    for job in &mut jobs {
        if job.trace_parent.is_none() {
            job.trace_parent.clone_from(&trace);
        }
    }
    admit(app, &caller, jobs).await
}

const fn on_unknown(force: bool) -> OnUnknown {
    if force { OnUnknown::Accept } else { OnUnknown::Refuse(FORCE) }
}

/// Returns the size limit of a bulk request's body in bytes: `MAX_BULK`, or `max_payload` if that is larger.
pub(crate) fn max_bulk(settings: &Settings) -> usize {
    MAX_BULK.max(settings.queue.max_payload)
}

/// Returns the request's `traceparent` header, for jobs that have no trace of their own. An invalid header is ignored,
/// as the W3C Trace Context standard requires.
fn trace_of(headers: &HeaderMap) -> Option<TraceParent> {
    TraceParent::parse(headers.get("traceparent")?.to_str().ok()?).ok()
}

fn replay_headers(is_replay: bool) -> HeaderMap {
    let mut headers = HeaderMap::new();
    if is_replay {
        headers.insert(REPLAYED, HeaderValue::from_static("true"));
    }
    headers
}
