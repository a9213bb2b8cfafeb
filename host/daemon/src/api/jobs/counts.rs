//! How many jobs a bulk retry, cancellation or deletion has changed, and how many it has left.

use std::collections::{BTreeMap, BTreeSet};

use jobq_queue::{BulkResult, Deleted, Selected};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The result of one batch, or the sum of several.
#[derive(Debug, Default)]
pub struct Batch {
    /// Jobs that were changed.
    pub changed: usize,
    /// Jobs that had left the given states or were deleted meanwhile.
    pub gone: usize,
    /// Jobs whose key another job holds.
    pub key_taken: usize,
    /// Jobs that don't have the given step, or might not reach it.
    pub no_step: usize,
    /// Jobs whose parent has ended without completing.
    pub parent_failed: usize,
    /// Jobs that cannot be deleted.
    pub kept: usize,
    /// The reasons why the `kept` jobs can't be deleted.
    pub obstacles: BTreeSet<String>,
    /// Jobs that weren't selected. They are counted once, not for each batch.
    pub left: Option<LeftJobs>,
}

impl Batch {
    /// Adds the counts of another batch.
    pub fn add(&mut self, other: Self) {
        self.changed += other.changed;
        self.gone += other.gone;
        self.key_taken += other.key_taken;
        self.no_step += other.no_step;
        self.parent_failed += other.parent_failed;
        self.kept += other.kept;
        self.obstacles.extend(other.obstacles);
    }
}

impl From<BulkResult> for Batch {
    fn from(result: BulkResult) -> Self {
        let BulkResult { moved, gone, key_taken, no_step, parent_failed } = result;
        Self { changed: moved, gone, key_taken, no_step, parent_failed, ..Self::default() }
    }
}

impl From<ChangedJobs> for Batch {
    fn from(counts: ChangedJobs) -> Self {
        match counts {
            ChangedJobs::Retried(RetriedJobs {
                retried, key_taken, no_step, parent_failed, changed_meanwhile, ..
            }) => {
                Self { changed: retried, gone: changed_meanwhile, key_taken, no_step, parent_failed, ..Self::default() }
            }
            ChangedJobs::Cancelled(CancelledJobs { cancelled, changed_meanwhile, .. }) => {
                Self { changed: cancelled, gone: changed_meanwhile, ..Self::default() }
            }
            ChangedJobs::Deleted(DeletedJobs { deleted, changed_meanwhile, kept, obstacles, .. }) => {
                Self { changed: deleted, gone: changed_meanwhile, kept, obstacles, ..Self::default() }
            }
        }
    }
}

impl From<Deleted> for Batch {
    fn from(result: Deleted) -> Self {
        let Deleted { deleted, gone, kept, obstacles } = result;
        Self { changed: deleted, gone, kept, obstacles, ..Self::default() }
    }
}

/// The result of a bulk change.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum ChangedJobs {
    /// The result of a bulk retry.
    Retried(RetriedJobs),
    /// The result of a bulk cancellation.
    Cancelled(CancelledJobs),
    /// The result of a bulk deletion.
    Deleted(DeletedJobs),
}

/// The counts for a bulk retry.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RetriedJobs {
    /// The number of jobs retried.
    pub retried: usize,
    /// The number of jobs skipped because another job holds their unique key, or has replaced them.
    pub key_taken: usize,
    /// The number of jobs skipped because they don't have the given step, or might not reach it.
    pub no_step: usize,
    /// The number of jobs skipped because a parent that they need is dead, cancelled or deleted.
    pub parent_failed: usize,
    /// The number of jobs skipped because they changed after they were selected.
    pub changed_meanwhile: usize,
    /// The jobs that match the filter, but weren't selected. Only present if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left: Option<LeftJobs>,
}

/// The counts for a bulk cancellation.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CancelledJobs {
    /// The number of jobs cancelled.
    pub cancelled: usize,
    /// The number of jobs skipped because they changed after they were selected.
    pub changed_meanwhile: usize,
    /// The jobs that match the filter, but weren't selected. Only present if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left: Option<LeftJobs>,
}

/// The counts for a bulk deletion.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DeletedJobs {
    /// The number of jobs deleted.
    pub deleted: usize,
    /// The number of jobs skipped because they changed after they were selected.
    pub changed_meanwhile: usize,
    /// The number of jobs kept because something still refers to them.
    pub kept: usize,
    /// The reasons why they were kept. Only present if any were.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub obstacles: BTreeSet<String>,
    /// The jobs that match the filter, but weren't selected. Only present if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left: Option<LeftJobs>,
}

/// The result of a dry run.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct DryRun {
    /// Always `true`.
    pub dry_run: bool,
    /// The number of matching jobs.
    pub matched: usize,
    /// The ids of the first ten matching jobs.
    pub first: Vec<String>,
    /// The jobs that match the filter, but weren't selected. Only present if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left: Option<LeftJobs>,
}

impl From<&Selected> for DryRun {
    fn from(selected: &Selected) -> Self {
        let first = selected.first.iter().map(|id| id.as_str().to_owned()).collect();
        Self { dry_run: true, matched: selected.jobs.len(), first, left: None }
    }
}

/// The jobs that match the filter of a bulk change, but weren't selected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeftJobs {
    /// Their number in each state that a filter without a `status` doesn't select: `failed` and `cancelled` for a retry,
    /// and the unfinished states for a deletion.
    pub other_states: BTreeMap<String, usize>,
    /// The number beyond the `limit`.
    pub over_limit: usize,
}
