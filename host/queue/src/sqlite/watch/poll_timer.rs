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

/// The range of [`DELAYS`] to use after a poll has found both a commit and a write event. The event was usually caused
/// by that same commit. It could also come from a second transaction whose commit isn't visible yet, so two extra polls
/// are scheduled.
const AFTER_A_CHANGE: std::ops::Range<usize> = 6..8;

/// The index in [`DELAYS`] to continue from if that commit is known to have had no event of its own.
const AFTER_ANOTHER_CHANGE: usize = 2;

/// While a large transaction keeps writing to the log, the delay between polls stops growing at this index in
/// [`DELAYS`].
const LONG_TRANSACTION: usize = 6;

/// The pause after a poll that finds a commit. It doubles, up to [`MAX_BACKOFF`], while consecutive polls find commits.
const INITIAL_BACKOFF: Duration = Duration::from_millis(1);

const MAX_BACKOFF: Duration = Duration::from_millis(10);

/// Once this many commits have been detected without a write event, the timer stops relying on events.
const MAX_MISSED: u32 = 3;

/// The time between regular polls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PollIntervals {
    /// The interval if write events are unavailable or unreliable.
    pub(crate) polled: Duration,
    /// The interval if write events work, so that polling is only a safety net.
    pub(crate) watched: Duration,
}

/// What a poll has shown about write events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriteEvents {
    /// The poll gave no new reason to distrust write events.
    Unchanged,
    /// Too many commits came without a write event, so the timer no longer relies on events.
    Unreliable,
}

#[derive(Debug)]
pub(crate) struct PollTimer {
    /// Whether write events are available and reliable.
    watched: bool,
    /// How many commits were detected without a write event.
    missed: u32,
    /// Whether a write event has arrived whose commit hasn't been detected yet.
    announced: bool,
    /// The index in [`DELAYS`] of the next delay, while polls are following up on a write.
    delay_index: Option<usize>,
    /// The index in [`DELAYS`] at which the follow-up polls stop.
    end: usize,
    /// Whether the last poll saw no write event, so that the next event marks the start of a transaction.
    is_idle: bool,
    /// The current backoff between polls, or `None` if the last poll found no commit.
    pause: Option<Duration>,
    polled: Option<Instant>,
    /// When the next poll is due. `None` means one regular interval after the last poll.
    due: Option<Instant>,
}

impl PollTimer {
    pub(crate) const fn new(watched: bool) -> Self {
        Self {
            watched,
            missed: 0,
            announced: false,
            delay_index: None,
            end: DELAYS.len(),
            is_idle: true,
            pause: None,
            polled: None,
            due: None,
        }
    }

    /// When to poll next.
    pub(crate) fn due(&self, intervals: PollIntervals, now: Instant) -> Instant {
        let interval = if self.watched { intervals.watched } else { intervals.polled };
        let polled = self.polled.and_then(|polled| polled.checked_add(interval));
        self.due.or(polled).unwrap_or(now)
    }

    /// Whether to wake up early for a write event.
    pub(crate) const fn waits_for_writes(&self) -> bool {
        self.watched && self.is_idle && self.pause.is_none()
    }

    /// Records that a caller has begun to wait for a commit. That commit may already have happened, so a poll is due at
    /// once, unless the timer is backing off.
    pub(crate) fn requested(&mut self, now: Instant) {
        if self.pause.is_none() {
            self.due = Some(now);
        }
    }

    /// Records a write event, which starts a series of follow-up polls.
    pub(crate) fn written(&mut self, now: Instant) {
        self.is_idle = false;
        self.delay_index = Some(1);
        self.end = DELAYS.len();
        self.due = Some(now + DELAYS[0]);
    }

    /// Records a poll. `written` says whether there was a write event since the previous poll, and `changed` whether
    /// there was a commit.
    pub(crate) fn polled(&mut self, now: Instant, written: bool, changed: bool) -> WriteEvents {
        let first = self.polled.replace(now).is_none();
        self.announced |= written;
        self.is_idle = !written;
        if !changed {
            self.pause = None;
            self.schedule(now, written);
            return WriteEvents::Unchanged;
        }

        if self.watched && !first {
            if !self.announced {
                self.missed += 1;
            }
            self.announced = written;
        }

        let pause = self.pause.map_or(INITIAL_BACKOFF, |pause| (pause * 2).min(MAX_BACKOFF));
        self.pause = Some(pause);
        self.delay_index = if written { Some(AFTER_A_CHANGE.start) } else { None };
        self.end = AFTER_A_CHANGE.end;
        self.due = Some(now + pause);

        if self.watched && self.missed >= MAX_MISSED {
            self.watched = false;
            return WriteEvents::Unreliable;
        }
        WriteEvents::Unchanged
    }

    /// Records that the commit which the last poll found may not be the one that its write event announced.
    pub(crate) fn expect_commit(&mut self) {
        self.delay_index = Some(AFTER_ANOTHER_CHANGE);
        self.end = DELAYS.len();
    }

    /// Schedules the next poll after a poll that found no commit.
    fn schedule(&mut self, now: Instant, written: bool) {
        let delay_index = match (self.delay_index, written) {
            (None, false) => None,
            (None, true) => {
                self.end = DELAYS.len();
                Some(0)
            }
            (Some(delay_index), true) => Some(delay_index.min(LONG_TRANSACTION)),
            (Some(delay_index), false) => Some(delay_index),
        };
        if let Some(index) = delay_index
            && self.watched
            && index < self.end
            && let Some(delay) = DELAYS.get(index)
        {
            self.due = Some(now + *delay);
            self.delay_index = Some(index + 1);
        } else {
            self.due = None;
            self.delay_index = None;
        }
    }

