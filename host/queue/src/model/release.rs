//! Releases: changes to deployed types and schedules that are stored together, and can be rolled back together.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{
    DeployedVersion, DeploymentSpec, Digest, JobType, NewSchedule, PatternQuota, ScheduleRefusal, ScheduleSpec,
    TenantName, Timestamp, TypeLimits, TypePattern, TypeSet,
};

/// The owner of code and releases. Code is never shared between owners, and each owner's releases are numbered
/// separately.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CodeOwner {
    /// The owner of every job type that isn't a tenant's.
    Operator,
    /// A tenant.
    Tenant(TenantName),
}

impl CodeOwner {
    /// Returns the value of the `owner` columns.
    pub fn as_str(&self) -> &str {
        match self {
            Self::Operator => "",
            Self::Tenant(name) => name.as_str(),
        }
    }
}

/// A stored release.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Release {
    /// Its number among its owner's releases, starting at 1.
    pub number: u64,
    /// When it was stored.
    pub released_at: Timestamp,
    /// Who made it.
    pub released_by: String,
    /// The release that it rolls back, if it is a rollback.
    pub undoes: Option<u64>,
    /// The release that rolled it back, if any.
    pub undone_by: Option<u64>,
    /// What it changed. Empty if another program has written something else there.
    pub contents: ReleaseContents,
}

impl Release {
    /// How many releases are kept for each [pattern](NewRelease::pattern).
    pub const KEPT: u64 = 20;
}

/// What a release changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReleaseContents {
    /// The types that it adds, changes or removes.
    pub types: Vec<TypeChange>,
    /// The same for schedules.
    pub schedules: Vec<ScheduleChange>,
}

impl ReleaseContents {
    /// Returns whether nothing changes.
    pub const fn is_empty(&self) -> bool {
        self.types.is_empty() && self.schedules.is_empty()
    }
}

/// What a release does to one type.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TypeChange {
    /// The job type.
    pub name: String,
    /// Its newest version before the release, or `None` if the release adds it.
    pub before: Option<VersionId>,
    /// The version that the release stores, or `None` if it removes the type.
    pub after: Option<VersionId>,
    /// What differs between the two, such as `code` or `settings.timeout`.
    pub changes: Vec<String>,
}

/// Identifies a version of a known type. The numbers start again if a type is deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionId {
    /// The number of the version.
    pub number: u64,
    /// Its digest, in hex.
    pub digest: String,
}

impl From<&DeployedVersion> for VersionId {
    fn from(version: &DeployedVersion) -> Self {
        Self { number: version.number, digest: version.digest.to_string() }
    }
}

/// What a release does to one schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScheduleChange {
    /// The schedule's name.
    pub name: String,
    /// The schedule before the release, or `None` if the release adds it.
    pub before: Option<ScheduleSpec>,
    /// The schedule after the release, or `None` if the release removes it.
    pub after: Option<ScheduleSpec>,
    /// Its [`deployed_with`](crate::Schedule::deployed_with) before the release.
    #[serde(default)]
    pub deployed_with_before: Option<String>,
    /// The same after the release.
    #[serde(default)]
    pub deployed_with_after: Option<String>,
    /// Whether a schedule that the release removes was paused, or one that it adds is. A rollback restores the pause.
    #[serde(default)]
    pub is_paused: bool,
}

/// A request to store a release.
#[derive(Clone, Debug)]
pub struct NewRelease {
    /// The owner of all of its types.
    pub owner: CodeOwner,
    /// The first pattern that its author is limited to, or `*`. Each pattern has its own
    /// [kept releases](Release::KEPT), so that one author can't displace another's.
    pub pattern: TypePattern,
    /// The release that it rolls back.
    pub undoes: Option<u64>,
    /// What it changes. Nothing is written unless each type and schedule is still as it was `before`. Those that have
    /// no `after` are removed.
    pub contents: ReleaseContents,
    /// The new version of each type that has an `after`.
    pub versions: Vec<NewDeployment>,
    /// Each schedule that has an `after`.
    pub schedules: Vec<NewSchedule>,
    /// The job types whose schedules may be replaced or removed, or `None` for all.
    pub types: Option<TypeSet>,
    /// The code of the versions, by its SHA-256. Code that the owner has stored already may be left out.
    pub code: BTreeMap<Digest, Arc<[u8]>>,
}

impl NewRelease {
    /// Returns the versions of the types that aren't deployed yet.
    pub fn added_types(&self) -> Vec<&NewDeployment> {
        let is_added =
            |name: &str| self.contents.types.iter().any(|change| change.name == name && change.before.is_none());
        self.versions.iter().filter(|version| is_added(version.job_type.as_str())).collect()
    }
}

/// A new version of a type.
#[derive(Clone, Debug)]
pub struct NewDeployment {
    /// The job type.
    pub job_type: JobType,
    /// What is deployed.
    pub spec: DeploymentSpec,
    /// The size of its code, in bytes.
    pub code_len: u64,
    /// The limits that apply to the type from now on.
    pub limits: TypeLimits,
    /// Limits the number of deployed types. It only applies to a type's first version.
    pub quota: PatternQuota,
}

/// Why a release can't be stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReleaseRefusal {
    /// A type, a schedule or the release to roll back isn't as expected, or code that was left out isn't stored.
    Outdated,
    /// The quota has no room for this type.
    OverQuota(JobType),
    /// The schedule with this name may not be changed.
    Schedule(String, ScheduleRefusal),
}
