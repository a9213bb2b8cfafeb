//! Rate-limits similar log lines, so that a burst of failing jobs doesn't flood the log.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::hash::Hash;
use std::time::{Duration, Instant};

/// How many events of one kind are logged per window. Further events are only counted.
const LINES: u64 = 10;

/// The period over which events of one kind are counted. It starts with the first such event.
pub(crate) const WINDOW: Duration = Duration::from_secs(1);

/// A separate rate limit for each kind of event `K`.
#[derive(Debug)]
pub(crate) struct LogLimit<K> {
    windows: HashMap<K, Window>,
}

#[derive(Debug)]
struct Window {
    start: Instant,
    events: u64,
}

/// Whether an event is logged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    Log,
    /// The event is only counted. [`LogLimit::take_suppressed`] returns the count.
    Suppress,
}

impl<K> Default for LogLimit<K> {
    fn default() -> Self {
        Self { windows: HashMap::new() }
    }
}

impl<K: Eq + Hash + Clone> LogLimit<K> {
    pub(crate) fn admit(&mut self, kind: K, now: Instant) -> Admission {
        let window = match self.windows.entry(kind) {
            Entry::Vacant(entry) => entry.insert(Window { start: now, events: 0 }),
            Entry::Occupied(entry) => entry.into_mut(),
        };
        // A window with suppressed events stays open until their count has been taken, so that the count isn't lost.
        if window.events <= LINES && now >= window.start + WINDOW {
            *window = Window { start: now, events: 0 };
        }
        window.events += 1;
        if window.events <= LINES { Admission::Log } else { Admission::Suppress }
    }

    /// Returns how many events of each kind were suppressed since the last call, and resets all limits.
    pub(crate) fn take_suppressed(&mut self) -> Vec<(K, u64)> {
        let overfull = self.windows.drain().filter(|(_, window)| window.events > LINES);
        overfull.map(|(kind, window)| (kind, window.events - LINES)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn admitted(limit: &mut LogLimit<&'static str>, kind: &'static str, events: u64, now: Instant) -> u64 {
        (0..events).map(|_| u64::from(limit.admit(kind, now) == Admission::Log)).sum()
    }

    #[test]
    fn a_flood_is_cut_and_counted_for_each_kind() {
        let mut limit = LogLimit::default();
        let now = Instant::now();
        assert_eq!(admitted(&mut limit, "a", 1_000, now), LINES);
        assert_eq!(admitted(&mut limit, "b", LINES, now), LINES);
        assert_eq!(limit.take_suppressed(), [("a", 1_000 - LINES)]);
        assert_eq!(limit.take_suppressed(), []);
        assert_eq!(admitted(&mut limit, "a", 1, now), 1);
    }

    #[test]
    fn a_slow_stream_is_never_cut() {
        let mut limit = LogLimit::default();
        let start = Instant::now();
        for second in 0..10 {
            assert_eq!(admitted(&mut limit, "a", LINES, start + second * WINDOW), LINES);
        }
        assert_eq!(limit.take_suppressed(), []);
    }

    #[test]
    fn suppressed_events_are_counted_until_they_are_taken() {
        let mut limit = LogLimit::default();
        let start = Instant::now();
        admitted(&mut limit, "a", LINES + 1, start);
        assert_eq!(admitted(&mut limit, "a", 2, start + 10 * WINDOW), 0);
        assert_eq!(limit.take_suppressed(), [("a", 3)]);
    }
}
