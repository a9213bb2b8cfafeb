//! Tells the time by the database server's clock, without asking the server.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::Timestamp;

/// The server's time at one instant of this host's monotonic clock.
#[derive(Clone, Copy, Debug)]
struct Reading {
    server: Timestamp,
    at: Instant,
}

impl Reading {
    fn time_at(self, instant: Instant) -> Timestamp {
        self.server.after(instant.saturating_duration_since(self.at))
    }
}

/// An estimate of the server's clock, which each read corrects. It doesn't depend on this host's wall clock.
#[derive(Debug)]
pub(super) struct ServerClock(Mutex<Reading>);

impl ServerClock {
    /// Starts from the time that the server has just reported.
    pub(super) fn new(server: Timestamp, now: Instant) -> Self {
        Self(Mutex::new(Reading { server, at: now }))
    }

    pub(super) fn time_at(&self, now: Instant) -> Timestamp {
        self.0.lock().time_at(now)
    }

    /// Records that the server reported the time `server` in response to a request from the instant `asked`.
    ///
    /// The server's time is now at least `server`, and at most one round trip later. The estimate moves only as far as
    /// it must to lie in that range, so that a slow response doesn't look like a clock jump.
    pub(super) fn correct(&self, server: Timestamp, asked: Instant, now: Instant) {
        let latest = server.after(now.saturating_duration_since(asked) + Duration::from_millis(1));
        let mut reading = self.0.lock();
        let estimate = reading.time_at(now);
        if !(server..=latest).contains(&estimate) {
            *reading = Reading { server: estimate.clamp(server, latest), at: now };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const NOON: Timestamp = Timestamp::from_millis(1_800_000_000_000);

    #[test]
    fn a_slow_response_does_not_set_the_clock_back() {
        let start = Instant::now();
        let clock = ServerClock::new(NOON, start);
        clock.correct(NOON, start, start + 9 * SECOND);
        assert_eq!(clock.time_at(start + 10 * SECOND), NOON.after(10 * SECOND));
    }

    #[test]
    fn the_clock_follows_a_jump_in_either_direction() {
        let start = Instant::now();
        let clock = ServerClock::new(NOON, start);
        for server in [NOON.after(60 * SECOND), NOON.before(60 * SECOND)] {
            clock.correct(server, start, start);
            let estimate = clock.time_at(start);
            assert!(estimate >= server && estimate.since(server) <= Duration::from_millis(1), "{estimate}");
        }
    }
}
