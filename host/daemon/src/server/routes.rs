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
use axum::routing::{MethodFilter, get, on};
use jobq_config::Role;

use super::app::App;
use super::handlers::{
    changes, daemons, dashboard, dead, deployments, enqueue, events, health, history, jobs, logs, metrics, plugins,
    releases, reloads, schedules, session, signals, status, steps, tenants, types, usage, watch, work_batch,
    work_claims, work_history, work_reports, work_steps, work_updates, work_waits, workers,
};
use super::limits::capacity::Lane;
use super::operation::signature::Signature;
use super::operation::{Description, LOCK_TIMEOUT, Operation, details};
use super::problem::Problem;
use super::request::admission::admit;
use super::request::guard::guard;
use super::request::lock_timeout::limit_lock_wait;
use super::request::parameters::Parameters;
use crate::api::jobs::new_job::JobFields;

const FORCE: &str = "Set to `true` to enqueue a job type that has no handler yet.";
const REQUEST_KEY: &str = "A unique value of up to 255 characters that makes the request safe to retry.";

const REPLAYED: &str = "`true` if this is the response to an earlier request with the same `Idempotency-Key`.";
const DIGEST: &str = "The `digest` of the version, for `If-Match`.";

const PLUGINS_OF_TYPE: &str =
    "Only include this job type and the patterns that match it, all with the grants and limits of this type.";

const REQUIRED_STATE: &str =
    "Delete the job only if it is still in this state, such as `dead`, and otherwise fail with 409.";

const SORT: &str = "`created` or `ended` (latest first), or `scheduled` (earliest first). Defaults to `ended` if \
                    `status` lists only final states, and to `created` otherwise.";

const INCLUDE: &str = "Any of `contents` (each job's payload, result and whole error), `outlook` and `prefix`, \
                       separated by commas.";

const LAST_EVENT: &str = "The id of the last event received. The stream resumes after it.";

const TRACE: &str = "The trace to continue, for jobs that have no `traceparent` field.";

/// Builds the router and its OpenAPI description together, so that they can't disagree.
struct Routes {
    app: Arc<App>,
    router: Router<Arc<App>>,
    operations: Vec<Operation>,
}

