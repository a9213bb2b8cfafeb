//! `/v1/work`: external workers claim jobs, renew their leases and report outcomes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::NoContent;
use jobq_config::{Role, Settings, suggest};
use jobq_queue::model::page_size::fitting;
use jobq_queue::{Id, JobType, Store, StoreError};
use jobq_sandbox::plugins::PluginTypes;
use jobq_sandbox::table_of;
use jobq_worker::authorization::Caller;
use jobq_worker::{DeployedAs, ExternalJob, LeaseEndReason, Report, Reported, Wanted};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::work_lease::WorkLease;
use crate::api::format::instant::{Instant, millis};
use crate::api::format::parse;
use crate::api::jobs::bulk::Format;
use crate::api::jobs::new_job::{JobFields, deserialize_some};
use crate::server::app::App;
use crate::server::paged::{LaterPages, Paged};
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::batch::{Batch, OnUnknown};
use crate::server::request::body::JsonBody;
use crate::server::request::new_jobs::{Admitted, admit};
use crate::server::request::parameters::Parameters;

/// The maximum duration of a long poll. A longer `wait` is reduced to this.
const MAX_WAIT: Duration = Duration::from_secs(60);

/// The highest `max` that a claim may ask for.
const MAX_JOBS: usize = 100;

/// How many bytes of payloads a claim keeps in memory for its response. Any further payloads are read again when the
/// worker is ready to receive them.
const KEPT_PAYLOADS: usize = 1 << 20;

/// The maximum number of types in a claim.
const MAX_TYPES: usize = 100;

/// The maximum number of leases in a renewal.
const MAX_LEASES: usize = 1_000;

/// The maximum size of the follow-up jobs in one request, in bytes. Plugins have the same limit. It is raised if
/// `max_payload` allows a single job to be larger.
const MAX_FOLLOW_UP_BYTES: usize = 16 << 20;

/// The maximum size of a claim's body in bytes. The body stays in memory while the request waits.
pub(crate) const MAX_CLAIM_BYTES: usize = 16 << 10;

/// The maximum number of characters in a worker's name.
const MAX_NAME: usize = 100;

/// Progress messages are truncated to this many bytes. Plugins have the same limit.
const MAX_MESSAGE: usize = 1 << 10;

/// A worker's request for jobs.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Claim")]
pub(crate) struct ClaimBody {
    /// The job types that the worker can run, at most 100.
    types: Vec<String>,
    /// The maximum number of jobs to claim, from 1 to 100. Defaults to 1.
    max: Option<usize>,
    /// The worker's display name, such as `web-1`.
    worker: Option<String>,
}

/// The claimed jobs.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct WorkJobs {
    /// The jobs to run now; empty if none could be claimed.
    jobs: Vec<WorkJob>,
}

/// A job that is leased to a worker.
#[derive(Debug, Serialize, JsonSchema)]
struct WorkJob {
    /// The job's id.
    id: String,
    /// The job type.
    r#type: String,
    /// The payload as JSON text, exactly as it was enqueued.
    payload: String,
    /// The attempt number, starting at 1.
    attempt: u32,
    /// The maximum number of attempts.
    max_attempts: u32,
    /// Whether earlier attempts have stored steps. If `false`, there is nothing to replay.
    has_steps: bool,
    /// Identifies this attempt. Send it with every request about the job.
    lease: WorkLease,
    /// The lease duration. Unless the worker renews it in time, the lease expires and the job runs again.
    lease_ms: u64,
    /// The attempt's timeout. Renewing the lease doesn't extend it.
    timeout_ms: u64,
    /// When the job was enqueued.
    created_at: Instant,
    /// When this attempt was due.
    scheduled_at: Instant,
    /// The job's group; `null` if it has none.
    group_key: Option<String>,
    /// The job's tags, as name-value pairs.
    tags: BTreeMap<String, String>,
    /// The trace that the job continues, in W3C Trace Context format.
    traceparent: Option<String>,
}

impl WorkJob {
    fn new(job: ExternalJob) -> Self {
        let ExternalJob { claimed, payload, held, max_attempts, timeout } = job;
        Self {
            id: claimed.id.as_str().to_owned(),
            r#type: claimed.job_type.to_string(),
            payload,
            attempt: claimed.attempt,
            max_attempts,
            has_steps: claimed.has_steps,
            lease: claimed.lease.into(),
            lease_ms: millis(claimed.lease_length),
            timeout_ms: millis(timeout),
            created_at: Instant(claimed.created_at),
            scheduled_at: Instant(claimed.scheduled_at),
            traceparent: claimed.trace_parent.map(|trace| trace.to_string()),
            group_key: held.group,
            tags: held.tags.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        }
    }
}

