//! Manual changes to jobs: `PATCH` and `DELETE` of a job, retries and cancellations, of one job, of several ids, or of
//! all that match a filter.

use std::num::NonZeroU32;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::response::NoContent;
use jobq_queue::{Cascade, DropSteps, Filter, Id, JobTime, Payload, Selected, Status, StoreError, TypeSet};
use jobq_worker::authorization::check_ceiling;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::api::RequestError;
use crate::api::addition::Addition;
use crate::api::format::enums::JobStatus;
use crate::api::jobs::change::Change;
use crate::api::jobs::change_one::{self, ChangedJob};
use crate::api::jobs::counts::{Batch, LeftJobs};
use crate::api::jobs::edit::EditFields;
use crate::api::jobs::job::Job;
use crate::api::jobs::lookup::no_such_job;
use crate::api::jobs::new_job::deserialize_some;
use crate::api::jobs::operations::{CANCEL, DELETE, RETRY};
use crate::api::jobs::recovery;
use crate::api::jobs::selection::{Changed, ChangedEach, Counted, JobResult, SelectionBody};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::JsonBody;
use crate::server::request::parameters::Parameters;
use crate::server::request::retried_jobs::{readmit_all, readmit_one};
use crate::server::request::view::View;
use crate::server::response::IfReadable;

/// Options for retrying a job. By default, finished steps are not repeated.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct RetryOptions {
    /// Delete the results of all steps and the signals, so that the job starts over.
    fresh: bool,
    /// Delete the results of this step and of every step that began after it.
    from_step: Option<String>,
    /// A new payload for the job: any JSON value. A different payload deletes the job's signals, and is refused if the
    /// retry keeps a wait that has received one.
    #[serde(deserialize_with = "deserialize_some")]
    #[schemars(with = "serde_json::Value")]
    payload: Option<Box<RawValue>>,
}

/// Options for cancelling a job.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct CancelOptions {
    /// Also cancel the unfinished jobs that its handler has enqueued but isn't waiting for.
    children: bool,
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
            &client.caller(),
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
    change_one::delete(&app.queue(author.to_change()), &id, required).await?;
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
    let steps = dropped_steps(options.fresh, options.from_step.as_deref())?;
    let max_payload = app.settings().queue.max_payload;
    let payload = options.payload.map(|raw| Payload::parse(raw.get().to_owned(), max_payload)).transpose();
    let payload = payload.map_err(|error| Problem::bad_request(error.to_string()))?;
    let bytes = payload.as_ref().map_or(0, |payload| payload.as_str().len());
    let context = author.to_add(&app, &client, &Addition::to_job(&*app.reads, &id, bytes).await?).await?;
    let _room = readmit_one(&app, &client, &id).await?;
    let was = change_one::retry(&app.queue(context), &id, steps.clone(), payload, client.may_read()).await?;
    app.dead.forget();
    let note = recovery::note(&*app.reads, &id, &steps, client.may_read(), client.may_read_all()).await?;
    Ok(Json(ChangedJob { note, ..ChangedJob::new(&id, was, RETRY.now) }))
}

fn dropped_steps(is_fresh: bool, from_step: Option<&str>) -> Result<DropSteps, Problem> {
    match (is_fresh, from_step) {
        (true, Some(_)) => Err(Problem::bad_request("`fresh` and `from_step` cannot be used together")),
        (true, None) => Ok(DropSteps::All),
        (false, Some(step)) => Ok(DropSteps::From(step.to_owned())),
        (false, None) => Ok(DropSteps::None),
    }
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
    let was = change_one::cancel(&app.queue(author.to_change()), &id, cascade).await?;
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
    let steps = dropped_steps(body.fresh, body.from_step.as_deref())?;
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
    if (body.fresh || body.from_step.is_some()) && !matches!(change, Change::Retry(_)) {
        return Err(Problem::bad_request("`fresh` and `from_step` are only valid for retries"));
    }
    if body.children && !matches!(change, Change::Cancel(_)) {
        return Err(Problem::bad_request("`children` is only valid for cancellations"));
    }
    if body.split && !body.dry_run {
        return Err(Problem::bad_request("`split` is only valid for dry runs"));
    }

    let request = ChangeRequest { app, client, author, change, is_dry_run: body.dry_run };
    let changed = match body.checked_ids()? {
        Some(ids) => Changed::Each(request.by_id(ids).await?),
        None => request.by_filter(&body).await?,
    };
    if !body.dry_run {
        app.dead.forget();
    }
    Ok(Json(changed))
}

