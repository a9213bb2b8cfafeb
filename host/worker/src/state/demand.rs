//! Tracks when external workers last polled for each job type, to help explain why jobs are waiting.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_queue::{JobType, Timestamp};
use parking_lot::Mutex;

/// Times are rounded to this: the daemon publishes them, and each change costs a write.
const PRECISION: Duration = Duration::from_secs(60);

/// The last question for each type.
#[derive(Debug, Default)]
pub(crate) struct Demand(Mutex<BTreeMap<JobType, Timestamp>>);

impl Demand {
    /// A worker asks for jobs of these types, or has waited for them until now.
    pub(crate) fn asked(&self, types: &[JobType]) {
        let now = Timestamp::now().floor(PRECISION);
        let mut last = self.0.lock();
        types.iter().for_each(|job_type| _ = last.insert(job_type.clone(), now));
    }

    /// When a worker last asked for jobs of this type, up to a minute earlier than it did.
    pub(crate) fn last(&self, job_type: &JobType) -> Option<Timestamp> {
        self.0.lock().get(job_type).copied()
    }
}