/// Claims jobs for an external worker. With the parameter `wait`, this is a long poll, which ends without jobs if the
/// daemon stops or is paused.
pub(crate) async fn claim(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
    JsonBody(body): JsonBody<ClaimBody>,
) -> Result<Paged<WorkJobs>, Problem> {
    let wait = parameters.parsed("wait", parse::duration)?.unwrap_or_default().min(MAX_WAIT);
    parameters.end()?;
    let wanted = wanted(body, wait, &client, &app).await?;
    if app.stopping.is_cancelled() {
        return Err(Problem::unavailable("this daemon is stopping and accepts no claims", 1));
    }
    let external = &app.host()?.external;
    if external.is_paused() {
        return Err(Problem::unavailable("this daemon is paused and accepts no claims", 5));
    }
    let jobs = tokio::select! {
        claimed = external.claim(&wanted, app.notifier.listen()) => claimed?,
        () = app.stopping.cancelled() => Vec::new(),
        () = external.wait_until_paused() => Vec::new(),
    };
    let mut jobs: Vec<WorkJob> = jobs.into_iter().map(WorkJob::new).collect();
    let kept = fitting(jobs.iter().map(|job| job.payload.len()), KEPT_PAYLOADS);
    let later = jobs.drain(kept..).map(|job| WorkJob { payload: String::new(), ..job }).collect();
    Ok(Paged::new(WorkJobs { jobs }, LaterJobs(later), &app.reads))
}

/// Claimed jobs whose payloads have been dropped to save memory.
struct LaterJobs(VecDeque<WorkJob>);

impl LaterPages for LaterJobs {
    const FIELD: &'static str = "jobs";

    type Item = WorkJob;

    fn has_more(&self) -> bool {
        !self.0.is_empty()
    }

    async fn next(&mut self, store: &dyn Store) -> Result<Vec<WorkJob>, StoreError> {
        let Some(claimed) = self.0.pop_front() else { return Ok(Vec::new()) };
        // A payload can't change while its job is running. A job whose lease has ended meanwhile is left out, because
        // the worker must not run it.
        match store.find(&Id::stored(&claimed.id)).await? {
            Some(job) if claimed.lease.is_current(&job) => Ok(vec![WorkJob { payload: job.payload, ..claimed }]),
            _ => Ok(Vec::new()),
        }
    }
}

async fn wanted(body: ClaimBody, wait: Duration, client: &Client, app: &App) -> Result<Wanted, Problem> {
    let limit = body.max.unwrap_or(1);
    if !(1..=MAX_JOBS).contains(&limit) {
        return Err(Problem::bad_request(format!("`max` is {limit}: expected 1 to {MAX_JOBS}")));
    }
    if !(1..=MAX_TYPES).contains(&body.types.len()) {
        let count = body.types.len();
        return Err(Problem::bad_request(format!("`types` has {count} names: expected 1 to {MAX_TYPES}")));
    }
    let worker = body.worker.filter(|name| !name.is_empty()).unwrap_or_else(|| "external".to_owned());
    if worker.chars().count() > MAX_NAME || worker.chars().any(char::is_control) {
        let detail =
            format!("`worker` is not a valid name: expected at most {MAX_NAME} characters and no control characters");
        return Err(Problem::bad_request(detail));
    }
    let types = claimable_types(&body.types, client, app).await?;
    Ok(Wanted { types: types.into_iter().collect(), limit, worker, owner: client.name().map(str::to_owned), wait })
}

/// Checks that the client may claim each of the types in `names`. The error explains the first type that is refused,
/// and lists every refused type.
async fn claimable_types(names: &[String], client: &Client, app: &App) -> Result<BTreeSet<JobType>, Problem> {
    let mut types = BTreeSet::new();
    let mut refused = Vec::new();
    let mut first_problem = None;
    for name in names {
        match external(name, client, app).await? {
            Ok(job_type) => {
                types.insert(job_type);
            }
            Err(problem) => {
                first_problem.get_or_insert(problem);
                refused.push(name.clone());
            }
        }
    }
    match first_problem {
        Some(problem) => Err(problem.about_types(refused)),
        None => Ok(types),
    }
}

