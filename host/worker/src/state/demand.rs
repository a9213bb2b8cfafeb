//! Tracks which external workers poll for which job types, to list them and to explain why jobs are waiting.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jobq_queue::{ExternalWorker, JobType, Timestamp};
use parking_lot::Mutex;

/// Times in the daemon's published status are rounded down to a multiple of this, because each change to the status
/// costs a write.
const PRECISION: Duration = Duration::from_secs(60);

/// The maximum number of workers that are remembered. Clients choose their own names, so the list could otherwise grow
/// without bound.
const MAX_WORKERS: usize = 256;

/// When external workers last asked for jobs, by job type and by worker.
#[derive(Debug, Default)]
pub(crate) struct Demand(Mutex<Polls>);

#[derive(Debug, Default)]
struct Polls {
    by_type: BTreeMap<JobType, Timestamp>,
    by_worker: BTreeMap<String, Poller>,
}

/// The types that one worker has recently asked for, and when it last asked.
#[derive(Debug)]
struct Poller {
    types: BTreeSet<JobType>,
    seen_at: Timestamp,
}

impl Demand {
    /// Records that `worker` wanted jobs of these types at `now`, either because it has just asked for them or because
    /// it was still waiting for them. Returns the types that it hasn't recently asked for.
    pub(crate) fn asked(&self, worker: &str, types: &[JobType], now: Timestamp) -> Vec<JobType> {
        let Polls { by_type, by_worker } = &mut *self.0.lock();
        for job_type in types {
            by_type.insert(job_type.clone(), now.floor(PRECISION));
        }

        let poller = by_worker.entry(worker.to_owned()).or_insert(Poller { types: BTreeSet::new(), seen_at: now });
        if now.since(poller.seen_at) >= ExternalWorker::SILENT {
            poller.types.clear();
        }
        let new = types.iter().filter(|job_type| poller.types.insert((*job_type).clone())).cloned().collect();
        poller.seen_at = now;

        if by_worker.len() > MAX_WORKERS
            && let Some(oldest) =
                by_worker.iter().min_by_key(|(_, poller)| poller.seen_at).map(|(name, _)| name.clone())
        {
            by_worker.remove(&oldest);
        }
        new
    }

    /// Returns when a worker last asked for jobs of this type, rounded down to [`PRECISION`].
    pub(crate) fn last(&self, job_type: &JobType) -> Option<Timestamp> {
        self.0.lock().by_type.get(job_type).copied()
    }

    /// Returns the workers that have polled recently, by name.
    pub(crate) fn workers(&self, now: Timestamp) -> Vec<ExternalWorker> {
        let polls = self.0.lock();
        let mut workers = Vec::new();
        for (name, poller) in &polls.by_worker {
            if now.since(poller.seen_at) < ExternalWorker::SILENT {
                let types = poller.types.iter().map(JobType::to_string).collect();
                workers.push(ExternalWorker { name: name.clone(), types, seen_at: poller.seen_at });
            }
        }
        workers
    }

    /// Returns the workers that have polled recently, with rounded times, so that the daemon's published status seldom
    /// changes.
    pub(crate) fn workers_to_publish(&self, now: Timestamp) -> Vec<ExternalWorker> {
        let round = |worker: ExternalWorker| ExternalWorker { seen_at: worker.seen_at.floor(PRECISION), ..worker };
        self.workers(now).into_iter().map(round).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_bounded_number_of_recent_workers_is_listed() {
        let demand = Demand::default();
        let start = Timestamp::from_millis(1_800_000_000_000);
        let types = [JobType::parse("invoice").unwrap()];
        for number in 0..=MAX_WORKERS as u64 {
            demand.asked(&format!("web-{number}"), &types, start.after(Duration::from_millis(number)));
        }
        let workers = demand.workers(start);
        assert_eq!((workers.len(), workers[0].name.as_str()), (MAX_WORKERS, "web-1"));
        assert_eq!(demand.workers(start.after(ExternalWorker::SILENT * 2)), []);
    }
}
