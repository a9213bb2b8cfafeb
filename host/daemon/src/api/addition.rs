//! Refuses new jobs before they fill the disk of a SQLite database, which needs room even to delete jobs.

use bytesize::ByteSize;
use jobq_config::Settings;
use jobq_queue::{NewJob, Store};
use jobq_worker::authorization::{Denial, DiskSpace};

use crate::api::{Failure, RequestError};

/// Checks that the database would still have room for `disk_reserve` after `jobs` have been added. Passes if the
/// database's disk is unknown, as on PostgreSQL.
pub(crate) fn check(disk: Option<DiskSpace>, jobs: &[NewJob], settings: &Settings) -> Result<(), Denial> {
    let Some(disk) = disk else { return Ok(()) };
    let reserve = settings.worker.job_types.defaults().limits.disk_reserve.bytes(disk.total);
    // A job is written twice: to the write-ahead log, and from there to the database.
    let needed: u64 = jobs.iter().map(|job| 2 * job.payload.as_str().len() as u64).sum();
    if disk.free < reserve.saturating_add(needed) {
        return Err(Denial::DiskReserve {
            free: ByteSize::b(disk.free).to_string(),
            reserve: ByteSize::b(reserve).to_string(),
        });
    }
    Ok(())
}

/// Measures the database's disk, and checks that it has room for `jobs` above `disk_reserve`.
///
/// # Errors
///
/// Fails if it hasn't, or if the store fails.
pub async fn measure_and_check(store: &dyn Store, jobs: &[NewJob], settings: &Settings) -> Result<(), RequestError> {
    if settings.queue.database.file().is_none() {
        return Ok(());
    }
    let disk = DiskSpace::of(&store.storage().await?);
    Ok(check(disk, jobs, settings).map_err(Failure::from)?)
}
