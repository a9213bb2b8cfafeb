//! Adds jobs, and decides what happens to a job whose unique key another job holds.

use std::collections::BTreeMap;
use std::collections::HashMap;

use jobq_queue::model::manual_change::REPLACEMENT;
use jobq_queue::policy::replace::{self, Replacement, cycle_refusal, superseded_error};
use jobq_queue::{
    AttemptRules, CancelledBy, Crashes, Dependency, Due, Enqueued, Id, Job, JobRef, Key, Lease, NewJob, OnDuplicate,
    Status, StoreError, Timestamp,
};

use crate::history::{History, Row};
use crate::table::{Table, holds};

impl Table {
    /// Enqueues jobs atomically and returns one result per job, in input order.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::Refused`] if an id is taken or a job has a limit of zero attempts.
    pub fn enqueue(&mut self, jobs: Vec<NewJob>, now: Timestamp) -> Result<Vec<Enqueued>, StoreError> {
        let before = self.inserted;
        let may_replace = jobs.iter().any(|job| job.on_duplicate != OnDuplicate::Keep);
        // Deleting the new rows can't undo a replacement, so rolling one back needs a copy of the table.
        let snapshot = if may_replace { Some(self.clone()) } else { None };

        let added = self.add_all(jobs, now);
        if added.is_err() {
            if let Some(snapshot) = snapshot {
                *self = snapshot;
            } else {
                for seq in before + 1..=self.inserted {
                    self.delete(JobRef::from_seq(seq));
                }
                self.inserted = before;
            }
        }

        for (_, row) in self.rows.range(JobRef::from_seq(before + 1)..) {
            self.activity.count(now, &row.job.job_type, |activity| activity.enqueued += 1);
        }
        added
    }

    /// Like [`enqueue`](Self::enqueue), but records `job` as the job that enqueued the new ones.
    pub(crate) fn enqueue_follow_ups(
        &mut self,
        job: JobRef,
        jobs: Vec<NewJob>,
        now: Timestamp,
    ) -> Result<Vec<Enqueued>, StoreError> {
        let mut jobs = jobs;
        if let Some(creator) = self.rows.get(&job) {
            for new in &mut jobs {
                new.enqueued_by = Some(creator.job.id.clone());
                new.tags.inherit(&creator.job.tags);
            }
        }
        let known: Vec<Option<Id>> = jobs.iter().map(|new| new.is_id_known.then(|| new.id.clone())).collect();
        let enqueued = self.enqueue(jobs, now)?;
        for (id, result) in known.into_iter().zip(&enqueued) {
            if let Some(alias) = id.filter(|id| id != result.id())
                && let Some(holder) = self.indexes.of_id(result.id())
            {
                self.aliases.entry(alias).or_insert(holder);
            }
        }
        Ok(enqueued)
    }

    /// Returns the job that `id` is an alias of.
    pub fn alias(&self, id: &Id) -> Option<Id> {
        if self.find(id).is_some() {
            return None;
        }
        let holder = self.aliases.get(id)?;
        self.rows.get(holder).map(|row| row.job.id.clone())
    }

    /// Adds jobs and then their dependencies, as an application does with `INSERT … ON CONFLICT DO NOTHING`.
    ///
    /// A dependency is skipped if either job doesn't exist.
    pub fn insert(&mut self, jobs: Vec<NewJob>, dependencies: &[(Id, Dependency)], now: Timestamp) {
        for job in jobs {
            let holder = job.key.as_ref().and_then(|key| self.unfinished_holder(job.job_type.as_str(), key.as_str()));
            if holder.is_none() {
                _ = self.add_row(job, now);
            }
        }
        for (child, dependency) in dependencies {
            if let Some(child) = self.indexes.of_id(child) {
                self.add_dependency(child, dependency);
            }
        }
    }

    /// Returns the id of the job that holds `key`, or of its successor. The job leased as `except` is ignored if
    /// completing it would free the key.
    pub fn holder(&self, job_type: &str, key: &str, except: Option<&Lease>, now: Timestamp) -> Option<&Id> {
        let Some(row) = self.replaceable(job_type, key) else {
            return self.completed_holder(job_type, key, now).map(|job| &job.id);
        };
        let is_excepted = |lease: &Lease| {
            let is_leased = row.job.reference == lease.job && row.job.status == Status::Running && row.holds(lease);
            is_leased && row.job.unique_until.is_none_or(|until| until <= now)
        };
        if except.is_some_and(is_excepted) { None } else { Some(&row.job.id) }
    }

    /// Returns the successor for `key` if there is one, and otherwise the unfinished holder.
    fn replaceable(&self, job_type: &str, key: &str) -> Option<&Row> {
        let job = self.indexes.successor(job_type, key).or_else(|| self.indexes.of_key(job_type, key))?;
        self.rows.get(&job)
    }

