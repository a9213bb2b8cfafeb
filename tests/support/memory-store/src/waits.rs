//! Sleeps, and waits for signals and for other jobs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use jobq_queue::policy::rerun;
use jobq_queue::policy::wait::{self, Candidate, OpenWait, Relation, StoredWait};
use jobq_queue::{
    AttemptWrite, AwaitedJobs, AwaitedLink, DependencyState, Enqueued, FinishedJob, Id, Job, JobLink, JobRef, Lease,
    NamedWait, Next, Status, StepBegin, StepRecord, StepWait, Timestamp, Wait, WaitCondition, WaitKind, WaitOutcome,
    WaitReply, Waits,
};

use crate::dependencies::Entry;
use crate::history::{Holder, Row, Step};
use crate::table::Table;

impl Table {
    /// Finishes the first of several waits that is over, and records the others.
    pub fn wait(&mut self, request: &StepWait, now: Timestamp) -> WaitReply {
        let Some(row) = self.held(&request.lease) else { return WaitReply::LeaseLost };
        let row = row.clone();
        let stored: HashMap<_, _> =
            row.steps.iter().map(|step| (step.record.name.clone(), row.as_wait(step))).collect();
        if let Some(reply) = wait::replay(request, &stored) {
            return reply;
        }

        let waiter = request.lease.job;
        let ids: Vec<Vec<Id>> = request.waits.iter().map(|wait| row.awaited_ids(wait)).collect();
        let candidates = self.candidates(waiter, ids.iter().flatten());
        let mut open = Vec::new();
        for (NamedWait { name, condition, .. }, ids) in request.waits.iter().zip(&ids) {
            let happened_at = match condition {
                WaitCondition::Sleep(_) | WaitCondition::Backoff => None,
                WaitCondition::Signal { .. } => row.signals.get(name).map(|(record, _)| record.sent_at),
                WaitCondition::Jobs(_) => match wait::jobs_finished_at(ids, &candidates, &request.readable, now) {
                    Ok(time) => time,
                    Err(reason) => return WaitReply::Refused(reason),
                },
            };
            open.push(OpenWait { deadline: wait::deadline(request, condition, stored.get(name), now), happened_at });
        }

        let first = wait::first_over(&open, now);
        let outcome = first.map(|index| self.outcome(&row, &request.waits[index], &ids[index], open[index]));
        if outcome.as_ref().is_some_and(|outcome| outcome.to_value().len() > request.max_size) {
            return WaitReply::TooLarge;
        }
        self.change(waiter, |row| row.begin_waits(request, &open, &ids, now));
        self.release_awaited(waiter);
        if let Some((index, outcome)) = first.zip(outcome) {
            self.change(waiter, |row| row.finish_wait(request, index, &outcome, &ids[index], now));
            return WaitReply::Done(index, outcome.to_value());
        }
        if request.suspends {
            self.suspend(request, &ids, &candidates);
        }
        wait::suspend(request, &open, now)
    }

    /// Returns the holders of the keys that a step of `job` found taken, by the id that the handler has for each. `ids`
    /// and `enqueued` describe the step's follow-ups, and the handler knows `holders` by their own ids.
    pub(crate) fn aliases(
        &self,
        job: JobRef,
        ids: &[Id],
        enqueued: &[Enqueued],
        holders: &[Id],
    ) -> BTreeMap<Id, Holder> {
        let job_type = &self.rows[&job].job.job_type;
        let duplicates = ids.iter().zip(enqueued.iter().map(Enqueued::id)).filter(|(alias, id)| alias != id);
        let mut aliases = BTreeMap::new();
        for (alias, id) in holders.iter().zip(holders).chain(duplicates) {
            let Some(holder) = self.find(id) else { continue };
            let creator = self.creator(holder).filter(|creator| creator.job_type == *job_type);
            aliases.insert(alias.clone(), Holder { id: id.clone(), creator: creator.map(|job| job.id.clone()) });
        }
        aliases
    }

    /// Returns how the job `id` is related to `waiter`. `job` is `None` if there is no such job.
    fn relation(&self, id: &Id, job: Option<&Job>, waiter: JobRef) -> Relation {
        let steps = &self.rows[&waiter].steps;
        let holders = || steps.iter().flat_map(|step| step.aliases.values()).filter(|holder| holder.id == *id);
        let creators = || holders().filter_map(|holder| holder.creator.as_ref());
        let was_child = steps.iter().any(|step| step.created.contains(id)) || creators().next().is_some();
        let is_holder = holders().next().is_some();
        let Some(job) = job else { return if was_child || is_holder { Relation::Gone } else { Relation::Unrelated } };

        let by_key = if creators().any(|creator| Some(creator) == job.enqueued_by.as_ref()) {
            Some(Relation::SharedChild)
        } else if was_child {
            Some(Relation::Gone)
        } else {
            is_holder.then_some(Relation::Holder)
        };
        let is_dependency = self.dependencies.entries.get(&(waiter, job.reference)).is_some_and(|it| !it.is_awaited);
        Relation::of(self.is_child_of(job, waiter), by_key, is_dependency)
    }

