//! Checks the invariants from outside: from what was requested, what was replied, and the rows before and after.
//!
//! This uses none of the queue's own rules, because all three backends share those and could be wrong together. The
//! numbers refer to tests/INVARIANTS.md.

use std::collections::{BTreeMap, BTreeSet};

use jobq_queue::{
    AttemptRecord, Claimed, Claims, Enqueued, Id, Job, JobType, NewJob, OnDuplicate, Pause, PauseScope, Quota,
    Retention, Status, StepRecord, Timestamp, TypeLimits,
};

use super::keys::Keys;
use super::operation::{GROUP_HOLD, START_WITHIN, Work};
use super::revivals::Revivals;
use super::stop::{Checked, ensure};
use super::waits::Waits;

/// What the store's reply says that an operation has done.
pub(super) enum Fact {
    Nothing,
    Enqueued(Vec<(NewJob, Enqueued)>),
    Inserted(Vec<NewJob>),
    Claimed(Claims),
    Worked { job: Box<Claimed>, work: Work, is_written: bool, follow_ups: Vec<NewJob> },
    Cancelled(Vec<Id>),
    Retried { ids: Vec<Id>, drops_steps: bool },
    Edited(Id),
    Signalled(Id),
    Deleted(Vec<Id>),
    Pruned(Retention),
    Expired(BTreeSet<Id>),
    Rescued(Vec<Id>),
    Paused(PauseScope, Option<Pause>),
    Limited(JobType, TypeLimits),
    Activated(JobType),
}

#[derive(Default)]
pub(super) struct Oracle {
    /// The rows after the latest operation, oldest first.
    jobs: Vec<Job>,
    known: BTreeMap<Id, Known>,
    pub(super) keys: Keys,
    pub(super) revivals: Revivals,
    pauses: BTreeMap<String, Pause>,
    limits: BTreeMap<String, TypeLimits>,
    /// For each type, the end of the longest hold on its jobs without a group.
    ungrouped_holds: BTreeMap<String, Timestamp>,
    /// The type, group and time of each start since the limits changed or the clock was set back.
    starts: Vec<(String, Option<String>, Timestamp)>,
    now: Option<Timestamp>,
    pub(super) was_clock_set_back: bool,
}

/// What the rows don't show about a job.
#[derive(Default)]
struct Known {
    /// Each parent, and whether the job may run if that parent is dead or cancelled.
    parents: BTreeMap<Id, bool>,
    has_completed: bool,
    was_retried: bool,
    is_cancelled_by_hand: bool,
    /// Whether the job was cancelled only because a job that awaited it was.
    is_cancelled_with_waiter: bool,
    /// The earliest time from which the job's start deadline may count.
    ready_at: Option<Timestamp>,
    /// The leases whose attempt has ended.
    ended: Vec<i64>,
    /// The leases under which the job's handler has done something.
    begun: BTreeSet<i64>,
    finished_steps: BTreeSet<String>,
    waits: Waits,
}

impl Oracle {
    pub(super) fn jobs(&self) -> &[Job] {
        &self.jobs
    }

    pub(super) fn job(&self, id: &Id) -> Option<&Job> {
        find(&self.jobs, id)
    }

    pub(super) fn holds(&self, claimed: &Claimed) -> bool {
        holds(&self.jobs, claimed)
    }

    pub(super) fn has_begun(&self, claimed: &Claimed) -> bool {
        self.known[&claimed.id].begun.contains(&claimed.lease.token)
    }

    pub(super) fn waits(&mut self, id: &Id) -> &mut Waits {
        &mut self.known.get_mut(id).unwrap().waits
    }

    pub(super) fn waits_for_signal(&self, id: &Id, name: &str, now: Timestamp) -> bool {
        self.known[id].waits.is_open(name, now)
    }

    pub(super) fn is_dependency(&self, parent: &Id, of: &Id) -> bool {
        self.known[of].parents.contains_key(parent)
    }

    /// Returns whether `reader` may read the result of `job` because it has found that job holding a follow-up's key.
    pub(super) fn may_read_holder(&self, job: &Job, reader: &Id, has_grant: bool) -> bool {
        let mut found = self.known[reader].waits.holders.values().flatten().filter(|(id, _)| *id == job.id);
        found.any(|(_, creator)| has_grant || creator.is_some() && *creator == job.enqueued_by)
    }

