//! Schedules as JSON, with their next occurrences.

use std::time::Duration;

use jiff::tz::TimeZone;
use jobq_config::{Settings, suggest};
use jobq_queue::{Daemon, Due, Enqueued, JobType, Schedule, Scheduler, Store, StoreError, Timestamp, WriteContext};
use jobq_worker::{Plan, time_zones};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::format::cell::cell;
use super::format::instant::Instant;
use super::jobs::link::JobLink;
use super::{Code, Failure, RequestError};

/// The number of upcoming occurrences to show.
const SHOWN: usize = 5;

/// The schedules, sorted by name.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Schedules {
    /// One entry per schedule.
    pub schedules: Vec<ScheduleRow>,
    /// The names of the schedules in the settings that no daemon has added to the queue yet.
    pub not_stored: Vec<String>,
}

/// A schedule and its recent jobs.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ScheduleRow {
    /// The schedule.
    #[serde(flatten)]
    pub object: ScheduleObject,
    /// Its five most recent jobs, newest first. Empty after the first 200 schedules.
    pub recent: Vec<JobLink>,
}

/// A schedule that enqueues recurring jobs.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Schedule")]
pub struct ScheduleObject {
    /// The schedule's unique name.
    pub name: String,
    /// `toml` if it is defined in the settings, or `sql` if it was added with SQL, the API or `jobq schedule set`.
    pub source: String,
    /// The type of the jobs that it enqueues.
    pub r#type: String,
    /// The payload of its jobs, as JSON text.
    pub payload: String,
    /// The cron expression, or `null` for an interval schedule.
    pub cron: Option<String>,
    /// The interval in milliseconds, or `null` for a cron schedule.
    pub every_ms: Option<i64>,
    /// The time zone of `cron`.
    pub zone: String,
    /// How occurrences that were missed while no daemon was running are handled: `last`, `all` or `skip`.
    pub missed: String,
    /// Whether a job is enqueued while an earlier one is unfinished: `allow` or `skip`.
    pub overlap: String,
    /// The maximum random delay added to each job.
    pub jitter_ms: i64,
    /// The next occurrence; `null` until a daemon has computed it.
    pub next_at: Option<Instant>,
    /// The most recent occurrence.
    pub last_at: Option<Instant>,
    /// When the schedule was paused, or `null` if it isn't paused.
    pub paused_at: Option<Instant>,
    /// Why the schedule can't enqueue jobs; `null` if it can.
    pub error: Option<String>,
    /// The next five occurrences; empty if the schedule is paused or invalid.
    pub upcoming: Vec<Instant>,
}

impl ScheduleObject {
    /// Describes `schedule`, with its upcoming occurrences as of `now`.
    pub fn new(schedule: Schedule, now: Timestamp) -> Self {
        let Schedule { spec, is_from_settings, deployed_with: _, next_at, last_at, paused_at, error } = schedule;
        let plan = Plan::of(&spec);
        let error = error.or_else(|| plan.as_ref().err().map(ToString::to_string));
        let plan = if paused_at.is_some() { None } else { plan.ok() };
        let upcoming = match &plan {
            Some(plan) => upcoming(plan, next_at, now),
            None => Vec::new(),
        };
        Self {
            name: spec.name,
            source: if is_from_settings { "toml" } else { "sql" }.to_owned(),
            r#type: spec.job_type,
            payload: spec.payload,
            cron: spec.cron,
            every_ms: spec.every_ms,
            zone: spec.zone,
            missed: spec.missed,
            overlap: spec.overlap,
            jitter_ms: spec.jitter_ms,
            next_at: next_at.map(Instant),
            last_at: last_at.map(Instant),
            paused_at: paused_at.map(Instant),
            error,
            upcoming: upcoming.into_iter().map(Instant).collect(),
        }
    }

    /// Returns the time zone in which to display the occurrences.
    pub fn clock(&self) -> TimeZone {
        let zone = if self.cron.is_some() { time_zones().get(&self.zone).ok() } else { None };
        zone.unwrap_or(TimeZone::UTC)
    }

    /// Like [`new`](Self::new), but reports an error if the schedule is from the settings of none of the `running`
    /// daemons.
    pub fn among(running: &[Daemon], schedule: Schedule, now: Timestamp) -> Self {
        let name = &schedule.spec.name;
        let is_defined = running.iter().any(|daemon| daemon.schedules.contains(name));
        if is_defined || running.is_empty() || !schedule.is_from_settings {
            return Self::new(schedule, now);
        }
        let error = format!("no running daemon defines it; add it to jobq.toml, or run `jobq schedule delete {name}`");
        Self { error: Some(error), upcoming: Vec::new(), ..Self::new(schedule, now) }
    }
}

/// Returns the next five occurrences of a schedule that isn't paused.
pub fn upcoming(plan: &Plan, next_at: Option<Timestamp>, now: Timestamp) -> Vec<Timestamp> {
    match next_at {
        Some(first) if first > now => {
            std::iter::once(first).chain(plan.recurrence().after(plan.recurrence().end_of(first))).take(SHOWN).collect()
        }
        _ => plan.recurrence().after(now).take(SHOWN).collect(),
    }
}

/// Looks up a schedule by name.
///
/// # Errors
///
/// Fails if there is no such schedule, or if the store fails.
pub(crate) async fn find(store: &dyn Scheduler, name: &str, settings: &Settings) -> Result<Schedule, RequestError> {
    if JobType::parse(name).is_ok()
        && let Some(schedule) = store.schedule(name).await?
    {
        return Ok(schedule);
    }
    let all = store.schedules().await?.all;
    let failure = Failure::new(Code::NotFound, format!("there is no schedule `{}` in the queue", cell(name, 64)));
    let is_written = settings.worker.schedules.iter().flatten().any(|spec| spec.name == name);
    let names = all.iter().map(|schedule| schedule.spec.name.as_str());
    let failure = if is_written {
        failure.hint("a daemon loads it from the settings when it starts or reloads them")
    } else if let Some(near) = suggest::closest(name, names) {
        failure.hint(format!("did you mean `{near}`?"))
    } else {
        failure.hint("`jobq schedule list` lists the schedules")
    };
    Err(failure.into())
}

/// Enqueues a schedule's job now, without affecting its next occurrence.
///
/// # Errors
///
/// Fails if there is no such schedule, or it can't be used.
pub(crate) async fn run_now(
    store: &dyn Store,
    context: &WriteContext,
    name: &str,
    settings: &Settings,
) -> Result<Enqueued, RequestError> {
    let schedule = find(store, name, settings).await?;
    let plan = Plan::of(&schedule.spec)
        .map_err(|error| Failure::new(Code::Conflict, format!("schedule `{name}` cannot be used: {error}")))?;
    let priority = settings.resolve(plan.job_type().as_str()).options.priority;
    let jobs = vec![plan.job(Due::In(Duration::ZERO), priority)];
    let result = store.enqueue(context, jobs).await?.pop();
    Ok(result.ok_or(StoreError::Closed)?)
}
