//! The deployed types that are active in a pool, as its tasks share them.

use super::external::ExternalDeployments;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use jobq_queue::{JobType, PluginReport, PluginSource, PluginState, TenantName, Timestamp};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use super::serving::{Basis, Serving};
use crate::WorkerOptions;

/// The result of loading a type.
#[derive(Clone)]
pub(super) enum Active {
    Serving(Arc<Serving>),
    Unusable(Obstacle),
}

/// Why a type's jobs can't run on this daemon.
#[derive(Clone)]
pub(super) struct Obstacle {
    /// The state for a [`PluginReport`].
    pub(super) state: PluginState,
    pub(super) reason: String,
    pub(super) basis: Basis,
    pub(super) found_at: Instant,
}

/// Whether a drain has to wait for deployed types.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Backlog {
    /// No type can be deployed.
    Impossible,
    /// Types with due jobs may have yet to be activated.
    Unknown,
    /// No type was left to activate when the pool had recorded this many attempts.
    SettledAt(u64),
}

/// The active types of a pool.
pub(crate) struct DeployedTypes {
    state: Mutex<State>,
    /// Notified when a type begins or ceases to be served.
    changes: watch::Sender<()>,
    pub(crate) external: ExternalDeployments,
    /// Notified when a type has to be loaded again.
    pub(super) outdated: Notify,
}

struct State {
    /// The types that have been loaded, each with the time when that was.
    types: BTreeMap<JobType, (Active, Timestamp)>,
    /// The types that have to be loaded again.
    outdated: BTreeSet<JobType>,
    backlog: Backlog,
    last_claim: Instant,
    has_deadlines: bool,
}

impl DeployedTypes {
    pub(crate) fn new() -> Self {
        let state = State {
            types: BTreeMap::new(),
            outdated: BTreeSet::new(),
            backlog: Backlog::Unknown,
            last_claim: Instant::now(),
            has_deadlines: false,
        };
        Self {
            state: Mutex::new(state),
            changes: watch::Sender::default(),
            external: ExternalDeployments::default(),
            outdated: Notify::new(),
        }
    }

    /// Returns whether the last check found due jobs of a type with a `start_within`.
    pub(crate) fn has_deadlines(&self) -> bool {
        self.state.lock().has_deadlines
    }

    pub(super) fn set_has_deadlines(&self, has_deadlines: bool) {
        self.state.lock().has_deadlines = has_deadlines;
    }

    /// Returns the loaded version of a type.
    pub(crate) fn serving(&self, job_type: &str) -> Option<Arc<Serving>> {
        match self.state.lock().types.get(job_type) {
            Some((Active::Serving(serving), _)) => Some(serving.clone()),
            _ => None,
        }
    }

    /// Returns the loaded versions of all types.
    pub(crate) fn all_serving(&self) -> Vec<Arc<Serving>> {
        let mut all = Vec::new();
        for (active, _) in self.state.lock().types.values() {
            if let Active::Serving(serving) = active {
                all.push(serving.clone());
            }
        }
        all
    }

    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    /// Records that a claim has returned jobs.
    pub(crate) fn note_claim(&self) {
        self.state.lock().last_claim = Instant::now();
    }

    pub(crate) fn last_claim(&self) -> Instant {
        self.state.lock().last_claim
    }

    /// Returns whether a type that isn't active may become so at any moment.
    pub(crate) fn is_enabled(&self) -> bool {
        self.state.lock().backlog != Backlog::Impossible
    }

    /// Returns whether every type with due jobs has been activated since the pool `recorded` its latest attempt.
    pub(crate) fn is_settled(&self, recorded: u64) -> bool {
        let state = self.state.lock();
        state.backlog == Backlog::Impossible
            || (state.backlog == Backlog::SettledAt(recorded) && state.outdated.is_empty())
    }

    /// Stops serving a type until it has been loaded again.
    pub(crate) fn outdate(&self, job_type: &JobType) {
        self.external.forget(job_type);
        {
            let mut state = self.state.lock();
            state.outdated.insert(job_type.clone());
            state.types.remove(job_type);
        }
        self.changes.send_replace(());
        self.outdated.notify_one();
    }

    /// Like [`outdate`](Self::outdate), unless `version` has already been replaced.
    pub(crate) fn outdate_version(&self, version: &Arc<Serving>) {
        if self.serving(version.job_type.as_str()).is_some_and(|serving| Arc::ptr_eq(&serving, version)) {
            self.outdate(&version.job_type);
        }
    }

    pub(super) fn take_outdated(&self) -> BTreeSet<JobType> {
        let mut state = self.state.lock();
        if state.backlog != Backlog::Impossible {
            state.backlog = Backlog::Unknown;
        }
        std::mem::take(&mut state.outdated)
    }

    pub(super) fn all(&self) -> Vec<(JobType, Active)> {
        self.state.lock().types.iter().map(|(job_type, (active, _))| (job_type.clone(), active.clone())).collect()
    }

    /// Records the result of a load, and returns the previous one.
    pub(super) fn insert(&self, job_type: JobType, active: Active, now: Timestamp) -> Option<Active> {
        let is_serving = matches!(active, Active::Serving(_));
        let mut state = self.state.lock();
        let since = match state.types.get(&job_type) {
            Some((_, since)) if !is_serving => *since,
            _ => now,
        };
        let before = state.types.insert(job_type, (active, since));
        drop(state);
        if is_serving {
            self.changes.send_replace(());
        }
        before.map(|(active, _)| active)
    }

    pub(super) fn remove(&self, job_type: &JobType) {
        if self.state.lock().types.remove(job_type).is_some() {
            self.changes.send_replace(());
        }
    }

    pub(super) fn set_backlog(&self, backlog: Backlog) {
        let before = std::mem::replace(&mut self.state.lock().backlog, backlog);
        if (before == Backlog::Impossible) != (backlog == Backlog::Impossible) {
            self.changes.send_replace(());
        }
    }

    /// Reports on each active type, and on each pattern in place of its idle types. `self.*` stands for those of all
    /// tenants.
    pub(crate) fn report(&self, options: &WorkerOptions, started_at: Timestamp) -> Vec<PluginReport> {
        let idle = |name: &str| PluginReport {
            job_type: name.to_owned(),
            source: PluginSource::Deployment,
            state: PluginState::Serving,
            digest: None,
            reason: None,
            since: started_at,
            attempts: 0,
        };
        let state = self.state.lock();
        let mut reports = BTreeMap::new();

        for name in options.served_patterns() {
            let mut report = idle(&name);
            if name != TenantName::SELF && options.job_types.resolve(&name).options.is_out_of_service {
                report.state = PluginState::Held;
            }
            reports.insert(name, report);
        }

        for (job_type, (active, since)) in &state.types {
            let mut report = PluginReport { since: *since, ..idle(job_type.as_str()) };
            match active {
                Active::Serving(serving) => {
                    report.digest = Some(serving.digest.to_string());
                    report.attempts = serving.attempts.load(Ordering::Relaxed);
                }
                Active::Unusable(obstacle) => {
                    report.state = obstacle.state;
                    report.reason = Some(obstacle.reason.clone());
                }
            }
            reports.insert(job_type.to_string(), report);
        }
        reports.into_values().collect()
    }
}