    /// Returns whether `job` was a child of `reader`, or shared with it, until someone else replaced it.
    pub(super) fn is_gone(&self, job: &Job, reader: &Id) -> bool {
        let found = self.known[reader].waits.holders.values().flatten().filter(|(id, _)| *id == job.id);
        let creators: Vec<&Id> = found.filter_map(|(_, creator)| creator.as_ref()).collect();
        !creators.is_empty() && job.enqueued_by.as_ref().is_none_or(|now| now != reader && !creators.contains(&now))
    }

    /// Checks the rows `after` an operation.
    pub(super) fn check(&mut self, fact: &Fact, after: Vec<Job>, now: Timestamp) -> Checked {
        let before = std::mem::replace(&mut self.jobs, after);
        if self.now.replace(now) > Some(now) {
            self.was_clock_set_back = true;
            self.starts.clear();
            self.known.values_mut().for_each(|known| known.ready_at = None);
        }
        for job in &self.jobs {
            self.known.entry(job.id.clone()).or_insert_with(|| Known { ready_at: Some(now), ..Known::default() });
        }
        self.release_former_waiters(&before);
        if matches!(fact, Fact::Retried { .. }) {
            self.allow_revival_of_awaited();
        }
        self.check_keys(fact, &before, now)?;
        self.check_fact(fact, &before, now)?;
        self.check_revivals(fact)?;
        self.hand_over_signals(&before);
        for old in &before {
            if self.job(&old.id).is_some_and(|new| new.payload != old.payload) {
                self.waits(&old.id).drop_signals();
            }
            match self.job(&old.id) {
                Some(new) => check_change(fact, old, new)?,
                None => self.check_deletion(fact, old, &before, now)?,
            }
        }
        for job in &self.jobs {
            self.check_row(job)?;
            let waits = &mut self.known.get_mut(&job.id).unwrap().waits;
            // Releasing a job from its dependencies changes its due time.
            if job.blocked || job.status.is_terminal() {
                waits.rescheduled();
            }
            waits.check_due(job, self.was_clock_set_back)?;
            self.known.get_mut(&job.id).unwrap().has_completed = job.status == Status::Completed;
            if self.unfinished_parent(&job.id).is_some() {
                self.known.get_mut(&job.id).unwrap().ready_at = Some(now);
            }
        }
        Ok(())
    }

    fn check_keys(&mut self, fact: &Fact, before: &[Job], now: Timestamp) -> Checked {
        if let Fact::Deleted(ids) = fact {
            ids.iter().filter(|id| find(&self.jobs, id).is_none()).for_each(|id| self.keys.deleted(id));
        }
        self.keys.check(before, &self.jobs, matches!(fact, Fact::Inserted(_)), now)
    }

    fn check_revivals(&mut self, fact: &Fact) -> Checked {
        match fact {
            Fact::Claimed(claims) => {
                for claimed in &claims.jobs {
                    for parent in self.known[&claimed.id].parents.keys().filter_map(|id| find(&self.jobs, id)) {
                        self.revivals.acted_on(parent, &claimed.id, claimed.lease.token);
                    }
                }
            }
            Fact::Worked { job, work: Work::Unclaim | Work::ExpireClaimed, is_written: true, .. } => {
                self.revivals.unclaimed(&job.id, job.lease.token);
            }
            Fact::Retried { ids, .. } => return self.revivals.check(&self.jobs, ids),
            _ => {}
        }
        self.revivals.check(&self.jobs, &[])
    }

    /// Ends the wait of each job that has lost an awaited child, because someone else has overwritten it.
    fn release_former_waiters(&mut self, before: &[Job]) {
        for old in before.iter().filter(|old| old.enqueued_by.is_some()) {
            if self.job(&old.id).is_some_and(|new| new.enqueued_by.is_none()) {
                for known in self.known.values_mut().filter(|known| known.waits.awaited.contains(&old.id)) {
                    known.waits.awaited.clear();
                }
            }
        }
    }

