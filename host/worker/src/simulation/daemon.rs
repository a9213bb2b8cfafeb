//! One simulated daemon: the state machines of a pool and the state of its process.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use jobq_queue::{Claim, Claimed, JobRef, JobType, Lease, TypeRules, WorkerName};

use super::script::{Script, TYPES, retry_policy};
use crate::machine::dispatch::{Action, Capacity, Dispatch, Event};
use crate::machine::heartbeat::Heartbeat;
use crate::machine::leases::Leases;
use crate::machine::shutdown::Shutdown;
use crate::machine::steps::StepCache;

pub(super) const LEASE: Duration = Duration::from_secs(3);

/// An attempt: its job and fencing token.
pub(super) type Key = (JobRef, i64);

/// A running guest.
pub(super) struct Guest {
    pub(super) job: Claimed,
    pub(super) kind: usize,
    pub(super) started: Instant,
    /// When this guest must have ended. Set once a later attempt of the same job has started.
    pub(super) end_by: Option<Duration>,
    pub(super) steps: GuestSteps,
}

/// The progress of a guest through its steps.
#[derive(Default)]
pub(super) struct GuestSteps {
    /// The job's steps, or `None` until they are loaded.
    pub(super) cache: Option<StepCache>,
    /// The index of the guest's current step.
    pub(super) at: usize,
    /// How many interrupted attempts `begin` reported for the current step.
    pub(super) interrupted: u32,
}

impl GuestSteps {
    pub(super) fn are_done(&self, kind: usize) -> bool {
        self.at >= TYPES[kind].steps
    }
}

/// The memory of one daemon process, which is lost when the process dies.
pub(super) struct Daemon {
    pub(super) name: WorkerName,
    pub(super) capacity: Capacity,
    pub(super) dispatch: Dispatch,
    pub(super) leases: Leases<Key>,
    pub(super) heartbeat: Heartbeat,
    pub(super) guests: BTreeMap<Key, Guest>,
    /// The attempts whose tasks were spawned but haven't been polled yet, each with the index of its job type.
    pub(super) unpolled: BTreeMap<Key, usize>,
    /// The number and the claim of the long poll that is waiting in the store, if any.
    pub(super) long_poll: Option<(u64, Claim)>,
    /// The number of tasks that a shutdown waits for: attempts, and writes that unclaim jobs.
    pub(super) open: usize,
    /// The earliest instant at which each lease can expire. The simulation tracks this itself, so that it can check the
    /// `leases` state machine against it.
    pub(super) promises: BTreeMap<Key, Instant>,
    /// The attempts whose guests have started, which the real store notes in the worker's lock file.
    pub(super) notes: BTreeSet<Key>,
    pub(super) stopping: Option<Stopping>,
    pub(super) started_at: Duration,
    pub(super) frozen_until: Option<Duration>,
    /// Whether a notice about a change of the queue is already on its way to this daemon.
    pub(super) has_notice: bool,
    /// When the dispatcher next acts without an event. A wake-up that arrives before this time is outdated, and is
    /// ignored.
    pub(super) next_wake: Option<Duration>,
    /// When the next heartbeat begins. A heartbeat event that arrives before this time is outdated, and is ignored.
    pub(super) next_beat: Option<Duration>,
    pub(super) actions: Vec<Action>,
    /// Whether an event has reached the dispatcher since it last acted.
    pub(super) must_act: bool,
    /// The last time that the daemon started a job or was unable to start any. The check for idle slots measures from
    /// this time.
    pub(super) busy_since: Duration,
}

/// A shutdown in progress.
pub(super) struct Stopping {
    pub(super) machine: Shutdown,
    pub(super) since: Duration,
    pub(super) grace: Duration,
    pub(super) down: Duration,
    pub(super) has_closed: bool,
}

impl Daemon {
    pub(super) fn new(name: String, script: &Script, slots: usize, wall: SystemTime, now: Instant) -> Self {
        let name = WorkerName::new(name);
        let types = TYPES.iter().map(|kind| (job_type(kind.name), kind.limit.unwrap_or(slots))).collect();
        let of_type = TypeRules { retry: retry_policy(), ..TypeRules::default() };
        let rules = Arc::new(TYPES.iter().map(|kind| (job_type(kind.name), of_type.clone())).collect());
        let sharing = TYPES.iter().filter(|kind| kind.limit.is_none()).map(|kind| job_type(kind.name)).collect();
        let capacity = Capacity {
            slots,
            types,
            sharing,
            patterns: BTreeMap::new(),
            has_inactive_types: false,
            lease: LEASE,
            rules,
            poll: script.poll,
        };
        Self {
            dispatch: Dispatch::new(name.clone(), capacity.clone(), 2, now),
            name,
            capacity,
            leases: Leases::default(),
            heartbeat: Heartbeat::new(LEASE, wall, now),
            guests: BTreeMap::new(),
            unpolled: BTreeMap::new(),
            long_poll: None,
            open: 0,
            promises: BTreeMap::new(),
            notes: BTreeSet::new(),
            stopping: None,
            started_at: Duration::ZERO,
            frozen_until: None,
            has_notice: false,
            next_wake: None,
            next_beat: None,
            actions: Vec::new(),
            must_act: true,
            busy_since: Duration::ZERO,
        }
    }

    /// Passes an event to the dispatcher.
    pub(super) fn take(&mut self, event: Event, now: Instant) {
        self.dispatch.take(event, now);
        self.must_act = true;
    }

    pub(super) fn running_of(&self, kind: usize) -> usize {
        self.guests.values().filter(|guest| guest.kind == kind).count()
    }

    /// Returns how many slots a type uses, counting running guests and attempts that are about to start a guest.
    pub(super) fn taken_by(&self, kind: usize) -> usize {
        self.running_of(kind) + self.unpolled.values().filter(|other| **other == kind).count()
    }

    /// Returns how many slots a type has to leave free. However many types are idle, that is one slot in eight, and at
    /// least one. A type's first job may take any slot, and so may a type with a limit of its own.
    pub(super) fn reserve_against(&self, kind: usize) -> usize {
        let is_idle = |kind: usize| self.capacity.types.contains_key(TYPES[kind].name) && self.taken_by(kind) == 0;
        if TYPES[kind].limit.is_some() || is_idle(kind) || !(0..TYPES.len()).any(is_idle) {
            return 0;
        }
        (self.capacity.slots / 8).max(1)
    }
}

pub(super) fn job_type(name: &str) -> JobType {
    JobType::parse(name).expect("a valid type")
}

pub(super) fn key(lease: &Lease) -> Key {
    (lease.job, lease.token)
}
