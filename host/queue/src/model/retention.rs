//! How long finished jobs are kept, and what pruning deleted.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{JobRef, Status, Timestamp};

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
    /// Returns the longer of the two periods for each status.
    #[must_use]
    pub fn longest(self, other: Self) -> Self {
        let longer = |one: Option<Duration>, other: Option<Duration>| Some(one?.max(other?));
        Self {
            completed: longer(self.completed, other.completed),
            cancelled: longer(self.cancelled, other.cancelled),
            dead: longer(self.dead, other.dead),
        }
    }

    /// Returns each finished status with its retention period, in the order in which they are pruned.
    const fn by_status(&self) -> [(Status, Option<Duration>); 3] {
        [(Status::Completed, self.completed), (Status::Cancelled, self.cancelled), (Status::Dead, self.dead)]
    }
}

/// The position of a scan for jobs that are past their retention period. The scan goes through one status at a time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct PruneCursor {
    retention: Retention,
    /// The status that is being scanned, as an index into [`Retention::by_status`].
    state: usize,
    /// The `completed_at` and the row of the last job that was read, or `None` at the start of a status.
    pub(crate) last: Option<(Timestamp, JobRef)>,
}

impl PruneCursor {
    /// Returns the cursor from which to continue the scan. If `retention` has changed, the scan starts again from the
    /// beginning, because jobs that were too recent under the old periods may now be old enough to delete.
    pub(crate) fn resume(self, retention: Retention) -> Self {
        if self.retention == retention { self } else { Self { retention, ..Self::default() } }
    }

    /// Returns the status that is being scanned and its retention period, or `None` if the scan is complete.
    pub(crate) fn status(&self) -> Option<(Status, Option<Duration>)> {
        self.retention.by_status().get(self.state).copied()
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
