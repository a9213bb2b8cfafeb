//! Interrupts a running guest to enforce its limits and let other tasks run.
//!
//! wasmtime checks the epoch only in loops and at function entries, so a straight run of host calls would never reach
//! the epoch callback. A call hook covers host calls. The hook runs before every import, so a new import can't omit it.
//!
//! The hook also runs before wasmtime's own helper functions. In wasmtime 48, compiled code ignores a failure of the
//! helper `intern_func_ref_for_gc_heap`. The error is therefore kept in `Attempt::halt`, and raised at every checkpoint
//! until the guest has stopped. No upstream report is known. `Attempt::halt` can go when an error from the hook always
//! traps.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;

use wasmtime::{CallHook, CallHookHandler, Store, StoreContextMut, UpdateDeadline};

use super::halt::{Halt, Interrupt};
use super::state::Host;
use crate::typed::allocations::Allocations;

/// The minimum number of host calls between measurements of the host memory that a guest's handles use. A measurement
/// visits every handle, so the actual interval is this number plus the number of handles, which keeps the average cost
/// per call constant. The memory is also measured at every epoch tick.
const CALLS_PER_MEASUREMENT: usize = 32;

/// The name that a profile shows for the time that an async guest spends in its event loop.
const ALL_TASKS_WAITING: &str = "all tasks waiting";

pub(super) fn install(store: &mut Store<Host>) {
    store.epoch_deadline_callback(|mut store| {
        // A plain `Yield` is rescheduled immediately, which starves tokio's timers and sockets. `YieldCustom` is
        // wasmtime's answer to that, and is needed as long as `Yield` behaves this way:
        // https://github.com/bytecodealliance/wasmtime/issues/10667
        Ok(match checkpoint(&mut store)? {
            Next::Yield => UpdateDeadline::YieldCustom(1, Box::pin(tokio::task::yield_now())),
            Next::Continue => UpdateDeadline::Continue(1),
        })
    });
    store.call_hook_async(Hook);
}

enum Next {
    Continue,
    Yield,
}

/// Enforces the limits on time and host memory, and any request to stop. It runs at every epoch tick and before every
/// host call. Once it has failed, it fails every time with the same error.
fn checkpoint(store: &mut StoreContextMut<'_, Host>) -> wasmtime::Result<Next> {
    if let Some(halt) = store.data().attempt.halt {
        return Err(halt.error());
    }
    check(store).map_err(|halt| stop(store.data_mut(), halt))
}

/// Makes every later checkpoint fail, and returns the error for this one.
fn stop(host: &mut Host, halt: Halt) -> wasmtime::Error {
    host.attempt.halt.get_or_insert(halt).error()
}

fn check(store: &mut StoreContextMut<'_, Host>) -> Result<Next, Halt> {
    let host = store.data_mut();
    host.release_reservations();
    let has_ticked = host.attempt.ticks.advance();
    host.unmeasured_calls += 1;
    if has_ticked || host.unmeasured_calls >= CALLS_PER_MEASUREMENT + host.measured_handles {
        let scheduled = store.concurrent_resource_table().map_or(0, |table| table.iter_mut().count());
        store.data_mut().measure_memory(scheduled).map_err(Halt::Memory)?;
    }
    if !has_ticked {
        return Ok(Next::Continue);
    }

    let host = store.data();
    let handle = host.attempt.output.handle();
    handle.tick();
    if handle.is_stopped() {
        return Err(Halt::Interrupt(Interrupt::Stopped));
    }
    if handle.is_overdue(host.attempt.deadline) {
        return Err(Halt::Interrupt(Interrupt::Deadline));
    }
    Ok(Next::Yield)
}

fn before_call(store: &mut StoreContextMut<'_, Host>) -> wasmtime::Result<Next> {
    store.data_mut().attempt.has_called_host = true;
    // A host function gets only the store's data, and so can't ask for the fuel itself.
    if store.data().attempt.fuel_left.is_some() {
        store.data_mut().attempt.fuel_left = store.get_fuel().ok();
    }
    checkpoint(store)
}

