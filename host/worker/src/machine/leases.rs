//! The leases this pool holds, from the claim until the outcome of the attempt is recorded.
//!
//! A guest starts only while its lease is valid by this process's monotonic clock (I3), and not at all after the pool
//! has stopped its guests (I13).

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use jobq_queue::{JobRef, Lease};

/// All leases and the guests that run under them. `G` is a handle to a running guest.
#[derive(Debug)]
pub(crate) struct Leases<G> {
    held: BTreeMap<(JobRef, i64), Held<G>>,
    is_closed: bool,
}

#[derive(Debug)]
struct Held<G> {
    lease: Lease,
    /// How long the lease lasts after each renewal. A reload doesn't change this.
    length: Duration,
    /// The earliest instant at which the lease can expire, by this process's clock.
    until: Instant,
    state: LeaseState<G>,
}

#[derive(Debug)]
enum LeaseState<G> {
    /// The guest has not started.
    Ready,
    /// The guest runs, or it has ended and its outcome is being recorded.
    Running(G),
    /// The guest has not started and must not: the lease is no longer valid.
    Stale,
}

/// Whether a guest may start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Start {
    /// The guest may start, and counts as running from now on.
    Go,
    /// The lease was taken over or the job was cancelled, so there is nothing to unclaim.
    Lost,
    /// The lease has expired or the pool has stopped its guests, so the job must be unclaimed.
    TooLate,
}

impl<G> Default for Leases<G> {
    fn default() -> Self {
        Self { held: BTreeMap::new(), is_closed: false }
    }
}

impl<G: Clone> Leases<G> {
    /// Adds a lease that is valid for `length` from `asked`, the instant when the claim was sent.
    ///
    /// If the job was cancelled and retried, a guest of an earlier attempt may still be running here. That guest is
    /// returned, and the caller must stop it.
    pub(crate) fn add(&mut self, lease: &Lease, asked: Instant, length: Duration) -> Option<G> {
        let held = Held { lease: lease.clone(), length, until: asked + length, state: LeaseState::Ready };
        self.held.insert(key(lease), held);
        let earlier = self.held.range((lease.job, i64::MIN)..key(lease));
        // Of the job's earlier guests, only the most recent needs stopping. Each older one was stopped when the attempt
        // after it was claimed.
        earlier.rev().find_map(|(_, held)| match &held.state {
            LeaseState::Running(guest) => Some(guest.clone()),
            LeaseState::Ready | LeaseState::Stale => None,
        })
    }

    /// Decides whether the guest of `lease` may start at `now`.
    pub(crate) fn start(&mut self, lease: &Lease, guest: &G, now: Instant) -> Start {
        match self.held.get_mut(&key(lease)) {
            Some(Held { state: LeaseState::Stale, .. }) | None => Start::Lost,
            Some(held) if self.is_closed || now >= held.until => {
                held.state = LeaseState::Stale;
                Start::TooLate
            }
            Some(held) => {
                held.state = LeaseState::Running(guest.clone());
                Start::Go
            }
        }
    }

    /// Records that `leases` were renewed at `asked`, the instant when the request was sent.
    pub(crate) fn renewed(&mut self, leases: &[Lease], asked: Instant) {
        for lease in leases {
            if let Some(held) = self.held.get_mut(&key(lease)) {
                held.until = held.until.max(asked + held.length);
            }
        }
    }

    /// Records that a lease is no longer valid, and returns its guest if that has started.
    pub(crate) fn lost(&mut self, lease: &Lease) -> Option<G> {
        let held = self.held.get_mut(&key(lease))?;
        match &held.state {
            LeaseState::Running(guest) => Some(guest.clone()),
            LeaseState::Ready | LeaseState::Stale => {
                held.state = LeaseState::Stale;
                None
            }
        }
    }

    /// Forgets a lease whose outcome is recorded or whose job was unclaimed.
    pub(crate) fn remove(&mut self, lease: &Lease) {
        self.held.remove(&key(lease));
    }

