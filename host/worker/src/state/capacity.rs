//! Recent measurements of the queue's backlog and disk space, for admitting follow-up jobs.

use std::time::Instant;

use jobq_queue::{Storage, Store, StoreError, TypeOverview};
use tokio::sync::Mutex;

/// A measurement is reused for this multiple of the time it took, which limits the load on the database.
const REUSE_FACTOR: u32 = 10;

#[derive(Default)]
pub(crate) struct Capacity {
    backlog: Sample<Vec<TypeOverview>>,
    storage: Sample<Storage>,
}

impl Capacity {
    /// Returns the number of jobs of `job_type` that are waiting to run.
    pub(crate) async fn pending(&self, store: &dyn Store, job_type: &str) -> u64 {
        let count = |types: &Vec<TypeOverview>| {
            let counts =
                types.iter().filter(|overview| overview.job_type == job_type).flat_map(|overview| &overview.counts);
            counts.filter(|(status, _)| status.is_waiting()).map(|(_, jobs)| jobs).sum()
        };
        self.backlog.read(store.backlog(), count).await
    }

    /// Returns the free and total bytes of the database's disk, if the backend knows them.
    pub(crate) async fn disk(&self, store: &dyn Store) -> Option<(u64, u64)> {
        self.storage.read(store.storage(), |storage| storage.free.zip(storage.capacity)).await
    }
}

/// A value and the time when it expires.
#[derive(Default)]
struct Sample<T>(Mutex<(T, Option<Instant>)>);

impl<T> Sample<T> {
    /// Awaits `measure` only if the value has expired. If that fails, the previous value is used.
    async fn read<R>(&self, measure: impl Future<Output = Result<T, StoreError>>, read: impl FnOnce(&T) -> R) -> R {
        let (value, expires) = &mut *self.0.lock().await;
        let start = Instant::now();
        if expires.is_none_or(|expires| start >= expires)
            && let Ok(measured) = measure.await
        {
            (*value, *expires) = (measured, Some(start + start.elapsed() * REUSE_FACTOR));
        }
        read(value)
    }
}