    /// Expects the unread signals of each job that has just finished to be with the job that took over its key (I27).
    fn hand_over_signals(&mut self, before: &[Job]) {
        let was_finished = |id: &Id| find(before, id).is_some_and(|old| old.status.is_terminal());
        let jobs: Vec<Job> =
            self.jobs.iter().filter(|job| job.key.is_some() && !was_finished(&job.id)).cloned().collect();
        for (index, holder) in jobs.iter().enumerate().filter(|(_, job)| job.status.is_terminal()) {
            let has_key = |job: &&Job| job.key == holder.key && job.job_type == holder.job_type;
            let Some(next) = jobs[index + 1..].iter().find(has_key) else { continue };
            let mut waits = std::mem::take(self.waits(&holder.id));
            // If both have finished, the rows don't show which was first.
            waits.is_uncertain |= next.status.is_terminal();
            if next.payload == holder.payload || next.enqueued_by.as_ref() == Some(&holder.id) {
                waits.hand_over(self.waits(&next.id));
            }
            *self.waits(&holder.id) = waits;
        }
    }

    fn check_fact(&mut self, fact: &Fact, before: &[Job], now: Timestamp) -> Checked {
        let changed = |id: &&Id| find(before, id) != find(&self.jobs, id);
        match fact {
            Fact::Nothing => ensure!(before == self.jobs, "jobs changed without a write"),
            Fact::Enqueued(jobs) => {
                for (job, result) in jobs {
                    ensure!(self.job(result.id()).is_some(), "I1: {} was acknowledged as {result:?}", job.id);
                }
                self.record_parents(&jobs.iter().map(|(job, _)| job.clone()).collect::<Vec<_>>(), before);
            }
            Fact::Inserted(jobs) => {
                for job in jobs.iter().filter(|job| find(&self.jobs, &job.id).is_some()) {
                    let after = job.after.iter().filter(|after| find(&self.jobs, &after.parent).is_some());
                    let parents = after.map(|after| (after.parent.clone(), after.any_end)).collect();
                    self.known.get_mut(&job.id).unwrap().parents = parents;
                }
            }
            Fact::Claimed(claims) => self.check_claims(claims, before, now)?,
            Fact::Worked { job, work, is_written, follow_ups } => {
                ensure!(*is_written == holds(before, job), "I3: written is {is_written} for {:?}", job.lease);
                ensure!(*is_written || before == self.jobs, "I3: a stale lease changed a job");
                self.record_work(job, work, *is_written, now);
                if *is_written {
                    if matches!(work, Work::Fail { holds_group: true, .. }) {
                        self.record_hold(find(before, &job.id).unwrap(), now);
                    }
                    for new in follow_ups.iter().filter(|new| new.key.is_none()) {
                        ensure!(self.job(&new.id).is_some(), "I21: the follow-up {} doesn't exist", new.id);
                    }
                    let mut holders = self.record_parents(follow_ups, before);
                    holders.extend(follow_ups.iter().filter_map(|new| Some(self.job(&new.id)?.id.clone())));
                    if let Work::Step { name, .. } = work {
                        self.record_holders(job, format!("step{name}"), holders);
                    }
                }
            }
            Fact::Cancelled(ids) => {
                for id in &self.with_awaited(ids, before)? {
                    let known = self.known.get_mut(id).unwrap();
                    let old = find(before, id).unwrap();
                    known.is_cancelled_by_hand = true;
                    known.is_cancelled_with_waiter = !ids.contains(id);
                    known.ended.extend((old.status == Status::Running).then_some(old.lease));
                }
            }
            Fact::Retried { ids, drops_steps } => {
                for id in ids.iter().filter(changed) {
                    let known = self.known.get_mut(id).unwrap();
                    (known.was_retried, known.is_cancelled_by_hand, known.ready_at) = (true, false, Some(now));
                    known.finished_steps.retain(|_| !drops_steps);
                    known.waits.retried();
                }
            }
            Fact::Expired(ids) => {
                ids.iter().try_for_each(|id| self.check_expiry(find(before, id).unwrap(), before, now))?
            }
            Fact::Rescued(ids) => {
                for old in ids.iter().map(|id| find(before, id).unwrap()) {
                    self.known.get_mut(&old.id).unwrap().ended.push(old.lease);
                }
            }
            Fact::Paused(scope, Some(pause)) => {
                let earlier = self.pauses.insert(scope.as_str().to_owned(), pause.clone());
                let outlasts = |earlier: &Pause| pause.until.is_some_and(|end| earlier.until.is_none_or(|it| it > end));
                ensure!(!earlier.as_ref().is_some_and(outlasts), "{pause:?} has shortened {earlier:?}");
            }
            Fact::Paused(scope, None) => _ = self.pauses.remove(scope.as_str()),
            Fact::Limited(job_type, limits) => {
                if self.limits.insert(job_type.as_str().to_owned(), *limits) != Some(*limits) {
                    self.starts.retain(|(name, ..)| name != job_type.as_str());
                }
            }
            Fact::Activated(job_type) => self.check_activation(job_type, before, now)?,
            Fact::Edited(id) => {
                self.known.get_mut(id).unwrap().ready_at = None;
                self.waits(id).rescheduled();
            }
            Fact::Signalled(id) => {
                let other = before.iter().find(|old| old.id != *id && self.job(&old.id) != Some(old));
                ensure!(other.is_none(), "I25: a signal to {id} changed {other:?}");
            }
            Fact::Deleted(_) | Fact::Pruned(_) => {}
        }
        Ok(())
    }

