//! Decides which jobs to claim, start and unclaim.
//!
//! A job is claimed only when a slot is free for it, although short jobs are prefetched. Each type has its own state:
//! after a claim that took all due jobs of a type, the type is claimed again when the queue changes, when its next job
//! is due, or at the regular poll. A type that may have more due jobs is claimed as soon as there is room. So a slot
//! that becomes free is used immediately, whichever other types are served (I14). The exceptions are the [`Isolation`]
//! of a suspect after crashes, and the [slots that are reserved](super::share::reserved_slots) for idle types.
//!
//! Tenants get free slots by [`Turns`]. Their jobs are never prefetched, because those would take the next free slots
//! out of turn.

mod type_state;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::{
    Claim, Claimed, Claims, Exhausted, JobType, Lease, RulesByType, TenantName, Turn, Turns, Want, WorkerName,
};

pub(crate) use self::type_state::PatternShare;
use self::type_state::{Backlog, Load, Ready, TypeState};
use super::isolation::Isolation;
use super::prefetch::Prefetch;

/// A prefetched job that hasn't started after this time is unclaimed, so that another daemon can run it.
pub(crate) const MAX_WAIT: Duration = Duration::from_millis(100);

/// The pause after a failed claim. It doubles with each further failure.
const MIN_RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The longest pause after a failed claim.
const MAX_RETRY_PAUSE: Duration = Duration::from_secs(5);

/// While nothing happens, the pause between two polls grows to this multiple of `max_poll_interval`. These polls are
/// only a safety net, because the store reports changes to the queue, and checks for them every `max_poll_interval`.
const IDLE_POLL_FACTOR: u32 = 60;

/// What a pool may run now.
#[derive(Clone, Debug)]
pub(crate) struct Capacity {
    /// The maximum number of concurrent attempts.
    pub(crate) slots: usize,
    /// The types that can be served, and how many slots each may use.
    pub(crate) types: BTreeMap<JobType, usize>,
    /// The types without a `concurrency` setting of their own. They must leave some slots free for types that have no
    /// running job.
    pub(crate) sharing: BTreeSet<JobType>,
    /// The types that share the slots of a pattern.
    pub(crate) patterns: BTreeMap<JobType, PatternShare>,
    /// Whether types that aren't in `types` may become so when they get a job.
    pub(crate) has_inactive_types: bool,
    pub(crate) lease: Duration,
    /// The rules that claims store with the attempts of each type.
    pub(crate) rules: Arc<RulesByType>,
    pub(crate) poll: PollIntervals,
}

/// The settings `poll_interval` and `max_poll_interval`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PollIntervals {
    pub(crate) min: Duration,
    pub(crate) max: Duration,
}

/// An input to the state machine. The dispatcher passes each event to `Dispatch::take`.
#[derive(Debug)]
pub(crate) enum Event {
    /// The response to the claim with this number, or `None` if the claim failed.
    Claimed(u64, Option<Claims>),
    /// The long poll with this number was withdrawn before it took any job.
    Withdrawn(u64),
    /// A guest has ended. Its slot is free.
    Ended { job_type: JobType, took: Duration },
    /// A job that had a slot did not start. Its slot is free.
    NotStarted(JobType),
    /// A suspect's attempt is over and recorded. Follows its [`Event::Ended`] or [`Event::NotStarted`].
    SuspectEnded,
    /// The queue was written to.
    Changed,
    /// Settings or plugins have changed.
    Capacity(Capacity),
    /// The pool is shutting down, so no more jobs may be claimed or started.
    Stop,
}

/// What the dispatcher has to do.
#[derive(Clone, Debug)]
pub(crate) enum Action {
    /// Send the claim to the store, and report [`Event::Claimed`].
    Claim(u64, Claim),
    /// Start a long poll in the store, which claims jobs as this process enqueues them. Report [`Event::Claimed`] if
    /// the long poll takes any jobs.
    StartLongPoll(u64, Claim),
    /// Withdraw the long poll, and report [`Event::Withdrawn`] unless it has taken jobs already.
    Withdraw(u64),
    /// Start a claimed job, and report [`Event::Ended`] or [`Event::NotStarted`].
    Start(Claimed),
    /// Unclaim jobs that have not started.
    Unclaim(Vec<Lease>),
}

