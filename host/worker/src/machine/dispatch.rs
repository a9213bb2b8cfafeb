//! Which jobs to claim, to start, and to unclaim.
//!
//! A job is only claimed when a slot is free for it, or ahead of one if it is short. Each type has its own state: after a claim
//! that took all due jobs of a type, the type is claimed again when the queue changes, when its next job is due, or at the
//! regular poll. A type that may have more due jobs is claimed as soon as there is room. So a slot that becomes free is used
//! at once, whatever else is served (I14). The exception is the [`Isolation`] of a suspect after crashes.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use jobq_queue::{Claim, Claimed, Claims, Exhausted, JobType, Lease, Want, WorkerName};

use super::isolation::Isolation;
use super::prefetch::Prefetch;

/// A job that was claimed ahead and has not started after this time is unclaimed, so that another daemon can run it.
pub(crate) const MAX_WAIT: Duration = Duration::from_millis(100);

/// The pause after a failed claim: the first one and the longest one. It doubles with each failure.
const RETRY_CLAIM: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(5));

/// While nothing happens, the pause between two polls grows to this multiple of `max_poll_interval`. Changes of the queue are
/// reported by the store, which checks for them every `max_poll_interval` itself; these polls are only a safety net.
const IDLE_POLL_FACTOR: u32 = 10;

/// How many of `slots` a type may use that has no limit of its own: all but one in eight if the pool serves other types too, so
/// that jobs that hang leave some to the others. A pool with few slots has none to spare.
pub fn default_share(slots: usize, types: usize) -> usize {
    if types < 2 || slots < 4 { slots } else { slots - slots.div_ceil(8) }
}

/// What a pool may run now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Capacity {
    /// Attempts at once.
    pub(crate) slots: usize,
    /// The types that can be served, and how many slots each may use.
    pub(crate) types: BTreeMap<JobType, usize>,
    /// The length of a lease.
    pub(crate) lease: Duration,
    /// `poll_interval` and `max_poll_interval`.
    pub(crate) poll: (Duration, Duration),
}

/// An event for the state machine.
#[derive(Debug)]
pub(crate) enum Event {
    /// The response to the claim with this number. `None`: it failed.
    Claimed(u64, Option<Claims>),
    /// The parked claim with this number was withdrawn before it took any job.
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
    /// Claim and start nothing more.
    Stop,
}

/// What the dispatcher has to do.
#[derive(Clone, Debug)]
pub(crate) enum Action {
    /// Send the claim to the store, and report [`Event::Claimed`].
    Claim(u64, Claim),
    /// Park the claim with the store, for jobs that this process enqueues. Report [`Event::Claimed`] if it takes any.
    Park(u64, Claim),
    /// Withdraw the parked claim, and report [`Event::Withdrawn`] unless it has taken jobs already.
    Withdraw(u64),
    /// Start a claimed job, and report [`Event::Ended`] or [`Event::NotStarted`].
    Start(Claimed),
    /// Unclaim jobs that have not started.
    Unclaim(Vec<Lease>),
}

/// The unanswered claim. There is at most one.
#[derive(Debug)]
enum Pending {
    None,
    Asked { number: u64, claim: Claim, changes: u64 },
    Parked { number: u64, claim: Claim, changes: u64 },
    Withdrawing { number: u64, claim: Claim, changes: u64 },
}

/// What the last claim showed about the due jobs of a type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Backlog {
    /// There may be more.
    MayHaveDue,
    /// All were claimed. Unless the queue changes, the next job is not due before this instant.
    NoneDueBefore(Instant),
    /// Jobs are due, but a rate lets none start before this instant.
    HeldUntil(Instant),
}

impl Backlog {
    /// Whether a claim may find a job.
    fn may_find_job(self, now: Instant) -> bool {
        match self {
            Self::MayHaveDue => true,
            Self::NoneDueBefore(instant) | Self::HeldUntil(instant) => now >= instant,
        }
    }
}

