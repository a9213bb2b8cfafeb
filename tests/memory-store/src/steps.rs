//! Stores the steps of jobs, so that later attempts can skip those that have finished.

use std::collections::BTreeMap;

use jobq_queue::policy::{replace, rerun};
use jobq_queue::{
    CaughtFailure, DropSteps, Id, Lease, Retried, StepBegin, StepFail, StepFinish, StepRecord, StepWrite, StoreError,
    StoredStep, Timestamp,
};

use crate::history::{Row, Step};
use crate::table::Table;

impl Row {
    /// Returns how many steps a manual retry keeps, or why it is refused.
    pub(crate) fn kept_steps(&self, drop: &DropSteps) -> Result<usize, Retried> {
        match drop {
            DropSteps::None => Ok(self.steps.len()),
            DropSteps::All => Ok(0),
            DropSteps::From(name) => {
                let records: Vec<StepRecord> = self.steps.iter().map(|step| step.record.clone()).collect();
                if let Some(refusal) = rerun::refusal(&records, name) {
                    return Err(refusal);
                }
                Ok(records.iter().take_while(|step| step.name != *name).count())
            }
        }
    }

    pub(crate) fn step(&self, name: &str) -> Option<&Step> {
        self.steps.iter().find(|step| step.record.name == name)
    }

    pub(crate) fn step_mut(&mut self, name: &str) -> Option<&mut Step> {
        self.steps.iter_mut().find(|step| step.record.name == name)
    }

    /// Adds a step, or replaces the one with the same name, whose position it then keeps.
    pub(crate) fn put_step(&mut self, mut step: Step) {
        self.has_steps = true;
        if let Some(known) = self.step_mut(&step.record.name) {
            step.record.position = known.record.position;
            *known = step;
        } else {
            self.steps.push(step);
            self.steps.sort_by_key(|step| step.record.position);
        }
    }

    /// Returns the turn of the next outcome, if it is to have one.
    pub(crate) fn next_turn(&self, is_ordered: bool) -> Option<u32> {
        let last = self.steps.iter().filter_map(|step| step.record.turn).max();
        if is_ordered { Some(last.unwrap_or(0) + 1) } else { None }
    }

    /// Makes the failures of the attempt with the fencing token `lease` permanent.
    pub(crate) fn catch_failures(&mut self, lease: i64, caught_by: &str) {
        for step in &mut self.steps {
            if step.record.lease == lease && step.record.error.is_some() && !step.record.is_caught {
                step.record.is_caught = true;
                step.caught_by = Some(caught_by.to_owned());
            }
        }
    }
}

impl Step {
    /// Creates a step that no attempt has begun.
    pub(crate) fn new(StepBegin { lease, attempt, digest, name, position }: StepBegin, now: Timestamp) -> Self {
        let record = StepRecord {
            name,
            begun: 0,
            attempt,
            lease: lease.token,
            begun_at: now,
            finished_at: None,
            digest,
            size: None,
            position,
            turn: None,
            error: None,
            is_caught: false,
            failures: 0,
            wait: None,
            deadline: None,
        };
        Self { record, value: None, details: String::new(), caught_by: None, awaited: None, aliases: BTreeMap::new() }
    }

    pub(crate) fn finish(&mut self, value: Vec<u8>, turn: Option<u32>, now: Timestamp) {
        self.record.finished_at = Some(now);
        self.record.size = Some(value.len() as u64);
        self.record.turn = turn;
        self.record.error = None;
        self.record.is_caught = false;
        self.caught_by = None;
        self.value = Some(value);
    }

    fn stored(&self) -> StoredStep {
        let StepRecord { name, position, begun, lease, digest, turn, error, .. } = self.record.clone();
        let details = self.details.clone();
        let failure =
            error.zip(self.caught_by.clone()).map(|(error, caught_by)| CaughtFailure { error, details, caught_by });
        StoredStep { name, position, begun, lease, digest, value: self.value.clone(), failure, turn }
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
        let name = step.name.clone();
        let lease = step.lease.token;
        let mut new = Step::new(step, now);
        new.record.begun = 1;
        if let Some(known) = row.step(&name) {
            new.record.begun = known.record.begun + u32::from(known.record.lease != lease);
            new.record.failures = known.record.failures;
        }
        if row.step(&name).is_none_or(|known| known.value.is_none()) {
            row.put_step(new);
        }
        row.catch_failures(lease, &name);
        StepWrite::Done
    }

    /// Stores the failure of a step. Does nothing if the step has already ended.
    pub fn fail_step(&mut self, StepFail { step, error, details, is_ordered }: StepFail, now: Timestamp) -> StepWrite {
        let Some(row) = self.held(&step.lease) else { return StepWrite::LeaseLost };
        if !row.has_steps {
            return StepWrite::NotBegun;
        }
        let mut failed = row.step(&step.name).cloned().unwrap_or_else(|| Step::new(step, now));
        if failed.record.finished_at.is_none() {
            failed.record.finished_at = Some(now);
            failed.record.error = Some(error);
            failed.record.failures += 1;
            failed.record.turn = row.next_turn(is_ordered);
            failed.details = details;
            row.put_step(failed);
        }
        StepWrite::Done
    }

    /// Lets failed steps of a running job run again.
    pub fn retry_steps(&mut self, lease: &Lease, names: &[String]) -> StepWrite {
        let Some(row) = self.held(lease) else { return StepWrite::LeaseLost };
        for step in row.steps.iter_mut().filter(|step| names.contains(&step.record.name)) {
            step.record.is_caught = false;
            step.caught_by = None;
        }
        StepWrite::Done
    }

    /// Stores the value of a step, enqueues its jobs and extends the lease.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::Refused`] if a follow-up is refused, and leaves the table unchanged.
    pub fn finish_step(&mut self, finish: StepFinish, now: Timestamp) -> Result<StepWrite, StoreError> {
        let StepFinish { lease, name, value, mut follow_ups, is_ordered } = finish;
        let mut aliases = BTreeMap::new();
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
            let ids: Vec<Id> = follow_ups.iter().map(|job| job.id.clone()).collect();
            let enqueued = self.enqueue_follow_ups(lease.job, follow_ups, now)?;
            aliases.extend(ids.into_iter().zip(enqueued.iter().map(|enqueued| enqueued.id().clone())));
            aliases.retain(|alias, id| alias != id);
        }
        let mut written = StepWrite::NotBegun;
        self.change_held(&lease, |row| {
            row.job.lease_until = Some(now.after(row.rules.lease));
            let turn = row.next_turn(is_ordered);
            let Some(step) = row.step_mut(&name) else { return };
            written = StepWrite::Done;
            if step.value.is_none() {
                step.finish(value, turn, now);
                step.aliases = aliases;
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
