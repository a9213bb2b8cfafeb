//! Detects jumps of the wall clock, caused by a suspend or by setting the time.
//!
//! Leases and due times are wall-clock instants. After a jump ahead, every lease looks expired although its worker is
//! alive, and retention would delete jobs that it should keep. After a jump back, jobs wait longer than they should.

use std::time::{Duration, Instant, SystemTime};

/// Between two checks, the wall clock and the monotonic clock should advance equally. A difference greater than this
/// counts as a jump.
const TOLERANCE: Duration = Duration::from_secs(1);

/// A jump of the wall clock, and its size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Jump {
    Ahead(Duration),
    Back(Duration),
}

/// Compares the wall clock with the monotonic clock.
#[derive(Debug)]
pub(crate) struct ClockJumpDetector {
    wall: SystemTime,
    monotonic: Instant,
}

impl ClockJumpDetector {
    pub(crate) fn new(wall: SystemTime, monotonic: Instant) -> Self {
        Self { wall, monotonic }
    }

    /// The jump since the last [`take_jump`](Self::take_jump), if any.
    pub(crate) fn jump(&self, wall: SystemTime, monotonic: Instant) -> Option<Jump> {
        let expected = self.wall + monotonic.saturating_duration_since(self.monotonic);
        match wall.duration_since(expected) {
            Ok(ahead) if ahead > TOLERANCE => Some(Jump::Ahead(ahead)),
            Err(back) if back.duration() > TOLERANCE => Some(Jump::Back(back.duration())),
            _ => None,
        }
    }

    /// Returns how the wall clock has jumped since the last call, if it has. `wall` and `monotonic` are the current
    /// readings of the two clocks, and become the baseline for the next call.
    pub(crate) fn take_jump(&mut self, wall: SystemTime, monotonic: Instant) -> Option<Jump> {
        let jump = self.jump(wall, monotonic);
        *self = Self::new(wall, monotonic);
        jump
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jump_in_either_direction_is_reported_once() {
        let wall = SystemTime::now();
        let monotonic = Instant::now();
        let mut detector = ClockJumpDetector::new(wall, monotonic);
        let second = Duration::from_secs(1);
        assert_eq!(detector.take_jump(wall + second, monotonic + second), None);
        assert_eq!(detector.take_jump(wall + 60 * second, monotonic + 2 * second), Some(Jump::Ahead(58 * second)));
        assert_eq!(detector.take_jump(wall + 61 * second, monotonic + 3 * second), None);
        assert_eq!(detector.take_jump(wall, monotonic + 4 * second), Some(Jump::Back(62 * second)));
        assert_eq!(detector.take_jump(wall + second, monotonic + 5 * second), None);
    }
}
