//! `/v1/work`: workers outside the daemon claim jobs, renew their leases, and report what happens.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::NoContent;
use jobq_queue::{JobType, NewJob};
use jobq_worker::{ExternalJob, LeaseEndReason, Report, Reported, Wanted};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::enqueue::known;
use super::work_lease::WorkLease;
use crate::api::fleet::external::is_external;
use crate::api::fleet::known_types::known_types;
use crate::api::format::instant::{Instant, millis};
use crate::api::format::parse;
use crate::api::jobs::bulk::{self, Format};
use crate::api::jobs::new_job::{JobFields, ManyJobs, check_parents, deserialize_some};
use crate::config::{Role, Settings, suggest};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::body::JsonBody;
use crate::server::request::parameters::Parameters;
use crate::server::request::view::View;

/// The longest wait for a job.
const MAX_WAIT: Duration = Duration::from_secs(60);

/// The most jobs of a claim.
const MAX_JOBS: usize = 100;

/// The most types of a claim.
const MAX_TYPES: usize = 100;

/// The most leases that are renewed together.
const MAX_LEASES: usize = 1_000;

/// The maximum number of jobs that a step or a completion can enqueue.
const MAX_FOLLOW_UPS: usize = 10_000;

/// The room for follow-up jobs in a completion, in bytes, as for plugins, unless `max_payload` allows a larger single job.
const MAX_FOLLOW_UP_BYTES: usize = 16 << 20;

/// The maximum size of a claim's body in bytes. The body stays in memory while the request waits.
pub(crate) const MAX_CLAIM_BYTES: usize = 16 << 10;

/// The most characters of the name of a worker.
const MAX_NAME: usize = 100;

/// Bytes of a progress message that are kept, as for plugins.
const MAX_MESSAGE: usize = 1 << 10;

/// What a worker takes.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Claim")]
pub(crate) struct ClaimBody {
    /// The types that it can run, at most 100.
    types: Vec<String>,
    /// The most jobs, 1 to 100. Default 1.
    max: Option<usize>,
    /// What people call the worker, such as `web-1`.
    worker: Option<String>,
}

/// The jobs to run now.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct WorkJobs {
    jobs: Vec<WorkJob>,
}

/// A job that is leased to a worker.
#[derive(Debug, Serialize, JsonSchema)]
struct WorkJob {
    id: String,
    r#type: String,
    /// The JSON text as it was enqueued.
    payload: String,
    /// The number of this attempt, from 1.
    attempt: u32,
    max_attempts: u32,
    /// Names this attempt in every report.
    lease: WorkLease,
    /// Without a renewal, the job is lost after this time and runs again.
    lease_ms: u64,
    /// The attempt ends after this time, renewed or not.
    timeout_ms: u64,
    created_at: Instant,
    scheduled_at: Instant,
    group_key: Option<String>,
    tags: BTreeMap<String, String>,
    /// The trace that the job continues, as W3C Trace Context writes it.
    traceparent: Option<String>,
}

impl WorkJob {
    fn new(job: ExternalJob, lease: Duration) -> Self {
        let ExternalJob { claimed, payload, held, max_attempts, timeout } = job;
        Self {
            id: claimed.id.as_str().to_owned(),
            r#type: claimed.job_type.to_string(),
            payload,
            attempt: claimed.attempt,
            max_attempts,
            lease: claimed.lease.into(),
            lease_ms: millis(lease),
            timeout_ms: millis(timeout),
            created_at: Instant(claimed.created_at),
            scheduled_at: Instant(claimed.scheduled_at),
            traceparent: claimed.trace_parent.map(|trace| trace.to_string()),
            group_key: held.group,
            tags: held.tags.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        }
    }
}

/// Take jobs to run
pub(crate) async fn claim(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
    JsonBody(body): JsonBody<ClaimBody>,
) -> Result<Json<WorkJobs>, Problem> {
    let wait = parameters.parsed("wait", parse::duration)?.unwrap_or_default().min(MAX_WAIT);
    parameters.end()?;
    let wanted = wanted(body, wait, &client, &app.settings())?;
    if app.stopping.is_cancelled() {
        return Err(Problem::unavailable("this daemon is stopping, and gives out no jobs", 1));
    }
    if app.external.is_quiet() {
        return Err(Problem::unavailable("this daemon is quiet, and gives out no jobs", 5));
    }
    let jobs = tokio::select! {
        claimed = app.external.claim(&wanted, app.notifier.listen()) => claimed?,
        () = app.stopping.cancelled() => Vec::new(),
        () = app.external.wait_until_quiet() => Vec::new(),
    };
    let lease = app.external.lease();
    Ok(Json(WorkJobs { jobs: jobs.into_iter().map(|job| WorkJob::new(job, lease)).collect() }))
}