/// The claim that is in flight. There is at most one.
///
/// `number` identifies the claim, and `changes` is how often the queue had changed when it was sent.
#[derive(Debug)]
enum Pending {
    None,
    Asked { number: u64, claim: Claim, changes: u64 },
    LongPolling { number: u64, claim: Claim, changes: u64 },
    Withdrawing { number: u64, claim: Claim, changes: u64 },
}

/// The dispatcher's state machine. Pass it events with [`Dispatch::take`], and then call [`Dispatch::act`]. If no event
/// arrives, call `act` at [`Dispatch::wake_at`].
#[derive(Debug)]
pub(crate) struct Dispatch {
    worker: WorkerName,
    capacity: Capacity,
    types: BTreeMap<JobType, TypeState>,
    prefetch: Prefetch,
    suspects: Isolation,
    running: usize,
    ready: usize,
    pending: Pending,
    /// The sequence number of the latest claim. A response carries the number of its claim, so that a stale one can be
    /// ignored.
    claims: u64,
    /// A counter that numbers claimed jobs as they begin to wait for a slot. The job with the lowest number starts
    /// first.
    positions: u64,
    /// The position of the last job that each tenant has got, and under `None` the operator.
    served: BTreeMap<Option<TenantName>, u64>,
    /// How often the queue has changed. Comparing counts reveals a change that happened while a claim was in flight.
    changes: u64,
    /// How many of those changes were only assumed by a regular poll.
    polls: u64,
    /// When the next regular poll is due, which claims even if no change was reported.
    next_poll: Instant,
    pause: Duration,
    /// When the next claim may be sent, if the last one failed.
    retry_at: Option<Instant>,
    retry_pause: Duration,
    is_stopping: bool,
}

impl Dispatch {
    /// Creates the state of a pool that has claimed nothing yet. `cores` is how many guests can compute at once.
    pub(crate) fn new(worker: WorkerName, capacity: Capacity, cores: usize, now: Instant) -> Self {
        let mut dispatch = Self {
            worker,
            pause: capacity.poll.min,
            capacity: Capacity { types: BTreeMap::new(), ..capacity.clone() },
            types: BTreeMap::new(),
            prefetch: Prefetch::new(cores),
            suspects: Isolation::default(),
            running: 0,
            ready: 0,
            pending: Pending::None,
            claims: 0,
            positions: 0,
            served: BTreeMap::new(),
            changes: 0,
            polls: 0,
            next_poll: now,
            retry_at: None,
            retry_pause: MIN_RETRY_PAUSE,
            is_stopping: false,
        };
        dispatch.take_capacity(capacity);
        dispatch
    }

    /// Records an event. [`Dispatch::act`] then decides what follows from all events since its last call.
    pub(crate) fn take(&mut self, event: Event, now: Instant) {
        match event {
            Event::Claimed(number, reply) => self.claimed(number, reply, now),
            Event::Withdrawn(number) => self.withdrawn(number),
            Event::Ended { job_type, took } => {
                if self.state(&job_type).tenant().is_none() {
                    self.prefetch.measured(&job_type, took);
                }
                self.slot_freed(&job_type);
            }
            Event::NotStarted(job_type) => self.slot_freed(&job_type),
            Event::SuspectEnded => self.suspects.ended(),
            Event::Changed => self.changed(),
            Event::Capacity(capacity) => self.take_capacity(capacity),
            Event::Stop => self.is_stopping = true,
        }
    }

    /// Forgets the place in line of each tenant that no longer `exists`.
    pub(crate) fn retain_tenants(&mut self, exists: impl Fn(&TenantName) -> bool) {
        self.served.retain(|owner, _| owner.as_ref().is_none_or(&exists));
    }

