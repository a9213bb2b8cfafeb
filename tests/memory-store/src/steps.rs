//! Stores the steps of jobs, so that later attempts can skip those that have finished.

use jobq_queue::policy::replace;
use jobq_queue::{
    DropSteps, Id, Lease, StepBegin, StepFinish, StepRecord, StepWrite, StoreError, StoredStep, Timestamp,
};

use crate::history::{Row, Step};
use crate::table::Table;

impl Row {
    /// Returns how many steps a manual retry keeps. If `drop` names a step that doesn't exist, the error lists the
    /// names of the job's steps.
    pub(crate) fn kept_steps(&self, drop: &DropSteps) -> Result<usize, Vec<String>> {
        match drop {
            DropSteps::None => Ok(self.steps.len()),
            DropSteps::All => Ok(0),
            DropSteps::From(name) => {
                let found = self.steps.iter().position(|step| step.record.name == *name);
                found.ok_or_else(|| self.steps.iter().map(|step| step.record.name.clone()).collect())
            }
        }
    }
}

impl Step {
    fn stored(&self) -> StoredStep {
        let StepRecord { name, begun, digest, .. } = self.record.clone();
        StoredStep { name, position: self.position, begun, digest, value: self.value.clone() }
    }
}

impl Table {
    /// Returns the steps of a running job, or `None` if the lease is stale.
    pub fn load_steps(&mut self, lease: &Lease) -> Option<Vec<StoredStep>> {
        Some(self.held(lease)?.steps.iter().map(Step::stored).collect())
    }

    /// Returns the named steps of a job with their values, whatever the job's status.
    pub fn step_values(&self, id: &Id, names: &[String]) -> Vec<StoredStep> {
        let Some(row) = self.row(id) else { return Vec::new() };
        let named = |name: &String| row.steps.iter().find(|step| step.record.name == *name);
        names.iter().filter_map(named).map(Step::stored).collect()
    }

    /// Begins a step of a running job. Does nothing if the step has already finished.
    pub fn begin_step(&mut self, step: StepBegin, now: Timestamp) -> StepWrite {
        let Some(row) = self.held(&step.lease) else { return StepWrite::LeaseLost };
        let StepBegin { lease, attempt, digest, name, position } = step;
        let lease = lease.token;
        row.has_steps = true;
        let begun = match row.steps.iter().find(|known| known.record.name == name) {
            Some(known) if known.value.is_some() => return StepWrite::Done,
            Some(known) => known.record.begun + u32::from(known.record.lease != lease),
            None => 1,
        };
        let record = StepRecord {
            name,
            begun,
            attempt,
            lease,
            begun_at: now,
            finished_at: None,
            digest,
            size: None,
            is_wait: false,
        };
        match row.steps.iter_mut().find(|known| known.record.name == record.name) {
            Some(known) => {
                known.record = record;
                known.signal_deadline = None;
            }
            None => row.steps.push(Step { position, record, value: None, signal_deadline: None }),
        }
        row.steps.sort_by_key(|step| step.position);
        StepWrite::Done
    }

    /// Stores the value of a step, enqueues its jobs and extends the lease.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::Refused`] if a follow-up is refused, and leaves the table unchanged.
    pub fn finish_step(&mut self, finish: StepFinish, now: Timestamp) -> Result<StepWrite, StoreError> {
        let StepFinish { lease, name, value, mut follow_ups } = finish;
        let Some(row) = self.held(&lease) else { return Ok(StepWrite::LeaseLost) };
        if row.steps.iter().any(|step| step.record.name == name && step.value.is_none()) {
            if row.job.unique_until <= Some(now)
                && let Some(key) = row.job.key.clone()
            {
                let job_type = row.job.job_type.clone();
                if self.indexes.successor(&job_type, &key).is_none() {
                    replace::succeed_running(&mut follow_ups, &job_type, &key);
                }
            }
            self.enqueue_follow_ups(lease.job, follow_ups, now)?;
        }
        let mut written = StepWrite::NotBegun;
        self.change_held(&lease, |row| {
            row.job.lease_until = Some(now.after(row.rules.lease));
            let Some(step) = row.steps.iter_mut().find(|step| step.record.name == name) else { return };
            written = StepWrite::Done;
            if step.value.is_none() {
                step.record.finished_at = Some(now);
                step.record.size = Some(value.len() as u64);
                step.value = Some(value);
            }
        });
        Ok(written)
    }

    /// Deletes steps of a running job.
    pub fn forget_steps(&mut self, lease: &Lease, names: &[String]) -> StepWrite {
        let Some(row) = self.held(lease) else { return StepWrite::LeaseLost };
        row.steps.retain(|step| !names.contains(&step.record.name));
        StepWrite::Done
    }

    /// Returns a job's steps in the order in which they first began.
    pub fn steps(&self, id: &Id) -> Vec<StepRecord> {
        self.row(id).map_or(Vec::new(), |row| row.steps.iter().map(|step| step.record.clone()).collect())
    }
}
