//! Enforces the `max_pending` of a ceiling or of the server, without counting the waiting jobs on every enqueue.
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

/// A count that leaves no room can be reused for this many times as long as it took. After that, the jobs are counted
/// again before a request is refused. This limits the load that refused requests cause.
const REUSE_FACTOR: u32 = 5;

/// The estimates of all patterns.
#[derive(Default)]
pub(crate) struct Backlogs(Mutex<HashMap<TypePattern, Arc<Backlog>>>);

/// An estimate of how many jobs of some types are pending or failed.
pub struct Backlog {
    types: TypePattern,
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

/// A reservation for jobs that are about to be written. Drop it when the write has committed or failed.
pub struct Room {
    backlog: Arc<Backlog>,
    jobs: u64,
}

impl Backlogs {
    /// Returns the estimate for `pattern`.
    pub(crate) fn of(&self, pattern: &TypePattern) -> Arc<Backlog> {
        let mut backlogs = self.0.lock();
        if !backlogs.contains_key(pattern) {
            // Tenants come and go. An unused estimate is safe to drop, because the jobs can be counted again.
            backlogs.retain(|_, backlog| Arc::strong_count(backlog) > 1 || backlog.has_recent_count());
        }
        backlogs.entry(pattern.clone()).or_insert_with(|| Backlog::new(pattern.clone())).clone()
    }
}

impl Backlog {
    /// Creates the estimate for the jobs that match `types`.
    pub fn new(types: TypePattern) -> Arc<Self> {
        Arc::new(Self { types, state: tokio::sync::Mutex::default(), settled: AtomicU64::new(0) })
    }

    /// Reserves room for `jobs` new jobs. Returns `None` if more than `max` jobs would then be waiting.
    ///
    /// # Errors
    ///
    /// Fails if the jobs have to be counted, and the store fails.
    pub async fn reserve(self: &Arc<Self>, store: &dyn Store, jobs: u64, max: u64) -> Result<Option<Room>, StoreError> {
        let mut state = self.state.lock().await;
        let admitted = state.admitted;
        let has_room = |count: &Count| count.waiting + (admitted - count.settled) + jobs <= max;
        let is_usable = |count: &Count| {
            if has_room(count) {
                return count.ended.elapsed() < MAX_AGE;
            }
            // Jobs that have settled since the count may never have been written.
            count.settled == self.settled.load(SeqCst) && count.ended.elapsed() < count.took * REUSE_FACTOR
        };

        let count = match state.count.filter(is_usable) {
            Some(count) => count,
            None => self.count(store, max).await?,
        };
        state.count = Some(count);
        if !has_room(&count) {
            return Ok(None);
        }
        state.admitted += jobs;
        Ok(Some(Room { backlog: self.clone(), jobs }))
    }

    fn has_recent_count(&self) -> bool {
        self.state.try_lock().is_ok_and(|state| state.count.is_some_and(|count| count.ended.elapsed() < MAX_AGE))
    }

    async fn count(&self, store: &dyn Store, max: u64) -> Result<Count, StoreError> {
        let settled = self.settled.load(SeqCst);
        let began = Instant::now();
        let waiting = store.count_waiting(self.types.clone(), max).await?;
        Ok(Count { waiting, settled, ended: Instant::now(), took: began.elapsed() })
    }
}

impl Drop for Room {
    fn drop(&mut self) {
        self.backlog.settled.fetch_add(self.jobs, SeqCst);
    }
}
