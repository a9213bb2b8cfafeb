//! Caches expensive queries, so that they run at most 5% of the time regardless of the number of clients.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::StoreError;
use parking_lot::Mutex;

/// A cached value stays valid for this many times as long as its query took. Slower queries therefore run less often.
const COOLDOWN_FACTOR: u32 = 20;

/// If a query takes longer than this, callers get the stale value while it is refreshed in the background.
const SLOW_READ: Duration = Duration::from_millis(20);

/// Callers never get a stale value that is older than this. They wait for a new one instead.
const MAX_AGE: Duration = Duration::from_secs(60);

/// A value that is refreshed when it becomes stale.
pub(super) struct Cached<T> {
    latest: Arc<Mutex<Option<Latest<T>>>>,
    /// Locked while the query runs, so that concurrent callers don't repeat it.
    reading: Arc<tokio::sync::Mutex<()>>,
}

struct Latest<T> {
    value: T,
    read_at: Instant,
    took: Duration,
}

impl<T> Default for Cached<T> {
    fn default() -> Self {
        Self { latest: Arc::default(), reading: Arc::default() }
    }
}

impl<T: Clone + Send + 'static> Cached<T> {
    /// Returns the cached value. If the value is missing or stale, runs the query `read` to refresh it.
    ///
    /// If the query was slow last time and the stale value is younger than `MAX_AGE`, the caller gets the stale value
    /// at once, and the query runs in the background.
    pub(super) async fn get(
        &self,
        read: impl Future<Output = Result<T, StoreError>> + Send + 'static,
    ) -> Result<T, StoreError> {
        if let Some(value) = self.latest(Latest::is_valid) {
            return Ok(value);
        }

        let may_be_stale = |latest: &Latest<T>| latest.took > SLOW_READ && latest.read_at.elapsed() < MAX_AGE;
        if let Some(stale) = self.latest(may_be_stale) {
            self.refresh_in_background(read);
            return Ok(stale);
        }

        let _reading = self.reading.lock().await;
        // Another caller may have refreshed the value while this call waited for the lock.
        if let Some(value) = self.latest(Latest::is_valid) {
            return Ok(value);
        }
        refresh(&self.latest, read).await
    }

    /// Starts a task that refreshes the value, unless a refresh is already running.
    fn refresh_in_background(&self, read: impl Future<Output = Result<T, StoreError>> + Send + 'static) {
        let Ok(reading) = self.reading.clone().try_lock_owned() else { return };
        let latest = self.latest.clone();
        tokio::spawn(async move {
            _ = refresh(&latest, read).await;
            drop(reading);
        });
    }

    /// Invalidates the value. Call this after changing the underlying data.
    pub(super) fn forget(&self) {
        *self.latest.lock() = None;
    }

    /// Returns the cached value if there is one and `fits` accepts it.
    fn latest(&self, fits: impl Fn(&Latest<T>) -> bool) -> Option<T> {
        self.latest.lock().as_ref().filter(|latest| fits(latest)).map(|latest| latest.value.clone())
    }
}

impl<T> Latest<T> {
    fn is_valid(&self) -> bool {
        self.read_at.elapsed() < self.took * COOLDOWN_FACTOR
    }
}

/// Runs `read`, and caches its value together with the time that it took.
async fn refresh<T: Clone>(
    latest: &Mutex<Option<Latest<T>>>,
    read: impl Future<Output = Result<T, StoreError>>,
) -> Result<T, StoreError> {
    let started = Instant::now();
    let value = read.await?;
    let read_at = Instant::now();
    *latest.lock() = Some(Latest { value: value.clone(), read_at, took: read_at - started });
    Ok(value)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    #[tokio::test]
    async fn only_the_first_caller_waits_for_a_slow_value() {
        let cached = Cached::default();
        let reads = Arc::new(AtomicU32::new(0));
        let read = || {
            let reads = reads.clone();
            async move { Ok(reads.fetch_add(1, Ordering::SeqCst)) }
        };
        // Overwrite the measured times, so that the test doesn't depend on the speed of the machine.
        let took = |took: Duration, age: Duration| {
            let mut latest = cached.latest.lock();
            let latest = latest.as_mut().unwrap();
            latest.took = took;
            latest.read_at = Instant::now().checked_sub(age).unwrap();
        };
        assert_eq!(cached.get(read()).await.unwrap(), 0);
        took(MAX_AGE, Duration::ZERO);
        assert_eq!(cached.get(read()).await.unwrap(), 0, "it is still valid");
        took(SLOW_READ * 2, SLOW_READ * 2 * COOLDOWN_FACTOR);
        assert_eq!(cached.get(read()).await.unwrap(), 0, "the old one, while a new one is read");
        while reads.load(Ordering::SeqCst) < 2 {
            tokio::task::yield_now().await;
        }
        took(Duration::ZERO, SLOW_READ);
        assert_eq!(cached.get(read()).await.unwrap(), 2, "a fast value is never old");
        took(MAX_AGE, Duration::ZERO);
        cached.forget();
        assert_eq!(cached.get(read()).await.unwrap(), 3);
    }
}
