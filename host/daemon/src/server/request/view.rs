//! The queue as one client sees it. A job whose type the client's token doesn't cover appears not to exist.

use jobq_config::{Role, Settings};
use jobq_queue::{Daemon, Filter, Id, JobSummary, JobTime, Order, Page, Position, Selected, Store, Timestamp};

use super::access::Client;
use crate::api::fleet::{daemons, known_types};
use crate::api::jobs::dead_groups::DeadGroups;
use crate::api::jobs::filter::JobFilter;
use crate::api::jobs::job::Relative;
use crate::api::jobs::lookup::{job_id, no_such_job};
use crate::server::app::App;
use crate::server::problem::Problem;

/// Looks up jobs on behalf of a client.
pub(crate) struct View<'a> {
    store: &'a dyn Store,
    client: &'a Client,
}

impl<'a> View<'a> {
    pub(crate) fn new(app: &'a App, client: &'a Client) -> Self {
        Self { store: &*app.reads, client }
    }

    /// Finds a job by its id. Only a client that may read all jobs can abbreviate the id, because completing a prefix
    /// could reveal the ids of other jobs.
    pub(crate) async fn resolve(&self, typed: &str) -> Result<Id, Problem> {
        let id = Id::parse(typed).map_err(|error| Problem::bad_request(error.to_string()))?;
        if self.client.may_read_all() {
            return Ok(job_id(self.store, &id).await?);
        }
        if self.contains(&id).await? {
            return Ok(id);
        }
        if let Some(holder) = self.store.alias(&id).await?
            && self.contains(&holder).await?
        {
            return Ok(holder);
        }
        Err(no_such_job(&id).hint("this token requires the full id of a job of one of its types").into())
    }

    async fn contains(&self, id: &Id) -> Result<bool, Problem> {
        Ok(self.store.find(id).await?.is_some_and(|job| self.client.covers(&job.job_type)))
    }

    /// Filters a job's parents or children to those that the client can see.
    pub(crate) async fn relatives(&self, all: Vec<Relative>) -> Result<Vec<Relative>, Problem> {
        let mut visible = Vec::new();
        for relative in all {
            if !self.client.is_limited() || self.contains(&Id::stored(&relative.id)).await? {
                visible.push(relative);
            }
        }
        Ok(visible)
    }

    /// Reads the newest dead jobs that the client can see, and groups them by type and error.
    pub(crate) async fn dead_groups(&self) -> Result<DeadGroups, Problem> {
        Ok(self.summaries(&DeadGroups::filter()).await?.into())
    }

    /// Converts the filter in a request to a filter for the store. `by` says which of a job's timestamps is compared
    /// with `since` and `until`, unless the request chooses a timestamp itself.
    pub(crate) async fn filter(&self, which: &JobFilter, by: JobTime) -> Result<Filter, Problem> {
        let mut filter = which.filter(by)?;
        if let Some(fingerprint) = &which.dead_group {
            filter.among = Some(self.dead_groups().await?.jobs_of(fingerprint));
        }
        Ok(filter)
    }

    /// Returns the time by the database's clock.
    pub(crate) fn now(&self) -> Timestamp {
        self.store.now()
    }

    /// Returns a page of the jobs that match `filter` and that the client can see.
    pub(crate) async fn summaries(&self, filter: &Filter) -> Result<Page<JobSummary>, Problem> {
        let mut merged = Page { jobs: Vec::new(), next: None, compared: 0 };
        for part in self.split(filter)? {
            merged = merge(merged, self.store.summaries(part).await?, filter, |job| job);
        }
        Ok(merged)
    }

    /// Like [`summaries`](Self::summaries), with each job's whole payload, result and error.
    pub(crate) async fn jobs(&self, filter: &Filter) -> Result<Page<jobq_queue::Job>, Problem> {
        let mut merged = Page { jobs: Vec::new(), next: None, compared: 0 };
        for part in self.split(filter)? {
            merged = merge(merged, self.store.list(part).await?, filter, |job| job);
        }
        Ok(merged)
    }

