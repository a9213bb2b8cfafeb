//! Waiting for the I/O of several requests at once.

use std::cell::RefCell;
use std::future::poll_fn;
use std::task::Poll;
use std::time::{Duration, Instant};

use wasip2::clocks::monotonic_clock::subscribe_duration;
use wasip2::io::poll::{Pollable, poll};

use crate::http::ErrorKind;

thread_local! {
    /// What the pending futures wait for.
    static AWAITED: RefCell<Vec<Pollable>> = const { RefCell::new(Vec::new()) };
}

/// Blocks until any pending future can make progress.
///
/// It drops all pollables, because dropping a stream before its pollable is a trap. Every future must therefore be
/// polled again afterwards, and none may be dropped between its poll and this call.
pub(crate) fn wait_for_io() {
    poll(&AWAITED.take().iter().collect::<Vec<_>>());
}

/// The time limit of an exchange.
#[derive(Clone, Copy)]
pub(super) struct Deadline {
    pub(super) started: Instant,
    pub(super) timeout: Duration,
}

impl Deadline {
    /// Yields until one of `pollables` is ready, or fails if the time is over. It may return early: call it in a loop.
    pub(super) async fn wait_for(self, pollables: impl IntoIterator<Item = Pollable>) -> Result<(), ErrorKind> {
        let left = self.timeout.checked_sub(self.started.elapsed()).ok_or(ErrorKind::Timeout(self.timeout))?;
        let timer = subscribe_duration(u64::try_from(left.as_nanos()).unwrap_or(u64::MAX));
        AWAITED.with_borrow_mut(|awaited| awaited.extend(pollables.into_iter().chain([timer])));
        let mut has_yielded = false;
        poll_fn(|_| {
            if has_yielded {
                return Poll::Ready(Ok(()));
            }
            has_yielded = true;
            Poll::Pending
        })
        .await
    }
}
