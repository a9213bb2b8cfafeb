//! Computes how long the writer leaves the lock free for other processes. The writer does the actual waiting.
//!
//! SQLite doesn't reveal that a process is waiting for its lock, and a waiting process polls only at 1, 2, 5, 10, 15,
//! 20, 25 ms and so on, so what matters is the fraction of time that the lock is free. While other processes are
//! writing, the writer therefore pauses after each transaction, in proportion to how long it held the lock. Commands
//! that arrive meanwhile join the next transaction, which saves commits.

use std::time::{Duration, Instant};

/// For this long after another process has committed, the writer pauses between its transactions.
const MEMORY: Duration = Duration::from_secs(1);

/// The shortest pause. A computed pause below this is rounded up.
const MIN_PAUSE: Duration = Duration::from_millis(1);

/// The pause after a transaction of medium length, which held the lock for 2 to 4.5 ms. After a shorter transaction,
/// the writer pauses for 3/2 of the time that it held the lock, and after a longer one for 2/3 of that time.
const SHORT_HOLD: Duration = Duration::from_millis(3);

/// The longest pause. It is long enough for every process that is waiting for the lock to try again at least once.
const MAX_PAUSE: Duration = Duration::from_millis(150);

/// Tracks recent uses of the write lock.
#[derive(Debug, Default)]
pub(crate) struct Pacer {
    last_external_commit: Option<Instant>,
    /// When the lock was released, and the pause that follows.
    released: Option<(Instant, Duration)>,
}

impl Pacer {
    /// Records that another process has committed.
    pub(crate) fn external_commit(&mut self, now: Instant) {
        self.last_external_commit = Some(now);
    }

    /// Records the end of a transaction that held the lock for `held`.
    pub(crate) fn released(&mut self, now: Instant, held: Duration) {
        let pause = (held * 3 / 2).min(SHORT_HOLD.max(held * 2 / 3));
        self.released = Some((now, pause.clamp(MIN_PAUSE, MAX_PAUSE)));
    }

    /// Whether another process has committed recently.
    fn has_other_writers(&self, now: Instant) -> bool {
        self.last_external_commit.is_some_and(|commit| now.saturating_duration_since(commit) < MEMORY)
    }

    /// How long to wait before the lock is taken again.
    pub(crate) fn pause(&self, now: Instant) -> Option<Duration> {
        if !self.has_other_writers(now) {
            return None;
        }

        let (released, pause) = self.released?;
        let left = (released + pause).saturating_duration_since(now);
        if left.is_zero() { None } else { Some(left) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    fn pause_after(held: Duration) -> Duration {
        let mut pacer = Pacer::default();
        let now = Instant::now();
        pacer.external_commit(now);
        pacer.released(now, held);
        pacer.pause(now).unwrap()
    }

    #[test]
    fn without_external_commits_there_is_no_pause() {
        let mut pacer = Pacer::default();
        let now = Instant::now();
        pacer.released(now, ms(500));
        assert_eq!(pacer.pause(now), None);
        pacer.external_commit(now);
        pacer.released(now + ms(999), ms(5));
        assert!(pacer.pause(now + ms(999)).is_some());
        assert_eq!(pacer.pause(now + ms(1000)), None, "the foreign commit is long past");
    }

    #[test]
    fn beside_other_writers_the_lock_is_free_for_at_least_two_fifths_of_the_time() {
        let shares = [1, 2, 3, 6, 30].map(|held| {
            let pause = pause_after(ms(held));
            pause.as_secs_f64() / (pause + ms(held)).as_secs_f64()
        });
        assert!(shares.iter().all(|free| *free >= 0.399), "{shares:?}");
        assert!(shares[..2].iter().all(|free| *free >= 0.599), "{shares:?}");
    }

    #[test]
    fn a_pause_is_at_least_a_millisecond_and_at_most_150() {
        assert_eq!(pause_after(Duration::from_micros(50)), ms(1));
        assert_eq!(pause_after(Duration::from_secs(60)), ms(150));
    }

    #[test]
    fn idle_time_counts_as_pause() {
        let mut pacer = Pacer::default();
        let now = Instant::now();
        pacer.external_commit(now);
        pacer.released(now, ms(2));
        assert_eq!(pacer.pause(now + ms(1)), Some(ms(2)));
        assert_eq!(pacer.pause(now + ms(3)), None);
    }
}
