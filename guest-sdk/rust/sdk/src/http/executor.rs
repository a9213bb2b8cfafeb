//! Runs the futures of requests until they complete.
//!
//! The futures are private to this crate and few, so there are no wakers: a future tells the host what it waits for,
//! and all futures are polled again when any awaited event occurs.

use std::collections::BTreeMap;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};

use crate::host::wait_for_io;

pub(super) fn block_on<F: Future>(future: F) -> F::Output {
    let mut future = pin!(future);
    loop {
        match poll(future.as_mut()) {
            Poll::Ready(output) => return output,
            Poll::Pending => wait_for_io(),
        }
    }
}

/// Runs at most `concurrency` futures at once, and returns their outputs in the order of `futures`.
pub(super) fn join_all<F: Future>(futures: impl Iterator<Item = F>, concurrency: usize) -> Vec<F::Output> {
    let mut queued = futures.map(Box::pin).enumerate();
    let mut running = Vec::new();
    let mut outputs = BTreeMap::new();
    loop {
        let mut candidates = std::mem::take(&mut running).into_iter().chain(&mut queued);
        while running.len() < concurrency
            && let Some((index, mut future)) = candidates.next()
        {
            match poll(future.as_mut()) {
                Poll::Ready(output) => _ = outputs.insert(index, output),
                Poll::Pending => running.push((index, future)),
            }
        }
        if running.is_empty() {
            return outputs.into_values().collect();
        }
        wait_for_io();
    }
}

fn poll<F: Future>(future: Pin<&mut F>) -> Poll<F::Output> {
    future.poll(&mut Context::from_waker(Waker::noop()))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::poll_fn;

    use super::*;

    #[test]
    fn futures_overlap_up_to_the_limit_and_keep_their_order() {
        let running = &Cell::new(0);
        let peak = &Cell::new(0);
        let futures = (0..10).map(|index| async move {
            running.set(running.get() + 1);
            peak.set(peak.get().max(running.get()));
            // Later futures finish sooner.
            let mut rounds = index..10;
            poll_fn(|_| if rounds.next().is_some() { Poll::Pending } else { Poll::Ready(()) }).await;
            running.set(running.get() - 1);
            index
        });
        assert_eq!(join_all(futures, 3), Vec::from_iter(0..10));
        assert_eq!(peak.get(), 3);
    }
}
