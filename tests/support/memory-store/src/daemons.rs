//! Keeps the daemons' reports, and the start notes and crash records that the real backends keep in worker files.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use jobq_queue::{Crash, CrashRecorder, Daemon, DaemonRequests, JobRef, Lease, Timestamp, WorkerName};

/// The daemons that have announced or registered themselves.
#[derive(Debug, Default)]
pub(crate) struct Daemons {
    announced: BTreeMap<String, Daemon>,
    requested_reloads: BTreeMap<String, u64>,
    shared_revisions: BTreeMap<String, u64>,
    /// The attempts that each registered worker has started and not ended.
    started: BTreeMap<WorkerName, BTreeSet<(JobRef, i64)>>,
    crashes: BTreeMap<WorkerName, Arc<OnceLock<Crash>>>,
}

impl Daemons {
    pub(crate) fn announce(&mut self, mut daemon: Daemon, now: Timestamp) {
        daemon.seen_at = now;
        daemon.paused_at = self.announced.get(&daemon.worker).and_then(|known| known.paused_at);
        daemon.plugins.sort_by(|one, other| one.job_type.cmp(&other.job_type));
        let silent_since = now.before(Daemon::FORGOTTEN);
        self.announced.retain(|_, known| known.seen_at >= silent_since);
        self.requested_reloads.retain(|worker, _| self.announced.contains_key(worker));
        self.announced.insert(daemon.worker.clone(), daemon);
    }

    pub(crate) fn announced(&self) -> Vec<Daemon> {
        self.announced.values().cloned().collect()
    }

    /// Pauses or resumes a daemon. Returns `false` if the daemon hasn't announced itself.
    pub(crate) fn set_daemon_paused(&mut self, worker: &WorkerName, paused: bool, now: Timestamp) -> bool {
        let Some(daemon) = self.announced.get_mut(worker.as_str()) else { return false };
        if !paused {
            daemon.paused_at = None;
        } else if daemon.paused_at.is_none() {
            daemon.paused_at = Some(now);
        }
        true
    }

    pub(crate) fn request_reload(&mut self, worker: &WorkerName) -> Option<u64> {
        let daemon = self.announced.get(worker.as_str())?;
        let requested = self.requested_reloads.entry(daemon.worker.clone()).or_default();
        *requested += 1;
        Some(*requested)
    }

    pub(crate) fn requests(&self, worker: &WorkerName) -> DaemonRequests {
        DaemonRequests {
            is_paused: self.announced.get(worker.as_str()).is_some_and(|daemon| daemon.paused_at.is_some()),
            reloads: self.requested_reloads.get(worker.as_str()).copied().unwrap_or(0),
            shared_revision: self.shared_revisions.get(worker.as_str()).copied().unwrap_or(0),
        }
    }

    pub(crate) fn revise_shared_settings(&mut self) {
        for worker in self.announced.keys() {
            *self.shared_revisions.entry(worker.clone()).or_default() += 1;
        }
    }

    pub(crate) fn running(&self, now: Timestamp) -> Vec<Daemon> {
        self.announced.values().filter(|daemon| daemon.is_running(now)).cloned().collect()
    }

    pub(crate) fn register(&mut self, worker: &WorkerName) {
        self.started.entry(worker.clone()).or_default();
        self.crashes.entry(worker.clone()).or_default();
    }

    pub(crate) fn crash_recorder(&self, worker: &WorkerName) -> Option<CrashRecorder> {
        let record = self.crashes.get(worker)?.clone();
        Some(Box::new(move |crash| _ = record.set(crash)))
    }

    pub(crate) fn crashes(&self) -> Vec<(WorkerName, Crash)> {
        self.crashes.iter().filter_map(|(worker, crash)| Some((worker.clone(), *crash.get()?))).collect()
    }

    pub(crate) fn started(&mut self, lease: &Lease) {
        if let Some(started) = self.started.get_mut(&lease.worker) {
            started.insert((lease.job, lease.token));
        }
    }

    pub(crate) fn ended(&mut self, lease: &Lease) {
        if let Some(started) = self.started.get_mut(&lease.worker) {
            started.remove(&(lease.job, lease.token));
        }
    }

    /// Returns whether the guest of this lease may have started. A worker that never registered keeps no start notes,
    /// so all of its leases count as started.
    pub(crate) fn may_have_started(&self, lease: &Lease) -> bool {
        self.started.get(&lease.worker).is_none_or(|started| started.contains(&(lease.job, lease.token)))
    }

    pub(crate) fn retire(&mut self, worker: &WorkerName) {
        self.announced.remove(worker.as_str());
        self.requested_reloads.remove(worker.as_str());
        self.shared_revisions.remove(worker.as_str());
        self.revise_shared_settings();
        self.started.remove(worker);
        self.crashes.remove(worker);
    }
}