    /// Records a failed poll, and schedules the next one after `pause`.
    pub(crate) fn failed(&mut self, now: Instant, pause: Duration) {
        self.delay_index = None;
        self.pause = None;
        self.due = Some(now + pause);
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

    /// A timer that has polled once at `now` and is idle.
    fn idle(now: Instant) -> PollTimer {
        let mut timer = PollTimer::new(true);
        assert_eq!(timer.due(INTERVALS, now), now, "the first poll is immediate");
        timer.polled(now, false, true);
        timer.polled(now + ms(1), false, false);
        assert!(timer.waits_for_writes());
        timer
    }

    #[test]
    fn an_idle_timer_polls_at_its_interval() {
        let now = Instant::now();
        assert_eq!(idle(now).due(INTERVALS, now), now + ms(1) + INTERVALS.watched);
        let mut polling = PollTimer::new(false);
        polling.polled(now, false, false);
        assert_eq!(polling.due(INTERVALS, now), now + INTERVALS.polled);
        assert!(!polling.waits_for_writes());
    }

    #[test]
    fn polls_follow_a_write_with_growing_delays_and_end() {
        let start = Instant::now();
        let mut timer = idle(start);
        timer.written(start + ms(10));
        let mut polls = Vec::new();
        while timer.due.is_some() {
            let due = timer.due(INTERVALS, start);
            polls.push((due - start - ms(10)).as_micros());
            timer.polled(due, false, false);
        }
        assert_eq!(polls, [300, 800, 1800, 3800, 7800, 15_800, 31_800, 95_800, 223_800, 479_800, 991_800]);
    }

    #[test]
    fn a_commit_without_an_event_does_not_end_the_polls_for_another() {
        let start = Instant::now();
        let mut timer = idle(start);
        timer.written(start);
        timer.polled(start, true, true);
        timer.expect_commit();
        let mut polls = Vec::new();
        while let Some(due) = timer.due {
            polls.push((due - start).as_millis());
            timer.polled(due, false, false);
        }
        assert_eq!(polls, [1, 2, 4, 8, 16, 32, 96, 224, 480, 992]);
    }

    #[test]
    fn a_transaction_that_keeps_writing_is_polled_until_it_ends() {
        let start = Instant::now();
        let mut timer = idle(start);
        timer.written(start);
        for _ in 0..100 {
            assert!(!timer.waits_for_writes());
            timer.polled(timer.due(INTERVALS, start), true, false);
        }
        let last = timer.due(INTERVALS, start);
        timer.polled(last, true, false);
        assert_eq!(timer.due(INTERVALS, start) - last, ms(16), "slowly, but more often than the interval");
    }

    #[test]
    fn a_queue_that_changes_all_the_time_is_polled_a_hundred_times_a_second() {
        let start = Instant::now();
        let mut timer = idle(start);
        timer.written(start);
        let mut polls = Vec::new();
        for _ in 0..8 {
            let due = timer.due(INTERVALS, start);
            timer.polled(due, true, true);
            timer.requested(due);
            polls.push((timer.due(INTERVALS, start) - due).as_millis());
        }
        assert_eq!(polls, [1, 2, 4, 8, 10, 10, 10, 10]);
        let due = timer.due(INTERVALS, start);
        timer.polled(due, false, false);
        let due = timer.due(INTERVALS, start);
        timer.polled(due, true, true);
        assert_eq!(timer.due(INTERVALS, start) - due, ms(1), "after an idle poll it is quick again");
    }

    #[test]
    fn a_write_event_that_came_with_the_previous_commit_is_followed_up() {
        let start = Instant::now();
        let mut timer = idle(start);
        timer.written(start);
        timer.polled(timer.due(INTERVALS, start), true, true);
        timer.polled(timer.due(INTERVALS, start), false, false);
        assert!(timer.due.is_some(), "the write may belong to another commit");
        timer.polled(timer.due(INTERVALS, start), false, false);
        timer.written(start + ms(20));
        assert!(timer.due(INTERVALS, start) < start + ms(21), "and a new write triggers a poll just as quickly");
    }

    #[test]
    fn a_new_request_is_served_at_once() {
        let start = Instant::now();
        let mut timer = idle(start);
        timer.requested(start + ms(5));
        assert_eq!(timer.due(INTERVALS, start), start + ms(5));
    }

    #[test]
    fn after_three_changes_without_a_write_event_the_timer_polls() {
        let mut now = Instant::now();
        let mut timer = idle(now);
        let mut results = Vec::new();
        for _ in 0..4 {
            now += INTERVALS.watched;
            results.push(timer.polled(now, false, true));
            timer.polled(now + ms(1), false, false);
        }
        let unchanged = WriteEvents::Unchanged;
        assert_eq!(results, [unchanged, unchanged, WriteEvents::Unreliable, unchanged], "reported once");
        assert_eq!(timer.due(INTERVALS, now), now + ms(1) + INTERVALS.polled);
    }

    #[test]
    fn a_slow_commit_does_not_count_as_missed() {
        let start = Instant::now();
        let mut timer = idle(start);
        for _ in 0..9 {
            timer.written(start);
            timer.polled(timer.due(INTERVALS, start), true, false);
            while timer.due.is_some() {
                timer.polled(timer.due(INTERVALS, start), false, false);
            }
            assert_eq!(timer.polled(timer.due(INTERVALS, start), false, true), WriteEvents::Unchanged);
            timer.polled(timer.due(INTERVALS, start), false, false);
        }
        assert!(timer.waits_for_writes(), "the event came, long before the commit");
    }
}
