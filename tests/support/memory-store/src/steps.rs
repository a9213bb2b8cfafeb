//! Stores the steps of jobs, so that later attempts can skip those that have finished.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use jobq_queue::policy::retry::MAX_DELAY;
use jobq_queue::policy::{replace, rerun};
use jobq_queue::{
    DropSteps, Id, JobRef, Lease, NextTry, Retried, StepBegin, StepFail, StepFinish, StepRecord, StepWrite, StoreError,
    StoredStep, Timestamp, WaitKind,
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
            step.record.begun_after = known.record.begun_after;
            *known = step;
        } else {
            if !step.record.is_patch() {
                step.record.begun_after = Some(self.next_turn() - 1);
            }
            self.steps.push(step);
            self.steps.sort_by_key(|step| step.record.position);
        }
    }

    /// Returns the turn of the next outcome.
    pub(crate) fn next_turn(&self) -> u32 {
        self.steps.iter().filter_map(|step| step.record.turn).max().unwrap_or(0) + 1
    }

    /// Marks the failures inside the step `parent` as caught, if the step or wait `name` is new.
    pub(crate) fn catch_failures(&mut self, parent: Option<&str>, name: &str) {
        if self.step(name).is_some() {
            return;
        }
        for step in &mut self.steps {
            if step.record.has_failed() && step.record.parent.as_deref() == parent {
                step.record.is_caught = true;
            }
        }
    }
}

impl Step {
    /// Creates a step that no attempt has begun.
    pub(crate) fn new(StepBegin { lease, attempt, digest, name, parent, position }: StepBegin, now: Timestamp) -> Self {
        let record = StepRecord {
            name,
            parent,
            begun: 0,
            attempt,
            lease: lease.token,
            begun_at: now,
            finished_at: None,
            digest,
            size: None,
            position,
            turn: None,
            begun_after: None,
            error: None,
            is_caught: false,
            failures: 0,
            wait: None,
            deadline: None,
        };
        Self {
            record,
            value: None,
            details: None,
            file_changes: None,
            awaited: None,
            aliases: BTreeMap::new(),
            created: BTreeSet::new(),
        }
    }

    pub(crate) fn finish(&mut self, value: Vec<u8>, turn: u32, now: Timestamp) {
        self.record.finished_at = Some(now);
        self.record.size = Some(value.len() as u64);
        self.record.turn = Some(turn);
        self.value = Some(value);
    }

    /// Gives the step its failed tries back, and makes the next one due.
    pub(crate) fn reopen(&mut self, now: Timestamp) {
        let record = &mut self.record;
        record.finished_at = None;
        record.turn = None;
        record.begun -= record.failures;
        record.failures = 0;
        record.lease = 0;
        record.wait = Some(WaitKind::Backoff);
        record.deadline = Some(now);
    }

    fn stored(&self) -> StoredStep {
        StoredStep {
            record: self.record.clone(),
            value: self.value.clone(),
            details: self.details.clone(),
            file_changes: self.file_changes.clone(),
        }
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

    /// Begins a try of a step of a running job. Does nothing if the step is settled or isn't due.
    pub fn begin_step(&mut self, step: StepBegin, now: Timestamp) -> StepWrite {
        let Some(row) = self.held(&step.lease) else { return StepWrite::LeaseLost };
        row.catch_failures(step.parent.as_deref(), &step.name);
        let mut new = Step::new(step, now);
        new.record.begun = 1;
        if let Some(Step { record: known, .. }) = row.step(&new.record.name) {
            if known.is_settled() || known.is_wait() {
                return StepWrite::Done;
            }
            if known.deadline > Some(now) {
                return StepWrite::NotDue;
            }
            let is_repeated = known.is_open() && known.lease == new.record.lease;
            new.record.begun = known.begun + u32::from(!is_repeated);
            new.record.failures = known.failures;
        }
        row.put_step(new);
        StepWrite::Done
    }

    /// Stores the marker of a patch, or updates its fencing token.
    pub fn store_patch(&mut self, marker: StepBegin, now: Timestamp) -> StepWrite {
        let Some(row) = self.held(&marker.lease) else { return StepWrite::LeaseLost };
        match row.step_mut(&marker.name) {
            Some(known) if known.record.is_patch() => known.record.lease = marker.lease.token,
            Some(_) => {}
            None => {
                let mut step = Step::new(marker, now);
                step.finish(b"true".to_vec(), row.next_turn(), now);
                row.put_step(step);
            }
        }
        StepWrite::Done
    }

    /// Returns the job that each alias of `job` stands for.
    pub fn holders_of_aliases(&self, job: JobRef) -> HashMap<Id, Id> {
        let aliases = self.rows.get(&job).into_iter().flat_map(|row| &row.steps).flat_map(|step| &step.aliases);
        aliases.map(|(alias, holder)| (alias.clone(), holder.id.clone())).collect()
    }

    /// Stores that a try of a step has failed. Does nothing if the try has already ended.
    pub fn fail_step(&mut self, failure: StepFail, now: Timestamp) -> StepWrite {
        let StepFail { lease, name, error, details, next, group_hold } = failure;
        let Some(row) = self.held(&lease) else { return StepWrite::LeaseLost };
        let turn = row.next_turn();
        let Some(step) = row.step_mut(&name) else { return StepWrite::NotBegun };
        if !step.record.is_open() {
            return StepWrite::Done;
        }

        step.details = Some(details);
        let record = &mut step.record;
        record.error = Some(error);
        record.deadline = next.due(now);
        match next {
            NextTry::Snooze(_) => record.begun -= 1,
            NextTry::After(_) | NextTry::Never => record.failures += 1,
        }
        if next == NextTry::Never {
            record.finished_at = Some(now);
            record.turn = Some(turn);
        } else {
            record.wait = Some(WaitKind::Backoff);
        }
        if let Some(length) = group_hold {
            self.hold_group(lease.job, now.after(length.min(MAX_DELAY)), now);
        }
        StepWrite::Done
    }

    /// Stores the value of a step, enqueues its jobs and extends the lease.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::Refused`] if a follow-up is refused, and leaves the table unchanged.
    pub fn finish_step(&mut self, finish: StepFinish, now: Timestamp) -> Result<StepWrite, StoreError> {
        let StepFinish { lease, name, value, file_changes, mut follow_ups, holders } = finish;
        let mut aliases = BTreeMap::new();
        let mut created = BTreeSet::new();
        let Some(row) = self.held(&lease) else { return Ok(StepWrite::LeaseLost) };
        if row.steps.iter().any(|step| step.record.name == name && step.record.is_open()) {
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
            aliases = self.aliases(lease.job, &ids, &enqueued, &holders);
            created.extend(ids.into_iter().zip(&enqueued).filter(|(id, job)| id == job.id()).map(|(id, _)| id));
        }
        let mut written = StepWrite::NotBegun;
        self.change_held(&lease, |row| {
            row.job.lease_until = Some(now.after(row.rules.lease));
            let turn = row.next_turn();
            let Some(step) = row.step_mut(&name) else { return };
            written = StepWrite::Done;
            if step.record.is_open() {
                step.finish(value, turn, now);
                step.file_changes = file_changes;
                step.aliases = aliases;
                step.created = created;
            }
        });
        Ok(written)
    }

    /// Returns a job's steps in the order in which they first began.
    pub fn steps(&self, id: &Id) -> Vec<StepRecord> {
        self.row(id).map_or(Vec::new(), |row| row.steps.iter().map(|step| step.record.clone()).collect())
    }
}