    /// Prevents any further guest from starting, and returns the running guests.
    pub(crate) fn close(&mut self) -> Vec<G> {
        self.is_closed = true;
        self.running().map(|(_, guest)| guest.clone()).collect()
    }

    /// Returns all leases, including those whose guests haven't started.
    pub(crate) fn all(&self) -> Vec<Lease> {
        self.held.values().map(|held| held.lease.clone()).collect()
    }

    /// Returns the length that sets the pace of renewals: the `configured` one, unless a lease from before a reload is
    /// shorter.
    pub(crate) fn shortest_length(&self, configured: Duration) -> Duration {
        self.held.values().map(|held| held.length).fold(configured, Duration::min)
    }

    /// The running guests with their leases.
    pub(crate) fn running(&self) -> impl Iterator<Item = (&Lease, &G)> {
        self.held.values().filter_map(|held| match &held.state {
            LeaseState::Running(guest) => Some((&held.lease, guest)),
            LeaseState::Ready | LeaseState::Stale => None,
        })
    }
}

pub(crate) fn key(lease: &Lease) -> (JobRef, i64) {
    (lease.job, lease.token)
}

#[cfg(test)]
mod tests {
    use jobq_queue::WorkerName;

    use super::*;

    const LENGTH: Duration = Duration::from_secs(15);

    fn lease(seq: i64, token: i64) -> Lease {
        Lease { job: JobRef::from_seq(seq), token, worker: WorkerName::new("w") }
    }

    fn held(now: Instant) -> Leases<&'static str> {
        let mut leases = Leases::default();
        assert_eq!(leases.add(&lease(1, 1), now, LENGTH), None);
        leases
    }

    #[test]
    fn a_guest_starts_only_while_its_lease_is_valid() {
        let now = Instant::now();
        assert_eq!(held(now).start(&lease(1, 1), &"guest", now + LENGTH / 2), Start::Go);
        assert_eq!(held(now).start(&lease(1, 1), &"guest", now + LENGTH), Start::TooLate);
        assert_eq!(held(now).start(&lease(2, 1), &"guest", now), Start::Lost);
        let mut renewed = held(now);
        renewed.renewed(&[lease(1, 1)], now + LENGTH / 2);
        assert_eq!(renewed.start(&lease(1, 1), &"guest", now + LENGTH), Start::Go);
    }

    #[test]
    fn no_guest_starts_under_a_lease_that_was_taken_over() {
        let now = Instant::now();
        let mut leases = held(now);
        assert_eq!(leases.lost(&lease(1, 1)), None);
        assert_eq!(leases.start(&lease(1, 1), &"guest", now), Start::Lost);
    }

    #[test]
    fn no_guest_starts_after_guests_were_stopped() {
        let now = Instant::now();
        let mut leases = held(now);
        leases.add(&lease(2, 1), now, LENGTH);
        leases.start(&lease(1, 1), &"guest", now);
        assert_eq!(leases.close(), ["guest"]);
        assert_eq!(leases.start(&lease(2, 1), &"other", now), Start::TooLate);
    }

    #[test]
    fn a_new_attempt_of_a_job_stops_the_one_that_still_runs_here() {
        let now = Instant::now();
        let mut leases = held(now);
        leases.start(&lease(1, 1), &"old", now);
        assert_eq!(leases.add(&lease(2, 7), now, LENGTH), None);
        assert_eq!(leases.add(&lease(1, 2), now, LENGTH), Some("old"));
        leases.start(&lease(1, 2), &"new", now);
        assert_eq!(
            leases.add(&lease(1, 3), now, LENGTH),
            Some("new"),
            "the outcome of the old one is not recorded yet"
        );
    }

    #[test]
    fn a_lease_from_before_a_reload_sets_the_pace_until_it_ends() {
        let mut leases = Leases::<&str>::default();
        leases.add(&lease(1, 1), Instant::now(), LENGTH);
        assert_eq!(leases.shortest_length(LENGTH * 20), LENGTH);
        leases.remove(&lease(1, 1));
        assert_eq!(leases.shortest_length(LENGTH * 20), LENGTH * 20);
    }
}