/// Checks that the client may claim a type, and that it is configured or deployed for external workers. The outer error
/// says that this couldn't be found out.
async fn external(name: &str, client: &Client, app: &App) -> Result<Result<JobType, Problem>, Problem> {
    let job_type = match client.covered_type(name) {
        Ok(job_type) => job_type,
        Err(problem) => return Ok(Err(problem)),
    };
    let settings = app.settings();
    if settings.resolve(name).options.is_external {
        return Ok(Ok(job_type));
    }
    Ok(match app.host()?.external.deployed_as(&job_type).await? {
        DeployedAs::External(_) => Ok(job_type),
        DeployedAs::Unusable(reason) => Err(Problem::bad_request(format!("`{name}` is out of service: {reason}"))),
        DeployedAs::Sandboxed => {
            Err(Problem::bad_request(format!("jobs of type `{name}` are run by a deployment in the daemon"))
                .hint("to run them in external workers, deploy the type with `handler = \"external\"`"))
        }
        DeployedAs::Nothing => Err(not_external(name, client, &settings)),
    })
}

/// Explains why a type that isn't deployed can't be claimed.
fn not_external(name: &str, client: &Client, settings: &Settings) -> Problem {
    let resolved = settings.resolve(name);
    let table = table_of(name);
    if resolved.handler(&PluginTypes::read(&settings.plugins)).is_declared() {
        let problem = Problem::bad_request(format!("jobs of type `{name}` are run by a plugin in the daemon"));
        return problem
            .hint(format!("to run them in external workers, set `handler = \"external\"` in {table} of jobq.toml"));
    }
    let problem = Problem::bad_request(format!("unknown job type `{name}`"));
    let external = settings.worker.job_types.external().map(JobType::as_str).filter(|name| client.covers(name));
    match suggest::closest(name, external) {
        Some(near) => problem.hint(format!("did you mean `{near}`?")),
        None if resolved.ceiling().is_some() => problem.hint("deploy it with `handler = \"external\"`"),
        None => problem.hint(format!("add {table} with `handler = \"external\"` to jobq.toml")),
    }
}

/// A request to renew leases.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Renewal")]
pub(crate) struct RenewBody {
    /// The leases to renew, at most 1,000.
    leases: Vec<WorkLease>,
}

/// The result of renewing leases.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Renewed {
    /// The leases that were extended by `lease_ms`.
    held: Vec<WorkLease>,
    /// The leases that have ended. The worker must stop these jobs.
    ended: Vec<EndedLease>,
}

/// A lease that has ended.
#[derive(Debug, Serialize, JsonSchema)]
struct EndedLease {
    /// The lease, as it was sent in the request.
    lease: WorkLease,
    /// Why it ended.
    reason: EndReason,
}

/// Why a lease has ended.
#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum EndReason {
    Cancelled,
    TimedOut,
    Lost,
}

impl From<LeaseEndReason> for EndReason {
    fn from(reason: LeaseEndReason) -> Self {
        match reason {
            LeaseEndReason::Cancelled => Self::Cancelled,
            LeaseEndReason::TimedOut => Self::TimedOut,
            LeaseEndReason::Lost => Self::Lost,
        }
    }
}

/// Renews leases, and reports which have ended.
pub(crate) async fn renew(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(RenewBody { leases }): JsonBody<RenewBody>,
) -> Result<Json<Renewed>, Problem> {
    if leases.len() > MAX_LEASES {
        let detail = format!("`leases` has {} entries: expected at most {MAX_LEASES}", leases.len());
        return Err(Problem::bad_request(detail));
    }
    let leases = WorkLease::authorize_each(leases, &app, &client).await?;
    let mut held: Vec<_> = leases.iter().flatten().cloned().collect();
    let over = app.host()?.external.renew(held.clone()).await?;
    held.retain(|lease| !over.iter().any(|(ended, _)| ended == lease));

    let mut ended = Vec::new();
    for (lease, reason) in over {
        ended.push(EndedLease { lease: lease.into(), reason: reason.into() });
    }
    // A lease that the client may not use is reported as lost, so that the worker's other leases are still renewed.
    for lease in leases.into_iter().filter_map(Result::err) {
        ended.push(EndedLease { lease, reason: EndReason::Lost });
    }
    Ok(Json(Renewed { held: held.into_iter().map(WorkLease::from).collect(), ended }))
}