    fn candidates<'a>(&self, waiter: JobRef, ids: impl Iterator<Item = &'a Id>) -> HashMap<Id, Candidate> {
        let candidate = |id: &Id| {
            let job = self.find(id);
            let relation = self.relation(id, job, waiter);
            if relation == Relation::Gone {
                return Some(Candidate::gone());
            }
            let job = job?;
            Some(Candidate {
                job_type: job.job_type.clone(),
                status: job.status,
                completed_at: job.completed_at,
                size: [&job.result, &job.error].into_iter().flatten().map(String::len).sum(),
                withheld: if job.status == Status::Completed && job.result.is_none() {
                    job.error.clone()
                } else {
                    None
                },
                relation,
                is_dependent: job.reference == waiter || self.ancestors(job.reference).contains(&waiter),
            })
        };
        ids.filter_map(|id| Some((id.clone(), candidate(id)?))).collect()
    }

    fn outcome(&mut self, row: &Row, wait: &NamedWait, ids: &[Id], open: OpenWait) -> WaitOutcome {
        match &wait.condition {
            WaitCondition::Sleep(_) | WaitCondition::Backoff => {
                WaitOutcome::Elapsed(open.deadline.map_or(0, Timestamp::as_millis))
            }
            WaitCondition::Signal { .. } => row
                .signals
                .get(&wait.name)
                .map_or(WaitOutcome::TimedOut, |(_, value)| WaitOutcome::Signal(value.clone())),
            WaitCondition::Jobs(requested) => {
                let mut finished = Vec::new();
                for (id, stored) in requested.iter().zip(ids) {
                    let is_present = |job: &&Job| self.relation(stored, Some(job), row.job.reference) != Relation::Gone;
                    let Some(job) = self.find(stored).filter(is_present).cloned() else {
                        finished.push(FinishedJob::new(id, Status::Cancelled, None, Some(Candidate::GONE.to_owned())));
                        continue;
                    };
                    self.mark_acted_on(job.reference);
                    finished.push(FinishedJob::new(id, job.status, job.result, job.error));
                }
                WaitOutcome::Jobs(finished)
            }
        }
    }

    fn suspend(&mut self, request: &StepWait, ids: &[Vec<Id>], candidates: &HashMap<Id, Candidate>) {
        let waiter = request.lease.job;
        self.change(waiter, |row| {
            for wait in &request.waits {
                if let Some(step) = row.step_mut(&wait.name) {
                    step.record.attempt = request.attempt;
                    step.record.lease = request.lease.token;
                }
            }
        });
        let parents: Vec<(&Id, Option<i64>)> = if wait::is_blocked_by_jobs(request) {
            ids[0].iter().filter(|id| candidates[id].relation != Relation::Gone).map(|id| (id, None)).collect()
        } else {
            let races = wait::races(ids.iter().map(Vec::as_slice), candidates);
            races.into_iter().map(|(id, race)| (id, Some(race))).collect()
        };
        for (id, race) in parents {
            if let Some(parent) = self.indexes.of_id(id)
                && !self.dependencies.entries.contains_key(&(waiter, parent))
            {
                let entry = Entry { any_end: true, is_awaited: true, race, state: DependencyState::Waiting };
                self.insert_dependency(waiter, parent, entry);
            }
        }
    }

    /// Returns whether a snooze of this job should ignore its delay. That is the case if the latest attempt is waiting
    /// for other jobs that block it instead or have since finished, or for a signal that has since arrived.
    pub(crate) fn skips_snooze(&self, job: JobRef) -> bool {
        let mut awaited = self.dependencies.parents_of(job).filter(|(_, entry)| entry.is_awaited);
        let needs_no_delay = awaited.any(|(_, entry)| entry.race.is_none_or(|race| self.is_race_over(job, race)));
        let is_for_jobs = |step: &Step| step.record.wait == Some(WaitKind::Jobs);
        self.rows.get(&job).is_some_and(|row| row.is_signalled() || needs_no_delay && row.open_waits().any(is_for_jobs))
    }

    fn is_race_over(&self, waiter: JobRef, race: i64) -> bool {
        let mut entries = self.dependencies.parents_of(waiter).map(|(_, entry)| entry);
        !entries.any(|entry| entry.race == Some(race) && entry.state == DependencyState::Waiting)
    }

    /// Wakes `waiter` if `finished` was the last job of one of its races.
    pub(crate) fn wake(&mut self, waiter: JobRef, finished: JobRef, now: Timestamp) {
        let race = self.dependencies.entries.get(&(waiter, finished)).and_then(|entry| entry.race);
        if race.is_some_and(|race| self.is_race_over(waiter, race)) && self.has_status(waiter, &[Status::Pending]) {
            self.change(waiter, |row| row.job.scheduled_at = row.job.scheduled_at.min(now));
        }
    }

    /// Reopens failed steps and waits, and ends backoffs, as a manual retry does.
    pub(crate) fn reopen_steps(&mut self, job: JobRef, now: Timestamp) {
        let steps = self.rows[&job].steps.clone();
        let records: Vec<StepRecord> = steps.iter().map(|step| step.record.clone()).collect();
        for mut step in steps {
            let is_reopened = rerun::reopened(&records).contains(step.record.name.as_str());
            if !step.record.is_wait() && (is_reopened || step.record.wait.is_some()) {
                step.reopen(now);
            } else if is_reopened && step.awaited.iter().flatten().all(|id| self.find(id).is_some()) {
                step.value = None;
                step.record =
                    StepRecord { finished_at: None, size: None, turn: None, failures: 0, lease: 0, ..step.record };
            }
            self.change(job, |row| row.put_step(step));
        }
    }

    /// Makes a pending job dead, if its latest attempt had this lease.
    pub fn abort_suspended(&mut self, lease: &Lease, error: String, now: Timestamp) -> AttemptWrite {
        let is_suspended = self.rows.get(&lease.job).is_some_and(|Row { job, .. }| {
            job.status == Status::Pending
                && job.lease == lease.token
                && job.worker.as_deref() == Some(lease.worker.as_str())
        });
        if !is_suspended {
            return AttemptWrite::LeaseLost;
        }
        self.release_awaited(lease.job);
        self.change(lease.job, |row| row.fail(error, Next::Dead, now));
        AttemptWrite::Done
    }

    /// Removes the dependencies that a wait has added.
    pub(crate) fn release_awaited(&mut self, job: JobRef) {
        self.dependencies.remove(job, |entry| entry.is_awaited);
        self.update_blocked(job);
    }

    /// Makes `child` no longer the child of any job, and wakes the jobs that are waiting for it.
    pub(crate) fn disown(&mut self, child: JobRef, now: Timestamp) {
        self.change(child, |row| row.job.enqueued_by = None);
        let waiters: Vec<JobRef> = self.waiters(child).map(|job| job.reference).collect();
        for waiter in waiters {
            let racing = self.dependencies.parents_of(waiter).filter(|(_, entry)| entry.race.is_some());
            let racing: Vec<JobRef> = racing.map(|(parent, _)| parent).collect();
            if racing.is_empty() {
                self.release_awaited(waiter);
            }
            for parent in racing {
                self.dependencies.set_state(waiter, parent, DependencyState::Met);
            }
            self.wake(waiter, child, now);
        }
    }

    /// Returns the jobs whose handlers are waiting for `job`, or were when they finished.
    pub(crate) fn waiters(&self, job: JobRef) -> impl Iterator<Item = &Job> {
        let entries = &self.dependencies.entries;
        self.jobs().filter(move |waiter| entries.get(&(waiter.reference, job)).is_some_and(|entry| entry.is_awaited))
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

    /// Returns whether the job that enqueued `job` hasn't finished.
    pub(crate) fn has_unfinished_creator(&self, job: JobRef) -> bool {
        self.creator(&self.rows[&job].job).is_some_and(|creator| !creator.status.is_terminal())
    }

    pub(crate) fn is_child_of(&self, job: &Job, creator: JobRef) -> bool {
        self.creator(job).is_some_and(|job| job.reference == creator)
    }

    fn creator(&self, job: &Job) -> Option<&Job> {
        self.find(job.enqueued_by.as_ref()?).filter(|creator| creator.reference < job.reference)
    }

    /// Returns what a job is waiting for, and the signals that it has received.
    pub fn waits(&self, id: &Id, now: Timestamp) -> Waits {
        let Some(row) = self.row(id) else { return Waits::default() };
        let mut signals: Vec<_> = row.signals.values().map(|(record, _)| record.clone()).collect();
        signals.sort_by_key(|signal| signal.sent_at);
        let wait = |Step { record, .. }: &Step| {
            Some(Wait {
                name: record.name.clone(),
                kind: record.wait?,
                since: record.begun_at,
                deadline: record.deadline,
            })
        };
        let unfinished =
            if row.job.status.is_waiting() { row.open_waits().filter_map(wait).collect() } else { Vec::new() };
        let mut awaited: Vec<AwaitedJobs> = row.steps.iter().filter_map(|step| self.awaited_jobs(step)).collect();
        awaited.sort_by(|one, other| one.name.cmp(&other.name));
        Waits::new(unfinished, awaited, signals, now)
    }

    fn awaited_jobs(&self, step: &Step) -> Option<AwaitedJobs> {
        let link = |job: &Job| AwaitedLink {
            job: JobLink { id: job.id.clone(), job_type: job.job_type.clone(), status: job.status },
            error: job.error.as_ref().map(|error| error.chars().take(AwaitedLink::MAX_ERROR).collect()),
        };
        let links = step.awaited.as_ref()?.iter().filter_map(|id| self.find(id)).map(link).collect();
        Some(AwaitedJobs::new(step.record.name.clone(), links))
    }
}

