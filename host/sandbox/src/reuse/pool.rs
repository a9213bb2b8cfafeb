//! The idle instances. Together with the running attempts, they never outnumber the slots.
//!
//! An idle instance is always dropped while the pool is locked. Otherwise, another attempt could take its slot before
//! wasmtime's instance pool has its memories back.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::JoinHandle;

use super::discard::Discard;
use super::instance::{Instance, Key};

/// How often idle instances are checked, so that their memory and connections are released without a further attempt.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Pool {
    slots: usize,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// The number of attempts that occupy a slot.
    running: usize,
    /// Ordered from the longest idle to the most recently used.
    idle: VecDeque<Instance>,
    discards: BTreeMap<Discard, u64>,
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
    pub(crate) fn new(slots: u32) -> Self {
        Self { slots: slots as usize, state: Arc::default() }
    }

    /// Occupies a slot for an attempt, and returns it with an idle instance for `key`, if there is one. If there is
    /// none and no slot is empty, the instance that has been idle the longest makes way.
    pub(crate) fn occupy(&self, key: Option<&Key>) -> (Slot<'_>, Option<Instance>) {
        let mut state = self.state.lock();
        state.running += 1;
        let instance = key.and_then(|key| state.take(key));
        while state.running + state.idle.len() > self.slots && state.idle.pop_front().is_some() {
            state.count(Discard::Evicted);
        }
        (Slot { pool: self, kept: None }, instance)
    }

    /// Counts an instance that an attempt has dropped.
    pub(crate) fn count(&self, reason: Discard) {
        self.state.lock().count(reason);
    }

    pub(crate) fn discards(&self) -> BTreeMap<Discard, u64> {
        self.state.lock().discards.clone()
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
        let mut state = self.pool.state.lock();
        state.running -= 1;
        let Some(instance) = self.kept.take() else { return };
        state.idle.push_back(instance);
        if state.sweeper.as_ref().is_none_or(JoinHandle::is_finished) {
            state.sweeper = Some(tokio::spawn(sweep(Arc::downgrade(&self.pool.state))));
        }
    }
}

impl State {
    /// Takes the most recently used instance for `key`, so that those which a burst has left behind expire.
    fn take(&mut self, key: &Key) -> Option<Instance> {
        loop {
            let position = self.idle.iter().rposition(|instance| instance.key == *key)?;
            let mut instance = self.idle.remove(position)?;
            match instance.check() {
                Ok(()) => return Some(instance),
                Err(reason) => self.count(reason),
            }
        }
    }

    fn count(&mut self, reason: Discard) {
        *self.discards.entry(reason).or_default() += 1;
    }
}

async fn sweep(state: Weak<Mutex<State>>) {
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        let Some(state) = state.upgrade() else { return };
        let mut state = state.lock();
        for mut instance in std::mem::take(&mut state.idle) {
            match instance.check() {
                Ok(()) => state.idle.push_back(instance),
                Err(reason) => state.count(reason),
            }
        }
        if state.idle.is_empty() {
            state.sweeper = None;
            return;
        }
    }
}
