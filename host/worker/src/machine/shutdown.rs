//! How a pool stops: running attempts may continue for the grace period, then they are stopped, and their outcomes are
//! recorded while time is left.
//!
//! A shutdown takes at most the grace period plus one second (I13). The timeouts below use part of that second, and the
//! rest is a reserve for slow machines.

use std::time::{Duration, Instant};

/// How long the pool waits, after stopping its guests, for their outcomes to be recorded.
const FINAL_FLUSH_TIMEOUT: Duration = Duration::from_millis(500);

/// A stopping daemon's last write removes its status from the database. The write gets at least this long, even if the
/// grace period is over.
pub(crate) const DEREGISTER_TIMEOUT: Duration = Duration::from_millis(150);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    /// The outcome of every attempt is recorded.
    AllEnded,
    /// A request to stop at once, without waiting for the grace period.
    ForceStop,
    /// The instant of [`Shutdown::wake_at`] has come.
    Tick,
}

/// What the caller does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Keep waiting.
    Wait,
    /// Stop all guests and keep waiting.
    StopGuests,
    /// Stop waiting.
    Leave,
}

/// The phase of a shutdown.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Shutdown {
    /// Running attempts may end by themselves.
    Grace {
        /// The end of the grace period.
        until: Instant,
    },
    /// Guests were stopped, and their outcomes are being recorded.
    Recording {
        /// When the pool stops waiting, even if some outcomes are still unrecorded.
        until: Instant,
    },
    /// There is nothing left to wait for.
    Over,
}

impl Shutdown {
    pub(crate) fn begin(grace: Duration, now: Instant) -> Self {
        Self::Grace { until: now + grace }
    }

    /// When to send [`Event::Tick`], or `None` once shutdown is over.
    pub(crate) fn wake_at(&self) -> Option<Instant> {
        match self {
            Self::Grace { until } | Self::Recording { until } => Some(*until),
            Self::Over => None,
        }
    }

    pub(crate) fn on(&mut self, event: Event, now: Instant) -> Action {
        match (*self, event) {
            (Self::Over, _) => Action::Leave,
            (_, Event::AllEnded) => {
                *self = Self::Over;
                Action::Leave
            }
            (Self::Grace { until }, event) if event == Event::ForceStop || now >= until => {
                *self = Self::Recording { until: now + FINAL_FLUSH_TIMEOUT };
                Action::StopGuests
            }
            (Self::Recording { until }, _) if now >= until => {
                *self = Self::Over;
                Action::Leave
            }
            _ => Action::Wait,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GRACE: Duration = Duration::from_secs(25);

    #[test]
    fn attempts_that_end_within_the_grace_period_are_not_stopped() {
        let start = Instant::now();
        let mut shutdown = Shutdown::begin(GRACE, start);
        assert_eq!(shutdown.on(Event::Tick, start + GRACE / 2), Action::Wait);
        assert_eq!(shutdown.on(Event::AllEnded, start + GRACE / 2), Action::Leave);
        assert_eq!(shutdown.wake_at(), None);
    }

    #[test]
    fn shutdown_takes_at_most_the_grace_period_plus_a_second() {
        let start = Instant::now();
        let mut shutdown = Shutdown::begin(GRACE, start);
        assert_eq!(shutdown.on(Event::Tick, start + GRACE), Action::StopGuests);
        let last = shutdown.wake_at().unwrap();
        assert_eq!(shutdown.on(Event::Tick, last), Action::Leave);
        assert!(last + DEREGISTER_TIMEOUT < start + GRACE + Duration::from_secs(1));
    }

    #[test]
    fn a_second_request_stops_guests_at_once_and_a_third_changes_nothing() {
        let start = Instant::now();
        let mut shutdown = Shutdown::begin(GRACE, start);
        assert_eq!(shutdown.on(Event::ForceStop, start), Action::StopGuests);
        let until = shutdown.wake_at();
        assert_eq!(shutdown.on(Event::ForceStop, start), Action::Wait);
        assert_eq!(shutdown.wake_at(), until);
    }
}
