//! Limits how long one caller's writes wait for another process.

use std::time::{Duration, Instant};

tokio::task_local! {
    static DEADLINE: Option<Instant>;
}

/// Runs `writes`, which fail with [`StoreError::Busy`](crate::StoreError::Busy) if another process still holds SQLite's
/// write lock after `timeout`. A write that fails in this way is never carried out.
///
/// The timeout is checked about once a second. It has no effect on PostgreSQL, which has no database-wide lock.
pub async fn with_lock_timeout<T>(timeout: Duration, writes: impl Future<Output = T>) -> T {
    DEADLINE.scope(Instant::now().checked_add(timeout), writes).await
}

/// Returns the time at which the current task's writes stop waiting for the lock, or `None` if no timeout is set.
pub(crate) fn deadline() -> Option<Instant> {
    DEADLINE.try_with(|deadline| *deadline).ok().flatten()
}
