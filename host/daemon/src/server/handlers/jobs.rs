//! `GET` below `/v1/jobs`: lists, counts and single jobs.

use std::sync::Arc;
use std::time::{self, Duration};

use axum::Json;
use axum::extract::{Path, State};
use axum::http::request::Parts;
use jobq_queue::{Filter, Id, JobTime, Order, Position, Store, StoreError, Timestamp};
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::format::instant::Instant;
use crate::api::format::parse;
use crate::api::jobs::job::{Attempt, JobDetails, LaterAttempts, ListedJob};
use crate::api::jobs::why::Why;
use crate::server::app::App;
use crate::server::limits::capacity::Lane;
use crate::server::paged::{LaterPages, Paged};
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::job_filter::JobFilter;
use crate::server::request::parameters::Parameters;
use crate::server::request::view::View;

const MAX_PAGE_SIZE: usize = 200;

const DEFAULT_PAGE_SIZE: usize = 50;

/// How long a search may scan jobs before it returns a partial page.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum number of matching jobs to count.
const COUNTED: usize = 10_000;

/// The longest that a request waits for a job to finish. A longer `wait` parameter is reduced to this.
const MAX_WAIT: Duration = Duration::from_secs(60);

/// A page of jobs.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Jobs {
    /// The matching jobs. A slow search can return fewer than `limit` even though there is a next page.
    jobs: Vec<ListedJob>,
    /// The `cursor` for the next page; `null` on the last page.
    next: Option<String>,
    /// The number of jobs that this request scanned; 0 if the filter only uses status and type, or the token is limited.
    searched: usize,
    /// How far the search got before it timed out, as a value of the sort column; otherwise `null`.
    searched_to: Option<Instant>,
}

/// The number of matching jobs.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Count {
    /// The number of matching jobs, at most 10,000.
    count: usize,
    /// Whether more jobs may match. Counting stops at 10,000.
    more: bool,
}

/// Lists jobs.
///
/// If all selected states are final, the most recently finished jobs come first. Otherwise, the newest do.
pub(crate) async fn list(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
) -> Result<Json<Jobs>, Problem> {
    let which = JobFilter::take(&mut parameters)?;
    let sorts = [("created", Order::Created), ("ended", Order::Ended), ("scheduled", Order::Scheduled)];
    let sort = parameters.word("sort", &sorts)?;
    let after = parameters
        .parsed("cursor", |text| Position::parse(text).ok_or("expected the `next` value of a previous page"))?;
    let limit = parameters.page_size(MAX_PAGE_SIZE)?;
    parameters.end()?;
    let view = View::new(&app, &client);
    let filter = in_order(&view, &which, sort).await?;
    let filter = Filter { after, limit: limit.unwrap_or(DEFAULT_PAGE_SIZE), previews: true, ..filter };
    // The number includes jobs of other types, which a limited token must not learn about.
    let shows_searched = filter.compares_each() && !client.is_limited();
    let jobs = page(&view, filter).await?;
    Ok(Json(if shows_searched { jobs } else { Jobs { searched: 0, ..jobs } }))
}

/// Converts the request's filter to the store's, sorted by `sort`. Without `sort`, jobs are sorted by when they
/// finished if the filter names only final states, and otherwise by when they were enqueued.
async fn in_order(view: &View<'_>, which: &JobFilter, sort: Option<Order>) -> Result<Filter, Problem> {
    let order = sort.unwrap_or(if which.is_for_ended() { Order::Ended } else { Order::Created });
    let by = if order == Order::Ended { JobTime::Ended } else { JobTime::Created };
    Ok(Filter { order, ..view.filter(which, by).await? })
}

async fn page(view: &View<'_>, filter: Filter) -> Result<Jobs, Problem> {
    let started = time::Instant::now();
    let mut rest = filter.clone();
    let mut jobs = Vec::new();
    let mut searched = 0;
    loop {
        let page = view.summaries(&rest).await?;
        jobs.extend(page.jobs.iter().map(|job| ListedJob::new(job, view.now())));
        searched += page.compared;
        let is_done = page.next.is_none() || jobs.len() >= filter.limit;
        rest = Filter { after: page.next, limit: filter.limit.saturating_sub(jobs.len()), ..rest };
        if is_done || started.elapsed() > TIMEOUT {
            let searched_to = if is_done { None } else { time_reached(view, &rest).await?.map(Instant) };
            return Ok(Jobs { jobs, next: rest.after.map(|next| next.to_string()), searched, searched_to });
        }
    }
}

