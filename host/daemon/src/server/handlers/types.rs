//! `/v1/types`: the job types, how close they come to their limits, and their pauses.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, State};
use jobq_queue::{JobType, PauseScope};

use crate::api::fleet::limits::LimitReport;
use crate::api::fleet::pauses::{PauseObject, PauseOptions, Resumed, check_reason, require_known_to_pause};
use crate::api::fleet::types::{TypeFacts, TypeObject, TypeRow, Types};
use crate::api::format::parse::MAX_DELAY;
use crate::api::recent::Recent;
use crate::api::{Code, Failure};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::JsonBody;
use crate::server::request::parameters::Parameters;

/// The most deployed types without jobs in one response, which keeps the dashboard usable if there are thousands.
const MAX_IDLE: usize = 200;

/// Lists the types that have jobs or are served, sorted by name.
pub(crate) async fn types(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
) -> Result<Json<Types>, Problem> {
    let selected = client.selected_types(&mut parameters)?;
    parameters.end()?;
    let mut facts = TypeFacts::read(&*app.reads).await?;
    client.hide_other_types(&mut facts.daemons);
    let mut recent = Recent::by_type(&app.reads.activity(Recent::READ).await?);

    let mut types = Vec::new();
    let mut idle: usize = 0;
    for object in TypeObject::all(&facts, &app.settings()) {
        let job_type = object.r#type.as_str();
        if !selected.contains(job_type) {
            continue;
        }
        let pause = facts.states.pause_of(job_type).map(|pause| PauseObject::new(Some(job_type), pause));
        let recent = recent.remove(job_type);
        let is_paused_by_name = facts.states.by_type.get(job_type).is_some_and(|state| state.pause.is_some());
        if object.deployed && recent.is_none() && !is_paused_by_name && !has_jobs(&object) {
            idle += 1;
            if idle > MAX_IDLE {
                continue;
            }
        }
        types.push(TypeRow { object, recent: recent.unwrap_or_default(), pause });
    }
    Ok(Json(Types { types, omitted: idle.saturating_sub(MAX_IDLE) }))
}

/// Reports the most time, fuel and memory that an attempt of each type has used in the last 24 hours, beside the type's
/// limits.
pub(crate) async fn limits(
    State(app): State<Arc<App>>,
    client: Client,
    mut parameters: Parameters,
) -> Result<Json<LimitReport>, Problem> {
    let selected = client.selected_types(&mut parameters)?;
    parameters.end()?;
    Ok(Json(LimitReport::read(&*app.reads, &app.settings(), |name| selected.contains(name)).await?))
}

fn has_jobs(object: &TypeObject) -> bool {
    object.pending + object.running + object.failed + object.dead > 0
}

/// Pauses a job type.
///
/// Running attempts finish as usual, and jobs can still be enqueued. The pause applies to every daemon and survives
/// restarts. If an earlier pause lasts longer, it stays in effect, and the response describes that one.
pub(crate) async fn pause(
    State(app): State<Arc<App>>,
    client: Client,
    Path(job_type): Path<String>,
    author: Author,
    JsonBody(options): JsonBody<PauseOptions>,
) -> Result<Json<PauseObject>, Problem> {
    let scope = scope(&client, &job_type)?;
    if let PauseScope::Type(job_type) = &scope
        && !app.is_known(job_type).await?
    {
        require_known_to_pause(job_type, client.types(), &app.settings(), &*app.reads).await?;
    }
    if options.for_ms == Some(0) {
        return Err(Problem::bad_request("`for_ms` is 0: omit it to pause indefinitely"));
    }
    let reason = options.reason.map(|reason| check_reason(&reason)).transpose()?;
    let length = options.for_ms.map(|millis| Duration::from_millis(millis).min(MAX_DELAY));
    let tenants = app.tenants_of(client.name(), [job_type.as_str()]);
    let pause = app.store.pause(&author.requiring(tenants), scope.clone(), length, reason).await?;
    Ok(Json(PauseObject::of(&scope, &pause)))
}

/// Ends the pause of a job type, or the pause of all types if the name is `*`. Responds with the pause that has ended.
pub(crate) async fn resume(
    State(app): State<Arc<App>>,
    client: Client,
    Path(job_type): Path<String>,
    author: Author,
) -> Result<Json<Resumed>, Problem> {
    let scope = scope(&client, &job_type)?;
    let ended = app.store.resume(&author.to_change(), scope.clone()).await?;
    let all_paused = app.store.types().await?.all.is_some();
    let pause = ended.ok_or_else(|| not_paused(&scope, all_paused))?;
    Ok(Json(Resumed { pause: PauseObject::of(&scope, &pause), all_paused }))
}

fn not_paused(scope: &PauseScope, are_all_paused: bool) -> Failure {
    let message = match scope {
        PauseScope::AllTypes => "the queue as a whole is not paused".to_owned(),
        PauseScope::Type(_) => format!("{scope} is not paused"),
    };
    let hint = if are_all_paused {
        "the whole queue is paused; run `jobq resume --all`"
    } else {
        "`jobq status` shows what is paused"
    };
    Failure::new(Code::Conflict, message).hint(hint)
}

fn scope(client: &Client, job_type: &str) -> Result<PauseScope, Problem> {
    if job_type == "*" {
        client.check_all_types()?;
        return Ok(PauseScope::AllTypes);
    }
    client.check_type(job_type)?;
    JobType::parse(job_type).map(PauseScope::Type).map_err(|error| Problem::bad_request(error.to_string()))
}