    /// Returns the job that holds `key`, whether it is unfinished or has completed.
    pub(crate) fn key_holder(&self, job_type: &str, key: &str, now: Timestamp) -> Option<&Job> {
        self.unfinished_holder(job_type, key).or_else(|| self.completed_holder(job_type, key, now))
    }

    /// Returns the job that keeps the finished `job` from running again, because it holds the same unique key, or
    /// because both belong to a schedule whose jobs must not overlap.
    pub(crate) fn blocker(&self, job: JobRef, now: Timestamp) -> Option<&Job> {
        let row = self.rows.get(&job)?;
        let by_key = row.job.key.as_deref().and_then(|key| self.key_holder(&row.job.job_type, key, now));
        by_key.or_else(|| self.unfinished_of_schedule(row.exclusive_schedule.as_deref()?))
    }

    fn unfinished_of_schedule(&self, name: &str) -> Option<&Job> {
        let rows = self.rows.values().filter(|row| row.exclusive_schedule.as_deref() == Some(name));
        rows.map(|row| &row.job).find(|job| !job.status.is_terminal())
    }

    fn unfinished_holder(&self, job_type: &str, key: &str) -> Option<&Job> {
        self.indexes.of_key(job_type, key).and_then(|job| self.rows.get(&job)).map(|row| &row.job)
    }

    /// Returns the completed job that still holds `key`, because its `unique_until` hasn't passed.
    fn completed_holder(&self, job_type: &str, key: &str, now: Timestamp) -> Option<&Job> {
        let is_holder = |job: &&Job| {
            job.status == Status::Completed
                && job.job_type == job_type
                && job.key.as_deref() == Some(key)
                && holds(job.status, job.unique_until, now)
        };
        self.jobs().filter(is_holder).max_by_key(|job| job.unique_until)
    }

    /// Adds jobs in order, and stops at the first error without undoing anything.
    fn add_all(&mut self, jobs: Vec<NewJob>, now: Timestamp) -> Result<Vec<Enqueued>, StoreError> {
        let mut aliases = HashMap::new();
        let mut results = Vec::with_capacity(jobs.len());
        for job in jobs {
            results.push(self.add_with_parents(job, &mut aliases, now)?);
        }
        Ok(results)
    }

    /// Adds a job and its dependencies.
    ///
    /// `aliases` maps the id of each duplicate or superseded job in this call to the job that stands in for it, so that
    /// later jobs in the call can still name it as a parent.
    fn add_with_parents(
        &mut self,
        mut job: NewJob,
        aliases: &mut HashMap<Id, Id>,
        now: Timestamp,
    ) -> Result<Enqueued, StoreError> {
        let id = job.id.clone();
        let after = std::mem::take(&mut job.after);
        let (result, replaced) = self.add(job, now)?;
        match (&result, &replaced) {
            (Enqueued::Duplicate(holder) | Enqueued::Replaced(holder), _) => _ = aliases.insert(id, holder.clone()),
            (_, Some((Replacement::Supersede, holder))) => {
                for alias in aliases.values_mut() {
                    if *alias == *holder {
                        *alias = id.clone();
                    }
                }
                aliases.insert(holder.clone(), id);
            }
            _ => {}
        }
        if matches!(result, Enqueued::Duplicate(_)) {
            return Ok(result);
        }
        let Some(job) = self.indexes.of_id(result.id()) else {
            return Ok(result);
        };
        for dependency in &after {
            let parent = aliases.get(&dependency.parent).unwrap_or(&dependency.parent);
            if parent == result.id() {
                continue;
            }
            let parent_exists = self.add_dependency(job, &Dependency { parent: parent.clone(), ..*dependency });
            if !parent_exists {
                return Err(StoreError::Refused(format!("there is no job `{parent}` to wait for")));
            }
        }
        match replaced {
            Some((_, holder)) if !after.is_empty() && self.is_in_cycle(job) => {
                Err(StoreError::Refused(cycle_refusal(&holder)))
            }
            _ => Ok(result),
        }
    }

