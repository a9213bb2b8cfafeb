//! A long poll is a claim that waits in the store until jobs are added.
//!
//! Without a long poll, an idle worker learns of a new job only after the job is committed, and needs a second
//! transaction to claim it. A long poll runs in the transaction that adds the job, which saves a commit and two thread
//! switches.

use std::mem;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;

use crate::{Claim, Claims, StoreError};

/// The channel on which the store sends the result of a long poll.
pub type LongPollReply = oneshot::Sender<Result<Claims, StoreError>>;

/// A waiting claim, shared between a worker and the store.
///
/// Either the store [takes](Self::take) the claim and replies, or the worker [withdraws](Self::withdraw) it, but never
/// both.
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

    /// Returns the time at which the store took the claim, or `None` if it hasn't. This is earlier than the start of
    /// the claim's transaction.
    pub fn taken_at(&self) -> Option<Instant> {
        match *self.lock() {
            State::Taken(at) => Some(at),
            State::Open(..) | State::Withdrawn => None,
        }
    }

    /// Takes the claim and its reply channel, so that a backend can run it. Returns `None` if the claim was already
    /// withdrawn or taken.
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