    /// Decides what to do at `now`, and adds it to `actions`.
    pub(crate) fn act(&mut self, now: Instant, actions: &mut Vec<Action>) {
        if self.is_stopping {
            self.shut_down(actions);
            return;
        }
        if now >= self.next_poll {
            self.poll(now);
        }
        if !self.suspects.is_empty() {
            self.isolate(now, actions);
        }
        self.start_ready(actions);
        self.unclaim_overdue(now, actions);
        self.claim(now, actions);
    }

    /// When to call [`Dispatch::act`] if no event comes before. `None` after a stop.
    pub(crate) fn wake_at(&self, now: Instant) -> Option<Instant> {
        if self.is_stopping {
            return None;
        }
        let mut wake_at = self.retry_at.map_or(self.next_poll, |retry_at| retry_at.min(self.next_poll));
        for state in self.types.values() {
            if let Some(ready) = state.ready.front() {
                wake_at = wake_at.min(ready.since + MAX_WAIT);
            }
            match state.backlog {
                Backlog::NoneDueBefore(instant) | Backlog::ThrottledUntil(instant)
                    if state.limit > 0 && instant > now =>
                {
                    wake_at = wake_at.min(instant);
                }
                _ => {}
            }
        }
        Some(self.suspects.wake_at(MAX_WAIT).map_or(wake_at, |instant| instant.min(wake_at)))
    }

    /// Whether nothing is claimed or running and, as far as the last claims showed, no job that can be served is due.
    pub(crate) fn is_idle(&self, now: Instant) -> bool {
        let is_asking = matches!(self.pending, Pending::Asked { .. } | Pending::Withdrawing { .. });
        let has_none_due = |state: &TypeState| match state.backlog {
            _ if state.limit == 0 => true,
            Backlog::MayHaveDue | Backlog::ThrottledUntil(_) => false,
            Backlog::NoneDueBefore(instant) => now < instant,
        };
        let holds_none = self.running == 0 && self.ready == 0 && self.suspects.is_empty();
        holds_none && !is_asking && self.types.values().all(has_none_due)
    }

    /// Returns whether the machine was stopped and no claim in flight can bring more jobs.
    pub(crate) fn is_shut_down(&self) -> bool {
        self.is_stopping && matches!(self.pending, Pending::None)
    }

    fn claimed(&mut self, number: u64, reply: Option<Claims>, now: Instant) {
        let (claim, changes) = match std::mem::replace(&mut self.pending, Pending::None) {
            Pending::Asked { number: asked, claim, changes }
            | Pending::LongPolling { number: asked, claim, changes }
            | Pending::Withdrawing { number: asked, claim, changes }
                if asked == number =>
            {
                (claim, changes)
            }
            other => {
                self.pending = other;
                return;
            }
        };
        let Some(claims) = reply else {
            self.retry_at = Some(now + self.retry_pause);
            self.retry_pause = (self.retry_pause * 2).min(MAX_RETRY_PAUSE);
            return;
        };
        self.retry_at = None;
        self.retry_pause = MIN_RETRY_PAUSE;
        for want in &claim.wants {
            self.state(&want.job_type).is_limited = claims.limited.contains(&want.job_type);
        }
        self.update_backlog(&claim, &claims, changes == self.changes, now);
        for job in claims.jobs {
            self.positions += 1;
            let owner = self.types.get(&job.job_type).and_then(TypeState::tenant).cloned();
            self.served.insert(owner, self.positions);
            if job.crashes.is_suspect() {
                self.suspects.add(job, now);
                continue;
            }
            self.ready += 1;
            let position = self.positions;
            self.state(&job.job_type.clone()).ready.push_back(Ready { job, position, since: now });
        }
    }