    /// Adds a job unless it is a duplicate. If the job replaced the holder of its unique key, also returns the kind of
    /// replacement and the holder's id.
    fn add(&mut self, new: NewJob, now: Timestamp) -> Result<(Enqueued, Option<(Replacement, Id)>), StoreError> {
        if let Some(holder) = new.exclusive_schedule.as_deref().and_then(|name| self.unfinished_of_schedule(name)) {
            return Ok((Enqueued::Duplicate(holder.id.clone()), None));
        }
        let job_type = new.job_type.as_str();
        let key = new.key.as_ref().map(Key::as_str);
        if let Some(completed) = key.and_then(|key| self.completed_holder(job_type, key, now)) {
            return Ok((Enqueued::Duplicate(completed.id.clone()), None));
        }
        let Some(holder) = key.and_then(|key| self.unfinished_holder(job_type, key)).cloned() else {
            return Ok((self.add_row(new, now)?, None));
        };
        let OnDuplicate::Replace { max_wait } = new.on_duplicate else {
            return Ok((Enqueued::Duplicate(holder.id), None));
        };
        let holder = key.and_then(|key| self.replaceable(job_type, key)).map_or(holder, |row| row.job.clone());
        let old = holder.reference;
        let successor = JobRef::from_seq(self.inserted + 1);
        let how = Replacement::of(holder.status, holder.started_at.is_some(), self.rows[&old].has_steps);
        let result = match how {
            Replacement::Overwrite => {
                let due = Due::At(replace::due(&new, holder.created_at, max_wait, now));
                if replace::former_creator(holder.enqueued_by.as_ref(), &new).is_some() {
                    self.disown(old, now);
                }
                if !new.payload.is_same(&holder.payload) {
                    self.change(old, |row| row.delete_signals(REPLACEMENT, now));
                }
                let Job { id, created_at, blocked, lease, worker, enqueued_by, .. } = self.rows[&old].job.clone();
                let job = Job {
                    id,
                    created_at,
                    blocked,
                    lease,
                    worker,
                    enqueued_by,
                    ..new_row(NewJob { due, ..new }, old, now)
                };
                self.change(old, |row| row.job = job);
                Enqueued::Replaced(holder.id.clone())
            }
            Replacement::Supersede => {
                self.cancel_by(old, CancelledBy::Replacement, &superseded_error(&new.id), now);
                let inherits_signals = new.payload.is_same(&holder.payload);
                let added = self.add_row(new, now)?;
                self.dependencies.move_children(old, successor);
                if inherits_signals {
                    let signals = self.change(old, |row| std::mem::take(&mut row.signals)).unwrap_or_default();
                    self.change(successor, |row| row.signals = signals);
                }
                let parents = self.dependencies.parents_of(old).filter_map(|(parent, entry)| {
                    let parent = self.rows.get(&parent).filter(|row| !row.job.status.is_terminal())?;
                    Some(Dependency { parent: parent.job.id.clone(), any_end: entry.any_end })
                });
                for parent in parents.collect::<Vec<_>>() {
                    self.add_dependency(successor, &parent);
                }
                added
            }
            Replacement::Succeed => {
                let added = self.add_row(new, now)?;
                self.add_dependency(successor, &Dependency { parent: holder.id.clone(), any_end: true });
                added
            }
        };
        Ok((result, Some((how, holder.id))))
    }

    fn add_row(&mut self, new: NewJob, now: Timestamp) -> Result<Enqueued, StoreError> {
        if new.max_attempts == Some(0) {
            return Err(StoreError::Refused("max_attempts must be at least 1".to_owned()));
        }
        let reference = JobRef::from_seq(self.inserted + 1);
        if !self.indexes.add_id(&new.id, reference) {
            return Err(StoreError::Refused(format!("there is already a job with the id `{}`", new.id)));
        }
        self.inserted += 1;
        let row = Row {
            signals: BTreeMap::new(),
            exclusive_schedule: new.exclusive_schedule.clone(),
            is_acted_on: false,
            job: new_row(new, reference, now),
            rules: AttemptRules::default(),
            history: History::default(),
            steps: Vec::new(),
            has_steps: false,
            stuck: None,
        };
        let id = row.job.id.clone();
        self.indexes.add(&row.job);
        self.rows.insert(reference, row);
        Ok(Enqueued::Added(id))
    }
}

fn new_row(new: NewJob, reference: JobRef, now: Timestamp) -> Job {
    let scheduled_at = new.due.instant(now);
    let start_by = new.start_by(scheduled_at, now);
    let unique_until = new.unique_until(now);
    let timeout = new.timeout_millis().map(|millis| std::time::Duration::from_millis(millis.unsigned_abs()));
    Job {
        reference,
        id: new.id,
        job_type: new.job_type.as_str().to_owned(),
        payload: new.payload.into_text(),
        status: Status::Pending,
        blocked: false,
        stopped_at_wait: false,
        cancelled_by: None,
        priority: new.priority,
        attempts: 0,
        max_attempts: new.max_attempts,
        timeout,
        scheduled_at,
        started_at: None,
        completed_at: None,
        result: None,
        error: None,
        created_at: now,
        key: new.key.map(|key| key.as_str().to_owned()),
        group: new.group.map(|group| group.as_str().to_owned()),
        lease: 0,
        lease_until: None,
        worker: None,
        progress: None,
        tags: new.tags,
        start_by,
        trace_parent: new.trace_parent,
        enqueued_by: new.enqueued_by,
        forgiven: 0,
        stuck_since: None,
        crashes: Crashes::default(),
        unique_until,
    }
}
