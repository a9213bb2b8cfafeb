//! Decides when to renew this pool's leases, and when to rescue the jobs of other daemons.
//!
//! After a clock jump, a suspend or a long lock on the database, leases can be expired although their daemons are
//! alive. So a daemon that notices such an event waits for the length of one lease before it rescues expired leases,
//! which lets every daemon renew first. A daemon that has just started waits for two heartbeats, because the clock may
//! just have jumped. The jobs of a daemon that is known to be dead are always rescued at once.
//!
//! While nothing runs anywhere there is nothing to renew or to rescue, and the heartbeat slows down. Any claim is a
//! write to the queue, which every daemon notices: the next heartbeat follows within [`INTERVAL`].

use std::time::{Duration, Instant, SystemTime};

use jobq_queue::Outlook;

use super::clock_jump::{ClockJumpDetector, Jump};

/// The pause between two heartbeats while a job runs. It is short enough that logs, progress, cancel requests and the
/// jobs of a dead daemon are all handled within a second.
pub(crate) const INTERVAL: Duration = Duration::from_millis(500);

/// The pause while no job runs. A jump of the wall clock is noticed within this time.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);

/// How long the heartbeat assumes that an idle queue is still idle, unless a write is reported.
const IDLE_TRUST: Duration = Duration::from_secs(30);

/// The pause after a search for expired leases is this many times as long as the search took.
const SEARCH_SHARE: u32 = 20;

/// What one heartbeat has to do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Beat {
    /// Whether to renew all leases. If not, the heartbeat only checks which leases are no longer valid.
    pub(crate) renew: bool,
    /// How the wall clock has jumped since the last heartbeat, if it has.
    pub(crate) jump: Option<Jump>,
    /// Whether the rescue of expired leases is postponed by the length of a lease, because the clock has jumped or this
    /// heartbeat is very late.
    pub(crate) postpones_rescue: bool,
}

/// The timing of a daemon's heartbeats, lease renewals and rescues.
#[derive(Debug)]
pub(crate) struct Heartbeat {
    lease: Duration,
    clock: ClockJumpDetector,
    last_beat: Instant,
    renewed: Instant,
    rescue_expired_from: Instant,
    next_lease_search: Instant,
    outlook: Outlook,
    /// Set while the queue is idle. The heartbeat doesn't query the queue before this instant.
    nothing_to_do_until: Option<Instant>,
}

impl Heartbeat {
    pub(crate) fn new(lease: Duration, wall: SystemTime, now: Instant) -> Self {
        Self {
            lease,
            clock: ClockJumpDetector::new(wall, now),
            last_beat: now,
            renewed: now,
            rescue_expired_from: now + 2 * INTERVAL,
            next_lease_search: now,
            outlook: Outlook::Running,
            nothing_to_do_until: None,
        }
    }

    /// Applies the lease length from reloaded settings.
    pub(crate) fn set_lease(&mut self, lease: Duration) {
        self.lease = lease;
    }

    /// Records whether any daemon has a running job, or any job has a deadline that must be watched.
    pub(crate) fn set_outlook(&mut self, outlook: Outlook, now: Instant) {
        self.outlook = outlook;
        self.nothing_to_do_until = if outlook == Outlook::Idle { Some(now + IDLE_TRUST) } else { None };
    }

    /// Records a write to the queue, after which the queue may no longer be idle.
    pub(crate) fn queue_changed(&mut self) {
        self.nothing_to_do_until = None;
    }

    /// Returns whether to search the queue for missed deadlines and expired leases. An idle queue is searched only now
    /// and then.
    pub(crate) fn should_search(&self, now: Instant) -> bool {
        self.nothing_to_do_until.is_none_or(|until| now >= until)
    }

    /// Returns whether no job is running on any daemon. In that state the pause between heartbeats is long, and the
    /// caller must cut it to [`busy_pause`](Self::busy_pause) if the queue is written to.
    pub(crate) fn is_idle(&self) -> bool {
        self.outlook != Outlook::Running
    }

    /// The pause before the next heartbeat.
    pub(crate) fn pause(&self) -> Duration {
        if self.is_idle() { IDLE_INTERVAL } else { self.busy_pause() }
    }