    /// Checks that a new version has made the stuck jobs of its type due, and has changed nothing else.
    fn check_activation(&self, job_type: &JobType, before: &[Job], now: Timestamp) -> Checked {
        let mut expected = before.to_vec();
        for job in &mut expected {
            if job.job_type == job_type.as_str() && job.stuck_since.is_some() {
                job.scheduled_at = job.scheduled_at.min(now);
            }
        }
        ensure!(self.jobs == expected, "a new version of {job_type} must wake its stuck jobs, and no others");
        Ok(())
    }

    /// Returns the cancelled `ids` and the children that those jobs have abandoned. Checks that these children have
    /// finished too, and that no other job has changed.
    fn with_awaited(&self, ids: &[Id], before: &[Job]) -> Checked<BTreeSet<Id>> {
        let mut all: BTreeSet<Id> = ids.iter().cloned().collect();
        let mut waiters: Vec<&Id> = ids.iter().filter(|id| find(before, id) != self.job(id)).collect();
        while let Some(waiter) = waiters.pop() {
            for child in self.known[waiter].waits.awaited.iter().filter_map(|id| find(before, id)) {
                if !self.is_abandoned(child) {
                    continue;
                }
                let now = self.job(&child.id).unwrap();
                ensure!(now.status.is_terminal(), "I25: {waiter} was cancelled without {}", child.id);
                waiters.extend((now != child && all.insert(child.id.clone())).then_some(&child.id));
            }
        }
        let other = before.iter().find(|old| !all.contains(&old.id) && self.job(&old.id) != Some(old));
        ensure!(other.is_none(), "I25: cancelling {ids:?} changed {other:?}");
        Ok(all)
    }

    /// Lets each job that was cancelled with a waiter return, if a retry has brought back its creator or a waiter.
    fn allow_revival_of_awaited(&mut self) {
        for child in &self.jobs {
            let needs_child = |job: &Job| {
                child.enqueued_by.as_ref() == Some(&job.id) || self.known[&job.id].waits.awaited.contains(&child.id)
            };
            let is_needed = self.jobs.iter().any(|job| !job.status.is_terminal() && needs_child(job));
            let known = self.known.get_mut(&child.id).unwrap();
            if is_needed && known.is_cancelled_with_waiter {
                known.is_cancelled_by_hand = false;
            }
        }
    }

    /// Returns whether the creator of `child` was cancelled while waiting for it, and no other job still waits for it.
    fn is_abandoned(&self, child: &Job) -> bool {
        let waiters = || self.jobs.iter().filter(|job| self.known[&job.id].waits.awaited.contains(&child.id));
        waiters().all(|job| job.status.is_terminal())
            && waiters().any(|job| job.status == Status::Cancelled && child.enqueued_by.as_ref() == Some(&job.id))
    }

