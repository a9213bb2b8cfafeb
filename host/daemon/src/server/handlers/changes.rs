//! Manual changes to jobs: `PATCH` and `DELETE` of a job, retries and cancellations, of one job or of all that match a
//! filter.

use std::num::NonZeroU32;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::response::NoContent;
use jobq_queue::{Cascade, DropSteps, Filter, JobTime, Payload, Selected, TypeSet};
use jobq_worker::authorization::{Caller, check_ceiling};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::api::addition::Addition;
use crate::api::jobs::change;
use crate::api::jobs::change::{CANCEL, Change, ChangedJob, ChangedJobs, DELETE, DryRun, RETRY, words};
use crate::api::jobs::edit::EditFields;
use crate::api::jobs::job::Job;
use crate::api::jobs::lookup::no_such_job;
use crate::api::jobs::new_job::deserialize_some;
use crate::api::jobs::selection::Selection;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::JsonBody;
use crate::server::request::job_filter::JobFilter;
use crate::server::request::job_set::JobSet;
use crate::server::request::parameters::Parameters;
use crate::server::request::retried_jobs::{readmit_all, readmit_one};
use crate::server::request::view::View;
use crate::server::response::IfReadable;

/// Options for retrying a job. By default, finished steps are not repeated.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct RetryOptions {
    /// Delete the results of all steps, so that the job starts over.
    fresh: bool,
    /// Delete the results of this step and of every step that began after it.
    from_step: Option<String>,
    /// A new payload for the job: any JSON value.
    #[serde(deserialize_with = "deserialize_some")]
    #[schemars(with = "serde_json::Value")]
    payload: Option<Box<RawValue>>,
}

impl RetryOptions {
    fn steps(&self) -> Result<DropSteps, Problem> {
        match (self.fresh, &self.from_step) {
            (true, Some(_)) => Err(Problem::bad_request("`fresh` and `from_step` cannot be used together")),
            (true, None) => Ok(DropSteps::All),
            (false, Some(step)) => Ok(DropSteps::From(step.clone())),
            (false, None) => Ok(DropSteps::None),
        }
    }
}

/// Options for cancelling a job.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct CancelOptions {
    /// Also cancel the unfinished jobs that its handler has enqueued but isn't waiting for.
    children: bool,
}

/// Selects the jobs to change.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "Selection")]
pub(crate) struct SelectionBody {
    /// The conditions that the jobs must match.
    filter: JobFilter,
    /// Select every job in the operation's default states. Required if there is no filter.
    all: bool,
    /// Report which jobs match without changing them.
    dry_run: bool,
    /// The `selection` returned by a dry run. Only those jobs are changed, and only if they still match.
    #[serde(deserialize_with = "JobSet::not_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "JobSet")]
    only: Option<JobSet>,
    /// The maximum number of jobs to change, starting with those that ended first or are due first.
    limit: Option<usize>,
    /// Delete the results of all steps. Only valid for a retry.
    fresh: bool,
    /// Also cancel the unfinished jobs that their handlers have enqueued. Only valid for a cancellation.
    children: bool,
}

/// The result of a bulk change or of its dry run.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(untagged)]
pub(crate) enum Changed {
    /// Returned if `dry_run` is set.
    Would(Counted),
    Done(ChangedJobs),
}

/// The jobs that a change would apply to.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "DryRun")]
pub(crate) struct Counted {
    #[serde(flatten)]
    dry_run: DryRun,
    /// Pass this as `only` to restrict the change to these jobs. `null` if more than 100,000 match.
    selection: Option<JobSet>,
}

impl From<&Selected> for Changed {
    fn from(selected: &Selected) -> Self {
        Self::Would(Counted { dry_run: DryRun::from(selected), selection: JobSet::of(&selected.jobs) })
    }
}

/// Edits a pending or failed job, and responds with the edited job if the client may read it.
pub(crate) async fn edit(
    State(app): State<Arc<App>>,
    client: Client,
    Path(id): Path<String>,
    author: Author,
    JsonBody(fields): JsonBody<EditFields>,
) -> Result<IfReadable<Job>, Problem> {
    let id = View::new(&app, &client).resolve(&id).await?;
    if client.is_limited() {
        let job = app.store.find(&id).await?.ok_or_else(|| no_such_job(&id))?;
        let max_attempts = fields.max_attempts.map(NonZeroU32::get);
        check_ceiling(
            &Caller::Client(client.token()),
            &job.job_type,
            fields.priority,
            max_attempts,
            &app.settings().worker.job_types,
        )?;
    }
    let payload = fields.payload.as_ref().map(|raw| raw.get().to_owned());
    let addition = Addition::to_job(&*app.reads, &id, payload.as_ref().map_or(0, String::len)).await?;
    let context = author.to_add(&app, &client, &addition).await?;
    fields.apply(&*app.store, &context, &id, payload, &app.settings()).await?;
    let job = app.store.find(&id).await?.ok_or_else(|| no_such_job(&id))?;
    Ok(IfReadable::new(&client, Job::new(&job, app.store.now())))
}

