//! Adds, replaces and deletes the schedules that applications manage, as opposed to those in the settings.

use jobq_hosting::DeployError;
use std::time::Duration;

use jobq_config::Settings;
use jobq_queue::{JobType, PatternQuota, Payload, ScheduleRefusal, ScheduleSpec, Scheduler, TypeSet, WriteContext};
use jobq_worker::{Missed, Overlap, Plan, PlanError};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::format::cell::cell;
use super::jobs::new_job::deserialize_some;
use super::{Code, Failure, RequestError};

/// The largest payload, in bytes. Daemons read every schedule about once a second while the queue is in use.
const MAX_PAYLOAD: usize = 16 << 10;

/// The longest cron expression or time zone, in bytes.
const MAX_TEXT: usize = 256;

/// What a schedule enqueues, and when.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "NewSchedule")]
pub struct ScheduleFields {
    /// The type of its jobs.
    pub r#type: String,
    /// The payload of its jobs: any JSON value of up to 16 KiB. Defaults to `{}`.
    #[serde(default, deserialize_with = "deserialize_some", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "serde_json::Value")]
    pub payload: Option<Box<RawValue>>,
    /// A cron expression, such as `0 3 * * *`. Give either this or `every`.
    pub cron: Option<String>,
    /// An interval, such as `15m`.
    pub every: Option<String>,
    /// The time zone of `cron`, such as `Europe/Madrid`. Defaults to UTC.
    pub zone: Option<String>,
    /// Which missed occurrences are enqueued: `last` (the default), `all`, or none with `skip`.
    pub missed: Option<String>,
    /// Whether a job is enqueued while an earlier one is unfinished: `allow` (the default) or `skip`.
    pub overlap: Option<String>,
    /// The maximum random delay of each job, such as `30s`.
    pub jitter: Option<String>,
}

impl ScheduleFields {
    /// Returns the fields that describe `spec`.
    ///
    /// # Errors
    ///
    /// Fails if the payload isn't JSON.
    pub fn of(spec: &ScheduleSpec) -> serde_json::Result<Self> {
        Ok(Self {
            r#type: spec.job_type.clone(),
            payload: Some(RawValue::from_string(spec.payload.clone())?),
            cron: spec.cron.clone(),
            every: spec.every_ms.map(|millis| format!("{millis}ms")),
            zone: if spec.cron.is_some() { Some(spec.zone.clone()) } else { None },
            missed: Some(spec.missed.clone()),
            overlap: Some(spec.overlap.clone()),
            jitter: Some(format!("{}ms", spec.jitter_ms)),
        })
    }

    /// Validates the fields as those of the schedule `name`.
    pub(crate) fn spec(&self, name: &str, settings: &Settings) -> Result<ScheduleSpec, Failure> {
        if JobType::parse(name).is_err() {
            return Err(Failure::usage(format!("`{}` is not a schedule name: {}", cell(name, 64), JobType::EXPECTED)));
        }
        match (&self.cron, &self.every, &self.zone) {
            (Some(_), None, _) | (None, Some(_), None) => {}
            (None, Some(_), Some(_)) => {
                return Err(Failure::usage("an interval has no `zone`").hint("use `cron` for a time of day"));
            }
            _ => return Err(Failure::usage("a schedule needs either `cron` or `every`")),
        }
        for (key, text) in [("cron", &self.cron), ("zone", &self.zone)] {
            if text.as_ref().is_some_and(|text| text.len() > MAX_TEXT || text.contains('\0')) {
                return Err(Failure::usage(format!("`{key}` has a NUL, or more than {MAX_TEXT} bytes")));
            }
        }

        let payload = self.payload.as_ref().map_or("{}", |payload| payload.get()).to_owned();
        let max_payload = MAX_PAYLOAD.min(settings.queue.max_payload);
        if payload.len() > max_payload {
            return Err(Failure::usage(format!(
                "`payload` has {} bytes, but a schedule's may have {max_payload}",
                payload.len()
            )));
        }
        let payload = Payload::parse(payload, max_payload).map_err(|error| Failure::usage(error.to_string()))?;
        let spec = ScheduleSpec {
            name: name.to_owned(),
            job_type: self.r#type.clone(),
            payload: payload.into_text(),
            cron: self.cron.clone(),
            every_ms: self.every.as_deref().map(|text| millis("every", text)).transpose()?,
            zone: self.zone.clone().unwrap_or_else(|| "UTC".to_owned()),
            missed: self.missed.clone().unwrap_or_else(|| Missed::Last.as_str().to_owned()),
            overlap: self.overlap.clone().unwrap_or_else(|| Overlap::Allow.as_str().to_owned()),
            jitter_ms: self.jitter.as_deref().map_or(Ok(0), |text| millis("jitter", text))?,
        };
        Plan::of(&spec).map_err(invalid)?;
        Ok(spec)
    }
}

/// Describes `error` with the names of the request's fields, instead of the table's columns.
fn invalid(error: PlanError) -> Failure {
    let PlanError::Number { column, min, max, .. } = error else { return Failure::usage(error.to_string()) };
    let text = |millis: u128| jobq_duration::format(Duration::from_millis(u64::try_from(millis).unwrap_or(u64::MAX)));
    Failure::usage(format!("`{}` must be from {} to {}", column.trim_end_matches("_ms"), text(min), text(max)))
}

fn millis(key: &str, text: &str) -> Result<i64, Failure> {
    let duration =
        jobq_duration::parse(text).map_err(|error| Failure::usage(format!("`{key}` is not a duration: {error}")))?;
    Ok(i64::try_from(duration.as_millis()).unwrap_or(i64::MAX))
}

/// Adds or replaces a schedule, for a caller that is limited to `types`. Returns whether the schedule is new.
///
/// # Errors
///
/// Fails if the name belongs to the settings or to another type, if there are too many schedules, or if the store
/// fails.
pub(crate) async fn put(
    store: &dyn Scheduler,
    context: &WriteContext,
    spec: ScheduleSpec,
    types: Option<TypeSet>,
    settings: &Settings,
) -> Result<bool, RequestError> {
    let name = spec.name.clone();
    let new = jobq_hosting::new_schedule(spec, types, settings).map_err(|refusal| refused(&name, refusal, None))?;
    let quota = new.quota.clone();
    let result = store.put_schedule(context, new).await?;
    Ok(result.map_err(|refusal| refused(&name, refusal, quota.as_ref()))?)
}

/// Deletes a schedule, for a caller that is limited to `types`. The jobs that it has enqueued are kept.
///
/// # Errors
///
/// Fails if the caller has no such schedule, if it belongs to the settings, or if the store fails.
pub(crate) async fn delete(store: &dyn Scheduler, name: &str, types: Option<TypeSet>) -> Result<(), RequestError> {
    let not_found = || Failure::new(Code::NotFound, format!("there is no schedule `{}`", cell(name, 64)));
    if JobType::parse(name).is_err() {
        return Err(not_found().into());
    }
    match store.delete_schedule(name, types).await? {
        Ok(true) => Ok(()),
        Ok(false) | Err(ScheduleRefusal::OtherType) => Err(not_found().into()),
        Err(refusal) => Err(refused(name, refusal, None).into()),
    }
}

fn refused(name: &str, refusal: ScheduleRefusal, quota: Option<&PatternQuota>) -> Failure {
    Failure::new(Code::Conflict, DeployError::schedule(name, refusal, quota).to_string())
}