/// Lines to append to an attempt's log.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkLog")]
pub(crate) struct LogBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The lines to append. They are stored up to the type's `max_log` limit.
    lines: Vec<WorkLine>,
}

/// A log line from an external worker.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct WorkLine {
    /// The severity of the line.
    level: Level,
    /// The text of the line.
    message: String,
}

/// The severity of a log line.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Level {
    Debug,
    Info,
    Warn,
    Error,
}

impl Level {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Debug => "debug",
            Self::Info => "info",
            Self::Warn => "warn",
            Self::Error => "error",
        }
    }
}

pub(crate) async fn log(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(LogBody { lease, lines }): JsonBody<LogBody>,
) -> Result<NoContent, Problem> {
    let lines = lines.into_iter().map(|line| (line.level.as_str(), line.message)).collect();
    let lease = lease.authorize(&app, &client).await?;
    to_response(app.host()?.external.progress(&author.to_change(), lease, lines, None).await?)
}

/// A progress report for an attempt.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkProgress")]
pub(crate) struct ProgressBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The percentage done, from 0 to 100.
    percent: f64,
    /// A short status message. It is truncated to 1 KiB.
    message: Option<String>,
}

pub(crate) async fn progress(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(ProgressBody { lease, percent, message }): JsonBody<ProgressBody>,
) -> Result<NoContent, Problem> {
    if !(0.0..=100.0).contains(&percent) {
        return Err(Problem::bad_request(format!("`percent` is {percent}: expected 0 to 100")));
    }
    let percent = percent as u8;
    let mut message = message.unwrap_or_default();
    message.truncate(message.floor_char_boundary(MAX_MESSAGE));
    let lease = lease.authorize(&app, &client).await?;
    to_response(app.host()?.external.progress(&author.to_change(), lease, Vec::new(), Some((percent, message))).await?)
}

/// The result of an attempt.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkResult")]
pub(crate) struct CompleteBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// Any JSON value, stored byte for byte. It is withheld if it exceeds the type's `max_result`. Defaults to `null`.
    #[serde(default, deserialize_with = "deserialize_some")]
    #[schemars(with = "serde_json::Value")]
    result: Option<Box<RawValue>>,
    /// Why the worker doesn't send the result, such as `it contains the secret KEY`. The job completes without one.
    #[serde(default)]
    withheld: Option<String>,
    /// Jobs to enqueue in the same transaction. Also requires the `enqueue` role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<JobFields>")]
    enqueue: Option<Box<RawValue>>,
    /// The names of all steps and waits that the handler has reached in this attempt. If one that is recorded is
    /// missing, the attempt fails instead.
    #[serde(default)]
    reached: Vec<String>,
}

/// Returns the maximum size in bytes of a request that completes an attempt. This is the highest `max_result` of any
/// external job type or pattern, plus the size limit for follow-up jobs.
pub(crate) fn max_completion(settings: &Settings) -> usize {
    let job_types = &settings.worker.job_types;
    let external = job_types.external().map(|name| job_types.resolve(name.as_str()).options);
    let ceilings = job_types.patterns().map(|(_, ceiling)| &ceiling.options);
    let result = external.chain(ceilings).map(|options| options.limits.max_result).max();
    result.unwrap_or(job_types.defaults().limits.max_result).saturating_add(max_follow_ups(settings))
}

/// The maximum size of the follow-ups in one request, in bytes.
pub(super) fn max_follow_ups(settings: &Settings) -> usize {
    JobFields::max_len(settings).max(MAX_FOLLOW_UP_BYTES)
}

/// Completes an attempt, and enqueues its follow-up jobs in the same transaction.
pub(crate) async fn complete(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(CompleteBody { lease, result, withheld, enqueue, reached }): JsonBody<CompleteBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let result = json_text(result);
    let Admitted { jobs, room: _room, .. } = follow_ups(enqueue.as_deref(), &lease, None, &app, &client).await?;
    to_response(
        app.host()?
            .external
            .report(&author.to_change(), &lease, Report::Completed { result, withheld, follow_ups: jobs, reached })
            .await?,
    )
}

/// Returns the JSON text of `value` exactly as the client sent it, or `null` if the field was missing.
pub(super) fn json_text(value: Option<Box<RawValue>>) -> String {
    value.map_or_else(|| "null".to_owned(), |value| value.get().to_owned())
}

