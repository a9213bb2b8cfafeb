//! Releases as JSON.

use std::collections::BTreeMap;

use jobq_hosting::{Action, Detail, Outcome, ScheduleOutcome, TypeOutcome};
use jobq_queue::{CodeOwner, Release, ScheduleChange, TypeChange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::deployments::DeploymentFields;
use super::format::instant::Instant;
use super::new_schedule::ScheduleFields;

/// Types and schedules to store together. Those that it doesn't mention stay as they are, unless `whole_project`
/// is set.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "NewRelease")]
pub struct ReleaseFields {
    /// Up to 1,000 types, by name.
    pub types: BTreeMap<String, DeploymentFields>,
    /// Up to 1,000 schedules, by name.
    pub schedules: BTreeMap<String, ScheduleFields>,
    /// Files in standard Base64, which types refer to with `code_sha256`. Send the release without them first: if code
    /// is needed, the error `missing_code` lists its digests.
    pub code: Vec<String>,
    /// Whether this is everything that a project has. If so, the schedules that earlier releases of its types have set
    /// are removed unless it has them too, and each type that a grant names must exist.
    pub whole_project: bool,
}

/// What a release has done or, after a dry run, would do.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Released {
    /// The number of the release; `null` after a dry run, or if nothing had to change.
    pub release: Option<u64>,
    /// The tenant whose release it is; `null` if its types aren't a tenant's.
    pub tenant: Option<String>,
    /// The release that it rolls back; `null` unless it is a rollback.
    pub undoes: Option<u64>,
    /// Its types.
    pub types: Vec<ReleasedType>,
    /// Its schedules.
    pub schedules: Vec<ReleasedSchedule>,
}

/// What a release does to one type.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ReleasedType {
    /// The job type.
    pub name: String,
    /// Whether it is added, changed, kept or removed.
    pub action: Action,
    /// The number of its newest version afterwards; `null` if it is removed.
    pub version: Option<u64>,
    /// The digest of that version, which its attempts will have.
    pub digest: Option<String>,
    /// What differs from the previous version.
    pub details: Vec<Detail>,
}

/// What a release does to one schedule.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ReleasedSchedule {
    /// The schedule's name.
    pub name: String,
    /// Whether it is added, changed, kept or removed.
    pub action: Action,
    /// What differs from the stored schedule.
    pub details: Vec<Detail>,
}

impl From<Outcome> for Released {
    fn from(Outcome { number, owner, undoes, types, schedules }: Outcome) -> Self {
        let of_type = |TypeOutcome { job_type, action, deployment, details, .. }| ReleasedType {
            name: job_type.to_string(),
            action,
            version: deployment.as_ref().map(|deployment| deployment.version.number),
            digest: deployment.map(|deployment| deployment.version.digest.to_string()),
            details,
        };
        let of_schedule = |ScheduleOutcome { name, action, details }| ReleasedSchedule { name, action, details };
        Self {
            release: number,
            tenant: if let CodeOwner::Tenant(name) = owner { Some(name.to_string()) } else { None },
            undoes,
            types: types.into_iter().map(of_type).collect(),
            schedules: schedules.into_iter().map(of_schedule).collect(),
        }
    }
}

/// The latest releases.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Releases {
    /// Up to 20, newest first. A token that is limited to some types sees the releases that changed no others.
    pub releases: Vec<ReleaseObject>,
}

/// A stored release.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Release")]
pub struct ReleaseObject {
    /// The number of the release. Each tenant's are counted separately.
    pub release: u64,
    /// When it was stored.
    pub released_at: Instant,
    /// The token and the address that made it.
    pub released_by: String,
    /// The release that it rolls back; `null` unless it is a rollback.
    pub undoes: Option<u64>,
    /// The release that has rolled it back; `null` if none has.
    pub undone_by: Option<u64>,
    /// The types that it added, changed or removed.
    pub types: Vec<ChangedType>,
    /// The schedules that it added, changed or removed.
    pub schedules: Vec<ChangedSchedule>,
}

/// A type in a stored release.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ChangedType {
    /// The job type.
    pub name: String,
    /// Whether it was added, changed or removed.
    pub action: Action,
    /// The number of the version that the release stored; `null` if it removed the type.
    pub version: Option<u64>,
    /// The digest of that version, which its attempts have.
    pub digest: Option<String>,
    /// What differed from the previous version: `code`, `settings.KEY` and `secrets.NAME`.
    pub changes: Vec<String>,
}

/// A schedule in a stored release.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ChangedSchedule {
    /// The schedule's name.
    pub name: String,
    /// Whether it was added, changed or removed.
    pub action: Action,
}

impl From<Release> for ReleaseObject {
    fn from(Release { number, released_at, released_by, undoes, undone_by, contents }: Release) -> Self {
        let of_type = |TypeChange { name, before, after, changes }| ChangedType {
            name,
            action: Action::between(before.as_ref(), after.as_ref()),
            version: after.as_ref().map(|version| version.number),
            digest: after.map(|version| version.digest),
            changes,
        };
        let of_schedule = |ScheduleChange { name, before, after, .. }| ChangedSchedule {
            name,
            action: Action::between(before, after),
        };
        Self {
            release: number,
            released_at: Instant(released_at),
            released_by,
            undoes,
            undone_by,
            types: contents.types.into_iter().map(of_type).collect(),
            schedules: contents.schedules.into_iter().map(of_schedule).collect(),
        }
    }
}