impl Routes {
    fn add<T: 'static, A, H: Handler<T, Arc<App>> + Signature<A>>(mut self, operation: Operation, handler: H) -> Self {
        let operation = H::describe(operation);
        let takes_parameters = operation.takes_parameters();
        let method = MethodFilter::try_from(operation.method.clone()).unwrap_or(MethodFilter::GET);
        let handler = on(method, handler);
        let handler = if takes_parameters { handler } else { handler.layer(from_fn(without_parameters)) };
        let handler = if operation.limits_lock_wait { handler.layer(from_fn(limit_lock_wait)) } else { handler };
        let handler = handler.layer(from_fn_with_state((self.app.clone(), operation.policy), admit));
        self.router = self.router.route(operation.path, handler);
        self.operations.push(operation);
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

/// A function that completes a route's description with what the handler's signature can't express: the role, scope,
/// limits, query parameters and headers.
type Describe = fn(Operation) -> Operation;

pub(super) fn router(app: Arc<App>) -> Router {
    let routes = Routes { app: app.clone(), router: Router::new(), operations: Vec::new() };
    let routes = deploying(changing(reading(routes)));
    let routes = if app.host.is_some() { documented(working(hosting(routes))) } else { routes };
    routes
        .router
        .fallback(elsewhere)
        .method_not_allowed_fallback(wrong_method)
        .layer(from_fn_with_state(app.clone(), guard))
        .with_state(app)
}

/// Adds the OpenAPI document. Anyone can request it without a token, so it is serialised once to keep that cheap.
fn documented(routes: Routes) -> Routes {
    let mut description = Description::default();
    for operation in &routes.operations {
        description.add(operation);
    }
    let document = ([(CONTENT_TYPE, "application/json")], Bytes::from(description.document().to_string()));
    Routes { router: routes.router.route("/openapi.json", get(move || std::future::ready(document.clone()))), ..routes }
}

fn reading(routes: Routes) -> Routes {
    routes
        .get(
            "/livez",
            "Check that the daemon is responding",
            |it| {
                let about = "A hash that is the same for the daemons of one queue on this host.";
                it.response_header("Jobq-Queue", about).lane(|_| Lane::Immediate).unauthenticated()
            },
            health::livez,
        )
        .get(
            "/readyz",
            "Check that the daemon is ready to run jobs",
            |it| it.details(details::READY).lane(|_| Lane::Probe).unauthenticated(),
            health::readyz,
        )
        .get("/v1/status", "Get job counts, pauses and running daemons", |it| it, status::status)
        .get("/v1/types", "List job types", |it| it.scoped().query("type", TYPE_FILTER), types::types)
        .get(
            "/v1/limits",
            "Get how close each job type comes to its limits",
            |it| it.scoped().query("type", TYPE_FILTER),
            types::limits,
        )
        .get(
            "/v1/plugins",
            "List the plugins of each daemon",
            |it| it.scoped().query("type", PLUGINS_OF_TYPE),
            plugins::plugins,
        )
        .get("/v1/daemons", "List running daemons", |it| it, daemons::daemons)
        .get("/v1/daemons/reload", "Get the outcome of each daemon's latest reload", |it| it, reloads::outcome)
        .get("/v1/workers", "List external workers", |it| it, workers::workers)
        .get(
            "/v1/session",
            "Get the caller's permissions and the daemon's time",
            |it| it.details(details::SESSION).lane(|_| Lane::Immediate).unauthenticated(),
            session::session,
        )
        .get(
            "/v1/schedules",
            "List schedules and their next occurrences",
            |it| it.scoped().query("type", TYPE_FILTER),
            schedules::schedules,
        )
        .get("/metrics", "Get metrics in the Prometheus text format", |it| it.open_locally(), metrics::metrics)
        .get(
            "/v1/history",
            "Get the activity of the whole queue as a time series",
            |it| {
                it.scoped()
                    .query("range", "The time range: `15m`, `1h` (the default), `24h` or `7d`.")
                    .query("type", TYPE_FILTER)
            },
            history::history,
        )
        .get(
            "/v1/usage",
            "Get the attempts, run time and fuel of each job type by day",
            |it| {
                it.scoped()
                    .query("since", "The first day in UTC, such as `2026-12-01`. Defaults to 30 days before `until`.")
                    .query("until", "The last day. Defaults to today.")
                    .query("type", TYPE_FILTER)
            },
            usage::usage,
        )
        .get("/v1/dead", "List dead jobs, grouped by type and error", |it| it.scoped(), dead::dead)
        .get(
            "/v1/jobs",
            "List jobs",
            |it| {
                it.details(details::LIST)
                    .scoped()
                    .filter()
                    .query("sort", SORT)
                    .query("cursor", "The `next` value of the previous page.")
                    .query("limit", "The maximum number of jobs, from 1 to 200. Defaults to 50.")
                    .query("include", INCLUDE)
            },
            jobs::list,
        )
        .get("/v1/jobs/count", "Count jobs, up to 10,000", |it| it.scoped().filter().query("sort", SORT), jobs::count)
        .post(
            "/v1/jobs/wait",
            "Wait until one of several jobs has finished",
            |it| it.scoped().for_role(Role::Read).lane(|_| Lane::LongPoll).max_body(|_| watch::MAX_BODY).repeatable(),
            watch::wait,
        )
        .get(
            "/v1/jobs/{id}",
            "Get a job with its attempts, steps, changes, parents and children",
            |it| {
                it.scoped()
                    .lane(jobs::lane_of_one)
                    .query("wait", "Wait up to this long for the job to finish, at most `60s`.")
            },
            jobs::one,
        )
        .get(
            "/v1/jobs/{id}/logs",
            "Get a job's log, or stream it with `Accept: text/event-stream`",
            |it| {
                it.details(details::LOGS)
                    .scoped()
                    .lane(logs::lane)
                    .query("after", "The `next` value of the previous response, or a number of lines to skip.")
                    .header("Last-Event-ID", LAST_EVENT)
            },
            logs::logs,
        )
        .get("/v1/jobs/{id}/steps", "Get the values that a job's steps have stored", |it| it.scoped(), steps::values)
        .get("/v1/jobs/{id}/replay", "Get a job's steps in full, to run a copy of it", |it| it.scoped(), steps::replay)
        .get("/v1/jobs/{id}/why", "Explain why a job isn't running", |it| it.details(details::WHY).scoped(), jobs::why)
        .get(
            "/v1/events",
            "Stream changes to the queue as server-sent events",
            |it| it.details(details::EVENTS).lane(|_| Lane::Stream).header("Last-Event-ID", LAST_EVENT),
            events::events,
        )
}

fn changing(routes: Routes) -> Routes {
    let edit = Operation::new(Method::PATCH, "/v1/jobs/{id}", "Edit a pending or failed job");
    let delete = Operation::new(Method::DELETE, "/v1/jobs/{id}", "Delete a job that isn't running");
    routes
        .post(
            "/v1/jobs",
            "Enqueue a job; returns 200 if another job already holds its unique key",
            |it| {
                it.details(details::ENQUEUE)
                    .scoped()
                    .max_body(JobFields::max_len)
                    .for_role(Role::Enqueue)
                    .query("force", FORCE)
                    .query("notes", "Set to `true` to get `notes` in the response, if the token has the role `read`.")
                    .query("lock_timeout", LOCK_TIMEOUT)
                    .header("Idempotency-Key", REQUEST_KEY)
                    .header("traceparent", TRACE)
                    .response_header("Idempotency-Replayed", REPLAYED)
                    .response_header("Location", "The path of the job.")
            },
            enqueue::add,
        )
        .post(
            "/v1/jobs/bulk",
            "Enqueue jobs atomically, from a JSON array or `application/x-ndjson`",
            |it| {
                it.details(details::ENQUEUE_MANY)
                    .scoped()
                    .max_body(enqueue::max_bulk)
                    .for_role(Role::Enqueue)
                    .query("force", FORCE)
                    .query("lock_timeout", LOCK_TIMEOUT)
                    .header("Idempotency-Key", REQUEST_KEY)
                    .header("traceparent", TRACE)
                    .response_header("Idempotency-Replayed", REPLAYED)
            },
            enqueue::add_many,
        )
        .post(
            "/v1/signals",
            "Send a signal to a job, addressed by its id or by its type and unique key",
            |it| it.details(details::SIGNAL).scoped().for_role(Role::Signal).lock_timeout(),
            signals::send,
        )
        .add(edit.scoped(), changes::edit)
        .add(delete.scoped().query("status", REQUIRED_STATE), changes::delete)
        .post(
            "/v1/jobs/{id}/retry",
            "Retry a failed, dead or cancelled job now",
            |it| it.scoped().lock_timeout(),
            changes::retry,
        )
        .post("/v1/jobs/{id}/cancel", "Cancel an unfinished job", |it| it.scoped().lock_timeout(), changes::cancel)
        .post(
            "/v1/jobs/retry",
            "Retry jobs by id or by filter (dead jobs by default)",
            |it| it.details(details::CHANGE_MANY).scoped(),
            changes::retry_many,
        )
        .post(
            "/v1/jobs/cancel",
            "Cancel jobs by id or by filter (unfinished jobs by default)",
            |it| it.details(details::CHANGE_MANY).scoped(),
            changes::cancel_many,
        )
        .post(
            "/v1/jobs/delete",
            "Delete jobs by id or by filter (finished jobs by default)",
            |it| it.details(details::CHANGE_MANY).scoped(),
            changes::delete_many,
        )
        .post("/v1/types/{type}/pause", "Pause a job type, or all types with `*`", |it| it.scoped(), types::pause)
        .post(
            "/v1/types/{type}/resume",
            "Resume a paused job type, or end a pause of all types with `*`",
            |it| it.scoped(),
            types::resume,
        )
        .post(
            "/v1/daemons/{worker}/pause",
            "Stop a daemon from claiming jobs until it is resumed or restarted",
            |it| it,
            daemons::pause,
        )
        .post("/v1/daemons/reload", "Ask every daemon to reload its settings and handlers", |it| it, reloads::request)
        .post("/v1/daemons/{worker}/resume", "Resume a paused daemon", |it| it, daemons::resume)
        .post("/v1/schedules/{name}/run", "Enqueue a schedule's job now", |it| it.scoped(), schedules::run)
        .post("/v1/schedules/{name}/pause", "Pause a schedule", |it| it.scoped(), schedules::pause)
        .post("/v1/schedules/{name}/resume", "Resume a paused schedule", |it| it.scoped(), schedules::resume)
}

/// The description of the `type` parameter of the routes that report on job types.
const TYPE_FILTER: &str = "Only include this job type, or the types that match a pattern such as `acme.*`.";

const TENANT: &str = "The tenant whose releases are meant. By default, they are the token's own.";

/// The routes that manage releases, deployments and schedules.
fn deploying(routes: Routes) -> Routes {
    let operation = |method, path, about| Operation::new(method, path, about).scoped().for_role(Role::Deploy);
    let loading = |method, path, about| {
        operation(method, path, about).lane(|_| Lane::Deployment).header("Idempotency-Key", REQUEST_KEY)
    };
    let deploy = loading(
        Method::PUT,
        "/v1/types/{type}",
        "Deploy a handler with its settings and secrets; returns 200 if the type exists",
    )
    .details(details::DEPLOY)
    .max_files(1)
    .response_header("ETag", DIGEST)
    .query("dry_run", "Set to `true` to check and load the deployment without storing it.");
    let release = loading(Method::POST, "/v1/releases", "Deploy several types and schedules in one transaction")
        .details(details::RELEASE)
        .max_files(4)
        .query("dry_run", "Set to `true` to check and load the release without storing it.");
    let roll_back =
        loading(Method::POST, "/v1/releases/{release}/rollback", "Undo a release, given by its number or as `latest`")
            .details(details::ROLL_BACK)
            .query("tenant", TENANT)
            .query("dry_run", "Set to `true` to see what would change.");
    routes
        .get("/v1/releases", "List the latest releases", |it| it.scoped().query("tenant", TENANT), releases::list)
        .add(release, releases::create)
        .add(roll_back, releases::roll_back)
        .add(
            operation(Method::GET, "/v1/types/{type}/code", "Download the code of a deployed type")
                .query("version", "The number of a stored version. Defaults to the newest."),
            deployments::code,
        )
        .add(operation(Method::GET, "/v1/deployments", "List deployed job types"), deployments::list)
        .add(deploy, deployments::deploy)
        .add(
            operation(Method::GET, "/v1/types/{type}", "Get the newest version of a deployed type")
                .response_header("ETag", DIGEST),
            deployments::newest,
        )
        .add(
            operation(Method::DELETE, "/v1/types/{type}", "Delete every version of a deployed type"),
            deployments::delete,
        )
        .add(
            operation(Method::GET, "/v1/types/{type}/versions", "List the versions of a deployed type"),
            deployments::versions,
        )
        .add(
            loading(Method::POST, "/v1/types/{type}/restore", "Deploy an earlier version again")
                .response_header("ETag", DIGEST),
            deployments::restore,
        )
        .add(
            operation(Method::PUT, "/v1/schedules/{name}", "Add or replace a schedule; returns 200 if it exists")
                .query("dry_run", "Set to `true` to check the schedule's fields and its type without storing it."),
            schedules::put,
        )
        .add(operation(Method::DELETE, "/v1/schedules/{name}", "Delete a schedule"), schedules::delete)
}

/// The routes that manage tenants.
fn hosting(routes: Routes) -> Routes {
    let operation = |method, path, about| Operation::new(method, path, about).for_role(Role::Operate);
    let list = operation(Method::GET, "/v1/tenants", "List tenants")
        .query("cursor", "The `next` value of the previous page.")
        .query("limit", "The maximum number of tenants, from 1 to 1000. Defaults to 200.");
    routes
        .add(list, tenants::list)
        .add(operation(Method::GET, "/v1/tenants/{name}", "Get a tenant"), tenants::one)
        .add(
            operation(
                Method::PUT,
                "/v1/tenants/{name}",
                "Create a tenant, or change its plan or suspension; returns 200 if it exists",
            )
            .details(details::PUT_TENANT),
            tenants::put,
        )
        .add(operation(Method::POST, "/v1/tenants/{name}/token", "Replace a tenant's token"), tenants::rotate_token)
        .add(
            operation(Method::DELETE, "/v1/tenants/{name}", "Erase a tenant, except for its usage")
                .details(details::ERASE_TENANT),
            tenants::erase,
        )
}

/// The routes for external workers.
fn working(routes: Routes) -> Routes {
    routes
        .post(
            "/v1/work/claim",
            "Claim jobs of types that have `handler = \"external\"`",
            |it| {
                it.details(details::CLAIM)
                    .scoped()
                    .lane(|_| Lane::Claim)
                    .max_body(|_| work_claims::MAX_CLAIM_BYTES)
                    .for_role(Role::Work)
                    .query(
                        "wait",
                        "Wait up to this long for a job to become due, at most `60s`. By default, the request doesn't \
                         wait.",
                    )
            },
            work_claims::claim,
        )
        .post(
            "/v1/work/renew",
            "Renew leases and find out which have ended",
            |it| it.scoped().lane(|_| Lane::Renewal).for_role(Role::Work),
            work_updates::renew,
        )
        .post(
            "/v1/work/log",
            "Append lines to an attempt's log",
            |it| it.scoped().for_role(Role::Work).lock_timeout(),
            work_updates::log,
        )
        .post(
            "/v1/work/progress",
            "Report an attempt's progress",
            |it| it.scoped().for_role(Role::Work).lock_timeout(),
            work_updates::progress,
        )
        .post(
            "/v1/work/step/begin",
            "Begin a step, or get the outcome that an earlier attempt stored",
            |it| it.details(details::BEGIN_STEP).scoped().for_role(Role::Work).lock_timeout(),
            work_steps::begin,
        )
        .post(
            "/v1/work/step/finish",
            "Store a step's result and optionally enqueue follow-up jobs",
            |it| {
                it.details(details::FINISH_STEP)
                    .scoped()
                    .max_body(work_steps::max_finish)
                    .for_role(Role::Work)
                    .lock_timeout()
            },
            work_steps::finish,
        )
        .post(
            "/v1/work/step/fail",
            "Store that a try of a step has failed",
            |it| it.scoped().for_role(Role::Work).lock_timeout(),
            work_steps::fail,
        )
        .post(
            "/v1/work/step/patched",
            "Ask whether a job takes the new branch of a change to its workflow",
            |it| it.scoped().for_role(Role::Work).repeatable().lock_timeout(),
            work_steps::patched,
        )
        .post(
            "/v1/work/step/abort",
            "Make a job dead, even if the attempt has just suspended it",
            |it| it.details(details::ABORT).scoped().for_role(Role::Work),
            work_steps::abort,
        )
        .post(
            "/v1/work/step/history",
            "Get the outcomes of a job's steps, in the order in which they ended",
            |it| it.details(details::STEP_HISTORY).scoped().for_role(Role::Work).repeatable().lock_timeout(),
            work_history::history,
        )
        .post(
            "/v1/work/step/wait-for-first",
            "Sleep, or wait for signals or jobs; suspends the job until the first wait is over",
            |it| it.details(details::SUSPEND).scoped().for_role(Role::Work).repeatable().lock_timeout(),
            work_waits::first,
        )
        .post(
            "/v1/work/complete",
            "Complete an attempt and optionally enqueue follow-up jobs",
            |it| it.scoped().max_body(work_reports::max_completion).for_role(Role::Work),
            work_reports::complete,
        )
        .post(
            "/v1/work/complete/batch",
            "Complete several attempts, each independently of the others",
            |it| it.scoped().max_body(work_reports::max_completion).for_role(Role::Work),
            work_batch::complete,
        )
        .post("/v1/work/fail", "Fail an attempt", |it| it.scoped().for_role(Role::Work), work_reports::fail)
        .post(
            "/v1/work/snooze",
            "Snooze a job without counting the attempt",
            |it| it.scoped().for_role(Role::Work),
            work_reports::snooze,
        )
        .post(
            "/v1/work/requeue",
            "Hand back a job that the worker's shutdown has interrupted",
            |it| it.details(details::REQUEUE).scoped().for_role(Role::Work),
            work_reports::requeue,
        )
}

/// Rejects query parameters on a route that has none.
async fn without_parameters(parameters: Parameters, request: Request, next: Next) -> Result<Response, Problem> {
    parameters.end()?;
    Ok(next.run(request).await)
}

/// Serves the dashboard, which does its own routing in the browser. Unknown API paths get a 404.
async fn elsewhere(method: Method, uri: Uri, headers: HeaderMap) -> Response {
    if uri.path().starts_with("/v1") || !method.is_safe() {
        let problem = Problem::not_found(format!("there is nothing at `{}`", uri.path()));
        return problem.hint("`/openapi.json` lists the endpoints").into_response();
    }
    dashboard::file(&uri, &headers)
}

async fn wrong_method(uri: Uri) -> Problem {
    let detail = format!("`{}` does not support this method", uri.path());
    Problem::new(StatusCode::METHOD_NOT_ALLOWED, "method_not_allowed", detail)
        .hint("`/openapi.json` lists the endpoints")
}
