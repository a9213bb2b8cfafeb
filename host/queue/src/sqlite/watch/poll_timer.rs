//! Computes when the change watcher polls next. Does no I/O.
//!
//! A write to the log slightly precedes its commit becoming visible, so each write triggers several polls with
//! increasing delays. A busy queue is polled at most 100 times per second.

use std::time::{Duration, Instant};

/// The delays between the polls that follow a write event. They grow, because a slow disk can take a while to make the
/// commit visible.
const DELAYS: [Duration; 11] = [
    Duration::from_micros(300),
    Duration::from_micros(500),
    Duration::from_millis(1),
    Duration::from_millis(2),
    Duration::from_millis(4),
    Duration::from_millis(8),
    Duration::from_millis(16),
    Duration::from_millis(64),
    Duration::from_millis(128),
    Duration::from_millis(256),
    Duration::from_millis(512),
];

/// The pause after a poll that finds a commit. It doubles, up to [`MAX_BACKOFF`], while consecutive polls find commits.
const INITIAL_BACKOFF: Duration = Duration::from_millis(1);

const MAX_BACKOFF: Duration = Duration::from_millis(10);

/// The time between regular polls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PollIntervals {
    /// The interval before the first write event. Some systems never report one.
    pub(crate) polled: Duration,
    /// The interval once write events are known to work, so that polling is only a safety net.
    pub(crate) watched: Duration,
}

#[derive(Debug, Default)]
pub(crate) struct PollTimer {
    /// Whether a write event has ever arrived.
    has_events: bool,
    /// The [`DELAYS`] that are left for the latest write event. Finding a commit doesn't clear them, because the event
    /// may have come from a later transaction.
    delays: &'static [Duration],
    /// The pause after the last poll, if that found a commit or failed. Nothing cuts it short.
    pause: Option<Duration>,
    polled: Option<Instant>,
    /// When the next poll is due. `None` means one regular interval after the last poll.
    due: Option<Instant>,
}

impl PollTimer {
    /// When to poll next.
    pub(crate) fn due(&self, intervals: PollIntervals, now: Instant) -> Instant {
        let interval = if self.has_events { intervals.watched } else { intervals.polled };
        let polled = self.polled.and_then(|polled| polled.checked_add(interval));
        self.due.or(polled).unwrap_or(now)
    }

    /// Records that a caller has begun to wait for a commit. That commit may already have happened, so a poll is due at
    /// once, unless the timer is backing off.
    pub(crate) fn requested(&mut self, now: Instant) {
        if self.pause.is_none() {
            self.due = Some(now);
        }
    }

    /// Records a write event, which starts a new series of follow-up polls.
    pub(crate) fn written(&mut self, now: Instant) {
        self.has_events = true;
        self.delays = &DELAYS;
        if self.pause.is_none() {
            self.follow_up(now);
        }
    }

    /// Records a poll. `changed` says whether it found a commit.
    pub(crate) fn polled(&mut self, now: Instant, changed: bool) {
        self.polled = Some(now);
        if changed {
            let pause = self.pause.map_or(INITIAL_BACKOFF, |pause| (pause * 2).min(MAX_BACKOFF));
            self.back_off(now, pause);
        } else {
            self.pause = None;
            self.follow_up(now);
        }
    }

    /// Allows no poll until `pause` has passed, and schedules one for then.
    pub(crate) fn back_off(&mut self, now: Instant, pause: Duration) {
        self.pause = Some(pause);
        self.due = Some(now + pause);
    }

    /// Schedules the next follow-up poll, or a regular poll if none is left.
    fn follow_up(&mut self, now: Instant) {
        self.due = self.delays.split_off_first().map(|delay| now + *delay);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVALS: PollIntervals =
        PollIntervals { polled: Duration::from_millis(50), watched: Duration::from_secs(1) };

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    /// A timer whose last poll, at `now`, found nothing.
    fn idle(now: Instant) -> PollTimer {
        let mut timer = PollTimer::default();
        assert_eq!(timer.due(INTERVALS, now), now, "the first poll is immediate");
        timer.polled(now, false);
        timer
    }

    /// Makes the scheduled polls, which find nothing. Returns their times, in microseconds after `start`.
    fn follow_ups(timer: &mut PollTimer, start: Instant) -> Vec<u128> {
        let mut polls = Vec::new();
        while let Some(due) = timer.due {
            polls.push((due - start).as_micros());
            timer.polled(due, false);
        }
        polls
    }

    #[test]
    fn regular_polls_are_frequent_until_a_write_event_has_arrived() {
        let start = Instant::now();
        let mut timer = idle(start);
        assert_eq!(timer.due(INTERVALS, start), start + INTERVALS.polled);
        timer.written(start);
        follow_ups(&mut timer, start);
        assert_eq!(timer.due(INTERVALS, start), timer.polled.unwrap() + INTERVALS.watched);
    }

    #[test]
    fn polls_follow_a_write_with_growing_delays_and_end() {
        let start = Instant::now();
        let mut timer = idle(start);
        timer.written(start);
        let polls = follow_ups(&mut timer, start);
        assert_eq!(polls, [300, 800, 1800, 3800, 7800, 15_800, 31_800, 95_800, 223_800, 479_800, 991_800]);
    }

    #[test]
    fn a_commit_does_not_end_the_polls_for_a_write() {
        let start = Instant::now();
        let mut timer = idle(start);
        timer.written(start);
        timer.polled(start, true);
        assert_eq!(follow_ups(&mut timer, start).len(), DELAYS.len(), "the write may belong to another commit");
    }

    #[test]
    fn each_write_starts_the_polls_again() {
        let start = Instant::now();
        let mut timer = idle(start);
        timer.written(start);
        for _ in 0..8 {
            timer.polled(timer.due(INTERVALS, start), false);
        }
        timer.written(start + ms(100));
        let polls = follow_ups(&mut timer, start + ms(100));
        assert_eq!((polls[0], polls.len()), (300, DELAYS.len()));
    }

    #[test]
    fn a_write_during_a_pause_is_followed_up_after_it() {
        let start = Instant::now();
        let mut timer = idle(start);
        timer.back_off(start, ms(50));
        timer.written(start);
        assert_eq!(follow_ups(&mut timer, start)[..3], [50_000, 50_300, 50_800]);
    }

    #[test]
    fn a_queue_that_changes_all_the_time_is_polled_a_hundred_times_a_second() {
        let start = Instant::now();
        let mut timer = idle(start);
        let mut polls = Vec::new();
        for _ in 0..8 {
            let due = timer.due(INTERVALS, start);
            timer.polled(due, true);
            timer.requested(due);
            timer.written(due);
            polls.push((timer.due(INTERVALS, start) - due).as_millis());
        }
        assert_eq!(polls, [1, 2, 4, 8, 10, 10, 10, 10]);
        timer.polled(timer.due(INTERVALS, start), false);
        let due = timer.due(INTERVALS, start);
        timer.polled(due, true);
        assert_eq!(timer.due(INTERVALS, start) - due, ms(1), "after an idle poll it is quick again");
    }

    #[test]
    fn a_new_request_is_served_at_once() {
        let start = Instant::now();
        let mut timer = idle(start);
        timer.requested(start + ms(5));
        assert_eq!(timer.due(INTERVALS, start), start + ms(5));
    }
}
