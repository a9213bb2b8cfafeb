//! `POST /v1/jobs/wait`: waits until one of several jobs has finished.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Json;
use axum::extract::State;
use jobq_queue::{Id, Status};
use tokio::time::{sleep, timeout};

use crate::api::fleet::daemons::Service;
use crate::api::fleet::handler_state::HandlerState;
use crate::api::format::parse;
use crate::api::jobs::job::{Job, JobSummary};
use crate::api::jobs::waits::Suspension;
use crate::api::jobs::watch::{MAX_WATCHED, Unfinished, Watch, Watched, WatchedJob};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::body::JsonBody;
use crate::server::request::view::View;

/// The longest that a request waits for a job to finish. A longer `wait` is reduced to this.
pub(super) const MAX_WAIT: Duration = Duration::from_secs(60);

/// The maximum size of a request, in bytes.
pub(crate) const MAX_BODY: usize = 64 << 10;

/// A response includes no further jobs once their payloads, results and errors add up to this many bytes.
const MAX_CONTENTS: usize = 256 << 10;

/// The pause after a look at the jobs is this many times as long as the look took, so that long polls can't keep the
/// database busy.
const PAUSE_FACTOR: u32 = 4;

/// Responds as soon as one of the jobs has finished or doesn't exist, or the time is up.
pub(crate) async fn wait(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(Watch { ids, wait }): JsonBody<Watch>,
) -> Result<Json<Watched>, Problem> {
    if ids.len() > MAX_WATCHED {
        return Err(Problem::bad_request(format!("`ids` has {} entries, but may have {MAX_WATCHED}", ids.len())));
    }
    let wait = wait.as_deref().map(parse::duration).transpose()?.unwrap_or_default();

    let view = View::new(&app, &client);
    let mut found = Vec::with_capacity(ids.len());
    for typed in &ids {
        match view.resolve(typed).await {
            Ok(id) => found.push(Some(id)),
            Err(problem) if problem.is_not_found() => found.push(None),
            Err(problem) => return Err(problem),
        }
    }
    if !wait.is_zero()
        && let Some(all) = found.iter().cloned().collect::<Option<Vec<Id>>>()
    {
        _ = timeout(wait.min(MAX_WAIT), any_ended(&app, &all)).await;
    }
    describe(ids.into_iter().zip(found).collect(), &app, &client).await.map(Json)
}

/// Waits until one of the jobs has finished or been deleted, or the daemon stops.
pub(super) async fn any_ended(app: &App, ids: &[Id]) {
    let mut notifier = app.notifier.listen();
    loop {
        let began = Instant::now();
        for id in ids {
            match app.reads.find(id).await {
                Ok(Some(job)) if !job.status.is_terminal() => {}
                _ => return,
            }
        }
        sleep(began.elapsed() * PAUSE_FACTOR).await;
        tokio::select! {
            changed = notifier.changed() => if changed.is_err() { return },
            () = app.closing.cancelled() => return,
        }
    }
}

/// Describes the jobs of a request. Each has the id that was typed, and its full id if it exists.
async fn describe(ids: Vec<(String, Option<Id>)>, app: &App, client: &Client) -> Result<Watched, Problem> {
    let now = app.reads.now();
    let mut jobs = Vec::with_capacity(ids.len());
    let mut first_unfinished = None;
    let mut bytes = 0;
    for (typed, id) in ids {
        let found = match &id {
            Some(id) => app.reads.find(id).await?,
            None => None,
        };
        let Some(job) = found else {
            jobs.push(WatchedJob { id: typed, state: None, finished: false, job: None });
            continue;
        };

        let finished = job.status.is_terminal();
        let state = Some(job.status_name(now).to_owned());
        let mut entry = WatchedJob { id: job.id.to_string(), state, finished, job: None };
        if !finished {
            first_unfinished.get_or_insert(job);
        } else if bytes < MAX_CONTENTS {
            bytes += job.payload.len() + job.result.iter().chain(&job.error).map(String::len).sum::<usize>();
            entry.job = Some(Job::new(&job, now));
        }
        jobs.push(entry);
    }

    let unfinished = match first_unfinished {
        Some(job) => Some(explain(&job, app, client).await?),
        None => None,
    };
    Ok(Watched { jobs, unfinished })
}

async fn explain(job: &jobq_queue::Job, app: &App, client: &Client) -> Result<Unfinished, Problem> {
    let now = app.reads.now();
    let mut unfinished = Unfinished {
        job: JobSummary::new(job, now),
        waits_for: None,
        unserved: None,
        is_due_to_handler: false,
        load_error: None,
    };
    if !job.status.is_waiting() {
        return Ok(unfinished);
    }

    let settings = app.settings();
    let running = View::new(app, client).daemons().await?;
    if job.status == Status::Pending {
        let service = Service::of(&settings.resolve(&job.job_type), &running);
        unfinished.waits_for = Suspension::read(&*app.reads, &job.id).await?.map(|waits| waits.describe(now));
        unfinished.unserved = service.advice(&job.job_type);
        unfinished.is_due_to_handler =
            matches!(service, Service::Compiling | Service::Broken | Service::Refused | Service::Held);
    }
    unfinished.load_error = HandlerState::new(&job.job_type, running, &settings).load_error(client.may_read_all());
    Ok(unfinished)
}
