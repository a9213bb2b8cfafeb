//! Enforces each pattern's `max_pending` without counting its waiting jobs for every new one.
//!
//! The number of waiting jobs is estimated from a recent count, plus the jobs that this daemon has admitted and that
//! hadn't been written when the count began. Jobs that other daemons admit are noticed by the next count.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use jobq_queue::{Store, StoreError, TypePattern};
use parking_lot::Mutex;

/// The longest time for which a count is used.
const MAX_AGE: Duration = Duration::from_secs(1);

/// Before jobs are refused, they are counted again, unless the last count ended less than this multiple of its duration
/// ago. That limits the load that refused requests cause.
const REUSE_FACTOR: u32 = 5;

/// The estimates of all patterns.
#[derive(Default)]
pub(crate) struct Backlogs(Mutex<HashMap<TypePattern, Arc<Backlog>>>);

#[derive(Default)]
struct Backlog {
    state: tokio::sync::Mutex<State>,
    /// How many of the admitted jobs are no longer being written, because their write has committed or failed.
    settled: AtomicU64,
}

#[derive(Default)]
struct State {
    /// The total number of jobs that have been admitted.
    admitted: u64,
    count: Option<Count>,
}

#[derive(Clone, Copy)]
struct Count {
    waiting: u64,
    /// The value of [`Backlog::settled`] just before the count.
    settled: u64,
    ended: Instant,
    took: Duration,
}

/// Room for jobs that are about to be written. Drop it when the write has committed or failed.
pub struct Room {
    backlog: Arc<Backlog>,
    jobs: u64,
}

impl Backlogs {
    /// Reserves room for `jobs` new jobs, unless more than `max` jobs of `pattern` would then be waiting.
    pub(crate) async fn reserve(
        &self,
        store: &dyn Store,
        pattern: &TypePattern,
        jobs: u64,
        max: u64,
    ) -> Result<Option<Room>, StoreError> {
        let backlog = self.0.lock().entry(pattern.clone()).or_default().clone();
        let mut state = backlog.state.lock().await;
        let admitted = state.admitted;
        let has_room = |count: &Count| count.waiting + (admitted - count.settled) + jobs <= max;
        let is_usable = |count: &Count| {
            if has_room(count) {
                return count.ended.elapsed() < MAX_AGE;
            }
            // Jobs that have settled since the count may never have been written.
            count.settled == backlog.settled.load(SeqCst) && count.ended.elapsed() < count.took * REUSE_FACTOR
        };

        let count = match state.count.filter(is_usable) {
            Some(count) => count,
            None => backlog.count(store, pattern, max).await?,
        };
        state.count = Some(count);
        if !has_room(&count) {
            return Ok(None);
        }
        state.admitted += jobs;
        Ok(Some(Room { backlog: backlog.clone(), jobs }))
    }
}

impl Backlog {
    async fn count(&self, store: &dyn Store, pattern: &TypePattern, max: u64) -> Result<Count, StoreError> {
        let settled = self.settled.load(SeqCst);
        let began = Instant::now();
        let waiting = store.count_waiting(pattern.clone(), max).await?;
        Ok(Count { waiting, settled, ended: Instant::now(), took: began.elapsed() })
    }
}

impl Drop for Room {
    fn drop(&mut self) {
        self.backlog.settled.fetch_add(self.jobs, SeqCst);
    }
}
