//! `/v1/work/claim`: leases jobs to an external worker.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use jobq_config::{Settings, suggest};
use jobq_queue::model::page_size::fitting;
use jobq_queue::{Id, JobType, Store, StoreError};
use jobq_sandbox::plugins::PluginTypes;
use jobq_sandbox::table_of;
use jobq_worker::{DeployedAs, ExternalJob, Wanted};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::work_lease::WorkLease;
use crate::api::format::instant::{Instant, millis};
use crate::api::format::parse;
use crate::server::app::App;
use crate::server::paged::{LaterPages, Paged};
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::body::JsonBody;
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

/// The maximum size of a claim's body in bytes. The body stays in memory while the request waits.
pub(crate) const MAX_CLAIM_BYTES: usize = 16 << 10;

/// The maximum number of characters in a worker's name.
const MAX_NAME: usize = 100;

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
