//! Divides connections and memory among the kinds of request, so that no kind can starve another.

use super::quota::{Permit, Quota};
use crate::server::problem::Problem;
use crate::server::transport::slots::MAX_CONNECTIONS;

/// The maximum number of requests that may stay open waiting: claims, other long polls and streams together.
const WAITING: u32 = 288;
/// The maximum number of long polls and streams, not counting claims. The rest of [`WAITING`] is kept for claims, so
/// that clients that watch jobs can't lock out workers.
const WATCHING: u32 = 128;
/// The maximum number of concurrent requests of the kinds that have no limit of their own.
const ORDINARY: u32 = 112;
/// The maximum number of ordinary requests that are deployments, and the share of one token. They can take minutes.
const DEPLOYMENTS: (u32, u32) = (16, 2);
/// The maximum number of concurrent requests to renew leases.
const RENEWALS: u32 = 32;
/// The maximum number of concurrent readiness checks.
const PROBES: u32 = 16;

// A connection can't be evicted while its request counts against one of the limits above. The limits must add up to
// less than `MAX_CONNECTIONS`, so that some connection can always be evicted to make room for a new one.
const _: () = assert!((WAITING + ORDINARY + RENEWALS + PROBES) as usize + 64 <= MAX_CONNECTIONS);

/// Bodies larger than this many bytes have their own quota, so they can't delay smaller ones.
const LARGE_BODY: usize = 4 << 20;

/// The maximum total size in bytes of the buffered bodies that are larger than [`LARGE_BODY`].
const LARGE_BODIES: u32 = 128 << 20;

/// The maximum total size in bytes of the buffered bodies between 128 KiB and [`LARGE_BODY`]. Smaller bodies aren't
/// counted.
const SMALL_BODIES: u32 = 32 << 20;

/// The maximum total size in bytes of the bodies that handlers are processing. The limit is low because parsed JSON can
/// take many times the memory of its text.
const PARSED: u32 = 4 << 20;

/// Bodies up to this many bytes are processed at once, without waiting for a share of the memory that [`PARSED`]
/// allows.
const TINY_BODY: usize = 16 << 10;

/// A kind of request with its own concurrency limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lane {
    /// A request that does no I/O, and so needs no limit.
    Immediate,
    /// A readiness check.
    Probe,
    /// A lease renewal. Renewals have their own limit, so that a busy API doesn't make leases expire.
    Renewal,
    Ordinary,
    /// A request that loads code. It takes no share of [`PARSED`], which it would keep for too long.
    Deployment,
    /// An external worker's claim, which may wait for jobs.
    Claim,
    /// A request that waits for a job to finish.
    LongPoll,
    /// A stream of server-sent events.
    Stream,
}

/// The server's limits on concurrent requests and on the memory for their bodies.
pub(crate) struct Capacity {
    waiting: Quota,
    watching: Quota,
    ordinary: Quota,
    deployments: Quota,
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
            deployments: Quota::with_share(DEPLOYMENTS.0, DEPLOYMENTS.1),
            renewals: Quota::new(RENEWALS),
            probes: Quota::new(PROBES),
            parsed: Quota::new(PARSED),
            // Each access token gets only half of this memory, so that its stalled uploads leave room for the largest
            // body that another token may send.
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

    /// Acquires the permits that a request in `lane` needs, given that its body has `len` bytes. If a limit has been
    /// reached, claims, long polls and streams fail at once, and other requests wait.
    pub(crate) async fn enter(&self, lane: Lane, token: Option<&str>, len: usize) -> Result<Vec<Permit>, Problem> {
        let now = |quota: &Quota| {
            quota.try_acquire(token, 1).ok_or_else(|| {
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
            Lane::Deployment => vec![self.deployments.acquire(token, 1).await, self.ordinary.acquire(token, 1).await],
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