fn wanted(body: ClaimBody, wait: Duration, client: &Client, settings: &Settings) -> Result<Wanted, Problem> {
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
            format!("`worker` is not a name: expected at most {MAX_NAME} characters, none of them a control character");
        return Err(Problem::bad_request(detail));
    }
    let check = |name: &String| client.check_type(name).and_then(|()| external(name, settings));
    let types: BTreeSet<JobType> = body.types.iter().map(check).collect::<Result<_, _>>().map_err(|problem| {
        problem.about_types(body.types.iter().filter(|name| check(name).is_err()).cloned().collect())
    })?;
    Ok(Wanted { types: types.into_iter().collect(), limit, worker, owner: client.name().map(str::to_owned), wait })
}

/// Checks that the jobs of a type are left to workers outside the daemon.
fn external(name: &str, settings: &Settings) -> Result<JobType, Problem> {
    let job_type = JobType::parse(name).map_err(|error| Problem::bad_request(error.to_string()))?;
    if is_external(name, settings) {
        return Ok(job_type);
    }
    let known = known_types(settings);
    if known.iter().any(|known| known == name) {
        let problem = Problem::bad_request(format!("the jobs of `{name}` are run by the daemon, with a plugin"));
        return Err(
            problem.hint(format!("`handler = \"external\"` in [jobs.{name}] of jobq.toml leaves them to workers"))
        );
    }
    let problem = Problem::bad_request(format!("unknown job type `{name}`"));
    let external = settings.worker.job_types.external().map(JobType::as_str);
    Err(match suggest::closest(name, external) {
        Some(near) => problem.hint(format!("did you mean `{near}`?")),
        None => problem.hint(format!("add [jobs.{name}] with `handler = \"external\"` to jobq.toml")),
    })
}

/// The leases of jobs that go on.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Renewal")]
pub(crate) struct RenewBody {
    /// At most 1,000.
    leases: Vec<WorkLease>,
}

/// What became of each lease.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Renewed {
    /// They hold for another `lease_ms`.
    held: Vec<WorkLease>,
    /// They are over: the worker stops these jobs.
    ended: Vec<EndedLease>,
}

/// A lease that is over.
#[derive(Debug, Serialize, JsonSchema)]
struct EndedLease {
    lease: WorkLease,
    reason: EndReason,
}

/// Why a lease is over.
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

/// Keep jobs that take long, and hear which to stop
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
    let over = app.external.renew(held.clone()).await?;
    held.retain(|lease| !over.iter().any(|(ended, _)| ended == lease));
    let over = over.into_iter().map(|(lease, reason)| EndedLease { lease: lease.into(), reason: reason.into() });
    // Failing the whole request would cost the worker its other jobs.
    let refused = leases.into_iter().filter_map(Result::err).map(|lease| EndedLease { lease, reason: EndReason::Lost });
    Ok(Json(Renewed { held: held.into_iter().map(WorkLease::from).collect(), ended: over.chain(refused).collect() }))
}

/// New lines for the log of an attempt.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkLog")]
pub(crate) struct LogBody {
    lease: WorkLease,
    /// Kept up to `max_log` of the type.
    lines: Vec<WorkLine>,
}

/// A line.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct WorkLine {
    level: Level,
    message: String,
}

/// How important a line is.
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

/// Add to the log of an attempt
pub(crate) async fn log(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(LogBody { lease, lines }): JsonBody<LogBody>,
) -> Result<NoContent, Problem> {
    let lines = lines.into_iter().map(|line| (line.level.as_str(), line.message)).collect();
    let lease = lease.authorize(&app, &client).await?;
    to_response(app.external.progress(lease, lines, None).await?)
}

/// How far an attempt is.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkProgress")]
pub(crate) struct ProgressBody {
    lease: WorkLease,
    /// From 0 to 100.
    percent: f64,
    message: Option<String>,
}

/// Say how far an attempt is
pub(crate) async fn progress(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(ProgressBody { lease, percent, message }): JsonBody<ProgressBody>,
) -> Result<NoContent, Problem> {
    let whole = (0..=100_u8).rev().find(|whole| f64::from(*whole) <= percent).filter(|_| percent <= 100.0);
    let Some(percent) = whole else {
        return Err(Problem::bad_request(format!("`percent` is {percent}: expected 0 to 100")));
    };
    let mut message = message.unwrap_or_default();
    message.truncate(message.floor_char_boundary(MAX_MESSAGE));
    let lease = lease.authorize(&app, &client).await?;
    to_response(app.external.progress(lease, Vec::new(), Some((percent, message))).await?)
}

/// The result of an attempt.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkResult")]
pub(crate) struct CompleteBody {
    lease: WorkLease,
    /// Any JSON value, kept byte for byte, up to `max_result` of the type. Default `null`.
    #[serde(default, deserialize_with = "deserialize_some")]
    #[schemars(with = "serde_json::Value")]
    result: Option<Box<RawValue>>,
    /// Jobs to add in the same transaction. Needs the role `enqueue` too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<JobFields>")]
    enqueue: Option<Box<RawValue>>,
}