impl Row {
    fn as_wait(&self, step: &Step) -> StoredWait {
        let StepRecord { ref name, wait: kind, deadline, turn, lease, .. } = step.record;
        let has_children = self.steps.iter().any(|other| other.record.parent.as_ref() == Some(name));
        let needs_replay = kind == Some(WaitKind::Backoff) && lease == self.job.lease && has_children;
        StoredWait { kind, deadline, value: step.value.clone(), turn, needs_replay }
    }

    /// Returns the ids of the jobs that `wait` is for, with each alias replaced by the id of its holder.
    fn awaited_ids(&self, wait: &NamedWait) -> Vec<Id> {
        let WaitCondition::Jobs(ids) = &wait.condition else { return Vec::new() };
        let holder = |alias: &Id| self.steps.iter().find_map(|step| step.aliases.get(alias));
        ids.iter().map(|id| holder(id).map_or(id, |holder| &holder.id).clone()).collect()
    }

    /// Returns the unfinished waits that suspended the latest attempt.
    pub(crate) fn open_waits(&self) -> impl Iterator<Item = &Step> {
        let is_open = |step: &&Step| step.value.is_none() && step.record.lease == self.job.lease;
        self.steps.iter().filter(|step| step.record.wait.is_some()).filter(is_open)
    }

