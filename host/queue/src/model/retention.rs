//! How long finished jobs are kept, and what pruning deleted.

use std::collections::BTreeSet;
use std::time::Duration;

/// How long finished jobs are kept; `None` keeps them forever.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    /// Completed jobs.
    pub completed: Option<Duration>,
    /// Cancelled jobs.
    pub cancelled: Option<Duration>,
    /// Dead jobs.
    pub dead: Option<Duration>,
}

/// The result of a prune.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pruned {
    /// Jobs deleted.
    pub deleted: usize,
    /// Whether there may be more to delete.
    pub more: bool,
    /// Why some jobs that are old enough were kept.
    pub obstacles: BTreeSet<String>,
}
