//! Holds a limited token's retries to the `max_pending` of their ceilings, as if it had enqueued the jobs again.
//! Otherwise it could cancel its waiting jobs, enqueue as many again, and retry the first.

use std::collections::BTreeSet;

use jobq_queue::{Filter, Id, Status, TypePattern};
use jobq_worker::Room;

use super::access::Client;
use crate::server::app::App;
use crate::server::problem::Problem;

/// Reserves room for the job `id`, unless it is already waiting. Keep the result until the job has been retried.
pub(crate) async fn readmit_one(app: &App, client: &Client, id: &Id) -> Result<Option<Room>, Problem> {
    if client.is_limited()
        && let Some(job) = app.reads.find(id).await?
        && job.status.is_terminal()
    {
        return Ok(app.reserve(&job.job_type, 1).await?);
    }
    Ok(None)
}

/// Reserves room for the finished jobs that match `filter`. Keep the result until they have been retried.
pub(crate) async fn readmit_all(app: &App, client: &Client, filter: &Filter) -> Result<Vec<Room>, Problem> {
    let states: Vec<Status> = filter.states.iter().copied().filter(|state| state.is_terminal()).collect();
    let mut rooms = Vec::new();
    if !client.is_limited() || states.is_empty() {
        return Ok(rooms);
    }

    for pattern in selected_patterns(app, client, filter)? {
        let part = Filter { job_type: Some(pattern.to_string()), states: states.clone(), ..filter.clone() };
        let jobs = app.reads.matching(part, filter.limit).await?;
        if jobs > 0 {
            rooms.extend(app.reserve(pattern.as_str(), jobs as u64).await?);
        }
    }
    Ok(rooms)
}

/// Returns the client's types and patterns that `filter` selects, and the patterns of any ceilings inside them.
fn selected_patterns(app: &App, client: &Client, filter: &Filter) -> Result<BTreeSet<TypePattern>, Problem> {
    let wanted = TypePattern::parse(filter.job_type.as_deref().unwrap_or("*"));
    let selected = client.types_within(wanted.map_err(|error| Problem::bad_request(error.to_string()))?);
    let settings = app.settings();
    let patterns = settings.worker.job_types.patterns().map(|(pattern, _)| pattern);
    let inside = patterns.filter(|pattern| selected.contains(pattern.as_str()));
    Ok(selected.iter().chain(inside).cloned().collect())
}