    /// Makes the backoffs that suspended the job end at `time` or, if there are none, the first of its sleeps.
    pub(crate) fn move_sleep(&mut self, time: Timestamp) {
        let mut has_backoff = false;
        for Step { record, .. } in &mut self.steps {
            if record.wait == Some(WaitKind::Backoff) && record.lease == self.job.lease {
                record.deadline = Some(time);
                has_backoff = true;
            }
        }
        if has_backoff {
            return;
        }
        let sleeps = self.open_waits().map(|step| &step.record).filter(|step| step.wait == Some(WaitKind::Sleep));
        let next = sleeps.min_by_key(|step| (Reverse(step.begun_at), step.deadline, &step.name));
        if let Some(name) = next.map(|step| step.name.clone())
            && let Some(step) = self.step_mut(&name)
        {
            step.record.deadline = Some(time);
        }
    }

    /// Records the waits that no earlier request has begun.
    fn begin_waits(&mut self, request: &StepWait, open: &[OpenWait], ids: &[Vec<Id>], now: Timestamp) {
        let StepWait { lease, attempt, digest, .. } = request.clone();
        let mut is_first = true;
        for (index, NamedWait { name, position, condition }) in request.waits.iter().cloned().enumerate() {
            let known = self.step(&name).map(|step| &step.record);
            let kind = condition.kind();
            if kind == WaitKind::Backoff || known.is_some_and(|step| step.wait == Some(kind)) {
                continue;
            }
            let begun_at = known.map_or(now, |step| step.begun_at);
            let parent = known.and_then(|step| step.parent.clone());
            let begin = StepBegin { lease: lease.clone(), attempt, digest, name: name.clone(), parent, position };
            let mut step = Step::new(begin, begun_at);
            step.record.lease = 0;
            step.record.wait = Some(condition.kind());
            step.record.deadline = open[index].deadline;
            step.awaited = awaited(&condition, &ids[index]);
            if is_first {
                self.catch_failures(None, &name);
                is_first = false;
            }
            self.put_step(step);
        }
    }

    fn finish_wait(&mut self, request: &StepWait, index: usize, outcome: &WaitOutcome, ids: &[Id], now: Timestamp) {
        let wait = &request.waits[index];
        if wait.condition.kind() == WaitKind::Backoff {
            return;
        }
        let turn = self.next_turn();
        let Some(step) = self.step_mut(&wait.name) else { return };
        step.finish(outcome.to_value(), turn, now);
        step.record.parent = None;
        step.record.failures = outcome.failures();
        step.record.attempt = request.attempt;
        step.record.lease = request.lease.token;
        step.record.digest = request.digest;
        step.awaited = awaited(&wait.condition, ids);
    }
}

fn awaited(condition: &WaitCondition, ids: &[Id]) -> Option<BTreeSet<Id>> {
    if condition.kind() == WaitKind::Jobs { Some(ids.iter().cloned().collect()) } else { None }
}
