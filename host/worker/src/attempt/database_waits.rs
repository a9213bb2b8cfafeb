//! Keeps a database outage from using up an attempt's timeout, which would repeat a step that has already run.
//!
//! An outage can't be recognised by its errors, because a call to a locked or unresponsive database is merely slow.
//! Calls can't be exempt from the timeout either, because a guest could then outlive it by making them in a loop. So
//! every call counts, but only up to a fixed share of the timeout.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use jobq_sandbox::{AttemptHandle, ClockPause};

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
    waits_for_room: Arc<AtomicU32>,
}

impl DatabaseWaits {
    pub(super) fn new(handle: Arc<AttemptHandle>, timeout: Duration, max_timeout: Duration) -> Self {
        Self { handle, counted: timeout / CALLS_PER_TIMEOUT, limit: max_timeout, waits_for_room: Arc::default() }
    }

    /// Runs `call`, which waits for the database on the handler's behalf.
    pub(super) async fn wait_for<T>(&self, call: impl Future<Output = T>) -> T {
        let _pause = self.handle.pause_clock(Instant::now() + self.counted, self.limit);
        call.await
    }

    /// Stops the attempt's clock for as long as it takes to free disk space, which is never the handler's fault.
    pub(super) fn pause_for_room(&self) -> ClockPause<'_> {
        self.waits_for_room.fetch_add(1, Ordering::Relaxed);
        self.handle.pause_clock(Instant::now(), Duration::MAX)
    }

    /// Returns how often [`pause_for_room`](Self::pause_for_room) has been called.
    pub(super) fn waits_for_room(&self) -> u32 {
        self.waits_for_room.load(Ordering::Relaxed)
    }
}