/// Deletes a job that isn't running, with its attempts and logs.
pub(crate) async fn delete(
    State(app): State<Arc<App>>,
    client: Client,
    Path(id): Path<String>,
    author: Author,
    mut parameters: Parameters,
) -> Result<NoContent, Problem> {
    let states: Vec<_> = DELETE.from.iter().map(|status| (status.as_str(), *status)).collect();
    let required = parameters.word("status", &states)?;
    parameters.end()?;
    let id = View::new(&app, &client).resolve(&id).await?;
    change::delete(&app.queue(author.to_change()), &id, required).await?;
    app.store.erase_deleted().await;
    app.dead.forget();
    Ok(NoContent)
}

/// Retries a failed, dead or cancelled job now.
pub(crate) async fn retry(
    State(app): State<Arc<App>>,
    client: Client,
    Path(id): Path<String>,
    author: Author,
    JsonBody(options): JsonBody<RetryOptions>,
) -> Result<Json<ChangedJob>, Problem> {
    let id = View::new(&app, &client).resolve(&id).await?;
    let steps = options.steps()?;
    let max_payload = app.settings().queue.max_payload;
    let payload = options.payload.map(|raw| Payload::parse(raw.get().to_owned(), max_payload)).transpose();
    let payload = payload.map_err(|error| Problem::bad_request(error.to_string()))?;
    let bytes = payload.as_ref().map_or(0, |payload| payload.as_str().len());
    let context = author.to_add(&app, &client, &Addition::to_job(&*app.reads, &id, bytes).await?).await?;
    let _room = readmit_one(&app, &client, &id).await?;
    let was = change::retry(&app.queue(context), &id, steps, payload, client.may_read()).await?;
    app.dead.forget();
    Ok(Json(ChangedJob::new(&id, was, RETRY.now)))
}

/// Cancels an unfinished job.
pub(crate) async fn cancel(
    State(app): State<Arc<App>>,
    client: Client,
    Path(id): Path<String>,
    author: Author,
    JsonBody(options): JsonBody<CancelOptions>,
) -> Result<Json<ChangedJob>, Problem> {
    let cascade = cascade(&client, options.children)?;
    let id = View::new(&app, &client).resolve(&id).await?;
    let was = Change::Cancel(cascade).one(app.queue(author.to_change()), id.clone()).await?;
    app.dead.forget();
    Ok(Json(ChangedJob::new(&id, was, CANCEL.now)))
}

/// A job's children can be of any type, so a limited token may not ask to cancel them.
fn cascade(client: &Client, includes_children: bool) -> Result<Cascade, Problem> {
    if includes_children {
        client.check_all_types()?;
    }
    Ok(Cascade::of(includes_children))
}

/// Retries the jobs that match a filter. Selects dead jobs by default.
pub(crate) async fn retry_many(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(body): JsonBody<SelectionBody>,
) -> Result<Json<Changed>, Problem> {
    let steps = if body.fresh { DropSteps::All } else { DropSteps::None };
    many(&app, &client, author, body, Change::Retry(steps)).await
}

/// Cancels the jobs that match a filter. Selects unfinished jobs by default.
pub(crate) async fn cancel_many(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(body): JsonBody<SelectionBody>,
) -> Result<Json<Changed>, Problem> {
    let cascade = cascade(&client, body.children)?;
    many(&app, &client, author, body, Change::Cancel(cascade)).await
}

/// Deletes the jobs that match a filter. Selects finished jobs by default.
pub(crate) async fn delete_many(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(body): JsonBody<SelectionBody>,
) -> Result<Json<Changed>, Problem> {
    many(&app, &client, author, body, Change::Delete).await
}

async fn many(
    app: &App,
    client: &Client,
    author: Author,
    body: SelectionBody,
    change: Change,
) -> Result<Json<Changed>, Problem> {
    let operation = change.operation();
    let is_retry = matches!(change, Change::Retry(_));
    if body.fresh && !is_retry {
        return Err(Problem::bad_request("`fresh` is only valid for retries"));
    }
    if body.children && !matches!(change, Change::Cancel(_)) {
        return Err(Problem::bad_request("`children` is only valid for cancellations"));
    }
    let hint = format!("provide a `filter`, or `\"all\": true` for every job that is {}", words(operation.default));
    let view = View::new(app, client);
    let filter = view.filter(&body.filter, JobTime::Latest).await?;
    let mut filter = Selection { filter, all: body.all, limit: body.limit }.resolve(operation, &hint)?;
    if let Some(only) = &body.only {
        filter.among = Some(only.narrow(filter.among));
    }
    let selected = view.select(&filter).await?;
    if body.dry_run {
        return Ok(Json(Changed::from(&selected)));
    }
    let context =
        if is_retry { author.to_add(app, client, &retry_of(client, &filter)).await? } else { author.to_change() };
    let _rooms = if is_retry { readmit_all(app, client, &filter).await? } else { Vec::new() };
    let sum = change.many(&app.queue(context), &selected.jobs, &filter.states, |_| ()).await?;
    app.dead.forget();
    Ok(Json(Changed::Done(change.object(&sum))))
}

/// Describes a retry of the jobs that match `filter`. It adds to the types that the filter or the token names.
fn retry_of(client: &Client, filter: &Filter) -> Addition {
    let types = match &filter.job_type {
        Some(job_type) => vec![job_type.clone()],
        None => client.types().into_iter().flat_map(TypeSet::iter).map(ToString::to_string).collect(),
    };
    Addition { types: types.into_iter().collect(), bytes: 0 }
}
