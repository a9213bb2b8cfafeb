//! Divides connections and memory among the kinds of request, so that no kind can starve another.

use super::quota::{Permit, Quota};
use crate::server::problem::Problem;
use crate::server::transport::slots::MAX_CONNECTIONS;

/// The maximum number of open claims, other long polls and streams together.
const WAITING: u32 = 288;
/// How many of the [`WAITING`] requests may be other than claims, so that clients that wait for results can't starve
/// workers.
const WATCHING: u32 = 128;
const ORDINARY: u32 = 112;
const RENEWALS: u32 = 32;
const PROBES: u32 = 16;

// Only a connection with an admitted request is safe from eviction. The limits add up to less than the number of
// connections, so a new connection always finds room.
const _: () = assert!((WAITING + ORDINARY + RENEWALS + PROBES) as usize + 64 <= MAX_CONNECTIONS);

/// Bodies larger than this many bytes have their own quota, so they can't delay smaller ones.
const LARGE_BODY: usize = 4 << 20;

/// The total size of the large bodies in memory, in bytes.
const LARGE_BODIES: u32 = 128 << 20;

/// The total size of the other bodies in memory, in bytes. Bodies of up to 128 KiB aren't counted.
const SMALL_BODIES: u32 = 32 << 20;

/// The total size of the bodies that handlers are working on, in bytes. It is low because parsing can multiply their
/// size.
const PARSED: u32 = 4 << 20;

/// Bodies up to this many bytes don't count against [`PARSED`].
const TINY_BODY: usize = 16 << 10;

/// A kind of request with its own concurrency limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lane {
    /// A request that does no I/O, and so needs no limit.
    Immediate,
    Probe,
    Renewal,
    Ordinary,
    Claim,
    LongPoll,
    Stream,
}

/// The quotas of a server.
pub(crate) struct Capacity {
    waiting: Quota,
    watching: Quota,
    ordinary: Quota,
    renewals: Quota,
    probes: Quota,
    parsed: Quota,
    large_bodies: Quota,
    small_bodies: Quota,
}

impl Default for Capacity {
    fn default() -> Self {
        Self {
            waiting: Quota::new(WAITING),
            watching: Quota::new(WATCHING),
            ordinary: Quota::new(ORDINARY),
            renewals: Quota::new(RENEWALS),
            probes: Quota::new(PROBES),
            parsed: Quota::new(PARSED),
            // Uploads can stall, so one token must leave room for the largest body of another.
            large_bodies: Quota::with_share(LARGE_BODIES, LARGE_BODIES / 2),
            small_bodies: Quota::new(SMALL_BODIES),
        }
    }
}

impl Capacity {
    /// Waits until there is memory for a body of `len` bytes.
    pub(crate) async fn buffer(&self, token: Option<&str>, len: usize) -> Permit {
        let quota = if len > LARGE_BODY { &self.large_bodies } else { &self.small_bodies };
        quota.acquire(token, len).await
    }

    /// Acquires permits for a request with a body of `len` bytes. Long polls and streams fail instead of waiting.
    pub(crate) async fn enter(&self, lane: Lane, token: Option<&str>, len: usize) -> Result<Vec<Permit>, Problem> {
        let now = |quota: &Quota| {
            quota.try_acquire(token).ok_or_else(|| {
                let problem = Problem::unavailable("too many long polls and streams are open on this daemon", 5);
                problem.hint("close some, or spread them over more daemons")
            })
        };
        Ok(match lane {
            Lane::Immediate => Vec::new(),
            Lane::Probe => vec![self.probes.acquire(token, 1).await],
            Lane::Renewal => vec![self.renewals.acquire(token, 1).await],
            Lane::Ordinary if len <= TINY_BODY => vec![self.ordinary.acquire(token, 1).await],
            Lane::Ordinary => vec![self.parsed.acquire(token, len).await, self.ordinary.acquire(token, 1).await],
            Lane::Claim => vec![now(&self.waiting)?],
            Lane::LongPoll | Lane::Stream => vec![now(&self.watching)?, now(&self.waiting)?],
        })
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn stalled_uploads_of_one_token_leave_room_for_another() {
        for (stalled, wanted) in [(1 << 20, LARGE_BODY), (8 << 20, usize::MAX)] {
            let capacity = Capacity::default();
            let _held: Vec<_> = std::iter::from_fn(|| capacity.buffer(Some("slow"), stalled).now_or_never()).collect();
            assert!(capacity.buffer(Some("other"), wanted).now_or_never().is_some(), "{stalled}");
        }
    }

    #[test]
    fn stalled_bulk_uploads_leave_room_for_results() {
        let capacity = Capacity::default();
        let _held: Vec<_> = std::iter::from_fn(|| capacity.buffer(None, usize::MAX).now_or_never()).collect();
        assert!(capacity.buffer(None, 1 << 20).now_or_never().is_some());
    }
}