    /// Uses `claims`, the response to `claim`, to record whether each requested type may have more due jobs.
    ///
    /// `is_current` is false if the queue has changed since the claim was sent. The response may then be out of date,
    /// so the backlogs are left as they are.
    fn update_backlog(&mut self, claim: &Claim, claims: &Claims, is_current: bool, now: Instant) {
        let PollIntervals { min: min_poll, max: max_poll } = self.capacity.poll;
        if !claims.jobs.is_empty() {
            self.pause = min_poll;
            self.next_poll = self.next_poll.min(now + min_poll);
        }
        if !is_current {
            return;
        }
        for want in &claim.wants {
            self.state(&want.job_type).backlog = Backlog::MayHaveDue;
        }
        // If a type has no upcoming job, use a delay so long that the regular poll always comes first.
        let never = max_poll * IDLE_POLL_FACTOR * 2;
        for Exhausted { job_type, next_in, is_throttled } in &claims.exhausted {
            let next = now + next_in.unwrap_or(never);
            self.state(job_type).backlog =
                if *is_throttled { Backlog::ThrottledUntil(next) } else { Backlog::NoneDueBefore(next) };
        }
    }

    fn withdrawn(&mut self, number: u64) {
        if matches!(self.pending, Pending::Withdrawing { number: asked, .. } if asked == number) {
            self.pending = Pending::None;
        }
    }

    fn slot_freed(&mut self, job_type: &JobType) {
        self.running -= 1;
        self.state(job_type).running -= 1;
        self.remove_if_obsolete(job_type);
    }

    fn changed(&mut self) {
        self.changes += 1;
        for state in self.types.values_mut() {
            state.backlog = Backlog::MayHaveDue;
        }
    }

    /// Performs the regular poll, by acting as if the queue had changed. The pause between polls doubles while they
    /// find no job.
    fn poll(&mut self, now: Instant) {
        let PollIntervals { min: min_poll, max: max_poll } = self.capacity.poll;
        self.changed();
        self.polls += 1;
        self.next_poll = now + self.pause;
        self.pause = (self.pause * 2).clamp(min_poll, (max_poll * IDLE_POLL_FACTOR).max(min_poll));
    }

    fn take_capacity(&mut self, capacity: Capacity) {
        for state in self.types.values_mut() {
            state.limit = 0;
        }
        for (job_type, limit) in &capacity.types {
            let state = self.state(job_type);
            state.limit = *limit;
            state.is_sharing = capacity.sharing.contains(job_type);
            state.pattern = capacity.patterns.get(job_type).cloned();
        }
        self.types.retain(|_, state| !state.is_obsolete());
        self.capacity = capacity;
        self.changed();
    }

    fn state(&mut self, job_type: &JobType) -> &mut TypeState {
        self.types.entry(job_type.clone()).or_insert_with(|| TypeState {
            limit: 0,
            running: 0,
            ready: VecDeque::new(),
            backlog: Backlog::MayHaveDue,
            is_limited: false,
            is_sharing: false,
            pattern: None,
        })
    }

    fn remove_if_obsolete(&mut self, job_type: &JobType) {
        if self.types.get(job_type).is_some_and(TypeState::is_obsolete) {
            self.types.remove(job_type);
        }
    }

    /// Unclaims suspects that have waited too long, and starts the one whose turn it is.
    fn isolate(&mut self, now: Instant, actions: &mut Vec<Action>) {
        let overdue = self.suspects.take_overdue(MAX_WAIT, now);
        if !overdue.is_empty() {
            for job in &overdue {
                self.prefetch.no_slot_in_time(&job.job_type);
            }
            self.changed();
            actions.push(Action::Unclaim(overdue.into_iter().map(|job| job.lease).collect()));
        }
        let load = self.load();
        let has_slot = |job: &Claimed| {
            let state = self.types.get(&job.job_type);
            self.running < self.capacity.slots
                && state.is_some_and(|state| state.running < state.limit && state.room_in_pattern(&load) > 0)
        };
        if let Some(job) = self.suspects.poll(self.running, has_slot, now) {
            self.running += 1;
            self.state(&job.job_type).running += 1;
            actions.push(Action::Start(job));
        }
    }