/// The jobs of one type that this pool has claimed, and what is known about the others.
#[derive(Debug)]
struct TypeState {
    /// How many slots it may use. 0: the type cannot be served now.
    limit: usize,
    running: usize,
    ready: VecDeque<Ready>,
    backlog: Backlog,
    /// Whether the queue limits the type, so that none of its jobs is claimed ahead of a free slot.
    is_limited: bool,
}

impl TypeState {
    fn is_idle(&self) -> bool {
        self.limit == 0 && self.running == 0 && self.ready.is_empty()
    }
}

/// A claimed job that waits for a slot.
#[derive(Debug)]
struct Ready {
    job: Claimed,
    /// Its position among all claimed jobs.
    position: u64,
    since: Instant,
}

/// The state machine. Pass it events by [`Dispatch::take`], then call [`Dispatch::act`], at the latest at [`Dispatch::wake_at`].
#[derive(Debug)]
pub(crate) struct Dispatch {
    worker: WorkerName,
    capacity: Capacity,
    types: BTreeMap<JobType, TypeState>,
    ahead: Prefetch,
    suspects: Isolation,
    running: usize,
    ready: usize,
    pending: Pending,
    /// The number of claims so far. Each has its number, so that its response can be told from others.
    claims: u64,
    /// The number of jobs claimed so far.
    positions: u64,
    /// The number of changes of the queue so far, to detect one that came while a claim was unanswered.
    changes: u64,
    /// When to claim although nothing has happened.
    next_poll: Instant,
    pause: Duration,
    /// After a failed claim: no other claim before this instant.
    retry_at: Option<Instant>,
    retry_pause: Duration,
    is_stopping: bool,
}