    fn record_hold(&mut self, failed: &Job, now: Timestamp) {
        if failed.group.is_none() {
            let until = self.ungrouped_holds.entry(failed.job_type.clone()).or_insert(now);
            *until = now.after(GROUP_HOLD).max(*until);
        }
    }

    fn record_holders(&mut self, job: &Claimed, step: String, holders: Vec<Id>) {
        for holder in holders {
            let creator = self.job(&holder).and_then(|holder| self.job(holder.enqueued_by.as_ref()?));
            let creator = creator.filter(|it| it.job_type == job.job_type.as_str()).map(|it| it.id.clone());
            self.waits(&job.id).holders.entry(step.clone()).or_default().push((holder, creator));
        }
    }

    /// Works out which row stands for each new job, which may be a duplicate, and records that row's parents. Returns
    /// the rows that stand for jobs that weren't inserted.
    fn record_parents(&mut self, jobs: &[NewJob], before: &[Job]) -> Vec<Id> {
        let mut became: BTreeMap<&Id, Id> = BTreeMap::new();
        let mut added: Vec<&NewJob> = Vec::new();
        for job in jobs {
            let has_key = |old: &&Job| {
                let key = job.key.as_ref().map(|key| key.as_str());
                key.is_some() && old.key.as_deref() == key && old.job_type == job.job_type.as_str()
            };
            let old_holder = before.iter().filter(has_key).rfind(|old| !old.status.is_terminal());
            let new_holder = added.iter().rfind(|earlier| earlier.shares_key_with(job)).map(|earlier| &earlier.id);
            let mut holder = new_holder.or(old_holder.map(|old| &old.id)).cloned();
            // If the holder has a successor, a replacement goes to the successor, but a duplicate to the holder.
            let goes_on = |old: &&Job| self.job(&old.id).is_some_and(|new| !new.status.is_terminal());
            if job.on_duplicate == OnDuplicate::Keep
                && let Some(oldest) = before.iter().filter(has_key).find(goes_on)
            {
                holder = Some(oldest.id.clone());
            }
            // A plain `INSERT` or a clock that was set back can leave several holds. The one that ends last counts.
            let now = self.now;
            let still_holds = |old: &&Job| old.status == Status::Completed && old.unique_until > now;
            let completed = self.jobs.iter().filter(has_key).filter(still_holds).max_by_key(|old| old.unique_until);
            let id = if self.job(&job.id).is_some() {
                added.push(job);
                holder.inspect(|holder| self.record_successor(&job.id, holder));
                job.id.clone()
            } else if let Some(id) = completed.map(|job| job.id.clone()).or(holder) {
                became.insert(&job.id, id.clone());
                if completed.is_some() || job.on_duplicate == OnDuplicate::Keep {
                    continue;
                }
                self.known.get_mut(&id).unwrap().ready_at = None;
                id
            } else {
                continue;
            };
            for after in &job.after {
                let mut parent = became.get(&after.parent).unwrap_or(&after.parent).clone();
                // If this same call superseded the parent, the job waits for the parent's successor instead.
                if self.is_superseded(&parent) && find(before, &parent).is_some_and(|old| !old.status.is_terminal()) {
                    let old = find(before, &parent).unwrap();
                    let is_successor = |new: &&NewJob| {
                        new.key.as_ref().map(|key| key.as_str()) == old.key.as_deref()
                            && new.job_type.as_str() == old.job_type
                    };
                    parent =
                        jobs.iter().filter(|new| self.job(&new.id).is_some()).find(is_successor).unwrap().id.clone();
                }
                if parent != id {
                    *self.known.get_mut(&id).unwrap().parents.entry(parent).or_insert(true) &= after.any_end;
                }
            }
        }
        became.into_values().collect()
    }

    fn is_superseded(&self, id: &Id) -> bool {
        // A retried job keeps its old error, so check the status too.
        let cancelled = self.job(id).filter(|job| job.status == Status::Cancelled);
        cancelled.and_then(|job| job.error.as_deref()).is_some_and(|error| error.starts_with("superseded"))
    }