/// Returns the timestamp at which the next page of a search starts, which shows how far the search has got. This is the
/// timestamp that the jobs are sorted by, such as the time at which they were enqueued.
async fn time_reached(view: &View<'_>, filter: &Filter) -> Result<Option<Timestamp>, Problem> {
    if let Some(at) = filter.after.and_then(|position| position.at) {
        return Ok(Some(at));
    }
    let next = view.summaries(&Filter { after: filter.after, limit: 1, ..Filter::default() }).await?;
    Ok(next.jobs.first().map(|job| job.created_at))
}

/// Counts the jobs that match a filter, up to `COUNTED`.
pub(crate) async fn count(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
) -> Result<Json<Count>, Problem> {
    let which = JobFilter::take(&mut parameters)?;
    parameters.end()?;
    let view = View::new(&app, &client);
    let filter = in_order(&view, &which, None).await?;
    if !filter.needs_search() {
        let count = view.matching(&filter, COUNTED + 1).await?;
        return Ok(Json(Count { count: count.min(COUNTED), more: count > COUNTED }));
    }

    // No index can count these matches, so scan page by page until the count or the time reaches its limit.
    let started = time::Instant::now();
    let mut rest = Filter { limit: COUNTED, ..filter };
    let mut count = 0;
    loop {
        let page = view.summaries(&rest).await?;
        count += page.jobs.len();
        if page.next.is_none() || count >= COUNTED || started.elapsed() > TIMEOUT {
            return Ok(Json(Count { count, more: page.next.is_some() }));
        }
        rest = Filter { after: page.next, limit: COUNTED - count, ..rest };
    }
}

/// Returns a job with its attempts, steps, changes, parents and children.
pub(crate) async fn one(
    State(app): State<Arc<App>>,
    client: Client,
    Path(id): Path<String>,
    mut parameters: Parameters,
) -> Result<Paged<JobDetails>, Problem> {
    let wait = parameters.parsed("wait", parse::duration)?;
    parameters.end()?;
    let view = View::new(&app, &client);
    let id = view.resolve(&id).await?;
    if let Some(wait) = wait {
        _ = tokio::time::timeout(wait.min(MAX_WAIT), ended(&app, &id)).await;
    }

    let (_, mut details, later) = JobDetails::read_first_page(&*app.reads, &id).await?;
    details.parents = view.relatives(details.parents).await?;
    details.children = view.relatives(details.children).await?;
    details.follow_ups.retain(|job| client.covers(&job.r#type));
    if let Some(wait) = &mut details.wait {
        wait.jobs.retain(|job| client.covers(&job.r#type));
    }
    for awaited in details.steps.iter_mut().filter_map(|step| step.jobs.as_mut()) {
        awaited.listed.retain(|awaited| client.covers(&awaited.job.r#type));
    }
    Ok(Paged::new(details, later, &app.reads))
}

impl LaterPages for LaterAttempts {
    const FIELD: &'static str = "attempts_log";

    type Item = Attempt;

    fn has_more(&self) -> bool {
        Self::has_more(self)
    }

    async fn next(&mut self, store: &dyn Store) -> Result<Vec<Attempt>, StoreError> {
        self.read(store).await
    }
}

/// Chooses the concurrency limit for a request to [`one`], which is a long poll if it has the parameter `wait`.
pub(crate) fn lane_of_one(request: &Parts) -> Lane {
    let waits = Parameters::of(request).is_ok_and(|mut parameters| !parameters.all("wait").is_empty());
    if waits { Lane::LongPoll } else { Lane::Ordinary }
}

/// Waits until a job has finished or been deleted, or the daemon stops.
async fn ended(app: &App, id: &Id) {
    let mut notifier = app.notifier.listen();
    loop {
        match app.reads.find(id).await {
            Ok(Some(job)) if !job.status.is_terminal() => {}
            _ => return,
        }
        tokio::select! {
            changed = notifier.changed() => if changed.is_err() { return },
            () = app.closing.cancelled() => return,
        }
    }
}

/// Explains why a job isn't running. If the client's token is limited to some job types, the explanation leaves out
/// information about other types.
pub(crate) async fn why(
    State(app): State<Arc<App>>,
    client: Client,
    Path(id): Path<String>,
) -> Result<Json<Why>, Problem> {
    let id = View::new(&app, &client).resolve(&id).await?;
    let why = Why::find(&*app.reads, &id, &app.settings()).await?;
    Ok(Json(if client.is_limited() { why.without_other_types() } else { why }))
}