/// Parses and admits the follow-up jobs of a step or an attempt. They are checked before the write, because one
/// invalid job would fail the whole transaction.
pub(super) async fn follow_ups(
    array: Option<&RawValue>,
    lease: &jobq_queue::Lease,
    step: Option<&str>,
    app: &App,
    client: &Client,
) -> Result<Admitted, Problem> {
    let array = array.map_or("[]", RawValue::get);
    let is_empty = serde_json::from_str::<[(); 0]>(array).is_ok();
    if is_empty {
        return Ok(Admitted::default());
    }
    client.check(Role::Enqueue)?;
    let caller = Caller::Worker(client.token());
    let batch = Batch { body: array.to_owned().into(), format: Format::Array, caller: caller.clone() };
    let mut jobs = batch.parse(OnUnknown::Refuse("add it to jobq.toml"), client, app).await?;
    app.host()?.external.resolve_aliases(lease, &mut jobs).await?;

    let problem = match admit(app, &caller, jobs).await {
        Ok(admitted) => return Ok(admitted),
        Err(problem) => problem,
    };
    // A worker that gets no response sends its request again. If the attempt or step has already ended, this request is
    // such a repeat. It must get the original response, even if the queue is full or a parent has died since.
    if app.host()?.external.has_ended(lease, step).await? {
        return Ok(Admitted::default());
    }
    Err(problem)
}

/// A report that an attempt has failed.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkFailure")]
pub(crate) struct FailBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The error message, which may include a stack trace.
    error: String,
    /// Whether the job may be retried. Defaults to `true`. If `false`, the job becomes dead immediately.
    retry: Option<bool>,
    /// The delay before the retry. Defaults to the type's backoff.
    retry_in_ms: Option<u64>,
}

/// Records that an attempt has failed. With `retry: false`, the job is dead even if it has attempts left.
pub(crate) async fn fail(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(body): JsonBody<FailBody>,
) -> Result<NoContent, Problem> {
    let report = match (body.retry, body.retry_in_ms.map(Duration::from_millis)) {
        (Some(false), None) => Report::Fatal(body.error),
        (Some(false), Some(_)) => {
            return Err(Problem::bad_request("`retry_in_ms` cannot be used when `retry` is false"));
        }
        (_, after) => Report::Failed(body.error, after),
    };
    let lease = body.lease.authorize(&app, &client).await?;
    to_response(app.host()?.external.report(&author.to_change(), &lease, report).await?)
}

/// A request to run a job again later.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkSnooze")]
pub(crate) struct SnoozeBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
    /// The delay before the job runs again.
    for_ms: u64,
}

/// Snoozes a job without counting the attempt.
pub(crate) async fn snooze(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(SnoozeBody { lease, for_ms }): JsonBody<SnoozeBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    to_response(
        app.host()?
            .external
            .report(&author.to_change(), &lease, Report::Snoozed(Duration::from_millis(for_ms)))
            .await?,
    )
}

/// A report that a worker's shutdown has interrupted an attempt.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkInterruption")]
pub(crate) struct RequeueBody {
    /// The `lease` of the claimed job.
    lease: WorkLease,
}

/// Hands back a job whose handler hasn't ended.
pub(crate) async fn requeue(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(RequeueBody { lease }): JsonBody<RequeueBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    to_response(app.host()?.external.report(&author.to_change(), &lease, Report::Interrupted).await?)
}

pub(super) fn to_response(reported: Reported) -> Result<NoContent, Problem> {
    match reported {
        Reported::Recorded => Ok(NoContent),
        Reported::Refused(error) => Err(step_refused(error)),
        Reported::LeaseEnded(reason) => Err(lease_lost(reason)),
    }
}

/// The response to a request that has broken a rule for steps, and has thereby ended its attempt with `error`.
pub(super) fn step_refused(error: String) -> Problem {
    Problem::new(StatusCode::CONFLICT, "step_refused", error).hint("the attempt has ended: stop working on this job")
}

/// The response to any request about a lease that has ended.
pub(crate) fn lease_lost(reason: LeaseEndReason) -> Problem {
    let why = match reason {
        LeaseEndReason::Cancelled => "the job was cancelled",
        LeaseEndReason::TimedOut => "the attempt timed out",
        LeaseEndReason::Lost => {
            "it was not renewed in time, the attempt was ended by another report, or the job was deleted"
        }
    };
    let detail = format!("nothing was recorded, because the lease has ended: {why}");
    Problem::new(StatusCode::CONFLICT, "lease_lost", detail).hint("stop working on this job")
}
