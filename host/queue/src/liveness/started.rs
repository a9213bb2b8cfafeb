//! Finds prefetched jobs, which are leased but have no start note in their worker's file.

use std::cell::RefCell;
use std::collections::HashMap;

use super::worker_file::{Attempt, Notes};
use super::workers::Workers;
use crate::{Job, Status};

/// Tells which leased jobs have really started. A worker writes a note to its lock file whenever it starts an attempt,
/// and this type reads those notes. It reads each file at most once, so create a new `StartNotes` for each query.
///
/// A worker on another host has no file here, so all of its attempts count as started.
///
/// Read a job's row from the database before looking up its note. If the notes were read first, a job that starts
/// between the two reads would be shown as pending. Even in the right order, a job that ends between the reads can be
/// shown as pending, because its note may have been overwritten.
pub(crate) struct StartNotes<'w> {
    workers: &'w Workers,
    /// The notes that have been read so far. The value is `None` if the worker's file is missing, unreadable, a copy or
    /// from another boot.
    by_worker: RefCell<HashMap<String, Option<Notes>>>,
}

impl<'w> StartNotes<'w> {
    pub(crate) fn of(workers: &'w Workers) -> Self {
        Self { workers, by_worker: RefCell::default() }
    }

    /// Returns `true` if the file of `worker` shows that it hasn't started `attempt`. Without a usable file, there is
    /// no proof, so this returns `false`.
    pub(crate) fn prove_not_started(&self, worker: Option<&str>, attempt: Attempt) -> bool {
        let Some(worker) = worker else { return false };
        let mut by_worker = self.by_worker.borrow_mut();
        let notes = by_worker.entry(worker.to_owned()).or_insert_with(|| self.workers.notes_of(worker));
        notes.as_ref().is_some_and(|notes| !notes.has(attempt))
    }

    /// Returns `job` as users should see it: a job that is leased but hasn't started is shown as pending.
    pub(crate) fn show(&self, mut job: Job) -> Job {
        let attempt = (job.reference.seq(), job.lease);
        if job.status == Status::Running && self.prove_not_started(job.worker.as_deref(), attempt) {
            job.show_as_pending();
        }
        job
    }
}