    fn record_successor(&mut self, successor: &Id, holder: &Id) {
        // A job frees its key when it completes, before its follow-ups are added.
        if self.job(holder).is_some_and(|job| job.status == Status::Completed) {
            return;
        }
        if !self.is_superseded(holder) {
            self.known.get_mut(successor).unwrap().parents.insert(holder.clone(), true);
            return;
        }
        (self.waits(holder).is_uncertain, self.waits(successor).is_uncertain) = (true, true);
        let unfinished = |(parent, _): &(&Id, &bool)| self.job(parent).is_some_and(|job| !job.status.is_terminal());
        let inherited =
            self.known[holder].parents.iter().filter(unfinished).map(|(id, any_end)| (id.clone(), *any_end));
        self.known.get_mut(successor).unwrap().parents = inherited.collect();
        for (_, known) in self.known.iter_mut().filter(|(id, _)| *id != successor) {
            if let Some(any_end) = known.parents.remove(holder) {
                known.parents.insert(successor.clone(), any_end);
            }
        }
    }

    fn record_work(&mut self, job: &Claimed, work: &Work, is_written: bool, now: Timestamp) {
        let known = self.known.get_mut(&job.id).unwrap();
        let token = job.lease.token;
        match work {
            _ if !is_written => {}
            Work::Complete { .. } | Work::Fail { .. } | Work::Snooze | Work::Requeue | Work::Continue => {
                known.ended.push(token)
            }
            Work::Unclaim | Work::ExpireClaimed => {}
            Work::Heartbeat | Work::Step { .. } | Work::FailStep { .. } | Work::Wait { .. } => {
                _ = known.begun.insert(token)
            }
        }
        match work {
            _ if !is_written => {}
            Work::Step { name, finishes: true, .. } => _ = known.finished_steps.insert(format!("step{name}")),
            Work::Snooze => known.waits.snoozed(job, now),
            Work::Complete { drops_steps: true, .. } => known.finished_steps.clear(),
            _ => {}
        }
    }

    fn check_claims(&mut self, claims: &Claims, before: &[Job], now: Timestamp) -> Checked {
        for claimed in &claims.jobs {
            let id = &claimed.id;
            let old = find(before, &claimed.id).unwrap();
            let job = self.job(&claimed.id).unwrap();
            ensure!(old.status != Status::Running && claimed.lease.token > old.lease, "I3: {id} has two leases");
            ensure!(job.scheduled_at <= now, "I2: {id} started early");
            ensure!(!self.is_paused(&job.job_type, now), "{id} started during a pause");
            // An expired hold may have been deleted before the clock was set back.
            let is_held = job.group.is_none() && self.is_held(&job.job_type, now) && !self.was_clock_set_back;
            ensure!(!is_held, "{id} started during a hold");
            ensure!(self.unfinished_parent(id).is_none(), "I20: {id} started before {:?}", self.unfinished_parent(id));
            let known = &self.known[id];
            ensure!(
                known.was_retried || self.failed_parents(id, &self.jobs).next().is_none(),
                "{id} started without its parent"
            );
            let position = |job: &Job| (-job.priority, job.scheduled_at, job.reference);
            let passed =
                self.ready(&job.job_type, now).find(|other| job.group.is_none() && position(other) < position(job));
            ensure!(passed.is_none(), "I7: {id} started before {passed:?}");
            self.starts.push((job.job_type.clone(), job.group.clone(), now));
        }
        for job in claims.jobs.iter().map(|claimed| self.job(&claimed.id).unwrap()) {
            let limits = self.limits.get(&job.job_type).copied().unwrap_or_default();
            self.check_quota(limits.total, &job.job_type, None, now)?;
            if job.group.is_some() {
                self.check_quota(limits.per_group, &job.job_type, job.group.as_ref(), now)?;
            }
        }
        for name in claims.exhausted.iter().map(|exhausted| exhausted.job_type.as_str()) {
            let is_free =
                !self.is_paused(name, now) && self.limits.get(name).is_none_or(|it| it.total == Quota::default());
            if is_free && !self.is_held(name, now) {
                let left = self.ready(name, now).next();
                ensure!(left.is_none(), "I14: `{name}` is reported as exhausted, but has {left:?}");
            }
        }
        Ok(())
    }