/// Counts the jobs that match `filter` but are beyond its limit, and those that would match in the `other_states`.
async fn count_left(
    view: &View<'_>,
    filter: &Filter,
    other_states: &[Status],
    selected: &Selected,
) -> Result<Option<LeftJobs>, Problem> {
    let unlimited = Filter { limit: usize::MAX, ..filter.clone() };
    let mut left = LeftJobs::default();
    if selected.jobs.len() == filter.limit {
        left.over_limit = view.select(&unlimited).await?.jobs.len().saturating_sub(filter.limit);
    }
    for status in other_states {
        let count = view.select(&Filter { states: vec![*status], ..unlimited.clone() }).await?.jobs.len();
        if count > 0 {
            left.other_states.insert(status.to_string(), count);
        }
    }
    Ok(if left == LeftJobs::default() { None } else { Some(left) })
}

/// A request to change several jobs.
struct ChangeRequest<'a> {
    app: &'a App,
    client: &'a Client,
    author: Author,
    change: Change,
    is_dry_run: bool,
}

impl ChangeRequest<'_> {
    async fn by_filter(&self, body: &SelectionBody) -> Result<Changed, Problem> {
        let Self { app, client, author, change, .. } = self;
        let view = View::new(app, client);
        let asked = view.filter(&body.filter, JobTime::Latest).await?;
        let other_states = if asked.states.is_empty() { change.operation().others } else { &[] };
        let filter = body.resolve(asked, change.operation())?;
        let selected = view.select(&filter).await?;
        // With `only`, the preceding dry run has already counted the unselected jobs.
        let left = if body.only.is_none() { count_left(&view, &filter, other_states, &selected).await? } else { None };
        if self.is_dry_run {
            let hint = if selected.jobs.is_empty() { view.unknown_type(&filter, &app.settings()) } else { None };
            return Ok(Changed::Would(Counted::new(&selected, left, body.split, hint)));
        }

        let is_retry = matches!(change, Change::Retry(_));
        let context =
            if is_retry { author.to_add(app, client, &retry_of(client, &filter)).await? } else { author.to_change() };
        let _rooms = if is_retry { readmit_all(app, client, &filter).await? } else { Vec::new() };
        let sum = change.many(&app.queue(context), &selected.jobs, &filter.states).await?;
        Ok(Changed::Done((change.operation().counts)(Batch { left, ..sum })))
    }

    /// Changes the jobs with these ids. A job that is missing or in the wrong state is skipped.
    async fn by_id(&self, typed: &[String]) -> Result<ChangedEach, Problem> {
        let view = View::new(self.app, self.client);
        let mut lookups = Vec::with_capacity(typed.len());
        for typed in typed {
            lookups.push(view.resolve(typed).await);
        }
        let found: Vec<Id> = lookups.iter().flatten().cloned().collect();
        // There is one outcome for each id that was found, in the same order.
        let mut outcomes = self.apply(&found).await?.into_iter();

        let mut jobs = Vec::with_capacity(typed.len());
        for (typed, lookup) in typed.iter().zip(lookups) {
            let refused = |id, refusal| JobResult { id, was: None, refusal: Some(refusal), note: None };
            jobs.push(match lookup {
                Err(problem) => refused(typed.clone(), problem.into_refusal()?),
                Ok(id) => match outcomes.next().ok_or(StoreError::Closed)? {
                    Err(error) => refused(id.to_string(), Problem::from(error).into_refusal()?),
                    Ok(was) => {
                        let note = self.note(&id).await?;
                        JobResult { id: id.to_string(), was: Some(JobStatus(was)), refusal: None, note }
                    }
                },
            });
        }
        Ok(ChangedEach { jobs })
    }

    async fn apply(&self, ids: &[Id]) -> Result<Vec<Result<Status, RequestError>>, Problem> {
        let Self { app, client, author, change, .. } = self;
        if self.is_dry_run {
            let mut outcomes = Vec::with_capacity(ids.len());
            for id in ids {
                outcomes.push(change.preview(&*app.reads, id).await);
            }
            return Ok(outcomes);
        }

        let mut context = author.to_change();
        let mut rooms = Vec::new();
        if matches!(change, Change::Retry(_)) {
            let mut addition = Addition::default();
            for id in ids {
                addition.types.extend(Addition::to_job(&*app.reads, id, 0).await?.types);
                rooms.extend(readmit_one(app, client, id).await?);
            }
            context = author.to_add(app, client, &addition).await?;
        }
        Ok(change.each(&app.queue(context), ids, client.may_read()).await?)
    }

    async fn note(&self, id: &Id) -> Result<Option<String>, StoreError> {
        let Change::Retry(steps) = &self.change else { return Ok(None) };
        recovery::note(&*self.app.reads, id, steps, self.client.may_read(), self.client.may_read_all()).await
    }
}

/// Describes a retry of the jobs that match `filter`. It adds to the types that the filter or the token names.
fn retry_of(client: &Client, filter: &Filter) -> Addition {
    let types = match &filter.job_type {
        Some(job_type) => vec![job_type.clone()],
        None => client.types().into_iter().flat_map(TypeSet::iter).map(ToString::to_string).collect(),
    };
    Addition { types: types.into_iter().collect(), bytes: 0 }
}
