//! Interrupts a running guest to enforce its limits and let other tasks run.
//!
//! wasmtime checks the epoch only in loops and at function entries, so a straight run of host calls would never reach the
//! epoch callback. A call hook covers those. It runs before every import, so a new import can't omit it.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use std::time::Instant;

use wasmtime::{CallHook, CallHookHandler, Store, StoreContextMut, UpdateDeadline};

use super::outcome::Interrupt;
use super::state::Host;

/// Host memory is measured at every tick, and after this many host calls plus one per handle in the last measurement.
const CALLS_PER_MEASUREMENT: usize = 32;

pub(super) fn install(store: &mut Store<Host>) {
    store.set_epoch_deadline(1);
    store.epoch_deadline_callback(|mut store| {
        // A plain `Yield` wakes itself immediately, which starves the runtime's timers and sockets.
        Ok(match checkpoint(store.data_mut())? {
            Next::Yield => UpdateDeadline::YieldCustom(1, Box::pin(tokio::task::yield_now())),
            Next::Continue => UpdateDeadline::Continue(1),
        })
    });
    store.call_hook_async(BeforeHostCall);
}

enum Next {
    Continue,
    Yield,
}

/// Returns an error if the attempt must end.
fn checkpoint(host: &mut Host) -> wasmtime::Result<Next> {
    let has_ticked = host.ticks.advance();
    host.unmeasured_calls += 1;
    if has_ticked || host.unmeasured_calls >= CALLS_PER_MEASUREMENT + host.measured_handles {
        host.measure_memory()?;
    }
    if !has_ticked {
        return Ok(Next::Continue);
    }
    let handle = host.output.handle();
    handle.tick();
    if handle.is_stopped() {
        return Err(Interrupt::Stopped.into());
    }
    if Instant::now() >= host.deadline {
        return Err(Interrupt::Deadline.into());
    }
    Ok(Next::Yield)
}

struct BeforeHostCall;

// `#[async_trait]` would allocate twice per host call. Boxing a zero-sized future doesn't allocate.
impl CallHookHandler<Host> for BeforeHostCall {
    fn handle_call_event<'hook, 'store, 'future>(
        &'hook self,
        mut store: StoreContextMut<'store, Host>,
        event: CallHook,
    ) -> Pin<Box<dyn Future<Output = wasmtime::Result<()>> + Send + 'future>>
    where
        'hook: 'future,
        'store: 'future,
    {
        let next =
            if matches!(event, CallHook::CallingHost) { checkpoint(store.data_mut()) } else { Ok(Next::Continue) };
        if matches!(next, Ok(Next::Continue)) {
            return Box::pin(poll_fn(|_| Poll::Ready(Ok(()))));
        }
        Box::pin(async move {
            next?;
            tokio::task::yield_now().await;
            // Time spent waiting for a thread isn't part of the guest's next time slice.
            store.data_mut().ticks.advance();
            Ok(())
        })
    }
}
