//! Decides when to delete old jobs.
//!
//! After the wall clock jumps forward, every job looks old. Deletion is then suspended for the length of a lease, in
//! case the clock is corrected quickly. For an hour after that, only one batch is deleted per round, which gives an
//! operator time to notice.

use std::time::{Duration, Instant, SystemTime};

use super::clock_jump::{ClockJumpDetector, Jump};

/// The pause between two rounds of deletion. A round normally deletes batches until no old job is left.
const ROUND: Duration = Duration::from_secs(60);

/// The pause between two batches of a round, so that other writers get their turn.
const PAUSE: Duration = Duration::from_millis(20);

/// Each batch that deletes nothing delays the next round by this much. Every round reads the jobs that only other types'
/// shorter retention makes look old, and there may be millions.
const EMPTY_BATCH_DELAY: Duration = Duration::from_secs(1);

/// For this long after the clock has jumped forward, each round deletes only one batch.
const CLOCK_JUMP_COOLDOWN: Duration = Duration::from_secs(3600);

/// The timing of the batches in which old jobs are deleted.
#[derive(Debug)]
pub(crate) struct Retention {
    clock: ClockJumpDetector,
    next: Instant,
    /// Set after the clock has jumped forward. Until this instant, each round deletes only one batch.
    cautious_until: Option<Instant>,
    /// How many batches of this round have deleted nothing, without being the last.
    empty_batches: u32,
}

impl Retention {
    /// Creates a timer whose first batch is due at once.
    pub(crate) fn new(wall: SystemTime, now: Instant) -> Self {
        Self { clock: ClockJumpDetector::new(wall, now), next: now, cautious_until: None, empty_batches: 0 }
    }

    /// When to ask [`may_delete`](Self::may_delete) again.
    pub(crate) fn next(&self) -> Instant {
        self.next
    }

    /// Returns whether the next batch is due. A forward jump of the clock since the last call postpones it by `lease`.
    pub(crate) fn may_delete(&mut self, lease: Duration, wall: SystemTime, now: Instant) -> bool {
        if let Some(Jump::Ahead(_)) = self.clock.take_jump(wall, now) {
            self.next = now + lease;
            self.cautious_until = Some(now + CLOCK_JUMP_COOLDOWN);
        }
        now >= self.next
    }

    /// Makes a round due, because the retention periods have changed.
    pub(crate) fn periods_changed(&mut self, now: Instant) {
        if !self.is_cautious(now) {
            self.next = now;
        }
    }

    /// Schedules the next batch after one that has deleted `jobs`. `more` says whether old jobs may be left.
    pub(crate) fn deleted(&mut self, jobs: usize, more: bool, now: Instant) {
        if more && !self.is_cautious(now) {
            self.empty_batches += u32::from(jobs == 0);
            self.next = now + PAUSE;
        } else {
            self.next = now + ROUND + EMPTY_BATCH_DELAY * std::mem::take(&mut self.empty_batches);
        }
    }

    fn is_cautious(&self, now: Instant) -> bool {
        self.cautious_until.is_some_and(|until| now < until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEASE: Duration = Duration::from_secs(15);

    #[test]
    fn batches_follow_each_other_until_no_old_job_is_left() {
        let wall = SystemTime::now();
        let start = Instant::now();
        let mut retention = Retention::new(wall, start);
        assert!(retention.may_delete(LEASE, wall, start));
        retention.deleted(1, true, start);
        assert_eq!(retention.next(), start + PAUSE);
        assert!(!retention.may_delete(LEASE, wall, start));
        assert!(retention.may_delete(LEASE, wall + PAUSE, start + PAUSE));
        retention.deleted(1, false, start + PAUSE);
        assert_eq!(retention.next(), start + PAUSE + ROUND);
    }

    #[test]
    fn batches_that_delete_nothing_delay_the_next_round() {
        let start = Instant::now();
        let mut retention = Retention::new(SystemTime::now(), start);
        for more in [true, true, false] {
            retention.deleted(0, more, start);
        }
        assert_eq!(retention.next(), start + ROUND + 2 * EMPTY_BATCH_DELAY);
        retention.deleted(0, false, start);
        assert_eq!(retention.next(), start + ROUND);
    }

    #[test]
    fn after_a_jump_ahead_nothing_is_deleted_for_a_lease_and_then_one_batch_per_round() {
        let wall = SystemTime::now();
        let start = Instant::now();
        let mut retention = Retention::new(wall, start);
        let wall = wall + Duration::from_secs(86_400);
        assert!(!retention.may_delete(LEASE, wall, start));
        assert_eq!(retention.next(), start + LEASE);
        assert!(retention.may_delete(LEASE, wall + LEASE, start + LEASE));
        retention.deleted(1, true, start + LEASE);
        assert_eq!(retention.next(), start + LEASE + ROUND);
        retention.deleted(1, true, start + CLOCK_JUMP_COOLDOWN);
        assert_eq!(retention.next(), start + CLOCK_JUMP_COOLDOWN + PAUSE);
    }
}