impl Dispatch {
    /// A pool that has claimed nothing yet. `cores`: how many guests can compute at once.
    pub(crate) fn new(worker: WorkerName, capacity: Capacity, cores: usize, now: Instant) -> Self {
        let mut dispatch = Self {
            worker,
            pause: capacity.poll.0,
            capacity: Capacity { types: BTreeMap::new(), ..capacity.clone() },
            types: BTreeMap::new(),
            ahead: Prefetch::new(cores),
            suspects: Isolation::default(),
            running: 0,
            ready: 0,
            pending: Pending::None,
            claims: 0,
            positions: 0,
            changes: 0,
            next_poll: now,
            retry_at: None,
            retry_pause: RETRY_CLAIM.0,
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
                self.ahead.measured(&job_type, took);
                self.slot_freed(&job_type);
            }
            Event::NotStarted(job_type) => self.slot_freed(&job_type),
            Event::SuspectEnded => self.suspects.ended(),
            Event::Changed => self.changed(),
            Event::Capacity(capacity) => self.take_capacity(capacity),
            Event::Stop => self.is_stopping = true,
        }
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
                Backlog::NoneDueBefore(instant) | Backlog::HeldUntil(instant) if state.limit > 0 && instant > now => {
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
            Backlog::MayHaveDue | Backlog::HeldUntil(_) => false,
            Backlog::NoneDueBefore(instant) => now < instant,
        };
        let holds_none = self.running == 0 && self.ready == 0 && self.suspects.is_empty();
        holds_none && !is_asking && self.types.values().all(has_none_due)
    }

    /// Whether it was stopped and no unanswered claim can bring more jobs.
    pub(crate) fn is_shut_down(&self) -> bool {
        self.is_stopping && matches!(self.pending, Pending::None)
    }

    fn claimed(&mut self, number: u64, reply: Option<Claims>, now: Instant) {
        let (claim, changes) = match std::mem::replace(&mut self.pending, Pending::None) {
            Pending::Asked { number: asked, claim, changes }
            | Pending::Parked { number: asked, claim, changes }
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
            self.retry_pause = (self.retry_pause * 2).min(RETRY_CLAIM.1);
            return;
        };
        self.retry_at = None;
        self.retry_pause = RETRY_CLAIM.0;
        for want in &claim.wants {
            self.state(&want.job_type).is_limited = claims.limited.contains(&want.job_type);
        }
        self.update_backlog(&claim, &claims, changes == self.changes, now);
        for job in claims.jobs {
            if job.crashes.is_suspect() {
                self.suspects.add(job, now);
                continue;
            }
            self.positions += 1;
            self.ready += 1;
            let position = self.positions;
            self.state(&job.job_type.clone()).ready.push_back(Ready { job, position, since: now });
        }
    }

    /// Updates the backlog of the claimed types from a response. `is_current`: the queue has not changed since the claim.
    fn update_backlog(&mut self, claim: &Claim, claims: &Claims, is_current: bool, now: Instant) {
        let (min_poll, max_poll) = self.capacity.poll;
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
        // Without a next job, late enough that the regular poll comes first.
        let never = max_poll * IDLE_POLL_FACTOR * 2;
        for Exhausted { job_type, next_in, is_held } in &claims.exhausted {
            let next = now + next_in.unwrap_or(never);
            self.state(job_type).backlog =
                if *is_held { Backlog::HeldUntil(next) } else { Backlog::NoneDueBefore(next) };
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
        self.remove_if_idle(job_type);
    }

    fn changed(&mut self) {
        self.changes += 1;
        self.types.values_mut().for_each(|state| state.backlog = Backlog::MayHaveDue);
    }

    /// The regular poll: claims although no change was reported. Its pause doubles while nothing is claimed.
    fn poll(&mut self, now: Instant) {
        let (min_poll, max_poll) = self.capacity.poll;
        self.changed();
        self.next_poll = now + self.pause;
        self.pause = (self.pause * 2).clamp(min_poll, (max_poll * IDLE_POLL_FACTOR).max(min_poll));
    }

    fn take_capacity(&mut self, capacity: Capacity) {
        self.types.values_mut().for_each(|state| state.limit = 0);
        for (job_type, limit) in &capacity.types {
            self.state(job_type).limit = *limit;
        }
        self.types.retain(|_, state| !state.is_idle());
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
        })
    }

    fn remove_if_idle(&mut self, job_type: &JobType) {
        if self.types.get(job_type).is_some_and(TypeState::is_idle) {
            self.types.remove(job_type);
        }
    }

    /// Unclaims suspects that have waited too long, and starts the one whose turn it is.
    fn isolate(&mut self, now: Instant, actions: &mut Vec<Action>) {
        let overdue = self.suspects.take_overdue(MAX_WAIT, now);
        if !overdue.is_empty() {
            overdue.iter().for_each(|job| self.ahead.no_slot_in_time(&job.job_type));
            self.changed();
            actions.push(Action::Unclaim(overdue.into_iter().map(|job| job.lease).collect()));
        }
        let has_slot = |job: &Claimed| {
            let state = self.types.get(&job.job_type);
            self.running < self.capacity.slots && state.is_some_and(|state| state.running < state.limit)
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
            let startable = self.types.values_mut().filter(|state| state.running < state.limit);
            let first = startable.filter(|state| !state.ready.is_empty()).min_by_key(|state| state.ready[0].position);
            let Some(state) = first else { return };
            let Some(Ready { job, .. }) = state.ready.pop_front() else { return };
            state.running += 1;
            self.running += 1;
            self.ready -= 1;
            actions.push(Action::Start(job));
        }
    }

    /// Unclaims jobs that have waited too long: the slots are taken by jobs that run longer than estimated.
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
                self.ahead.no_slot_in_time(job_type);
                state.backlog = Backlog::MayHaveDue;
            }
        }
        self.ready -= leases.len();
        if !leases.is_empty() {
            self.types.retain(|_, state| !state.is_idle());
            actions.push(Action::Unclaim(leases));
        }
    }

    /// Claims jobs of types that may have due jobs. If there are none, parks a claim for jobs that will be enqueued.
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
            if matches!(self.pending, Pending::Parked { .. }) {
                self.withdraw(actions);
                return;
            }
            let number = self.number();
            self.pending = Pending::Asked { number, claim: claim.clone(), changes: self.changes };
            actions.push(Action::Claim(number, claim));
        } else if self.has_outdated_claim() {
            self.withdraw(actions);
        } else if matches!(self.pending, Pending::None)
            && self.free() > 0
            && let Some(claim) = self.wanted(|_| true)
        {
            let number = self.number();
            self.pending = Pending::Parked { number, claim: claim.clone(), changes: self.changes };
            actions.push(Action::Park(number, claim));
        }
    }

    /// Whether the parked claim could take jobs of a type that isn't served any more.
    fn has_outdated_claim(&self) -> bool {
        let is_served = |want: &Want| self.types.get(&want.job_type).is_some_and(|state| state.limit > 0);
        matches!(&self.pending, Pending::Parked { claim, .. } if !claim.wants.iter().all(is_served))
    }

    /// Withdraws the parked claim, if there is one.
    fn withdraw(&mut self, actions: &mut Vec<Action>) {
        match std::mem::replace(&mut self.pending, Pending::None) {
            Pending::Parked { number, claim, changes } => {
                self.pending = Pending::Withdrawing { number, claim, changes };
                actions.push(Action::Withdraw(number));
            }
            other => self.pending = other,
        }
    }

    fn number(&mut self) -> u64 {
        self.claims += 1;
        self.claims
    }

    /// Slots that are neither in use nor needed by waiting jobs. A job that waits for the limit of its type needs none.
    fn free(&self) -> usize {
        let reserved = |state: &TypeState| state.ready.len().min(state.limit.saturating_sub(state.running));
        let reserved: usize = self.types.values().map(reserved).sum();
        self.capacity.slots.saturating_sub(self.running + reserved)
    }

    /// A claim for as many jobs as there is room for, of the types that `is_asked` selects. `None` if there is no room.
    ///
    /// To save claims, a type claims ahead only when at most half of its jobs claimed ahead are left.
    fn wanted(&self, is_asked: impl Fn(&TypeState) -> bool) -> Option<Claim> {
        let free = self.free();
        let asked = || self.types.iter().filter(|(_, state)| state.limit > 0 && is_asked(state));
        let sharers = asked().count();
        let wants: Vec<Want> = asked()
            .filter_map(|(job_type, state)| {
                let limit = state.limit.min(self.capacity.slots);
                let slots = free.min(limit.saturating_sub(state.running + state.ready.len()));
                let max_prefetch = if state.is_limited { 0 } else { self.ahead.of(job_type, limit, sharers) };
                let ahead = max_prefetch.saturating_sub(state.ready.len());
                let ahead = if ahead >= max_prefetch.div_ceil(2) { ahead } else { 0 };
                (slots + ahead > 0).then(|| Want { job_type: job_type.clone(), slots, ahead })
            })
            .collect();
        let (lease, worker) = (self.capacity.lease, self.worker.clone());
        (!wants.is_empty()).then_some(Claim { wants, slots: free, lease, worker })
    }

    /// Unclaims waiting jobs and withdraws the parked claim.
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
mod tests {
    use jobq_queue::{Crashes, Id, JobRef, Timestamp};

