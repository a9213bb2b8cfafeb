//! `GET` below `/v1/jobs`: lists, counts and single jobs.

use std::sync::Arc;
use std::time::{self, Duration};

use axum::Json;
use axum::extract::{Path, State};
use axum::http::request::Parts;
use jobq_queue::{Filter, JobTime, Order, Page, Position, Status, Store, StoreError, Timestamp};

use super::watch::{MAX_WAIT, any_ended};
use crate::api::format::instant::Instant;
use crate::api::format::parse;
use crate::api::jobs::job::{Attempt, JobDetails, LaterAttempts};
use crate::api::jobs::list::{Count, Jobs, ListedJob, MAX_PAGE_SIZE, Outlook, prefix_length};
use crate::api::jobs::why::Why;
use crate::server::app::App;
use crate::server::limits::capacity::Lane;
use crate::server::paged::{LaterPages, Paged};
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::job_filter::take_filter;
use crate::server::request::parameters::Parameters;
use crate::server::request::view::View;

const DEFAULT_PAGE_SIZE: usize = 50;

/// How long a search may scan jobs before it returns a partial page.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum number of matching jobs to count.
const COUNTED: usize = 10_000;

/// What a list includes besides the summaries of its jobs.
#[derive(Clone, Copy, Default)]
struct Include {
    contents: bool,
    outlook: bool,
    prefix: bool,
}

impl Include {
    fn parse(words: &str) -> Result<Self, String> {
        let mut include = Self::default();
        for word in words.split(',') {
            match word {
                "contents" => include.contents = true,
                "outlook" => include.outlook = true,
                "prefix" => include.prefix = true,
                _ => return Err(format!("`{word}` is not one of contents, outlook, prefix")),
            }
        }
        Ok(include)
    }
}

/// What the search for one page has found.
struct Found {
    page: Page<jobq_queue::Job>,
    /// How far the search got, if it timed out.
    searched_to: Option<Timestamp>,
}

/// Lists jobs.
///
/// If all selected states are final, the most recently finished jobs come first. Otherwise, the newest do.
pub(crate) async fn list(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
) -> Result<Json<Jobs>, Problem> {
    let view = View::new(&app, &client);
    let filter = take_sorted_filter(&mut parameters, &view).await?;
    let after = parameters
        .parsed("cursor", |text| Position::parse(text).ok_or("expected the `next` value of a previous page"))?;
    let limit = parameters.page_size(MAX_PAGE_SIZE)?.unwrap_or(DEFAULT_PAGE_SIZE);
    let include = parameters.parsed("include", Include::parse)?.unwrap_or_default();
    parameters.end()?;

    let filter = Filter { after, limit, previews: true, ..filter };
    // Jobs with their contents can be large, so the store's limit on the size of a page ends the response.
    let Found { page, searched_to } = if include.contents {
        Found { page: view.jobs(&filter).await?, searched_to: None }
    } else {
        search(&view, &filter).await?
    };

    let wants_prefix = include.prefix && client.may_read_all();
    Ok(Json(Jobs {
        jobs: describe(&page.jobs, include, &app, &view).await?,
        next: page.next.map(|next| next.to_string()),
        // The number includes jobs of other types, which a limited token must not learn about.
        searched: if filter.compares_each() && !client.is_limited() { page.compared } else { 0 },
        searched_to: searched_to.map(Instant),
        prefix_length: if wants_prefix { Some(prefix_length(&*app.reads, &page.jobs).await?) } else { None },
        hint: if page.jobs.is_empty() { view.unknown_type(&filter, &app.settings()) } else { None },
    }))
}

/// Takes the filter and `sort` from the parameters. Without `sort`, jobs are sorted by when they finished if the filter
/// names only final states, and otherwise by when they were enqueued.
async fn take_sorted_filter(parameters: &mut Parameters, view: &View<'_>) -> Result<Filter, Problem> {
    let which = take_filter(parameters)?;
    let sorts = [("created", Order::Created), ("ended", Order::Ended), ("scheduled", Order::Scheduled)];
    let default = if which.is_for_ended() { Order::Ended } else { Order::Created };
    let order = parameters.word("sort", &sorts)?.unwrap_or(default);
    let by = if order == Order::Ended { JobTime::Ended } else { JobTime::Created };

    let filter = Filter { order, ..view.filter(&which, by).await? };
    let all = |fits: fn(Status) -> bool| filter.states.iter().copied().all(fits);
    let wrong = |sort, states| Err(Problem::bad_request(format!("sorting by `{sort}` lists only {states} jobs")));
    match order {
        Order::Ended if !all(Status::is_terminal) => wrong("ended", "completed, dead and cancelled"),
        Order::Scheduled if !all(Status::is_waiting) => wrong("scheduled", "pending and failed"),
        _ => Ok(filter),
    }
}

/// Reads summaries until there are `filter.limit` of them, or the time is up.
async fn search(view: &View<'_>, filter: &Filter) -> Result<Found, Problem> {
    let started = time::Instant::now();
    let mut rest = filter.clone();
    let mut jobs = Vec::new();
    let mut compared = 0;
    loop {
        let page = view.summaries(&rest).await?;
        jobs.extend(page.jobs.iter().map(|job| jobq_queue::Job::clone(job)));
        compared += page.compared;
        let is_done = page.next.is_none() || jobs.len() >= filter.limit;
        rest = Filter { after: page.next, limit: filter.limit.saturating_sub(jobs.len()), ..rest };
        if is_done || started.elapsed() > TIMEOUT {
            let searched_to = if is_done { None } else { time_reached(view, &rest).await? };
            return Ok(Found { page: Page { jobs, next: rest.after, compared }, searched_to });
        }
    }
}

async fn describe(
    jobs: &[jobq_queue::Job],
    include: Include,
    app: &App,
    view: &View<'_>,
) -> Result<Vec<ListedJob>, Problem> {
    let describe = if include.contents { ListedJob::with_contents } else { ListedJob::new };
    let mut listed: Vec<ListedJob> = jobs.iter().map(|job| describe(job, view.now())).collect();
    if include.outlook {
        let outlooks = Outlook::read_all(&*app.reads, jobs, &view.daemons().await?, &app.settings()).await?;
        for (job, outlook) in listed.iter_mut().zip(outlooks) {
            job.outlook = Some(outlook);
        }
    }
    Ok(listed)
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
    let view = View::new(&app, &client);
    let filter = take_sorted_filter(&mut parameters, &view).await?;
    parameters.end()?;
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
        _ = tokio::time::timeout(wait.min(MAX_WAIT), any_ended(&app, std::slice::from_ref(&id))).await;
    }

    let (mut details, later) = JobDetails::read(&*app.reads, &id, &app.settings()).await?;
    details.parents = view.relatives(details.parents).await?;
    details.children = view.relatives(details.children).await?;
    details.follow_ups.retain(|job| client.covers(&job.r#type));
    for wait in details.wait.iter_mut().chain(&mut details.other_waits) {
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
