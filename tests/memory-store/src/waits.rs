//! Waits for signals and for other jobs.

use std::collections::BTreeSet;

use jobq_queue::policy::wait::{self, BLOCKED, Candidate};
use jobq_queue::{
    DependencyState, FinishedJob, Id, Job, JobLink, JobRef, JobType, Relatives, Status, StepBegin, StepRecord,
    StepWait, Timestamp, Wait, WaitCondition, WaitOutcome, WaitReply, WaitTarget, Waits,
};

use crate::dependencies::Entry;
use crate::history::{Row, Step};
use crate::table::Table;

impl Table {
    /// Finishes a step with the outcome of a wait if that is already known, and records the wait otherwise.
    pub fn wait(&mut self, StepWait { step, condition, max_size }: StepWait, now: Timestamp) -> WaitReply {
        let StepBegin { lease, attempt, digest, name, position } = step;
        let Some(row) = self.held(&lease) else { return WaitReply::LeaseLost };
        let stored = row.steps.iter().find(|step| step.record.name == name).cloned();
        if let Some(value) = stored.as_ref().and_then(|step| step.value.clone()) {
            return WaitReply::Done(value);
        }
        let (signal_deadline, reply) = match condition {
            WaitCondition::Signal { timeout } => {
                let deadline = stored.as_ref().and_then(|step| step.signal_deadline);
                let deadline = deadline.unwrap_or_else(|| wait::deadline(timeout, now));
                let signal = row.signals.get(&name).map(|(_, value)| value.clone());
                (Some(deadline), wait::for_signal(signal, deadline, now, max_size))
            }
            WaitCondition::Jobs { ids, readable } => (None, self.wait_for_jobs(lease.job, &ids, &readable, max_size)),
        };
        let value = match &reply {
            WaitReply::Done(value) => Some(value.clone()),
            WaitReply::Suspend(_) => None,
            _ => return reply,
        };

        let position = stored.as_ref().map_or(position, |step| step.position);
        let begun = stored.as_ref().map_or(0, |step| step.record.begun);
        let begun_at = stored.as_ref().map_or(now, |step| step.record.begun_at);
        let finished_at = if value.is_some() { Some(now) } else { None };
        let size = value.as_ref().map(|value| value.len() as u64);
        let record =
            StepRecord { name, begun, attempt, lease: lease.token, begun_at, finished_at, digest, size, is_wait: true };
        self.change(lease.job, |row| {
            row.has_steps = true;
            row.steps.retain(|step| step.record.name != record.name);
            row.steps.push(Step { position, record, value, signal_deadline });
            row.steps.sort_by_key(|step| step.position);
        });
        reply
    }

    fn wait_for_jobs(&mut self, waiter: JobRef, ids: &[Id], readable: &BTreeSet<JobType>, max: usize) -> WaitReply {
        let jobs: Vec<Job> = ids.iter().filter_map(|id| self.find(id).cloned()).collect();
        let candidate = |job: &Job| Candidate {
            job_type: job.job_type.clone(),
            status: job.status,
            size: [&job.result, &job.error].into_iter().flatten().map(String::len).sum(),
            is_child: self.creator(job).is_some_and(|creator| creator.reference == waiter),
            is_dependency: self.dependencies.entries.get(&(waiter, job.reference)).is_some_and(|it| !it.is_awaited),
            is_dependent: job.reference == waiter || self.ancestors(job.reference).contains(&waiter),
        };
        let candidates = jobs.iter().map(|job| (job.id.clone(), candidate(job))).collect();
        let reply = wait::for_jobs(ids, &candidates, readable, max).unwrap_or_else(|| {
            jobs.iter().for_each(|job| self.mark_acted_on(job.reference));
            let finished = |job: &Job| FinishedJob::new(&job.id, job.status, job.result.clone(), job.error.clone());
            wait::done(&WaitOutcome::Jobs(jobs.iter().map(finished).collect()), max)
        });
        if matches!(reply, WaitReply::Done(_) | WaitReply::Suspend(_)) {
            self.release_awaited(waiter);
        }
        if reply == BLOCKED {
            for job in &jobs {
                if !self.dependencies.entries.contains_key(&(waiter, job.reference)) {
                    let entry = Entry { any_end: true, is_awaited: true, state: DependencyState::Waiting };
                    self.insert_dependency(waiter, job.reference, entry);
                }
            }
        }
        reply
    }