    /// Returns the running daemons, with their reports on the client's types.
    pub(crate) async fn daemons(&self) -> Result<Vec<Daemon>, Problem> {
        let mut running = daemons::running(self.store).await?;
        self.client.hide_other_types(&mut running);
        Ok(running)
    }

    /// Returns a hint if the type of `filter` is unknown. It may suggest any type, so only some clients get it.
    pub(crate) fn unknown_type(&self, filter: &Filter, settings: &Settings) -> Option<String> {
        if self.client.may_read_all() { known_types::unknown_type(filter.job_type.as_deref()?, settings) } else { None }
    }

    /// Counts the jobs that match `filter` and that the client can see, up to `limit`.
    pub(crate) async fn matching(&self, filter: &Filter, limit: usize) -> Result<usize, Problem> {
        let mut count = 0;
        for part in self.split(filter)? {
            count += self.store.matching(part, limit.saturating_sub(count)).await?;
        }
        Ok(count)
    }

    /// Selects the jobs for a bulk change: those that match `filter` and that the client can see. The result's `first`
    /// field lists a few of their ids for display. That list is empty if the client lacks the role `read`.
    pub(crate) async fn select(&self, filter: &Filter) -> Result<Selected, Problem> {
        let mut all = Selected { jobs: Vec::new(), first: Vec::new() };
        for part in self.split(filter)? {
            let limit = filter.limit.saturating_sub(all.jobs.len());
            let Selected { jobs, first } = self.store.select(Filter { limit, ..part }).await?;
            all.jobs.extend(jobs);
            all.first.extend(first);
        }
        if self.client.may_read() {
            all.first.truncate(Selected::FIRST);
        } else {
            all.first.clear();
        }
        Ok(all)
    }

    /// Restricts `filter` to the jobs that the client can see. A filter names at most one job type or pattern, so a token
    /// that is limited to several needs one filter for each.
    fn split(&self, filter: &Filter) -> Result<Vec<Filter>, Problem> {
        // These filters match parts of a text. A client that may not read jobs could otherwise guess the text character
        // by character, from the number of matches.
        if filter.id.is_some() || filter.error.is_some() || filter.search.is_some() {
            self.client
                .check(Role::Read)
                .map_err(|problem| problem.hint("filtering by `id`, `error` or `search` requires this role"))?;
        }

        if let Some(job_type) = &filter.job_type {
            self.client.check_type(job_type)?;
            return Ok(vec![filter.clone()]);
        }
        let Some(types) = self.client.types() else { return Ok(vec![filter.clone()]) };
        Ok(types.iter().map(|name| Filter { job_type: Some(name.to_string()), ..filter.clone() }).collect())
    }
}

/// Merges two pages of different job types that were read from the same cursor. The result stops at whichever page's
/// `next` cursor comes earlier. Going further could skip jobs that belong on that type's next page.
fn merge<J>(one: Page<J>, other: Page<J>, filter: &Filter, as_job: fn(&J) -> &jobq_queue::Job) -> Page<J> {
    if one.jobs.is_empty() && one.next.is_none() {
        return Page { compared: one.compared + other.compared, ..other };
    }
    let position = |job: &J| {
        let job = as_job(job);
        let at = match filter.order {
            Order::Created => None,
            Order::Ended => job.completed_at,
            Order::Scheduled => Some(job.scheduled_at),
        };
        Position { at, job: job.reference }
    };
    let mut next = one.next.into_iter().chain(other.next).min_by(|a, b| a.cmp_in(b, filter.order));
    let mut jobs: Vec<J> = one.jobs.into_iter().chain(other.jobs).collect();
    if let Some(end) = next {
        jobs.retain(|job| position(job).cmp_in(&end, filter.order).is_le());
    }
    jobs.sort_by(|a, b| position(a).cmp_in(&position(b), filter.order));
    if jobs.len() > filter.limit {
        jobs.truncate(filter.limit);
        next = jobs.last().map(position);
    }
    Page { jobs, next, compared: one.compared + other.compared }
}
