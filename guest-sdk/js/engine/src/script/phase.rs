//! What the instance is being used for, and the effects that top-level code has while it is loaded.
//!
//! A snapshot is shared by all attempts, so it must not depend on anything that differs between them, such as the time,
//! random numbers or secrets. While a script is loaded, the runtime reports each use of such a thing as an effect.

use std::cell::{Cell, RefCell};

use rquickjs::convert::List;

use super::pause;
use crate::bindings::exports::jobq::engine::script::Effect;
use crate::runtime;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// QuickJS is being set up, at build time.
    Starting,
    /// The runtime is being set up, at build time. An effect is a bug.
    Building,
    /// Top-level code is running without a host.
    Loading,
    /// The instance is running an attempt, or its memory will be the start of attempts.
    Attempt,
}

thread_local! {
    static PHASE: Cell<Phase> = const { Cell::new(Phase::Starting) };
    static FIRST_EFFECT: RefCell<Option<Effect>> = const { RefCell::new(None) };
    /// Whether top-level code has needed something that can't be made up.
    static IS_STOPPED: Cell<bool> = const { Cell::new(false) };
    /// The made-up time, in milliseconds since the Unix epoch.
    static CLOCK: Cell<u64> = const { Cell::new(0) };
}

pub(crate) fn current() -> Phase {
    PHASE.get()
}

pub(crate) fn enter(phase: Phase) {
    PHASE.set(phase);
}

pub(super) fn start_loading(now_ms: u64) {
    PHASE.set(Phase::Loading);
    CLOCK.set(now_ms);
}

/// Returns the first effect since `start_loading`.
pub(super) fn finish_loading() -> Option<Effect> {
    PHASE.set(Phase::Attempt);
    IS_STOPPED.set(false);
    FIRST_EFFECT.take()
}

/// Records an effect, such as "reads the clock", with the place of the running code.
pub(crate) fn record_effect(what: &str) {
    assert!(current() == Phase::Loading, "the runtime {what} at build time");
    if FIRST_EFFECT.with_borrow(Option::is_some) {
        return;
    }
    FIRST_EFFECT.set(Some(Effect { description: what.to_owned(), plan: None }));

    let ctx = runtime::ctx();
    match runtime::call::<_, Option<List<(String, u32, u32)>>>(&ctx, "currentPlace", ()) {
        Ok(Some(List((place, line, column)))) => {
            let description = format!("{what} {place}");
            FIRST_EFFECT.set(Some(Effect { description, plan: pause::plan(line, column) }));
        }
        Ok(None) => {}
        Err(_) => drop(ctx.catch()),
    }
}

/// Returns the made-up time. It advances with each call, so that a loop that waits for the clock ends.
pub(crate) fn read_clock() -> u64 {
    record_effect("reads the clock");
    CLOCK.replace(CLOCK.get() + 1)
}

/// Ends the evaluation. Whatever the script does from now on says nothing about what it does in an attempt.
pub(crate) fn stop() {
    IS_STOPPED.set(true);
}

pub(crate) fn is_stopped() -> bool {
    IS_STOPPED.get()
}