    /// Returns whether a snooze of this job should ignore its delay. That is the case if the latest attempt is waiting
    /// for other jobs, which block it instead, or for a signal that has since arrived.
    pub(crate) fn skips_snooze(&self, job: JobRef) -> bool {
        let has_awaited = self.dependencies.parents_of(job).any(|(_, entry)| entry.is_awaited);
        let waits_for_jobs = |row: &Row| has_awaited && row.open_waits().any(|step| step.signal_deadline.is_none());
        self.rows.get(&job).is_some_and(|row| row.is_signalled() || waits_for_jobs(row))
    }

    /// Removes the dependencies that a wait has added.
    pub(crate) fn release_awaited(&mut self, job: JobRef) {
        self.dependencies.remove(job, |entry| entry.is_awaited);
        self.update_blocked(job);
    }

    /// Makes `child` no longer a child of the job with the id `creator`, and wakes that job if it is waiting for it.
    pub(crate) fn disown(&mut self, child: JobRef, creator: &Id) {
        self.change(child, |row| row.job.enqueued_by = None);
        if let Some(creator) = self.find(creator).map(|job| job.reference)
            && self.awaited(creator).any(|job| job.reference == child)
        {
            self.release_awaited(creator);
        }
    }

    /// Returns the jobs that the handler of `job` is waiting for, oldest first.
    pub(crate) fn awaited(&self, job: JobRef) -> impl Iterator<Item = &Job> {
        let awaited = self.dependencies.parents_of(job).filter(|(_, entry)| entry.is_awaited);
        awaited.filter_map(|(job, _)| Some(&self.rows.get(&job)?.job))
    }

    /// Returns whether the job that enqueued `job` could still wait for it and read its result.
    pub(crate) fn is_readable(&self, job: JobRef) -> bool {
        self.creator(&self.rows[&job].job).is_some_and(|creator| creator.status != Status::Completed)
    }

    fn creator(&self, job: &Job) -> Option<&Job> {
        self.find(job.enqueued_by.as_ref()?).filter(|creator| creator.reference < job.reference)
    }

    /// Returns what a job is waiting for, and the signals that it has received.
    pub fn waits(&self, id: &Id, now: Timestamp) -> Waits {
        let Some(row) = self.row(id) else { return Waits::default() };
        let mut signals: Vec<_> = row.signals.values().map(|(record, _)| record.clone()).collect();
        signals.sort_by_key(|signal| signal.sent_at);
        let open_wait = if row.job.status.is_waiting() { row.open_waits().next() } else { None };
        let current = open_wait.and_then(|step| {
            let target = match step.signal_deadline {
                Some(deadline) => WaitTarget::signal(&step.record.name, deadline, &signals, now),
                None => self.awaited_target(row.job.reference),
            };
            Some(Wait { name: step.record.name.clone(), since: step.record.begun_at, target: target? })
        });
        Waits { current, signals }
    }

    fn awaited_target(&self, job: JobRef) -> Option<WaitTarget> {
        let link = |job: &Job| JobLink { id: job.id.clone(), job_type: job.job_type.clone(), status: job.status };
        let mut listed: Vec<_> = self.awaited(job).filter(|job| !job.status.is_terminal()).map(link).collect();
        let unfinished = listed.len();
        listed.truncate(Relatives::LISTED);
        if unfinished == 0 {
            return None;
        }
        Some(WaitTarget::Jobs { total: self.awaited(job).count(), unfinished, listed })
    }
}

impl Row {
    /// Returns the unfinished waits of the latest attempt. The handler is suspended at the first of them.
    pub(crate) fn open_waits(&self) -> impl Iterator<Item = &Step> {
        let is_open = |step: &&Step| step.record.is_wait && step.value.is_none() && step.record.lease == self.job.lease;
        self.steps.iter().filter(is_open)
    }
}
