//! Tracks which external workers poll for which job types, to list them and to explain why jobs are waiting.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jobq_queue::{ExternalWorker, JobType, Timestamp};
use parking_lot::Mutex;

/// Published times are rounded down to this, because each change costs a write.
const PRECISION: Duration = Duration::from_secs(60);

/// The maximum number of workers that are remembered. Clients choose their own names.
const MAX_WORKERS: usize = 256;

/// The most recent polls.
#[derive(Debug, Default)]
pub(crate) struct Demand(Mutex<Polls>);

#[derive(Debug, Default)]
struct Polls {
    by_type: BTreeMap<JobType, Timestamp>,
    by_worker: BTreeMap<String, (BTreeSet<JobType>, Timestamp)>,
}

impl Demand {
    /// Records that `worker` asks for jobs of these types, or has waited for them until `now`.
    pub(crate) fn asked(&self, worker: &str, types: &[JobType], now: Timestamp) {
        let Polls { by_type, by_worker } = &mut *self.0.lock();
        by_type.extend(types.iter().map(|job_type| (job_type.clone(), now.floor(PRECISION))));
        let (known, seen_at) = by_worker.entry(worker.to_owned()).or_insert((BTreeSet::new(), now));
        if now.since(*seen_at) >= ExternalWorker::SILENT {
            known.clear();
        }
        known.extend(types.iter().cloned());
        *seen_at = now;
        if by_worker.len() > MAX_WORKERS
            && let Some(oldest) = by_worker.iter().min_by_key(|(_, (_, at))| *at).map(|(name, _)| name.clone())
        {
            by_worker.remove(&oldest);
        }
    }

    /// When a worker last asked for jobs of this type, up to a minute earlier than it did.
    pub(crate) fn last(&self, job_type: &JobType) -> Option<Timestamp> {
        self.0.lock().by_type.get(job_type).copied()
    }

    /// Returns the workers that have polled recently, by name.
    pub(crate) fn workers(&self, now: Timestamp) -> Vec<ExternalWorker> {
        let polls = self.0.lock();
        let recent = polls.by_worker.iter().filter(|(_, (_, at))| now.since(*at) < ExternalWorker::SILENT);
        let report = |(name, (types, seen_at)): (&String, &(BTreeSet<JobType>, Timestamp))| ExternalWorker {
            name: name.clone(),
            types: types.iter().map(JobType::to_string).collect(),
            seen_at: *seen_at,
        };
        recent.map(report).collect()
    }

    /// Like [`workers`](Self::workers), with times that seldom change.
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