    /// The pause while a job runs.
    pub(crate) fn busy_pause(&self) -> Duration {
        INTERVAL.min(self.lease / 4)
    }

    /// Begins a heartbeat at `now`, and returns what it has to do.
    pub(crate) fn beat(&mut self, wall: SystemTime, now: Instant) -> Beat {
        let jump = self.clock.take_jump(wall, now);
        let was_blocked = now - self.last_beat > self.pause() + self.lease / 3;
        let postpones_rescue = was_blocked || jump.is_some();
        self.last_beat = now;
        if postpones_rescue {
            self.rescue_expired_from = now + self.lease;
        }
        Beat { renew: postpones_rescue || now - self.renewed >= self.lease / 3, jump, postpones_rescue }
    }

    /// Records that the renewal requested at `asked` was committed.
    pub(crate) fn renewed(&mut self, asked: Instant) {
        self.renewed = self.renewed.max(asked);
    }

    /// Records that a call to the store failed. Other daemons probably couldn't renew their leases either, so this
    /// daemon won't rescue jobs with expired leases for the length of one lease.
    pub(crate) fn failed(&mut self, now: Instant) {
        self.rescue_expired_from = self.rescue_expired_from.max(now + self.lease);
        self.set_outlook(Outlook::Running, now);
    }

    /// Records how long a search for expired leases took, and delays the next search by up to a third of a lease.
    ///
    /// Searches can be slow on PostgreSQL. While a long transaction is open, each search reads the index entry of every
    /// job that has run since the transaction began.
    pub(crate) fn searched_leases(&mut self, took: Duration, now: Instant) {
        self.next_lease_search = now + (took * SEARCH_SHARE).min(self.lease / 3);
    }

    /// Whether the pause after the last search for expired leases is over.
    pub(crate) fn is_lease_search_due(&self, now: Instant) -> bool {
        now >= self.next_lease_search
    }

