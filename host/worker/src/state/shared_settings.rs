//! Passes the settings that daemons share between the tasks of a pool.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{JobType, RetentionByType, SettingsProblem, TypeLimits};
use tokio::sync::watch;

use crate::WorkerOptions;
use crate::machine::shared_settings::Announced;

/// The stages through which new settings go. Each is `None` until the pool's first settings have reached it.
#[derive(Default)]
pub(crate) struct SharedSettings {
    /// A daemon announces its settings before it writes them, or the others would take them for a leftover.
    pub(crate) announced: watch::Sender<Option<Announced>>,
    pub(crate) written: watch::Sender<Option<Written>>,
    /// The latest [`shared_revision`](jobq_queue::DaemonRequests::shared_revision).
    pub(crate) revision: watch::Sender<u64>,
}

/// Settings that are in the queue, as far as no other daemon overrules them.
#[derive(Clone)]
pub(crate) struct Written {
    pub(crate) options: Arc<WorkerOptions>,
    /// The limits that are included.
    pub(crate) limits: BTreeMap<JobType, TypeLimits>,
    /// The types whose lifetimes are included.
    pub(crate) served: Vec<String>,
    /// The stored settings that keep these from being in effect.
    pub(crate) problems: Vec<SettingsProblem>,
    /// The retention of the last daemon that served each type, or else this daemon's.
    pub(crate) retention: RetentionByType,
    /// Likewise for `start_within`.
    pub(crate) start_within: BTreeMap<JobType, Duration>,
    /// The types that have the lifetime of a file or a table.
    pub(crate) overridden: BTreeSet<JobType>,
}

impl SharedSettings {
    /// Waits until the pool's first settings are in the queue.
    pub(crate) async fn first_written(&self) {
        _ = self.written.subscribe().wait_for(Option::is_some).await;
    }

    /// Returns whether a claim would obey the limits that `options` give `job_type`. They reach the queue a moment after
    /// the settings or the type's file have changed.
    pub(crate) fn has_stored_limits(&self, options: &WorkerOptions, job_type: &JobType) -> bool {
        let limits = options.job_types.resolve(job_type.as_str()).options.queue_limits;
        let written = self.written.borrow();
        limits.is_unlimited() || written.as_ref().is_some_and(|written| written.limits.get(job_type) == Some(&limits))
    }

    /// Returns whether `job_type` has the lifetime of a file or a table, which overrides that of its deployment.
    pub(crate) fn is_overridden(&self, job_type: &JobType) -> bool {
        self.written.borrow().as_ref().is_some_and(|written| written.overridden.contains(job_type))
    }

    /// Returns how long after its due time a job may start, for each type that has a limit.
    pub(crate) fn start_within(&self) -> BTreeMap<JobType, Duration> {
        self.written.borrow().as_ref().map(|written| written.start_within.clone()).unwrap_or_default()
    }
}
