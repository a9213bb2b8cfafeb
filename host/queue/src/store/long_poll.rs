//! A long poll waits in the store until jobs are added.
//!
//! Without it, a worker with free slots would learn of a new job after its commit and claim it with a second one. A
//! long poll runs in the transaction that adds the job, which saves a commit and two thread switches.

use std::mem;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;

use crate::{Claim, Claims, StoreError};

/// Where the reply to a long poll goes.
pub type LongPollReply = oneshot::Sender<Result<Claims, StoreError>>;

/// A claim that is shared between a worker and the store. Only the first of them to take it gets it.
#[derive(Clone)]
pub struct LongPoll(Arc<Mutex<State>>);

enum State {
    Open(Claim, LongPollReply),
    Withdrawn,
    Taken(Instant),
}

impl LongPoll {
    /// Creates a long poll and the receiver for its reply.
    pub fn new(claim: Claim) -> (Self, oneshot::Receiver<Result<Claims, StoreError>>) {
        let (reply, reply_rx) = oneshot::channel();
        (Self(Arc::new(Mutex::new(State::Open(claim, reply)))), reply_rx)
    }

    /// Withdraws the claim. Returns `false` if the store has already taken it and will reply.
    #[must_use]
    pub fn withdraw(&self) -> bool {
        let mut state = self.lock();
        if !matches!(*state, State::Open(..)) {
            return false;
        }
        *state = State::Withdrawn;
        true
    }

    /// Returns when the store took the claim, before it began the transaction; `None` if it hasn't.
    pub fn taken_at(&self) -> Option<Instant> {
        match *self.lock() {
            State::Taken(at) => Some(at),
            State::Open(..) | State::Withdrawn => None,
        }
    }

    /// Takes the claim and its reply channel, or returns `None` if it was withdrawn. Intended for backends.
    pub fn take(&self) -> Option<(Claim, LongPollReply)> {
        let mut state = self.lock();
        match mem::replace(&mut *state, State::Taken(Instant::now())) {
            State::Open(claim, reply) => Some((claim, reply)),
            other => {
                *state = other;
                None
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }
}
