//! Positions in the order of claims, which is that of their index.

use std::time::{Duration, Instant};

use tokio_postgres::Row;

use super::error::Result;
use crate::Timestamp;
use crate::policy::round_robin::Head;

/// The position of a waiting job in the order of claims: highest priority first, then by time, then by insertion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClaimPosition {
    inverse_priority: i64,
    pub(crate) scheduled_at: Timestamp,
    pub(crate) seq: i64,
}

impl ClaimPosition {
    /// Before every job.
    pub(crate) const START: Self =
        Self { inverse_priority: i64::MIN + 1, scheduled_at: Timestamp::from_millis(0), seq: 0 };

    pub(crate) fn priority(self) -> i64 {
        -self.inverse_priority
    }

    pub(crate) fn of(head: Head) -> Self {
        Self { inverse_priority: -head.priority, scheduled_at: head.scheduled_at, seq: head.job.seq() }
    }

    pub(crate) fn read(found: &Row) -> Result<Self> {
        Ok(Self {
            inverse_priority: -found.try_get::<_, i64>(1)?,
            scheduled_at: found.try_get(2)?,
            seq: found.try_get(3)?,
        })
    }
}

/// The parameters of some positions: their priorities, times and numbers.
pub(crate) fn columns(positions: &[ClaimPosition]) -> (Vec<i64>, Vec<Timestamp>, Vec<i64>) {
    let of = |position: &ClaimPosition| (position.priority(), (position.scheduled_at, position.seq));
    let (priorities, rest): (Vec<_>, Vec<_>) = positions.iter().map(of).unzip();
    let (times, seqs) = rest.into_iter().unzip();
    (priorities, times, seqs)
}

/// Where the searches for the first job of a type may begin, because all before it were claimed.
///
/// A job that is claimed leaves a dead index entry. Vacuum removes it, but not while a transaction is open that began before, such
/// as that of `pg_dump`: then every search reads all dead entries from the start. So searches that have become slow begin where the
/// last one found something. Jobs that were inserted before that, with an earlier time, wait until the next search from the start:
/// those take a twentieth of the time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SearchStart {
    found: ClaimPosition,
    /// When the last search from the start was, and how long it took.
    searched: Instant,
    took: Duration,
}

impl SearchStart {
    /// A search that takes less always begins at the start.
    const SLOW: Duration = Duration::from_millis(25);

    /// Searches from the start take this fraction of the time at most.
    const SHARE: u32 = 20;

    /// After a search from the start that began at `searched`.
    pub(crate) fn new(found: ClaimPosition, searched: Instant, took: Duration) -> Self {
        Self { found, searched, took }
    }

    /// Where the next search begins; `None` if it must begin at the start.
    pub(crate) fn position(self, now: Instant) -> Option<ClaimPosition> {
        let is_recent = now.saturating_duration_since(self.searched) < self.took * Self::SHARE;
        (self.took >= Self::SLOW && is_recent).then_some(self.found)
    }

    /// After a search from [`position`](Self::position).
    pub(crate) fn advance(&mut self, found: ClaimPosition) {
        self.found = found;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seq: i64) -> ClaimPosition {
        ClaimPosition { seq, ..ClaimPosition::START }
    }

    #[test]
    fn only_slow_searches_leave_something_out_and_only_for_a_while() {
        let (begun, ms) = (Instant::now(), Duration::from_millis);
        assert_eq!(SearchStart::new(at(7), begun, ms(24)).position(begun + ms(24)), None);
        let mut slow = SearchStart::new(at(7), begun, ms(100));
        assert_eq!(slow.position(begun + ms(100)), Some(at(7)));
        slow.advance(at(9));
        assert_eq!((slow.position(begun + ms(1999)), slow.position(begun + ms(2000))), (Some(at(9)), None));
    }
}