    /// Returns whether the expired leases of other daemons may be rescued.
    ///
    /// Returns `false` while rescues are postponed, and if this daemon hasn't renewed its own leases for half a lease
    /// or more. It also returns `false` if the clock has jumped since the last heartbeat, because rescues aren't
    /// postponed for that jump until the next heartbeat.
    pub(crate) fn may_rescue_expired(&self, wall: SystemTime, now: Instant) -> bool {
        now >= self.rescue_expired_from && now - self.renewed < self.lease / 2 && self.clock.jump(wall, now).is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEASE: Duration = Duration::from_secs(15);
    const SECOND: Duration = Duration::from_secs(1);

    fn started() -> (Heartbeat, SystemTime, Instant) {
        let wall = SystemTime::now();
        let now = Instant::now();
        (Heartbeat::new(LEASE, wall, now), wall, now)
    }

    #[test]
    fn leases_are_renewed_after_a_third_of_their_length() {
        let (mut heartbeat, wall, start) = started();
        let mut renewals = Vec::new();
        for beat in 1..=60 {
            let passed = beat * INTERVAL;
            if heartbeat.beat(wall + passed, start + passed).renew {
                heartbeat.renewed(start + passed);
                renewals.push(passed.as_secs());
            }
        }
        assert_eq!(renewals, [5, 10, 15, 20, 25, 30]);
    }

    #[test]
    fn a_daemon_that_just_started_rescues_expired_leases_after_two_heartbeats() {
        let (heartbeat, wall, start) = started();
        assert!(!heartbeat.may_rescue_expired(wall + INTERVAL, start + INTERVAL));
        assert!(heartbeat.may_rescue_expired(wall + 2 * INTERVAL, start + 2 * INTERVAL));
    }

    #[test]
    fn a_clock_jump_renews_at_once_and_postpones_rescue_by_a_lease() {
        let (mut heartbeat, wall, start) = started();
        let beat = heartbeat.beat(wall + 3600 * SECOND, start + INTERVAL);
        assert!(beat.renew && beat.postpones_rescue && beat.jump.is_some());
        heartbeat.renewed(start + INTERVAL);
        let may_rescue_expired = |heartbeat: &Heartbeat, passed: Duration| {
            heartbeat.may_rescue_expired(wall + 3600 * SECOND + passed - INTERVAL, start + passed)
        };
        assert!(!may_rescue_expired(&heartbeat, INTERVAL));
        heartbeat.renewed(start + 15 * SECOND);
        assert!(!may_rescue_expired(&heartbeat, LEASE));
        assert!(may_rescue_expired(&heartbeat, INTERVAL + LEASE));
    }

    #[test]
    fn a_clock_jump_since_the_last_heartbeat_prevents_rescue() {
        let (heartbeat, wall, start) = started();
        let now = 3 * INTERVAL;
        assert!(heartbeat.may_rescue_expired(wall + now, start + now));
        assert!(!heartbeat.may_rescue_expired(wall + now + 2 * SECOND, start + now));
        assert!(!heartbeat.may_rescue_expired(wall + now - 2 * SECOND, start + now));
    }

    #[test]
    fn a_pause_longer_than_a_third_of_the_lease_postpones_rescue() {
        let (mut heartbeat, wall, start) = started();
        let pause = 6 * SECOND;
        assert!(heartbeat.beat(wall + pause, start + pause).postpones_rescue);
        assert!(!heartbeat.beat(wall + pause + INTERVAL, start + pause + INTERVAL).postpones_rescue);
    }

    #[test]
    fn after_a_failure_of_the_store_other_daemons_get_a_lease_to_renew() {
        let (mut heartbeat, wall, start) = started();
        heartbeat.failed(start + SECOND);
        heartbeat.renewed(start + LEASE);
        assert!(!heartbeat.may_rescue_expired(wall + LEASE, start + LEASE));
        assert!(heartbeat.may_rescue_expired(wall + SECOND + LEASE, start + SECOND + LEASE));
    }

    #[test]
    fn a_daemon_that_cannot_renew_does_not_rescue_expired_leases() {
        let (mut heartbeat, wall, start) = started();
        for beat in 1..=15 {
            heartbeat.beat(wall + beat * INTERVAL, start + beat * INTERVAL);
        }
        assert!(!heartbeat.may_rescue_expired(wall + 15 * INTERVAL, start + 15 * INTERVAL), "7.5 s without a renewal");
        heartbeat.renewed(start + 14 * INTERVAL);
        assert!(heartbeat.may_rescue_expired(wall + 15 * INTERVAL, start + 15 * INTERVAL));
    }

    #[test]
    fn slow_searches_for_expired_leases_are_spaced_out() {
        for (took, pause) in [(SECOND / 10, 2 * SECOND), (10 * SECOND, LEASE / 3)] {
            let (mut heartbeat, wall, start) = started();
            heartbeat.searched_leases(took, start);
            let is_due = |after| heartbeat.is_lease_search_due(start + after);
            assert!(!is_due(pause - SECOND / 10) && is_due(pause), "{took:?}");
            assert!(heartbeat.may_rescue_expired(wall + SECOND, start + SECOND), "late jobs still expire");
        }
    }

    #[test]
    fn an_idle_queue_is_searched_only_after_a_write_or_a_long_time() {
        let (mut heartbeat, _, start) = started();
        heartbeat.set_outlook(Outlook::Deadlines, start);
        assert!(heartbeat.should_search(start));
        heartbeat.set_outlook(Outlook::Idle, start);
        assert!(!heartbeat.should_search(start + IDLE_INTERVAL) && heartbeat.should_search(start + IDLE_TRUST));
        heartbeat.queue_changed();
        assert!(heartbeat.should_search(start));
    }

    #[test]
    fn the_heartbeat_slows_down_while_nothing_runs() {
        let (mut heartbeat, wall, start) = started();
        assert_eq!(heartbeat.pause(), INTERVAL);
        heartbeat.set_outlook(Outlook::Idle, start);
        assert_eq!(heartbeat.pause(), IDLE_INTERVAL);
        let beat = heartbeat.beat(wall + IDLE_INTERVAL, start + IDLE_INTERVAL);
        assert!(!beat.postpones_rescue, "an idle pause is not a standstill");
        heartbeat.failed(start + IDLE_INTERVAL);
        assert_eq!(heartbeat.pause(), INTERVAL);
    }
}