    fn check_quota(&self, quota: Quota, job_type: &str, group: Option<&String>, now: Timestamp) -> Checked {
        let counts = |name: &str, of: &Option<String>| name == job_type && (group.is_none() || of.as_ref() == group);
        let running = self.jobs.iter().filter(|job| job.status == Status::Running && counts(&job.job_type, &job.group));
        ensure!(quota.max_running.is_none_or(|max| running.count() <= max.get() as usize), "I16: over {quota}");
        let Some(rate) = quota.rate else { return Ok(()) };
        for (later, (.., time)) in self.starts.iter().rev().filter(|(name, of, _)| counts(name, of)).enumerate() {
            let refilled = now.since(*time).as_millis() * u128::from(rate.starts.get()) / rate.period.as_millis();
            ensure!((later as u128) < u128::from(rate.burst.get()) + refilled, "I16: over {quota}");
        }
        Ok(())
    }

    fn check_expiry(&self, job: &Job, before: &[Job], now: Timestamp) -> Checked {
        let id = &job.id;
        let known = &self.known[&job.id];
        let waits = known.parents.keys().any(|parent| find(before, parent).is_some_and(|it| !it.status.is_terminal()));
        ensure!(!waits && known.ended.is_empty(), "{id} expired although it waits for a parent or has started");
        let deadline = known.ready_at.map(|ready_at| ready_at.after(START_WITHIN));
        ensure!(deadline < Some(now), "{id} expired at {now}, but could not start before {:?}", known.ready_at);
        Ok(())
    }

    fn check_deletion(&self, fact: &Fact, job: &Job, before: &[Job], now: Timestamp) -> Checked {
        let id = &job.id;
        let child = self
            .jobs
            .iter()
            .find(|child| !child.status.is_terminal() && self.waited_for(&child.id).any(|parent| parent == id));
        ensure!(child.is_none(), "{id} was deleted while its child is unfinished: {child:?}");
        match fact {
            Fact::Deleted(ids) => ensure!(ids.contains(id) && job.status != Status::Running, "I1: {id} was deleted"),
            Fact::Pruned(retention) => {
                let kept = match job.status {
                    Status::Completed => retention.completed,
                    Status::Cancelled => retention.cancelled,
                    Status::Dead => retention.dead,
                    _ => None,
                };
                ensure!(kept.is_some_and(|kept| job.completed_at <= Some(now.before(kept))), "I12: {id} was pruned");
                let creator = job.enqueued_by.as_ref().and_then(|creator| self.job(creator));
                ensure!(
                    creator.is_none_or(|it| it.status == Status::Completed),
                    "I25: {id} was pruned before {creator:?}"
                );
                // A retry can revive the job only while every parent that caused its cancellation still exists.
                let parents: Vec<&Id> = self.failed_parents(id, before).collect();
                let can_be_retried = !parents.is_empty() && parents.iter().all(|parent| self.job(parent).is_some());
                let would_return = self.follows_parent(job) && !self.known[id].was_retried && can_be_retried;
                ensure!(!would_return, "I1: {id} was pruned, so retrying {parents:?} would silently skip it");
            }
            _ => ensure!(false, "I1: {id} has vanished"),
        }
        Ok(())
    }

    fn check_row(&self, job: &Job) -> Checked {
        let id = &job.id;
        let status = job.status;
        ensure!(job.completed_at.is_some() == status.is_terminal(), "{id} is {status} with {:?}", job.completed_at);
        ensure!(
            job.lease_until.is_some() == (status == Status::Running),
            "{id} is {status} with {:?}",
            job.lease_until
        );
        ensure!(job.result.is_some() == (status == Status::Completed), "{id} is {status} with {:?}", job.result);
        let is_kept = !self.known[id].is_cancelled_by_hand || status == Status::Cancelled;
        ensure!(is_kept, "I20: {id} was cancelled by hand, and is {status} again");
        Ok(())
    }

