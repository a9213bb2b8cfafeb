//! `GET /v1/workers`: the external workers of the queue.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use jobq_queue::{ExternalWorker, Filter, JobSummary, Status, Timestamp};
use jobq_worker::external_name;
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::fleet::daemons::running;
use crate::api::format::instant::Instant;
use crate::server::app::{App, Host};
use crate::server::problem::Problem;

/// The number of running jobs that are read at once.
const PAGE: usize = 500;

/// The external workers.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Workers {
    /// The workers that hold a lease or have polled for jobs in the last three minutes, sorted by name.
    workers: Vec<Worker>,
}

/// An external worker. Processes that claim jobs under the same name count as one worker.
#[derive(Debug, Serialize, JsonSchema)]
struct Worker {
    /// The name that it sends with its claims.
    name: String,
    /// The job types that it runs.
    types: BTreeSet<String>,
    /// The number of jobs that it holds.
    running: usize,
    /// The time of its latest claim or lease renewal. For a claim on another daemon, it is rounded down to the minute.
    last_seen: Instant,
}

/// Lists the external workers of all daemons.
pub(crate) async fn workers(State(app): State<Arc<App>>) -> Result<Json<Workers>, Problem> {
    let host = app.host()?;
    // Take the workers of other daemons from the reports that those daemons write to the database. Skip this daemon's
    // own report, because `host.external` has newer information.
    let mut workers = BTreeMap::new();
    for daemon in running(&*app.reads).await? {
        if daemon.worker != host.worker {
            for seen in daemon.external_workers {
                record(&mut workers, seen);
            }
        }
    }
    for seen in host.external.recent() {
        record(&mut workers, seen);
    }

    // A busy worker may not be polling, so also find workers through the jobs that they are running.
    let mut filter = Filter { states: vec![Status::Running], limit: PAGE, ..Filter::default() };
    loop {
        let page = app.reads.summaries(filter.clone()).await?;
        for job in page.jobs {
            if let Some(seen) = lease_holder(&job, host, app.reads.now()) {
                record(&mut workers, seen).running += 1;
            }
        }
        filter.after = page.next;
        if filter.after.is_none() {
            break;
        }
    }
    Ok(Json(Workers { workers: workers.into_values().collect() }))
}

/// Returns the external worker that is running `job`, or `None` if a daemon is running it.
fn lease_holder(job: &JobSummary, host: &Host, now: Timestamp) -> Option<ExternalWorker> {
    let name = external_name(job.worker.as_deref()?)?.to_owned();
    // The worker last claimed or renewed the job one lease duration before the lease expires.
    let seen_at = job.lease_until?.before(host.external.lease()).min(now);
    Some(ExternalWorker { name, types: vec![job.job_type.clone()], seen_at })
}

/// Merges `seen` into the entry of the worker with the same name, and returns that entry.
fn record(workers: &mut BTreeMap<String, Worker>, seen: ExternalWorker) -> &mut Worker {
    let ExternalWorker { name, types, seen_at } = seen;
    let new = Worker { name: name.clone(), types: BTreeSet::new(), running: 0, last_seen: Instant(seen_at) };
    let worker = workers.entry(name).or_insert(new);
    worker.types.extend(types);
    worker.last_seen = worker.last_seen.max(Instant(seen_at));
    worker
}