    use super::*;

    const POLL: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(10));
    const MS: Duration = Duration::from_millis(1);

    fn job_type(name: &str) -> JobType {
        JobType::parse(name).unwrap()
    }

    /// A pool with two slots.
    struct Pool {
        machine: Dispatch,
        now: Instant,
        jobs: i64,
    }

    impl Pool {
        fn new(types: &[(&str, usize)]) -> Self {
            let types = types.iter().map(|(name, limit)| (job_type(name), *limit)).collect();
            let capacity = Capacity { slots: 2, types, lease: Duration::from_secs(15), poll: POLL };
            let now = Instant::now();
            Self { machine: Dispatch::new(WorkerName::new("w"), capacity, 2, now), now, jobs: 0 }
        }

        fn act(&mut self) -> Vec<Action> {
            let mut actions = Vec::new();
            self.machine.act(self.now, &mut actions);
            actions
        }

        fn take(&mut self, event: Event) {
            self.machine.take(event, self.now);
        }

        /// Acts, and expects a claim and nothing else.
        fn claims(&mut self) -> (u64, Claim) {
            match &self.act()[..] {
                [Action::Claim(number, claim)] => (*number, claim.clone()),
                other => panic!("expected a claim, got {other:?}"),
            }
        }

        /// Responds to a claim with `count` jobs of a type, and returns the next actions.
        fn reply(&mut self, number: u64, name: &str, count: usize) -> Vec<Action> {
            let exhausted = self.exhausted(name, count);
            let jobs = (0..count).map(|_| self.job(name)).collect();
            self.take(Event::Claimed(number, Some(Claims { jobs, exhausted, limited: vec![] })));
            self.act()
        }

        /// What the store says about the wanted types after it took `count` jobs of one: that type has more if it could not take
        /// another.
        fn exhausted(&self, name: &str, count: usize) -> Vec<Exhausted> {
            let Pending::Asked { claim, .. } = &self.machine.pending else { panic!("{:?}", self.machine.pending) };
            let has_more = |want: &Want| want.job_type.as_str() == name && count >= want.slots + want.ahead;
            let exhausted = claim.wants.iter().filter(|want| !has_more(want));
            exhausted.map(|want| Exhausted { job_type: want.job_type.clone(), next_in: None, is_held: false }).collect()
        }

        fn job(&mut self, name: &str) -> Claimed {
            self.jobs += 1;
            let lease = Lease { job: JobRef::from_seq(self.jobs), token: 1, worker: WorkerName::new("w") };
            Claimed {
                lease,
                id: Id::generate(),
                job_type: job_type(name),
                payload: Ok("{}".into()),
                attempt: 1,
                max_attempts: None,
                timeout: None,
                created_at: Timestamp::from_millis(0),
                scheduled_at: Timestamp::from_millis(0),
                claimed_at: Timestamp::from_millis(0),
                has_steps: false,
                has_started: false,
                start_by: None,
                trace_parent: None,
                crashes: Crashes(0),
            }
        }

        /// Responds to a claim with jobs of type `a` that were interrupted by this many crashes. Returns the crashes of
        /// those that start, and the number of the next claim.
        fn reply_crashed(&mut self, number: u64, crashes: &[u32]) -> (Vec<u32>, Option<u64>) {
            let jobs = crashes.iter().map(|count| Claimed { crashes: Crashes(*count), ..self.job("a") }).collect();
            self.take(Event::Claimed(number, Some(Claims { jobs, exhausted: vec![], limited: vec![] })));
            let (mut started, mut claim) = (Vec::new(), None);
            for action in self.act() {
                match action {
                    Action::Start(job) => started.push(job.crashes.0),
                    Action::Claim(number, _) => claim = Some(number),
                    other => panic!("{other:?}"),
                }
            }
            (started, claim)
        }

        /// A pool that runs one job, and has claimed a suspect that waits for it.
        fn clearing(crashes: u32) -> Self {
            let mut pool = Self::new(&[("a", 2)]);
            let (number, _) = pool.claims();
            let number = pool.reply_crashed(number, &[1]).1.unwrap();
            assert_eq!(pool.reply_crashed(number, &[crashes]), (vec![], None));
            pool
        }

        fn end(&mut self, name: &str, took: Duration) {
            self.take(Event::Ended { job_type: job_type(name), took });
        }

        fn is_idle(&self) -> bool {
            self.machine.is_idle(self.now)
        }

        /// An idle pool that has measured its type `short` as short.
        fn idle(types: &[(&str, usize)]) -> Self {
            let mut pool = Self::new(types);
            let (number, _) = pool.claims();
            assert_eq!(started(&pool.reply(number, "short", 1)), 1);
            pool.end("short", Duration::from_micros(50));
            while !matches!(pool.machine.pending, Pending::Parked { .. }) {
                for action in pool.act() {
                    match action {
                        Action::Withdraw(number) => pool.take(Event::Withdrawn(number)),
                        Action::Claim(number, _) => {
                            let exhausted = pool.exhausted("short", 0);
                            pool.take(Event::Claimed(
                                number,
                                Some(Claims { jobs: vec![], exhausted, limited: vec![] }),
                            ));
                        }
                        Action::Park(..) => {}
                        other => panic!("{other:?}"),
                    }
                }
            }
            pool
        }

        /// The claim that follows a change of the queue.
        fn changed(&mut self) -> (u64, Claim) {
            self.take(Event::Changed);
            for action in self.act() {
                match action {
                    Action::Withdraw(number) => self.take(Event::Withdrawn(number)),
                    Action::Claim(number, claim) => return (number, claim),
                    other => panic!("{other:?}"),
                }
            }
            self.claims()
        }
    }

    fn started(actions: &[Action]) -> usize {
        actions.iter().filter(|action| matches!(action, Action::Start(_))).count()
    }

    fn want<'c>(claim: &'c Claim, name: &str) -> Option<&'c Want> {
        claim.wants.iter().find(|want| want.job_type.as_str() == name)
    }

    #[test]
    fn a_suspect_gets_a_head_start_and_never_runs_beside_another() {
        let mut pool = Pool::new(&[("a", 2)]);
        let (number, _) = pool.claims();
        assert_eq!(pool.reply_crashed(number, &[3, 2]), (vec![2], None));
        pool.now += 1999 * MS;
        assert!(pool.act().is_empty());
        assert_eq!(pool.machine.wake_at(pool.now), Some(pool.now + MS));
        pool.now += MS;
        let (number, _) = pool.claims();
        assert_eq!(pool.reply_crashed(number, &[0]).0, [0], "the waiting suspect takes no slot");
        pool.end("a", POLL.0);
        pool.take(Event::SuspectEnded);
        assert!(matches!(&pool.act()[..], [Action::Unclaim(leases), Action::Claim(..)] if leases.len() == 1));
    }

    #[test]
    fn a_suspect_starts_before_jobs_of_the_same_claim() {
        let mut pool = Pool::new(&[("a", 2)]);
        let (number, _) = pool.claims();
        assert_eq!(pool.reply_crashed(number, &[0, 2]), (vec![2], None));
    }

    #[test]
    fn a_suspect_waits_for_running_jobs_longer_after_each_crash() {
        for (crashes, millis) in [(2, 2000), (3, 8000), (4, 32_000)] {
            let mut pool = Pool::clearing(crashes);
            pool.now += (millis - 1) * MS;
            assert!(pool.act().is_empty());
            pool.now += MS;
            assert_eq!(started(&pool.act()), 1);
        }
        let mut pool = Pool::clearing(u32::MAX);
        pool.end("a", POLL.0);
        assert!(matches!(pool.act()[..], [Action::Start(_)]));
    }

    #[test]
    fn a_waiting_suspect_is_unclaimed_at_shutdown_or_when_its_type_is_gone() {
        let gone = Capacity { slots: 2, types: BTreeMap::new(), lease: POLL.1, poll: POLL };
        for event in [Event::Stop, Event::Capacity(gone)] {
            let mut pool = Pool::clearing(2);
            pool.take(event);
            let mut actions = pool.act();
            pool.now += MAX_WAIT;
            actions.extend(pool.act());
            assert!(matches!(actions[..], [Action::Unclaim(_)]), "{actions:?}");
        }
    }

    #[test]
    fn a_freed_slot_is_claimed_for_at_once_beside_an_idle_short_type() {
        let mut pool = Pool::idle(&[("short", 2), ("slow", 2)]);
        let (number, _) = pool.changed();
        let actions = pool.reply(number, "slow", 2);
        assert_eq!(started(&actions), 2);
        // The slots are full, and a claim ahead of the short type finds nothing.
        if let Some(Action::Claim(number, claim)) = actions.last() {
            assert_eq!(want(claim, "slow"), None);
            pool.reply(*number, "short", 0);
        }
        pool.now += 100 * MS;
        pool.end("slow", 100 * MS);
        let (_, claim) = pool.claims();
        assert_eq!(want(&claim, "slow").map(|want| want.slots), Some(1));
    }

    #[test]
    fn a_pool_that_claimed_all_due_jobs_claims_again_only_after_a_change() {
        let mut pool = Pool::idle(&[("short", 2)]);
        assert!(pool.act().is_empty());
        pool.now += POLL.0 / 2;
        assert!(pool.act().is_empty());
        let (number, claim) = pool.changed();
        assert_eq!(claim.slots, 2);
        let actions = pool.reply(number, "short", 0);
        assert!(matches!(actions[..], [Action::Park(..)]), "{actions:?}");
    }

    #[test]
    fn a_change_during_a_claim_causes_another_claim() {
        let mut pool = Pool::idle(&[("short", 2)]);
        let (number, _) = pool.changed();
        pool.take(Event::Changed);
        let actions = pool.reply(number, "short", 0);
        assert!(matches!(actions[..], [Action::Claim(..)]), "{actions:?}");
    }

    #[test]
    fn the_next_job_is_claimed_when_it_is_due() {
        let mut pool = Pool::idle(&[("short", 2)]);
        let (number, _) = pool.changed();
        let exhausted = vec![Exhausted { job_type: job_type("short"), next_in: Some(300 * MS), is_held: false }];
        pool.take(Event::Claimed(number, Some(Claims { jobs: vec![], exhausted, limited: vec![] })));
        pool.act();
        assert_eq!(pool.machine.wake_at(pool.now), Some(pool.now + 300 * MS));
        pool.now += 300 * MS;
        let actions = pool.act();
        assert!(matches!(actions[..], [Action::Withdraw(_)]), "{actions:?}");
    }

    #[test]
    fn a_parked_claim_is_withdrawn_when_its_type_is_not_served_any_more() {
        let mut pool = Pool::idle(&[("short", 2), ("slow", 2)]);
        let served = |types: &[&str]| Capacity {
            types: types.iter().map(|name| (job_type(name), 2)).collect(),
            ..pool.machine.capacity.clone()
        };
        let (one, none) = (served(&["short"]), served(&[]));
        pool.take(Event::Capacity(one));
        assert!(matches!(pool.act()[..], [Action::Withdraw(_)]));
        pool.take(Event::Withdrawn(pool.machine.claims));
        let (number, _) = pool.claims();
        assert!(matches!(pool.reply(number, "short", 0)[..], [Action::Park(..)]));
        pool.take(Event::Capacity(none));
        assert!(matches!(pool.act()[..], [Action::Withdraw(_)]));
        pool.take(Event::Withdrawn(pool.machine.claims));
        assert!(pool.act().is_empty());
    }

    #[test]
    fn short_jobs_are_claimed_ahead_and_long_ones_never() {
        let mut pool = Pool::idle(&[("short", 2), ("slow", 2)]);
        let (_, claim) = pool.changed();
        assert!(want(&claim, "short").is_some_and(|want| want.ahead > 0));
        assert!(want(&claim, "slow").is_some_and(|want| want.ahead == 0 && want.slots == 2));
    }

    #[test]
    fn jobs_that_wait_for_the_limit_of_their_type_leave_slots_to_other_types() {
        let mut pool = Pool::idle(&[("short", 1), ("slow", 2)]);
        let (number, _) = pool.changed();
        let jobs = (0..20).map(|_| pool.job("short")).collect();
        pool.take(Event::Claimed(number, Some(Claims { jobs, exhausted: vec![], limited: vec![] })));
        let actions = pool.act();
        assert_eq!(started(&actions), 1);
        let Some(Action::Claim(_, claim)) = actions.last() else { panic!("{actions:?}") };
        assert_eq!(want(claim, "slow").map(|want| want.slots), Some(1));
    }

    #[test]
    fn jobs_that_get_no_slot_in_time_are_requeued() {
        let mut pool = Pool::idle(&[("short", 2)]);
        let (number, _) = pool.changed();
        pool.reply(number, "short", 10);
        assert!(pool.machine.wake_at(pool.now) <= Some(pool.now + MAX_WAIT));
        pool.now += MAX_WAIT;
        let actions = pool.act();
        let unclaimed = actions.iter().find_map(|action| match action {
            Action::Unclaim(leases) => Some(leases.len()),
            _ => None,
        });
        assert_eq!(unclaimed, Some(8));
    }

    #[test]
    fn a_failed_claim_is_retried_after_a_pause() {
        let mut pool = Pool::new(&[("short", 2)]);
        let (number, _) = pool.claims();
        pool.take(Event::Claimed(number, None));
        assert!(pool.act().is_empty());
        pool.now = pool.machine.wake_at(pool.now).unwrap();
        pool.claims();
    }

    #[test]
    fn a_type_that_is_no_longer_served_is_not_claimed() {
        let mut pool = Pool::idle(&[("short", 2), ("slow", 2)]);
        let types = BTreeMap::from([(job_type("slow"), 2)]);
        pool.take(Event::Capacity(Capacity { slots: 1, types, ..pool.machine.capacity.clone() }));
        let (_, claim) = pool.changed();
        assert_eq!((claim.slots, want(&claim, "short")), (1, None));
    }

    #[test]
    fn after_a_stop_nothing_starts_and_waiting_jobs_are_requeued() {
        let mut pool = Pool::idle(&[("short", 2)]);
        let (number, _) = pool.changed();
        pool.reply(number, "short", 5);
        pool.take(Event::Stop);
        let actions = pool.act();
        assert!(matches!(&actions[..], [Action::Unclaim(leases)] if leases.len() == 3), "{actions:?}");
        pool.end("short", MS);
        assert_eq!(started(&pool.act()), 0);
    }

    #[test]
    fn a_type_with_limits_is_not_claimed_ahead() {
        let mut pool = Pool::idle(&[("short", 2), ("slow", 2)]);
        let (number, claim) = pool.changed();
        assert!(want(&claim, "short").is_some_and(|want| want.ahead > 0));
        let jobs = vec![pool.job("short"), pool.job("short")];
        pool.take(Event::Claimed(number, Some(Claims { jobs, exhausted: vec![], limited: vec![job_type("short")] })));
        let actions = pool.act();
        assert_eq!(started(&actions), 2);
        assert!(!actions.iter().any(|action| matches!(action, Action::Claim(..))), "no slot is free: {actions:?}");
        pool.end("short", Duration::from_micros(50));
        assert_eq!(want(&pool.claims().1, "short"), Some(&Want { job_type: job_type("short"), slots: 1, ahead: 0 }));
    }

    #[test]
    fn a_type_that_hangs_leaves_slots_to_others() {
        for (slots, types, share) in [(8, 1, 8), (8, 2, 7), (16, 9, 14), (4, 2, 3), (3, 2, 3), (1, 5, 1)] {
            assert_eq!(default_share(slots, types), share, "{slots} slots, {types} types");
        }
    }

    #[test]
    fn a_stop_waits_for_the_pending_claim_and_requeues_its_jobs() {
        let mut pool = Pool::idle(&[("short", 2)]);
        let (number, _) = pool.changed();
        pool.take(Event::Stop);
        assert!(pool.act().is_empty() && !pool.machine.is_shut_down());
        let actions = pool.reply(number, "short", 3);
        assert!(matches!(&actions[..], [Action::Unclaim(leases)] if leases.len() == 3), "{actions:?}");
        assert!(pool.machine.is_shut_down());
    }

    #[test]
    fn a_pool_is_not_idle_while_a_rate_holds_due_jobs_back() {
        for is_held in [true, false] {
            let mut pool = Pool::new(&[("short", 2)]);
            let (number, _) = pool.claims();
            let exhausted = vec![Exhausted { job_type: job_type("short"), next_in: Some(300 * MS), is_held }];
            pool.take(Event::Claimed(number, Some(Claims { jobs: vec![], exhausted, limited: vec![] })));
            assert_eq!(pool.is_idle(), !is_held);
            pool.act();
            assert_eq!(pool.machine.wake_at(pool.now), Some(pool.now + 300 * MS));
        }
    }

    #[test]
    fn a_pool_is_idle_once_a_claim_found_nothing_and_nothing_runs() {
        let mut pool = Pool::new(&[("short", 2)]);
        assert!(!pool.is_idle(), "nothing is known yet");
        let (number, _) = pool.claims();
        assert!(!pool.is_idle(), "a claim is out");
        pool.reply(number, "short", 1);
        assert!(!pool.is_idle(), "a guest runs");
        pool.end("short", Duration::from_micros(50));
        assert!(pool.is_idle());
        pool.take(Event::Changed);
        assert!(!pool.is_idle(), "the change may be a due job");
    }
}