    /// Checks what the store has recorded about a job's attempts.
    pub(super) fn check_history(&self, id: &Id, attempts: &[AttemptRecord], steps: &[StepRecord]) -> Checked {
        let known = &self.known[id];
        let leases: Vec<i64> = attempts.iter().map(|attempt| attempt.lease).collect();
        ensure!(leases == known.ended, "I4: {id} has attempts {leases:?} instead of {:?}", known.ended);
        for name in &known.finished_steps {
            let is_kept = steps.iter().any(|step| step.name == *name && step.finished_at.is_some());
            ensure!(is_kept, "I18: {id} has lost its finished {name}");
        }
        Ok(())
    }

    /// Checks that no job stays cancelled because of parents that have all completed since.
    pub(super) fn check_drained(&self) -> Checked {
        for job in self.jobs.iter().filter(|job| self.follows_parent(job)) {
            ensure!(self.failed_parents(&job.id, &self.jobs).next().is_some(), "I14: nothing keeps {job:?} cancelled");
        }
        Ok(())
    }

    /// Whether a job is cancelled only because of a parent.
    fn follows_parent(&self, job: &Job) -> bool {
        let blames_parent = job.error.as_deref().is_some_and(|error| error.contains("parent"));
        job.status == Status::Cancelled && blames_parent && !self.known[&job.id].is_cancelled_by_hand
    }

    fn unfinished_parent(&self, id: &Id) -> Option<&Id> {
        self.waited_for(id).find(|parent| self.job(parent).is_some_and(|job| !job.status.is_terminal()))
    }

    /// The job's parents, and the children that its handler waits for.
    fn waited_for(&self, id: &Id) -> impl Iterator<Item = &Id> + use<'_> {
        self.known[id].parents.keys().chain(&self.known[id].waits.awaited)
    }

    /// Returns the job's parents that had to complete, but failed to.
    fn failed_parents<'a>(&'a self, id: &Id, jobs: &'a [Job]) -> impl Iterator<Item = &'a Id> + use<'a> {
        let required = self.known[id].parents.iter().filter(|(_, any_end)| !**any_end).map(|(parent, _)| parent);
        let has_failed = move |parent: &&Id| match find(jobs, parent) {
            Some(parent) => matches!(parent.status, Status::Dead | Status::Cancelled),
            None => !self.known[*parent].has_completed,
        };
        required.filter(has_failed)
    }

    /// Returns the waiting jobs of a type that are due, have no group, and have no unfinished parent.
    fn ready(&self, job_type: &str, now: Timestamp) -> impl Iterator<Item = &Job> {
        self.jobs.iter().filter(move |job| {
            let waits = matches!(job.status, Status::Pending | Status::Failed) && job.scheduled_at <= now;
            waits && job.job_type == job_type && job.group.is_none() && self.unfinished_parent(&job.id).is_none()
        })
    }

    /// Returns whether the jobs of a type that have no group are held.
    fn is_held(&self, job_type: &str, now: Timestamp) -> bool {
        self.ungrouped_holds.get(job_type).is_some_and(|until| *until > now)
    }

    fn is_paused(&self, job_type: &str, now: Timestamp) -> bool {
        let mut pauses = [job_type, "*"].into_iter().filter_map(|scope| self.pauses.get(scope));
        pauses.any(|pause| pause.until.is_none_or(|until| until > now))
    }
}

fn check_change(fact: &Fact, old: &Job, new: &Job) -> Checked {
    let id = &old.id;
    let is_retried = matches!(fact, Fact::Retried { ids, .. } if ids.contains(id));
    ensure!(old.status != Status::Completed || new.status == old.status, "I5: {id} was completed");
    ensure!(old.status != Status::Dead || new.status == old.status || is_retried, "I5: {id} was dead");
    ensure!(new.lease >= old.lease, "I3: the token of {id} went down");
    let is_edited = is_retried || matches!(fact, Fact::Edited(edited) if edited == id);
    ensure!(new.payload == old.payload || old.started_at.is_none() || is_edited, "I11: {id} ran with another payload");
    Ok(())
}

fn find<'a>(jobs: &'a [Job], id: &Id) -> Option<&'a Job> {
    jobs.iter().find(|job| job.id == *id)
}

fn holds(jobs: &[Job], claimed: &Claimed) -> bool {
    find(jobs, &claimed.id).is_some_and(|job| job.status == Status::Running && job.lease == claimed.lease.token)
}
