//! The idle instances. Together with the running attempts, they never outnumber the slots.
//!
//! An idle instance is dropped while the pool is locked, or else counts as closing until it has been dropped. Otherwise,
//! another attempt could take its slot before wasmtime's instance pool has its memories back.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::JoinHandle;

use super::discard::Discard;
use super::instance::{Instance, Key};
use super::warm_failures::{Observed, WarmFailures};
use crate::engine::ticker::Ticker;
use crate::output::Output;

/// How often idle instances are checked, so that their memory and connections are released without a further attempt.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Pool {
    slots: usize,
    shared: Arc<Shared>,
}

struct Shared {
    state: Mutex<State>,
    /// Notified whenever a closing instance has been dropped.
    closed: Notify,
    ticker: Arc<Ticker>,
}

#[derive(Default)]
struct State {
    /// The number of attempts that occupy a slot.
    running: usize,
    /// The number of discarded instances that are running their exit hooks.
    closing: usize,
    /// Ordered from the longest idle to the most recently used.
    idle: VecDeque<Instance>,
    discards: BTreeMap<Discard, u64>,
    warm_failures: WarmFailures,
    /// The task that checks the idle instances. It ends when there are none.
    sweeper: Option<JoinHandle<()>>,
}

/// The slot of a running attempt, which is free again when this is dropped.
pub(crate) struct Slot<'a> {
    pool: &'a Pool,
    /// The instance that then takes over the slot.
    kept: Option<Instance>,
}

impl Pool {
    pub(crate) fn new(slots: u32, ticker: Arc<Ticker>) -> Self {
        let shared = Shared { state: Mutex::default(), closed: Notify::new(), ticker };
        Self { slots: slots as usize, shared: Arc::new(shared) }
    }

    /// Occupies a slot for an attempt, and returns it with an idle instance for `key`, if there is one. If there is
    /// none and no slot is empty, the instance that has been idle the longest makes way.
    pub(crate) async fn occupy(&self, key: Option<&Key>) -> (Slot<'_>, Option<Instance>) {
        let is_full =
            |state: &State| state.closing > 0 && state.running + state.idle.len() + state.closing > self.slots;
        let slot = {
            let mut state = self.shared.state.lock();
            state.running += 1;
            let slot = Slot { pool: self, kept: None };
            let instance = key.and_then(|key| self.shared.take(&mut state, key));
            while state.running + state.idle.len() > self.slots
                && let Some(oldest) = state.idle.pop_front()
            {
                self.shared.discard(&mut state, oldest, Discard::Evicted);
            }
            if instance.is_some() || !is_full(&state) {
                return (slot, instance);
            }
            slot
        };
        Box::pin(self.shared.wait_while(is_full)).await;
        (slot, None)
    }

    /// Discards the idle instances, and returns once their exit hooks have run.
    pub(crate) async fn close(&self) {
        {
            let mut state = self.shared.state.lock();
            while let Some(instance) = state.idle.pop_front() {
                self.shared.discard(&mut state, instance, Discard::Idle);
            }
        }
        self.shared.wait_while(|state| state.closing > 0).await;
    }

    /// Returns whether instances of the version in `key` may be reused.
    pub(crate) fn allows(&self, key: &Key) -> bool {
        self.shared.state.lock().warm_failures.allows(key)
    }

    /// Takes note of an attempt of the version in `key`, to find out whether it works in a reused instance.
    pub(crate) fn observe(&self, key: &Key, attempt: Observed<'_>, output: &Output) {
        self.shared.state.lock().warm_failures.observe(key, attempt, output);
    }

    /// Counts an instance that an attempt has dropped.
    pub(crate) fn count(&self, reason: Discard) {
        self.shared.state.lock().count(reason);
    }

    pub(crate) fn discards(&self) -> BTreeMap<Discard, u64> {
        self.shared.state.lock().discards.clone()
    }
}

impl Slot<'_> {
    /// Leaves `instance` in the slot, until an attempt needs either.
    pub(crate) fn keep(mut self, instance: Instance) {
        self.kept = Some(instance);
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        let mut state = self.pool.shared.state.lock();
        state.running -= 1;
        let Some(instance) = self.kept.take() else { return };
        state.idle.push_back(instance);
        if state.sweeper.as_ref().is_none_or(JoinHandle::is_finished) {
            state.sweeper = Some(tokio::spawn(sweep(Arc::downgrade(&self.pool.shared))));
        }
    }
}

impl Shared {
    /// Takes the most recently used instance for `key`, so that those which a burst has left behind expire.
    fn take(self: &Arc<Self>, state: &mut State, key: &Key) -> Option<Instance> {
        loop {
            let position = state.idle.iter().rposition(|instance| instance.key == *key)?;
            let mut instance = state.idle.remove(position)?;
            match instance.check() {
                Ok(()) => return Some(instance),
                Err(reason) => self.discard(state, instance, reason),
            }
        }
    }

    fn discard(self: &Arc<Self>, state: &mut State, mut instance: Instance, reason: Discard) {
        state.count(reason);
        if !instance.has_exit_hooks() {
            return;
        }
        state.closing += 1;
        let shared = Arc::clone(self);
        let closing = tokio::spawn({
            let ticker = Arc::clone(&self.ticker);
            async move {
                let _ticking = ticker.wake();
                instance.run_exit_hooks().await;
                drop(instance);
            }
        });
        // This task frees the slot even if the other one panics.
        tokio::spawn(async move {
            _ = closing.await;
            shared.state.lock().closing -= 1;
            shared.closed.notify_waiters();
        });
    }

    async fn wait_while(&self, condition: impl Fn(&State) -> bool) {
        loop {
            let closed = self.closed.notified();
            if !condition(&self.state.lock()) {
                return;
            }
            closed.await;
        }
    }
}

impl State {
    fn count(&mut self, reason: Discard) {
        *self.discards.entry(reason).or_default() += 1;
    }
}

async fn sweep(shared: Weak<Shared>) {
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        let Some(shared) = shared.upgrade() else { return };
        let mut state = shared.state.lock();
        for mut instance in std::mem::take(&mut state.idle) {
            match instance.check() {
                Ok(()) => state.idle.push_back(instance),
                Err(reason) => shared.discard(&mut state, instance, reason),
            }
        }
        if state.idle.is_empty() {
            state.sweeper = None;
            return;
        }
    }
}
