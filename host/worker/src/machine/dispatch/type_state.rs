//! What the dispatcher tracks for each job type: its claimed jobs, its share of the slots, and whether more jobs may be
//! due.

use std::collections::{BTreeMap, VecDeque};
use std::time::Instant;

use jobq_queue::{Claimed, Priority, Quota, TenantName, TypePattern};

use crate::machine::share::reserved_slots;

/// The slots that the types of one pattern may use together.
#[derive(Clone, Debug)]
pub(crate) struct PatternShare {
    pub(crate) pattern: TypePattern,
    pub(crate) slots: usize,
    /// The tenant whose pattern this is, if any.
    pub(crate) tenant: Option<TenantName>,
    /// The limits of that tenant across all daemons.
    pub(crate) quota: Quota,
    pub(crate) max_priority: Priority,
}

/// What the last claim showed about the due jobs of a type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Backlog {
    /// More jobs may be due.
    MayHaveDue,
    /// All due jobs were claimed. Unless the queue changes, no other job is due before this instant.
    NoneDueBefore(Instant),
    /// Jobs are due, but the type is throttled until this instant.
    ThrottledUntil(Instant),
}

impl Backlog {
    /// Returns whether a claim at `now` may find a job.
    pub(super) fn may_find_job(self, now: Instant) -> bool {
        match self {
            Self::MayHaveDue => true,
            Self::NoneDueBefore(instant) | Self::ThrottledUntil(instant) => now >= instant,
        }
    }
}

/// A claimed job that waits for a slot.
#[derive(Debug)]
pub(super) struct Ready {
    pub(super) job: Claimed,
    /// The job's position in the order of claiming, across all types.
    pub(super) position: u64,
    pub(super) since: Instant,
}

/// How a pool's slots are used.
#[derive(Debug)]
pub(super) struct Load {
    pub(super) slots: usize,
    pub(super) running: usize,
    /// The number of served types that have no running job.
    pub(super) idle_types: usize,
    /// The running jobs of each pattern that has any.
    pub(super) by_pattern: BTreeMap<TypePattern, usize>,
}

/// The claimed jobs of one type, and what the pool knows about that type's jobs in the queue.
#[derive(Debug)]
pub(super) struct TypeState {
    /// How many slots the type may use, or 0 if it isn't served now.
    pub(super) limit: usize,
    pub(super) running: usize,
    pub(super) ready: VecDeque<Ready>,
    pub(super) backlog: Backlog,
    /// Whether the type has concurrency or rate limits that apply across all daemons. Such a type is never prefetched.
    pub(super) is_limited: bool,
    /// Whether the type has no `concurrency` of its own, and so has to leave some slots to idle types.
    pub(super) is_sharing: bool,
    /// The slots that the type shares with the others of its pattern. Its running jobs count even if it isn't served.
    pub(super) pattern: Option<PatternShare>,
}

impl TypeState {
    /// Returns how many more jobs of this type may start if no other type starts any.
    pub(super) fn room(&self, load: &Load) -> usize {
        let room = self.limit.saturating_sub(self.running).min(self.room_in_pattern(load));
        if !self.is_sharing {
            return room;
        }

        // Some slots are reserved for idle types, which are those with no running job. If this type is itself idle, its
        // first job may use a reserved slot.
        let first = usize::from(self.running == 0);
        let reserved = reserved_slots(load.slots, load.idle_types.saturating_sub(first));
        if reserved == 0 {
            // No slot is reserved, so only the type's own limit applies. Slots that other types are using aren't
            // subtracted, because a prefetched job takes the next slot that becomes free.
            return room;
        }
        let unreserved = load.slots.saturating_sub(load.running + reserved);
        room.min(unreserved.max(first))
    }

    /// Returns how many more jobs the types of this type's pattern may start.
    pub(super) fn room_in_pattern(&self, load: &Load) -> usize {
        let Some(share) = &self.pattern else { return usize::MAX };
        share.slots.saturating_sub(load.by_pattern.get(&share.pattern).copied().unwrap_or(0))
    }

    pub(super) fn tenant(&self) -> Option<&TenantName> {
        self.pattern.as_ref()?.tenant.as_ref()
    }

    /// Returns whether the type is no longer served and has no claimed jobs, so that its state can be dropped.
    pub(super) fn is_obsolete(&self) -> bool {
        self.limit == 0 && self.running == 0 && self.ready.is_empty()
    }
}
