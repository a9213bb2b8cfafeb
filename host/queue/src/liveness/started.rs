//! Finds prefetched jobs, which are leased but have no start record in their worker's file.

use std::cell::RefCell;
use std::collections::HashMap;

use super::worker_file::{Attempt, Notes};
use super::workers::Workers;
use crate::{Job, Status};

/// The start notes of workers. Each file is read once.
///
/// A worker on another host has no file here: its attempts count as started.
///
/// Read the rows first, so that a job that starts in between counts as started. One that starts and ends in between may
/// count as not started.
pub(crate) struct StartNotes<'w> {
    workers: &'w Workers,
    by_worker: RefCell<HashMap<String, Option<Notes>>>,
}

impl<'w> StartNotes<'w> {
    pub(crate) fn of(workers: &'w Workers) -> Self {
        Self { workers, by_worker: RefCell::default() }
    }

    /// Returns whether this attempt is known not to have started.
    pub(crate) fn prove_not_started(&self, worker: Option<&str>, attempt: Attempt) -> bool {
        let Some(worker) = worker else { return false };
        let mut by_worker = self.by_worker.borrow_mut();
        let notes = by_worker.entry(worker.to_owned()).or_insert_with(|| self.workers.notes_of(worker));
        notes.as_ref().is_some_and(|notes| !notes.has(attempt))
    }

    /// Shows a job as pending if it is leased but hasn't started.
    pub(crate) fn show(&self, mut job: Job) -> Job {
        let attempt = (job.reference.seq(), job.lease);
        if job.status == Status::Running && self.prove_not_started(job.worker.as_deref(), attempt) {
            job.show_as_pending();
        }
        job
    }
}