/// The maximum size of a completion in bytes: the largest result, plus the follow-ups.
pub(crate) fn max_completion(settings: &Settings) -> usize {
    let job_types = &settings.worker.job_types;
    let result = job_types.external().map(|name| job_types.of(name.as_str()).limits.max_result).max();
    result.unwrap_or(job_types.default.limits.max_result).saturating_add(max_follow_ups(settings))
}

/// The maximum size of the follow-ups in one request, in bytes.
pub(super) fn max_follow_ups(settings: &Settings) -> usize {
    JobFields::max_len(settings).max(MAX_FOLLOW_UP_BYTES)
}

/// End an attempt with a result
pub(crate) async fn complete(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(CompleteBody { lease, result, enqueue }): JsonBody<CompleteBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    let result = json_text(result);
    let follow_ups = follow_ups(enqueue.as_deref(), &lease, None, &app, &client).await?;
    to_response(app.external.report(&lease, Report::Completed(result, follow_ups)).await?)
}

/// Returns a result or a step's value byte for byte. A missing one is `null`.
pub(super) fn json_text(value: Option<Box<RawValue>>) -> String {
    value.map_or_else(|| "null".to_owned(), |value| value.get().to_owned())
}

/// Checks the jobs that are added with the end of a step or an attempt. Otherwise the table would refuse the end too.
pub(super) async fn follow_ups(
    array: Option<&RawValue>,
    lease: &jobq_queue::Lease,
    step: Option<&str>,
    app: &App,
    client: &Client,
) -> Result<Vec<NewJob>, Problem> {
    let array = array.map_or("[]", RawValue::get);
    let is_empty = serde_json::from_str::<[(); 0]>(array).is_ok();
    if is_empty {
        return Ok(Vec::new());
    }
    client.check(Role::Enqueue)?;
    let settings = app.settings();
    let known = known(false, "add it to jobq.toml", client, &settings);
    let many = ManyJobs::new(&settings, &known).accepting_ids();
    let jobs = bulk::parse(array.as_bytes(), Format::Array, MAX_FOLLOW_UPS, many)?;
    let checked: Result<(), Problem> = async {
        View::new(app, client).check_new(&jobs).await?;
        Ok(check_parents(&jobs, &*app.reads).await?)
    }
    .await;
    match checked {
        // A repeated request gets the original response, whatever has become of the parents since.
        Err(_) if app.external.has_ended(lease, step).await? => Ok(Vec::new()),
        checked => checked.map(|()| jobs),
    }
}

/// Why an attempt has failed.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkFailure")]
pub(crate) struct FailBody {
    lease: WorkLease,
    /// For people, such as a message with a stack trace.
    error: String,
    /// Whether the job may run again. Default `true`; `false`: it is dead at once.
    retry: Option<bool>,
    /// When it does, from now. Default: the backoff of its type.
    retry_in_ms: Option<u64>,
}

/// End an attempt with an error
pub(crate) async fn fail(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(body): JsonBody<FailBody>,
) -> Result<NoContent, Problem> {
    let report = match (body.retry, body.retry_in_ms.map(Duration::from_millis)) {
        (Some(false), None) => Report::Fatal(body.error),
        (Some(false), Some(_)) => return Err(Problem::bad_request("`retry_in_ms` has no effect with `retry`: false")),
        (_, after) => Report::Failed(body.error, after),
    };
    let lease = body.lease.authorize(&app, &client).await?;
    to_response(app.external.report(&lease, report).await?)
}

/// When a job runs again.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "WorkSnooze")]
pub(crate) struct SnoozeBody {
    lease: WorkLease,
    /// From now.
    for_ms: u64,
}

/// Run a job again later, without counting the attempt
pub(crate) async fn snooze(
    State(app): State<Arc<App>>,
    client: Client,
    JsonBody(SnoozeBody { lease, for_ms }): JsonBody<SnoozeBody>,
) -> Result<NoContent, Problem> {
    let lease = lease.authorize(&app, &client).await?;
    to_response(app.external.report(&lease, Report::Snoozed(Duration::from_millis(for_ms))).await?)
}

pub(super) fn to_response(reported: Reported) -> Result<NoContent, Problem> {
    match reported {
        Reported::Recorded => Ok(NoContent),
        Reported::TooLarge { limit } => {
            let detail = format!("the result has more than the {limit} bytes that `max_result` of its type allows");
            let problem = Problem::too_large(detail);
            Err(problem.hint("the attempt goes on: complete it with another result, or let it fail"))
        }
        Reported::LeaseEnded(reason) => Err(lease_lost(reason)),
    }
}

/// The response to every request about a lease that is over.
pub(crate) fn lease_lost(reason: LeaseEndReason) -> Problem {
    let why = match reason {
        LeaseEndReason::Cancelled => "the job was cancelled",
        LeaseEndReason::TimedOut => "the attempt has reached its time limit",
        LeaseEndReason::Lost => {
            "it was not renewed in time, the attempt was ended by another report, or the job was deleted"
        }
    };
    let detail = format!("nothing was recorded, because the lease is over: {why}");
    Problem::new(StatusCode::CONFLICT, "lease_lost", detail).hint("stop working on this job")
}
