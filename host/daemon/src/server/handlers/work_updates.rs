//! `/v1/work/renew`, `log` and `progress`: what an external worker says about an attempt that goes on.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::NoContent;
use jobq_worker::LeaseEndReason;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::work_lease::WorkLease;
use super::work_reports::to_response;
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::JsonBody;

/// The maximum number of leases in a renewal.
const MAX_LEASES: usize = 1_000;

/// Progress messages are truncated to this many bytes. Plugins have the same limit.
const MAX_MESSAGE: usize = 1 << 10;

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
