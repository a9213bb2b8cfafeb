//! How long finished jobs are kept, and what pruning deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{JobRef, Status, TenantName, Timestamp, TypePattern};

/// How long finished jobs are kept; `None` keeps them forever.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retention {
    /// Completed jobs.
    pub completed: Option<Duration>,
    /// Cancelled jobs.
    pub cancelled: Option<Duration>,
    /// Dead jobs.
    pub dead: Option<Duration>,
}

impl Retention {
    /// Returns how long jobs with this status are kept. Unfinished jobs are kept forever.
    pub const fn of(&self, status: Status) -> Option<Duration> {
        match status {
            Status::Completed => self.completed,
            Status::Cancelled => self.cancelled,
            Status::Dead => self.dead,
            Status::Pending | Status::Running | Status::Failed => None,
        }
    }

    /// Returns the retention that keeps the jobs of each status for `period(status)`.
    pub fn from_fn(period: impl Fn(Status) -> Option<Duration>) -> Self {
        Self { completed: period(Status::Completed), cancelled: period(Status::Cancelled), dead: period(Status::Dead) }
    }

    /// Returns the retention that keeps each job for as long as either this one or `other` does.
    #[must_use]
    pub fn longest(self, other: Self) -> Self {
        Self::from_fn(|status| Some(self.of(status)?.max(other.of(status)?)))
    }

    /// Returns the minimum time that a finished job is kept, whatever its status.
    pub fn shortest(&self) -> Option<Duration> {
        [self.completed, self.cancelled, self.dead].into_iter().flatten().min()
    }
}

/// How long the jobs of a type may wait to start, and are kept once they have finished.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lifetime {
    /// The start deadline of jobs that have none of their own.
    pub start_within: Option<Duration>,
    /// How long finished jobs are kept.
    pub retention: Retention,
    /// Whether this applies to deployments, and not to a file or a table. If so, `start_within` is `None`, because each
    /// deployment sets its own.
    pub is_deployed: bool,
}

/// How long the finished jobs of each type are kept.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RetentionByType {
    /// The retention of the types that no key of `by_type` matches.
    pub default: Retention,
    /// The retention of some types. A type's own key applies, or else the longest pattern that matches it.
    pub by_type: Arc<BTreeMap<TypePattern, Retention>>,
}

impl RetentionByType {
    /// Applies the stored `lifetimes`. The types that have none include those of tenants, and so get the retention of
    /// the last daemon that served tenants, or else `default`.
    pub fn new(default: Retention, lifetimes: &BTreeMap<TypePattern, Lifetime>) -> Self {
        let default = lifetimes.get(TenantName::SELF).map_or(default, |lifetime| lifetime.retention);
        let by_type = lifetimes.iter().map(|(types, lifetime)| (types.clone(), lifetime.retention));
        Self { default, by_type: Arc::new(by_type.collect()) }
    }

    /// Returns the retention of a job type.
    pub fn of(&self, job_type: &str) -> Retention {
        let of_pattern = || TypePattern::longest_in(&self.by_type, job_type).map(|(_, retention)| retention);
        *self.by_type.get(job_type).or_else(of_pattern).unwrap_or(&self.default)
    }

    /// Returns the shortest period of any type, for each status.
    fn shortest(&self) -> Retention {
        Retention::from_fn(|status| self.by_type.values().chain([&self.default]).filter_map(|it| it.of(status)).min())
    }
}

impl From<Retention> for RetentionByType {
    /// Applies one retention to every type.
    fn from(default: Retention) -> Self {
        Self { default, by_type: Arc::default() }
    }
}

/// The finished statuses, in the order in which they are pruned.
const PRUNED: [Status; 3] = [Status::Completed, Status::Cancelled, Status::Dead];

/// The position of a scan for jobs that are past their retention period. The scan goes through one status at a time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct PruneCursor {
    /// The shortest periods of any type. Jobs that finished more recently aren't read.
    retention: Retention,
    /// The status that is being scanned, as an index into [`PRUNED`].
    state: usize,
    /// The `completed_at` and the row of the last job that was read, or `None` at the start of a status.
    pub(crate) last: Option<(Timestamp, JobRef)>,
}

impl PruneCursor {
    /// Returns the cursor from which to continue the scan. If `retention` has changed, the scan starts again from the
    /// beginning, because jobs that were too recent under the old periods may now be old enough to delete.
    pub(crate) fn resume(self, retention: &RetentionByType) -> Self {
        let retention = retention.shortest();
        if self.retention == retention { self } else { Self { retention, ..Self::default() } }
    }

    /// Returns the status that is being scanned and its shortest retention period, or `None` if the scan is complete.
    pub(crate) fn status(&self) -> Option<(Status, Option<Duration>)> {
        let status = *PRUNED.get(self.state)?;
        Some((status, self.retention.of(status)))
    }

    pub(crate) const fn next_state(self) -> Self {
        Self { state: self.state + 1, last: None, ..self }
    }
}

/// The result of a prune.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pruned {
    /// Jobs deleted.
    pub deleted: usize,
    /// Whether there may be more to delete.
    pub more: bool,
    /// The reasons why some jobs were kept although their retention period is over.
    pub obstacles: BTreeSet<String>,
}
