//! The table of routes: what each does, who may call it, and its handler.
//!
//! A token that is limited to job types can only call the routes that are marked as [`scoped`](Operation::scoped).

use std::sync::Arc;

use axum::Router;
use axum::body::Bytes;
use axum::extract::Request;
use axum::handler::Handler;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, get, on, post};

use super::app::App;
use super::handlers::{
    changes, daemons, dashboard, dead, enqueue, events, health, history, jobs, metrics, plugins, schedules, session,
    signals, status, steps, types, work, work_batch, work_steps, work_waits, workers,
};
use super::limits::capacity::Lane;
use super::operation::signature::Signature;
use super::operation::{Description, Operation};
use super::problem::Problem;
use super::request::admission::admit;
use super::request::guard::guard;
use super::request::parameters::Parameters;
use crate::api::jobs::new_job::JobFields;
use crate::config::Role;

const FORCE: &str = "`true` enqueues types that nothing serves yet";
const LOCK_TIMEOUT: &str = "give up if another process holds the SQLite write lock for this long, such as `5s`";
const REQUEST_KEY: &str =
    "a request that is repeated with the same key adds no second job, as long as the first is kept";

const TRACE: &str = "the trace that jobs without a `traceparent` of their own continue";

/// The routes so far, and their description.
struct Routes {
    app: Arc<App>,
    router: Router<Arc<App>>,
    description: Description,
}

impl Routes {
    fn add<T: 'static, A, H: Handler<T, Arc<App>> + Signature<A>>(mut self, operation: Operation, handler: H) -> Self {
        let operation = H::describe(operation);
        self.description.add(&operation);
        let takes_parameters = operation.takes_parameters();
        let method = MethodFilter::try_from(operation.method).unwrap_or(MethodFilter::GET);
        let handler = on(method, handler);
        let handler = if takes_parameters { handler } else { handler.layer(from_fn(without_parameters)) };
        let handler = handler.layer(from_fn_with_state((self.app.clone(), operation.policy), admit));
        self.router = self.router.route(operation.path, handler);
        self
    }

    fn get<T: 'static, A>(
        self,
        path: &'static str,
        about: &'static str,
        describe: Describe,
        handler: impl Handler<T, Arc<App>> + Signature<A>,
    ) -> Self {
        self.add(describe(Operation::new(Method::GET, path, about)), handler)
    }

    fn post<T: 'static, A>(
        self,
        path: &'static str,
        about: &'static str,
        describe: Describe,
        handler: impl Handler<T, Arc<App>> + Signature<A>,
    ) -> Self {
        self.add(describe(Operation::new(Method::POST, path, about)), handler)
    }
}

/// Adds what the handler's signature doesn't say: the role, scope, limits, query parameters and headers.
type Describe = fn(Operation) -> Operation;

/// Every route.
pub(super) fn router(app: Arc<App>) -> Router {
    let routes = Routes { app: app.clone(), router: Router::new(), description: Description::default() };
    let Routes { router, description, .. } = working(changing(reading(routes)));
    // Serialized once, because anyone may request it.
    let document = ([(CONTENT_TYPE, "application/json")], Bytes::from(description.document().to_string()));
    router
        .route("/openapi.json", get(move || std::future::ready(document.clone())))
        .route("/v1/daemons/{worker}/drain", post(daemons::renamed_to_quiet))
        .fallback(elsewhere)
        .method_not_allowed_fallback(wrong_method)
        .layer(from_fn_with_state(app.clone(), guard))
        .with_state(app)
}