fn before_guest_call(host: &mut Host) -> wasmtime::Result<()> {
    let held = host.stacks.held_bytes();
    host.stacks.enter().map_err(|exceeded| stop(host, Halt::Stacks(exceeded)))?;
    if host.stacks.held_bytes() > held {
        // The next checkpoint then measures the memory.
        host.unmeasured_calls = CALLS_PER_MEASUREMENT + host.measured_handles;
    }
    Ok(())
}

/// If wasmtime may copy dynamic values out of the guest, sets how many bytes its next copy may take.
fn limit_copying(store: &mut StoreContextMut<'_, Host>, event: CallHook) {
    let host = store.data_mut();
    let copy_limit = host.copy_limit;
    let limit = match (event, copy_limit.result_overhead) {
        (CallHook::ReturningFromWasm, Some(overhead)) => room_for_result(host) / overhead,
        (CallHook::ReturningFromWasm, None) if copy_limit.has_unknown_imports => copy_limit.usual,
        (_, None) if !copy_limit.has_unknown_imports => return,
        _ => copy_limit.for_call(host.memory.room()),
    };
    store.set_hostcall_fuel(limit);
}

/// Returns the bytes that a typed export's result may take, now that the guest has returned. If this may have been the
/// export itself, the guest's clean-up can no longer grow into them.
fn room_for_result(host: &mut Host) -> usize {
    match &mut host.copy_limit.allocations {
        Some(Allocations { count: 0, is_exact }) if host.stacks.is_empty() => {
            // If the export is still to come, it needs memory too.
            host.memory.reserve_for_result(if *is_exact { 1 } else { 2 })
        }
        Some(Allocations { count, .. }) if host.stacks.is_empty() => {
            *count -= 1;
            host.memory.room()
        }
        _ => host.memory.room(),
    }
}

/// Ends the current host call, if there is one, and tells the profiler where the guest has been since the last event.
fn observe(store: &mut StoreContextMut<'_, Host>, event: CallHook) {
    let ended = store.data_mut().attempt.host_call.take();
    let host = store.data();
    let Some(profiler) = host.attempt.output.handle().profiler() else { return };
    let was_idle = matches!(event, CallHook::CallingWasm) && host.turns.is_some() && host.stacks.is_empty();
    let wait = if was_idle { Some(ALL_TASKS_WAITING) } else { ended.map(|call| call.0) };
    profiler.observe(&*store, wait);
}

fn on_call_event(store: &mut StoreContextMut<'_, Host>, event: CallHook) -> wasmtime::Result<Next> {
    observe(store, event);
    if matches!(event, CallHook::ReturningFromWasm) {
        store.data_mut().stacks.leave();
    }
    limit_copying(store, event);
    match event {
        CallHook::CallingHost => return before_call(store),
        CallHook::CallingWasm => before_guest_call(store.data_mut())?,
        CallHook::ReturningFromWasm | CallHook::ReturningFromHost => {}
    }
    Ok(Next::Continue)
}

struct Hook;

// This is implemented without `#[async_trait]`, which would allocate twice per host call. The common path returns a
// zero-sized future, and boxing that doesn't allocate.
impl CallHookHandler<Host> for Hook {
    fn handle_call_event<'hook, 'store, 'future>(
        &'hook self,
        mut store: StoreContextMut<'store, Host>,
        event: CallHook,
    ) -> Pin<Box<dyn Future<Output = wasmtime::Result<()>> + Send + 'future>>
    where
        'hook: 'future,
        'store: 'future,
    {
        let next = on_call_event(&mut store, event);
        if matches!(next, Ok(Next::Continue)) {
            return Box::pin(poll_fn(|_| Poll::Ready(Ok(()))));
        }
        Box::pin(async move {
            next?;
            // If the attempt is dropped during the yield, wasmtime resumes the guest with an error, which compiled code
            // may ignore. Setting `halt` first makes the next checkpoint fail too.
            store.data_mut().attempt.halt = Some(Halt::Interrupt(Interrupt::Stopped));
            tokio::task::yield_now().await;
            store.data_mut().attempt.halt = None;
            // Skip the ticks that passed during the yield, so that the guest resumes with a new time slice.
            store.data_mut().attempt.ticks.advance();
            Ok(())
        })
    }
}
