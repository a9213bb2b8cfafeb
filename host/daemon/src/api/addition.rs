//! The check that every client's write passes if it adds data or work to the queue.
//!
//! Those are the writes that enqueue, edit, retry or signal a job, deploy a type, or set or run a schedule. Writes that
//! only stop work or free room, such as pausing, cancelling and deleting, are never refused.

use std::collections::BTreeSet;

use bytesize::ByteSize;
use jobq_config::Settings;
use jobq_queue::{Id, Inspector, NewJob, Recipient, ScheduleSpec, Signal, StoreError};
use jobq_worker::authorization::{Denial, DiskSpace};

/// What a write adds to the queue.
#[derive(Clone, Debug, Default)]
pub(crate) struct Addition {
    /// The job types or patterns that it adds to.
    pub(crate) types: BTreeSet<String>,
    /// The size of its payloads, values or code.
    pub(crate) bytes: usize,
}

impl Addition {
    /// Describes a write that adds `bytes` to one job type.
    pub(crate) fn to(job_type: &str, bytes: usize) -> Self {
        Self { types: BTreeSet::from([job_type.to_owned()]), bytes }
    }

    /// Describes a write that enqueues `jobs`.
    pub(crate) fn of(jobs: &[NewJob]) -> Self {
        let types: BTreeSet<&str> = jobs.iter().map(|job| job.job_type.as_str()).collect();
        let bytes = jobs.iter().map(|job| job.payload.as_str().len()).sum();
        Self { types: types.into_iter().map(str::to_owned).collect(), bytes }
    }

    /// Describes a write that sets or runs a schedule.
    pub(crate) fn of_schedule(spec: &ScheduleSpec) -> Self {
        Self::to(&spec.job_type, spec.payload.len())
    }

    /// Describes a write that adds `bytes` to the job `id`. If there is no such job, the write itself reports that.
    ///
    /// # Errors
    ///
    /// Fails if the store does.
    pub(crate) async fn to_job(store: &dyn Inspector, id: &Id, bytes: usize) -> Result<Self, StoreError> {
        let types = store.find(id).await?.map(|job| job.job_type).into_iter().collect();
        Ok(Self { types, bytes })
    }

    /// Describes a write that sends `signal`.
    ///
    /// # Errors
    ///
    /// Fails if the store does.
    pub(crate) async fn of_signal(
        store: &dyn Inspector,
        recipient: &Recipient,
        signal: &Signal,
    ) -> Result<Self, StoreError> {
        let bytes = signal.value().len();
        match recipient {
            Recipient::Id(id) => Self::to_job(store, id, bytes).await,
            Recipient::Key(job_type, _) => Ok(Self::to(job_type.as_str(), bytes)),
        }
    }

    /// Checks that no type's tenant is suspended, and that `disk` would still have room for `disk_reserve`.
    pub(crate) fn check(&self, disk: Option<DiskSpace>, settings: &Settings) -> Result<(), Denial> {
        if let Some(suspension) = self.types.iter().find_map(|job_type| settings.resolve(job_type).suspension()) {
            return Err(Denial::Suspended(suspension));
        }
        let Some(disk) = disk else { return Ok(()) };
        let reserve = settings.worker.job_types.defaults().limits.disk_reserve.bytes(disk.total);
        // Data is written twice: to the write-ahead log, and from there to the database.
        if disk.free < reserve.saturating_add(2 * self.bytes as u64) {
            return Err(Denial::DiskReserve {
                free: ByteSize::b(disk.free).to_string(),
                reserve: ByteSize::b(reserve).to_string(),
            });
        }
        Ok(())
    }
}
