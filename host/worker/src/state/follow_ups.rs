//! Keeps follow-up jobs from overwhelming the queue: measures the backlog and the disk, and spaces out large writes.

use std::time::{Duration, Instant};

use jobq_queue::{NewJob, Storage, Store, StoreError, TypeOverview};
use jobq_sandbox::DiskReserve;
use tokio::sync::{Mutex, MutexGuard};

use crate::authorization::DiskSpace;

/// A measurement is reused for this multiple of the time it took, which limits the load on the database.
const REUSE_FACTOR: u32 = 10;

/// If a disk has this many bytes free above its reserve, its measurement is reused for [`PLENTY_LASTS`], which is too
/// short to fill that space. A client that enqueues one job after another would otherwise spend a tenth of its time on
/// measurements.
const PLENTY: u64 = 1 << 30;
const PLENTY_LASTS: Duration = Duration::from_millis(100);

/// A write with more follow-up jobs and dependencies than this, counted together, is large. Only one large write runs
/// at a time.
const LARGE_WRITE: usize = 100;

/// The measurements and the write lock that a pool's attempts use before they add follow-up jobs to the queue.
#[derive(Default)]
pub(crate) struct FollowUpGate {
    backlog: Sample<Vec<TypeOverview>>,
    storage: Sample<Storage>,
    large_write: Mutex<()>,
}

impl FollowUpGate {
    /// Returns how many jobs of `job_type` were waiting to run at a recent measurement.
    pub(crate) async fn pending(&self, store: &dyn Store, job_type: &str) -> u64 {
        let count = |types: &Vec<TypeOverview>| {
            let counts =
                types.iter().filter(|overview| overview.job_type == job_type).flat_map(|overview| &overview.counts);
            counts.filter(|(status, _)| status.is_waiting()).map(|(_, jobs)| jobs).sum()
        };
        self.backlog.read(store.backlog(), |_| Duration::ZERO, count).await
    }

    /// Returns a recent measurement of the database's disk, if the backend can measure it.
    pub(crate) async fn disk(&self, store: &dyn Store, reserve: DiskReserve) -> Option<DiskSpace> {
        let lasts = |storage: &Storage| match DiskSpace::of(storage) {
            Some(disk) if disk.free.saturating_sub(reserve.bytes(disk.total)) >= PLENTY => PLENTY_LASTS,
            _ => Duration::ZERO,
        };
        self.storage.read(store.storage(), lasts, DiskSpace::of).await
    }

    /// Waits until `follow_ups` may be written. Keep the result until the write has ended.
    ///
    /// Large writes take turns. The store commits all waiting writes together, so several large ones would delay lease
    /// renewals until the leases expire.
    pub(crate) async fn turn_to_write(&self, follow_ups: &[NewJob]) -> Option<MutexGuard<'_, ()>> {
        let rows: usize = follow_ups.iter().map(|job| 1 + job.after.len()).sum();
        if rows > LARGE_WRITE { Some(self.large_write.lock().await) } else { None }
    }
}

/// A value and the time when it expires.
#[derive(Default)]
struct Sample<T>(Mutex<(T, Option<Instant>)>);

impl<T> Sample<T> {
    /// Passes the value to `read`, after refreshing it with `measure` if it has expired. If measuring fails, the
    /// previous value is used. `lasts` returns the minimum time for which a new value is reused.
    async fn read<R>(
        &self,
        measure: impl Future<Output = Result<T, StoreError>>,
        lasts: impl FnOnce(&T) -> Duration,
        read: impl FnOnce(&T) -> R,
    ) -> R {
        let (value, expires) = &mut *self.0.lock().await;
        let start = Instant::now();
        if expires.is_none_or(|expires| start >= expires)
            && let Ok(measured) = measure.await
        {
            *value = measured;
            *expires = Some(start + lasts(value).max(start.elapsed() * REUSE_FACTOR));
        }
        read(value)
    }
}