    /// Starts waiting jobs in the order of their claims while slots are free. Types at their limit are skipped.
    fn start_ready(&mut self, actions: &mut Vec<Action>) {
        while self.running < self.capacity.slots && self.ready > 0 && !self.suspects.blocks_others() {
            let load = self.load();
            let startable = self.types.values_mut().filter(|state| state.room(&load) > 0);
            let first = startable.filter(|state| !state.ready.is_empty()).min_by_key(|state| state.ready[0].position);
            let Some(state) = first else { return };
            let Some(Ready { job, .. }) = state.ready.pop_front() else { return };
            state.running += 1;
            self.running += 1;
            self.ready -= 1;
            actions.push(Action::Start(job));
        }
    }

    /// Unclaims prefetched jobs that have waited too long for a slot, which happens when the running jobs take longer
    /// than estimated.
    fn unclaim_overdue(&mut self, now: Instant, actions: &mut Vec<Action>) {
        if self.ready == 0 {
            return;
        }
        let mut leases = Vec::new();
        for (job_type, state) in &mut self.types {
            let first = leases.len();
            while let Some(ready) = state.ready.pop_front_if(|ready| now >= ready.since + MAX_WAIT) {
                leases.push(ready.job.lease);
            }
            if leases.len() > first {
                self.prefetch.no_slot_in_time(job_type);
                state.backlog = Backlog::MayHaveDue;
            }
        }
        self.ready -= leases.len();
        if !leases.is_empty() {
            self.types.retain(|_, state| !state.is_obsolete());
            actions.push(Action::Unclaim(leases));
        }
    }

    /// Claims jobs of the types that may have due jobs. If there is nothing to claim but a slot is free, starts a long
    /// poll for jobs that will be enqueued.
    fn claim(&mut self, now: Instant, actions: &mut Vec<Action>) {
        if matches!(self.pending, Pending::Asked { .. } | Pending::Withdrawing { .. }) {
            return;
        }
        if self.retry_at.is_some_and(|retry_at| now < retry_at) {
            return;
        }
        self.retry_at = None;
        if self.suspects.blocks_others() {
            return self.withdraw(actions);
        }
        let promising = |state: &TypeState| state.backlog.may_find_job(now);
        let may_find_job = self.types.values().any(|state| state.limit > 0 && promising(state));
        if may_find_job && let Some(claim) = self.wanted(promising) {
            if matches!(self.pending, Pending::LongPolling { .. }) {
                self.withdraw(actions);
                return;
            }
            let number = self.next_number();
            self.pending = Pending::Asked { number, claim: claim.clone(), changes: self.changes };
            actions.push(Action::Claim(number, claim));
        } else if self.has_outdated_long_poll() {
            self.withdraw(actions);
        } else if matches!(self.pending, Pending::None)
            && self.free() > 0
            && let Some(claim) = self.wanted(|_| true)
        {
            let number = self.next_number();
            self.pending = Pending::LongPolling { number, claim: claim.clone(), changes: self.changes };
            actions.push(Action::StartLongPoll(number, claim));
        }
    }

    /// Whether the long poll could take jobs of a type that isn't served any more, or store rules from before a reload.
    fn has_outdated_long_poll(&self) -> bool {
        let is_served = |want: &Want| self.types.get(&want.job_type).is_some_and(|state| state.limit > 0);
        let Pending::LongPolling { claim, .. } = &self.pending else { return false };
        !claim.wants.iter().all(is_served) || !Arc::ptr_eq(&claim.rules, &self.capacity.rules)
    }

    /// Withdraws the long poll, if there is one.
    fn withdraw(&mut self, actions: &mut Vec<Action>) {
        match std::mem::replace(&mut self.pending, Pending::None) {
            Pending::LongPolling { number, claim, changes } => {
                self.pending = Pending::Withdrawing { number, claim, changes };
                actions.push(Action::Withdraw(number));
            }
            other => self.pending = other,
        }
    }

    fn next_number(&mut self) -> u64 {
        self.claims += 1;
        self.claims
    }

