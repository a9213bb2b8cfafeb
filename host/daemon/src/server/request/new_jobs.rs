//! The one way in for the jobs of an HTTP request, whether it enqueues them, finishes a step or completes an attempt.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use jobq_queue::{JobType, NewJob, TenantName};
use jobq_worker::authorization::{Caller, Denial};
use jobq_worker::{GateError, Room};

use crate::api::Failure;
use crate::api::addition::Addition;
use crate::api::jobs::authorize::{AuthorizeError, authorize_all};
use crate::api::jobs::bulk::BulkError;
use crate::server::app::App;
use crate::server::problem::Problem;

/// Jobs that may be enqueued.
#[derive(Default)]
pub(crate) struct Admitted {
    pub(crate) jobs: Vec<NewJob>,
    /// Their room under the `max_pending` of the server and of each pattern. Keep it until they have been written.
    pub(crate) room: Vec<Room>,
    /// The tenants that own their types.
    pub(crate) tenants: Vec<TenantName>,
}

/// Authorises `jobs`, and reserves room for them in the queue.
pub(crate) async fn admit(app: &App, caller: &Caller, mut jobs: Vec<NewJob>) -> Result<Admitted, Problem> {
    let settings = app.settings();
    authorize_all(caller, &mut jobs, &*app.reads, &settings).await?;
    let tenants = match caller {
        Caller::Client(token) => app.admit(Some(&token.name), &Addition::of(&jobs)).await?,
        Caller::CommandLine => app.admit(None, &Addition::of(&jobs)).await?,
        // An attempt's follow-ups are accepted and wait, because refusing them would fail the attempt.
        _ => app.tenants_of(None, jobs.iter().map(|job| job.job_type.as_str())),
    };
    let mut room = Vec::new();
    if caller.rights().is_bound_by_max_pending
        && let Some(limit) = settings.server.max_pending
    {
        room.push(reserve_in_queue(app, jobs.len() as u64, limit).await?);
    }
    room.extend(reserve_in_patterns(app, caller, &jobs).await?);
    Ok(Admitted { jobs, room, tenants })
}

async fn reserve_in_queue(app: &App, jobs: u64, limit: u64) -> Result<Room, Problem> {
    if let Some(room) = app.backlog.reserve(&*app.reads, jobs, limit).await? {
        return Ok(room);
    }
    let detail = format!(
        "the queue has no room for {jobs} more: `max_pending` in [server] of jobq.toml allows {limit} waiting jobs"
    );
    let hint = if jobs > limit { "split the request" } else { "try again later" };
    Err(Problem::too_many_requests(detail, 5).hint(hint))
}

async fn reserve_in_patterns(app: &App, caller: &Caller, jobs: &[NewJob]) -> Result<Vec<Room>, Problem> {
    let mut counts: BTreeMap<&JobType, u64> = BTreeMap::new();
    for job in jobs {
        *counts.entry(&job.job_type).or_default() += 1;
    }
    let needs_handler = caller.is_bound_by_ceiling(&app.settings().worker.job_types);
    let mut rooms = Vec::new();
    for (job_type, count) in counts {
        if needs_handler {
            app.host()?.gate.require_handler(job_type).await?;
        }
        rooms.extend(app.reserve(job_type.as_str(), count).await?);
    }
    Ok(rooms)
}

impl From<GateError> for Problem {
    fn from(error: GateError) -> Self {
        match error {
            GateError::Denied(denial) => denial.into(),
            GateError::Store(error) => error.into(),
        }
    }
}

impl From<AuthorizeError> for Problem {
    fn from(error: AuthorizeError) -> Self {
        match error {
            AuthorizeError::Denied(index, denial @ Denial::NoParent(_)) => {
                BulkError::Invalid(vec![(index, denial.to_string())]).into()
            }
            AuthorizeError::Denied(_, denial) => denial.into(),
            AuthorizeError::Store(error) => error.into(),
        }
    }
}

impl From<Denial> for Problem {
    fn from(denial: Denial) -> Self {
        let detail = denial.to_string();
        match &denial {
            Denial::TypeOfToken { .. } => match denial.hint() {
                Some(hint) => Self::forbidden(detail).hint(hint),
                None => Self::forbidden(detail),
            },
            Denial::Suspended(_) => Self::new(StatusCode::CONFLICT, "suspended", detail),
            Denial::OverCeiling { .. } => Self::new(StatusCode::FORBIDDEN, "over_ceiling", detail),
            Denial::DiskReserve { .. } => Self::too_many_requests(detail, 60).hint(denial.hint().unwrap_or_default()),
            Denial::PatternFull { .. } => {
                Self::too_many_requests(detail, 5).hint("try again later, or with fewer jobs")
            }
            _ => Failure::from(denial).into(),
        }
    }
}