fn reading(routes: Routes) -> Routes {
    routes
        .get("/livez", "Whether the daemon answers", |it| it.lane(|_| Lane::Immediate).unauthenticated(), health::livez)
        .get("/readyz", "Whether the daemon runs jobs", |it| it.lane(|_| Lane::Probe).unauthenticated(), health::readyz)
        .get("/v1/status", "The number of jobs in each state, pauses and daemons", |it| it, status::status)
        .get("/v1/types", "The job types", |it| it.scoped(), types::types)
        .get("/v1/plugins", "What serves each type, in each daemon", |it| it.scoped(), plugins::plugins)
        .get("/v1/daemons", "The daemons that run on the queue", |it| it, daemons::daemons)
        .get("/v1/workers", "The external workers of all daemons", |it| it, workers::workers)
        .get(
            "/v1/session",
            "What the caller's token may do, and the daemon's time",
            |it| it.lane(|_| Lane::Immediate).unauthenticated(),
            session::session,
        )
        .get("/v1/schedules", "The schedules with their next times", |it| it.scoped(), schedules::schedules)
        .get("/metrics", "The queue in numbers, for Prometheus", |it| it, metrics::metrics)
        .get(
            "/v1/history",
            "What happened, with the jobs of all daemons and programs, as points of charts",
            |it| {
                it.scoped()
                    .query("range", "how far back: `15m`, `1h` (the default), `24h` or `7d`")
                    .query("type", "only jobs of this type")
            },
            history::history,
        )
        .get("/v1/dead", "Dead jobs in groups of the same error", |it| it.scoped(), dead::dead)
        .get(
            "/v1/jobs",
            "List jobs: finished ones by their end, others by their creation, the latest first",
            |it| {
                it.scoped()
                    .filter()
                    .query("sort", "`created`, `ended` (latest first) or `scheduled` (earliest first)")
                    .query("cursor", "`next` of the page before")
                    .query("limit", "the most jobs, 1 to 200; default 50")
            },
            jobs::list,
        )
        .get("/v1/jobs/count", "Count jobs, up to 10,000", |it| it.scoped().filter(), jobs::count)
        .get(
            "/v1/jobs/{id}",
            "A job with its attempts, steps, changes, parents and children",
            |it| {
                it.scoped()
                    .lane(jobs::lane_of_one)
                    .query("wait", "answer when the job has ended, or after this time, at most `60s`")
            },
            jobs::one,
        )
        .get(
            "/v1/jobs/{id}/logs",
            "The log of a job; with `Accept: text/event-stream` as it is written",
            |it| it.scoped().lane(jobs::lane_of_logs).query("after", "`next` of the request before"),
            jobs::logs,
        )
        .get("/v1/jobs/{id}/steps", "The values that a job's steps have stored", |it| it.scoped(), steps::values)
        .get("/v1/jobs/{id}/why", "Why a job doesn't run, and what to do about it", |it| it.scoped(), jobs::why)
        .get(
            "/v1/events",
            "What changes in the queue, as server-sent events",
            |it| it.lane(|_| Lane::Stream).header("Last-Event-ID", "the id of the last event that was received"),
            events::events,
        )
}

fn changing(routes: Routes) -> Routes {
    let edit = Operation::new(Method::PATCH, "/v1/jobs/{id}", "Change a waiting job");
    let delete = Operation::new(Method::DELETE, "/v1/jobs/{id}", "Delete a job that doesn't run");
    routes
        .post(
            "/v1/jobs",
            "Enqueue a job; 200 if another job holds its key",
            |it| {
                it.scoped()
                    .max_body(JobFields::max_len)
                    .for_role(Role::Enqueue)
                    .query("force", FORCE)
                    .query("lock_timeout", LOCK_TIMEOUT)
                    .header("Idempotency-Key", REQUEST_KEY)
                    .header("traceparent", TRACE)
            },
            enqueue::add,
        )
        .post(
            "/v1/jobs/bulk",
            "Enqueue many jobs, all or none: an array, or an object a line as `application/x-ndjson`",
            |it| {
                it.scoped()
                    .max_body(enqueue::max_bulk)
                    .for_role(Role::Enqueue)
                    .query("force", FORCE)
                    .query("lock_timeout", LOCK_TIMEOUT)
                    .header("Idempotency-Key", REQUEST_KEY)
                    .header("traceparent", TRACE)
            },
            enqueue::add_many,
        )
        .post(
            "/v1/signals",
            "Send a signal to a job, addressed by its id or by its type and unique key",
            |it| it.scoped().for_role(Role::Signal),
            signals::send,
        )
        .add(edit.scoped(), changes::edit)
        .add(delete.scoped(), changes::delete)
        .post("/v1/jobs/{id}/retry", "Run a failed, dead or cancelled job again, now", |it| it.scoped(), changes::retry)
        .post("/v1/jobs/{id}/cancel", "Stop an unfinished job", |it| it.scoped(), changes::cancel)
        .post(
            "/v1/jobs/retry",
            "Run the jobs of a filter again; without states, the dead ones",
            |it| it.scoped(),
            changes::retry_many,
        )
        .post(
            "/v1/jobs/cancel",
            "Stop the jobs of a filter; without states, all unfinished ones",
            |it| it.scoped(),
            changes::cancel_many,
        )
        .post(
            "/v1/jobs/delete",
            "Delete the jobs of a filter; without states, the finished ones",
            |it| it.scoped(),
            changes::delete_many,
        )
        .post("/v1/dead/{fingerprint}/retry", "Run the dead jobs of a group again", |it| it.scoped(), dead::retry)
        .post(
            "/v1/types/{type}/pause",
            "Stop claiming the jobs of a type, or of all with `*`",
            |it| it.scoped(),
            types::pause,
        )
        .post(
            "/v1/plugins/{type}/release",
            "Put a quarantined version on trial again",
            |it| it.scoped(),
            plugins::release,
        )
        .post("/v1/types/{type}/resume", "End a pause", |it| it.scoped(), types::resume)
        .post(
            "/v1/daemons/{worker}/quiet",
            "Let a daemon claim no more jobs, until it is resumed or restarted",
            |it| it,
            daemons::quiet,
        )
        .post("/v1/daemons/{worker}/resume", "Let a quiet daemon claim jobs again", |it| it, daemons::resume)
        .post("/v1/schedules/{name}/run", "Enqueue a job of a schedule now", |it| it.scoped(), schedules::run)
        .post("/v1/schedules/{name}/pause", "Stop a schedule", |it| it.scoped(), schedules::pause)
        .post("/v1/schedules/{name}/resume", "Let a schedule go on", |it| it.scoped(), schedules::resume)
}

