//! Positions in claim order, which is the order of the claim index.

use std::time::{Duration, Instant};

use tokio_postgres::Row;

use super::error::Result;
use crate::Timestamp;
use crate::ops::dispatch::backend::ClaimPosition;

impl ClaimPosition {
    /// A position that comes before every job.
    pub(crate) const START: Self =
        Self { inverse_priority: i64::MIN + 1, scheduled_at: Timestamp::from_millis(0), seq: 0 };

    pub(crate) fn read(found: &Row) -> Result<Self> {
        Ok(Self {
            inverse_priority: -found.try_get::<_, i64>(1)?,
            scheduled_at: found.try_get(2)?,
            seq: found.try_get(3)?,
        })
    }
}

/// Splits positions into three array parameters: their priorities, due times and `seq`s.
pub(crate) fn columns(positions: &[ClaimPosition]) -> (Vec<i64>, Vec<Timestamp>, Vec<i64>) {
    let of = |position: &ClaimPosition| (position.priority(), (position.scheduled_at, position.seq));
    let (priorities, rest): (Vec<_>, Vec<_>) = positions.iter().map(of).unzip();
    let (times, seqs) = rest.into_iter().unzip();
    (priorities, times, seqs)
}

/// Remembers where in the claim index the search for a type's first job can resume.
///
/// Claiming a job leaves an obsolete ("dead") index entry. Vacuum can't remove it while an older transaction, such as
/// that of `pg_dump`, is open, so a search from the start of the index has to read all dead entries. Once such searches
/// become slow, most searches resume where the previous one found a job.
///
/// A job that is inserted before that position waits for the next search from the start. Those searches are spaced out
/// so that they take up at most a twentieth of the time. `docs/reference/jobs.md` states this exception to the claim
/// order (I7), with the numbers below.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SearchStart {
    found: ClaimPosition,
    /// When the last search from the start was, and how long it took.
    searched: Instant,
    took: Duration,
    /// The total number of jobs that the searches for this type have found so far.
    jobs: usize,
}

impl SearchStart {
    /// A search from the start of the index counts as slow if it takes this long. Searches resume midway only after a
    /// slow one.
    const SLOW: Duration = Duration::from_millis(8);

    /// Searches don't resume midway until this many jobs have been found. Before that there are few dead entries, so a
    /// slow search only means that the machine is busy.
    const MANY_JOBS: usize = 10_000;

    /// The interval between slow searches from the start of the index, as a multiple of the time that the last one
    /// took. For example, if it took 100 ms, searches resume midway for the next 2 seconds.
    const SHARE: u32 = 20;

    /// Creates the state for a type that hasn't been searched yet.
    pub(crate) fn new(now: Instant) -> Self {
        Self { found: ClaimPosition::START, searched: now, took: Duration::ZERO, jobs: 0 }
    }

    /// Returns where the next search resumes, or `None` if it must begin at the start of the index.
    pub(crate) fn position(self, now: Instant) -> Option<ClaimPosition> {
        let is_recent = now.saturating_duration_since(self.searched) < self.took * Self::SHARE;
        let is_slow = self.took >= Self::SLOW && self.jobs >= Self::MANY_JOBS;
        if is_slow && is_recent { Some(self.found) } else { None }
    }

    /// Records that a search has found `jobs` jobs, the first of them at `first`. If the search began at the start of
    /// the index, `from_start` says when it began and how long it took.
    pub(crate) fn record(&mut self, first: ClaimPosition, jobs: usize, from_start: Option<(Instant, Duration)>) {
        self.found = first;
        self.jobs = self.jobs.saturating_add(jobs);
        if let Some((searched, took)) = from_start {
            self.searched = searched;
            self.took = took;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seq: i64) -> ClaimPosition {
        ClaimPosition { seq, ..ClaimPosition::START }
    }

    #[test]
    fn only_slow_searches_of_a_busy_queue_leave_something_out_and_only_for_a_while() {
        let begun = Instant::now();
        let ms = Duration::from_millis;
        let mut start = SearchStart::new(begun);
        start.record(at(1), 1, Some((begun, ms(100))));
        assert_eq!(start.position(begun + ms(100)), None, "few jobs");
        start.record(at(5), SearchStart::MANY_JOBS, Some((begun, ms(7))));
        assert_eq!(start.position(begun + ms(7)), None, "a fast search");
        start.record(at(7), 1, Some((begun, ms(100))));
        assert_eq!(start.position(begun + ms(100)), Some(at(7)));
        start.record(at(9), 1, None);
        assert_eq!((start.position(begun + ms(1999)), start.position(begun + ms(2000))), (Some(at(9)), None));
    }
}
