//! Keeps a database outage from using up an attempt's timeout, which would repeat a step that has already run.
//!
//! An outage can't be recognised by its errors, because a call to a locked or unresponsive database is merely slow.
//! Calls can't be exempt from the timeout either, because a guest could then outlive it by making them in a loop. So
//! every call counts, but only up to a fixed share of the timeout.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_sandbox::AttemptHandle;

/// An attempt has time for at least this many calls to the database, however long they take.
const CALLS_PER_TIMEOUT: u32 = 100;

/// Accounts for the time in which one attempt's handler waits for the queue's database.
#[derive(Clone)]
pub(crate) struct DatabaseWaits {
    handle: Arc<AttemptHandle>,
    /// How much of one wait counts against the timeout.
    counted: Duration,
    /// The maximum time that is added to the timeout. Without this limit, a handler that waits for its own transaction
    /// would never time out.
    limit: Duration,
}

impl DatabaseWaits {
    pub(super) fn new(handle: Arc<AttemptHandle>, timeout: Duration, max_timeout: Duration) -> Self {
        Self { handle, counted: timeout / CALLS_PER_TIMEOUT, limit: max_timeout }
    }

    /// Runs `call`, which waits for the database on the handler's behalf.
    pub(super) async fn wait_for<T>(&self, call: impl Future<Output = T>) -> T {
        let _pause = self.handle.pause_clock(Instant::now() + self.counted, self.limit);
        call.await
    }
}