    fn load(&self) -> Load {
        let idle_types = self.types.values().filter(|state| state.limit > 0 && state.running == 0).count();
        let idle_types = idle_types + usize::from(self.capacity.has_inactive_types);
        let mut by_pattern = BTreeMap::new();
        for state in self.types.values().filter(|state| state.running > 0) {
            if let Some(share) = &state.pattern {
                *by_pattern.entry(share.pattern.clone()).or_default() += state.running;
            }
        }
        Load { slots: self.capacity.slots, running: self.running, idle_types, by_pattern }
    }

    /// Returns the number of slots that are neither in use nor needed by claimed jobs. A claimed job that can't start
    /// because its type is at its limit doesn't count as needing a slot.
    fn free(&self) -> usize {
        let load = self.load();
        let needed: usize = self.types.values().map(|state| state.ready.len().min(state.room(&load))).sum();
        self.capacity.slots.saturating_sub(self.running + needed)
    }

    /// Builds a claim for as many jobs as there is room for, of the types that `is_asked` selects. Returns `None` if
    /// there is no room.
    ///
    /// To send fewer claims, a type's prefetched jobs are topped up only when at most half of them are left.
    fn wanted(&self, is_asked: impl Fn(&TypeState) -> bool) -> Option<Claim> {
        let free = self.free();
        let load = self.load();
        let asked = || self.types.iter().filter(|(_, state)| state.limit > 0 && is_asked(state));
        let asked_types = asked().count();
        let busy_types = asked().filter(|(_, state)| state.running > 0).count();
        let mut wants = Vec::new();
        for (job_type, state) in asked() {
            let limit = state.limit.min(self.capacity.slots);
            let slots = free.min(state.room(&load).saturating_sub(state.ready.len()));
            // Any change to the queue makes the idle types part of the claim too. They rarely have a job, so they don't
            // reduce what the busy types may prefetch.
            let sharers = if state.running > 0 { busy_types } else { asked_types };
            let max_prefetch = if state.is_limited { 0 } else { self.prefetch.of(job_type, limit, sharers) };
            let missing = max_prefetch.saturating_sub(state.ready.len());
            let ahead = if missing >= max_prefetch.div_ceil(2) { missing } else { 0 };
            if slots + ahead > 0 {
                wants.push(Want { job_type: job_type.clone(), slots, ahead });
            }
        }
        if wants.is_empty() {
            return None;
        }
        let rules = self.capacity.rules.clone();
        let turns = self.turns(&load);
        let worker = self.worker.clone();
        Some(Claim {
            wants,
            slots: free,
            turns,
            lease: self.capacity.lease,
            rules,
            worker,
            changes: self.changes - self.polls,
        })
    }

    /// Returns the place in the line of the operator, and of each tenant whose types are served.
    fn turns(&self, load: &Load) -> Turns {
        let served = |owner: Option<TenantName>| self.served.get(&owner).copied().unwrap_or(0);
        let mut tenants = BTreeMap::new();
        for state in self.types.values().filter(|state| state.limit > 0) {
            if let Some(PatternShare { tenant: Some(name), quota, max_priority, .. }) = &state.pattern {
                let slots = state.room_in_pattern(load);
                let turn =
                    Turn { served: served(Some(name.clone())), slots, quota: *quota, max_priority: *max_priority };
                tenants.insert(name.clone(), turn);
            }
        }
        Turns { tenants, operator_served: served(None) }
    }

    /// Unclaims waiting jobs and withdraws the long poll.
    fn shut_down(&mut self, actions: &mut Vec<Action>) {
        let ready = self.types.values_mut().flat_map(|state| state.ready.drain(..));
        let leases: Vec<Lease> =
            ready.map(|ready| ready.job).chain(self.suspects.take_all()).map(|job| job.lease).collect();
        self.ready = 0;
        if !leases.is_empty() {
            actions.push(Action::Unclaim(leases));
        }
        self.withdraw(actions);
    }
}

#[cfg(test)]
mod tests;
