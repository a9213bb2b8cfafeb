//! Records in the queue when a new version of a plugin file goes into service, for the dashboard's deployment markers.

use std::collections::BTreeSet;
use std::sync::Arc;

use jobq_queue::{Digest, JobType, StoreError};

use super::repeated_error::RepeatedError;
use crate::retry::retry_transient;
use crate::state::PoolState;

/// Records each version when it goes into service. Runs until the task is cancelled.
///
/// A version is recorded only once, or daemons with different files would keep replacing each other's newest version.
pub(crate) async fn record(pool: Arc<PoolState>) {
    let mut changes = pool.handlers.changes();
    let mut recorded = BTreeSet::new();
    loop {
        let serving = serving(&pool);
        let new: Vec<_> = serving.difference(&recorded).cloned().collect();
        if !new.is_empty() {
            let mut errors = RepeatedError::default();
            let report = |error: &StoreError| errors.failed(&pool, "record new plugin versions", error);
            _ = retry_transient(|| pool.store.activate_versions(new.clone()), report).await;
        }
        recorded = serving;

        if changes.changed().await.is_err() {
            return;
        }
    }
}

/// Returns the version of each type that a plugin file serves.
fn serving(pool: &PoolState) -> BTreeSet<(JobType, Digest)> {
    let mut versions = BTreeSet::new();
    for name in pool.handlers.serving() {
        if let Some(handler) = pool.handlers.current(&name)
            && let Some(digest) = handler.digest()
            && let Ok(job_type) = JobType::parse(&name)
        {
            versions.insert((job_type, digest));
        }
    }
    versions
}
