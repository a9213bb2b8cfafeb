//! Gives a guest its fuel, and measures how much it has used.

use wasmtime::Store;

use super::state::Host;
use crate::limits::{Limits, Metering};

/// A guest gets its fuel in portions of this size. Compiled code keeps the count in a register, and stores it only at
/// calls and when a portion is used up. This is therefore the most that goes uncounted if a guest is interrupted, or
/// traps, in a loop without calls.
const FUEL_PORTION: u64 = 10_000_000;

/// Gives the attempt its fuel and its first time slice.
pub(crate) fn start_metering(metering: Metering, store: &mut Store<Host>) {
    if metering == Metering::Fuel {
        let fuel = store.data().attempt.limits.fuel;
        // Both calls fail only on an engine that doesn't count fuel, which the condition rules out.
        _ = store.fuel_async_yield_interval(Some(FUEL_PORTION));
        _ = store.set_fuel(fuel.unwrap_or(u64::MAX));
    }
    store.set_epoch_deadline(1);
}

pub(super) fn fuel_used(store: &Store<Host>, limits: &Limits) -> Option<u64> {
    Some(limits.fuel?.saturating_sub(store.get_fuel().ok()?))
}