/// The routes of workers outside the daemon.
fn working(routes: Routes) -> Routes {
    routes
        .post(
            "/v1/work/claim",
            "Take jobs to run, of types with `handler = \"external\"`",
            |it| {
                it.scoped()
                    .lane(|_| Lane::Claim)
                    .max_body(|_| work::MAX_CLAIM_BYTES)
                    .for_role(Role::Work)
                    .query("wait", "answer when a job is due, or after this time, at most `60s`; default 0")
            },
            work::claim,
        )
        .post(
            "/v1/work/renew",
            "Keep jobs that take long, and hear which to stop",
            |it| it.scoped().lane(|_| Lane::Renewal).for_role(Role::Work),
            work::renew,
        )
        .post("/v1/work/log", "Add to the log of an attempt", |it| it.scoped().for_role(Role::Work), work::log)
        .post("/v1/work/progress", "Say how far an attempt is", |it| it.scoped().for_role(Role::Work), work::progress)
        .post(
            "/v1/work/step/begin",
            "Begin a step, or get the result that an earlier attempt has stored",
            |it| it.scoped().for_role(Role::Work),
            work_steps::begin,
        )
        .post(
            "/v1/work/step/finish",
            "Store the result of a step, and perhaps add new jobs",
            |it| it.scoped().max_body(work_steps::max_finish).for_role(Role::Work),
            work_steps::finish,
        )
        .post(
            "/v1/work/step/sleep",
            "Sleep durably: suspend the job until its wake-up time has passed",
            |it| it.scoped().for_role(Role::Work),
            work_waits::sleep,
        )
        .post(
            "/v1/work/step/wait-for-signal",
            "Get a signal, or suspend the job until it arrives or the wait times out",
            |it| it.scoped().for_role(Role::Work),
            work_waits::signal,
        )
        .post(
            "/v1/work/step/wait-for-jobs",
            "Get the outcomes of other jobs, or suspend the job until they have finished",
            |it| it.scoped().for_role(Role::Work),
            work_waits::jobs,
        )
        .post(
            "/v1/work/complete",
            "End an attempt with a result, and perhaps with new jobs",
            |it| it.scoped().max_body(work::max_completion).for_role(Role::Work),
            work::complete,
        )
        .post(
            "/v1/work/complete/batch",
            "End many attempts with their results; each succeeds or fails on its own",
            |it| it.scoped().max_body(work::max_completion).for_role(Role::Work),
            work_batch::complete,
        )
        .post("/v1/work/fail", "End an attempt with an error", |it| it.scoped().for_role(Role::Work), work::fail)
        .post(
            "/v1/work/snooze",
            "Run a job again later, without counting the attempt",
            |it| it.scoped().for_role(Role::Work),
            work::snooze,
        )
}

/// Refuses parameters, which would change nothing.
async fn without_parameters(parameters: Parameters, request: Request, next: Next) -> Result<Response, Problem> {
    parameters.end()?;
    Ok(next.run(request).await)
}

/// The dashboard, whose own routes are in the browser. Everything below `/v1` is for programs.
async fn elsewhere(method: Method, uri: Uri, headers: HeaderMap) -> Response {
    if uri.path().starts_with("/v1") || !method.is_safe() {
        let problem = Problem::not_found(format!("there is nothing at `{}`", uri.path()));
        return problem.hint("`/openapi.json` lists what there is").into_response();
    }
    dashboard::file(&uri, &headers)
}

async fn wrong_method(uri: Uri) -> Problem {
    let detail = format!("`{}` does not take this method", uri.path());
    Problem::new(StatusCode::METHOD_NOT_ALLOWED, "method_not_allowed", detail)
        .hint("`/openapi.json` lists what there is")
}
