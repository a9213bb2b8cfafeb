//! The external workers' attempts whose writes a full disk has refused.
//!
//! Such a worker keeps asking, and its timeout starts again with each refusal. Otherwise, a step that has run would be
//! repeated. This is kept in memory, because nothing can be written.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use jobq_queue::{JobRef, Lease};
use parking_lot::Mutex;

/// The new deadline of each attempt, by its job and fencing token.
#[derive(Debug, Default)]
pub(crate) struct RefusedForRoom(Mutex<HashMap<(JobRef, i64), Instant>>);

impl RefusedForRoom {
    pub(crate) fn restart_timeout(&self, lease: &Lease, timeout: Duration) {
        let now = Instant::now();
        let mut deadlines = self.0.lock();
        deadlines.retain(|_, deadline| *deadline > now);
        deadlines.insert((lease.job, lease.token), now + timeout);
    }

    /// Returns whether the attempt's timeout has been restarted, and hasn't run out again.
    pub(crate) fn has_time_left(&self, lease: &Lease) -> bool {
        self.0.lock().get(&(lease.job, lease.token)).is_some_and(|deadline| *deadline > Instant::now())
    }
}
