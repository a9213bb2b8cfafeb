//! One attempt, from a free slot to its report.

use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use wasmtime::Store;
use wasmtime_wasi::WasiView as _;

use super::call::Call;
use super::outcome::{AttemptReport, EndedAttempt, GuestOutcome, GuestReturn, Interrupt};
use super::state::{Host, Times};
use super::{checkpoint, dirs, trace, wasi};
use crate::attempt_handle::AttemptHandle;
use crate::engine::Sandbox;
use crate::grants::{DirGrant, Grants};
use crate::imports::files::gate::FileGate;
use crate::imports::http::max_request;
use crate::imports::preview1;
use crate::limits::{Limits, MAX_COMPONENT_HANDLES, Metering};
use crate::load::plugin::Plugin;
use crate::output::Output;
use crate::services::follow_ups::FollowUpGate;
use crate::services::steps::StepGate;
use crate::services::{Services, follow_ups};

/// How long after its deadline a guest is stopped if no tick has reached it because it waits inside the host.
const GRACE: Duration = Duration::from_millis(50);

/// A longer time limit is treated as this one.
const MAX_TIMEOUT: Duration = Duration::from_secs(100 * 365 * 86_400);

/// Bytes that one call of a guest may copy into the host besides a value that has a limit of its own.
const EXTRA_COPY: usize = 64 << 10;

/// A guest that may have more memory than this counts as CPU-bound from its start. A single `memory.fill` or
/// `memory.copy` can't be interrupted, and takes seconds on gigabytes.
const LARGE_MEMORY: usize = 256 << 20;

impl Sandbox {
    /// Runs one attempt on a fresh instance and reports how it ended. Waits for a free slot first; the clock starts after that.
    ///
    /// The guest runs inside this future and is gone when the future is dropped.
    pub async fn run(
        &self,
        plugin: &Plugin,
        call: Call,
        limits: &Limits,
        grants: &Grants,
        handle: Arc<AttemptHandle>,
        services: Services,
    ) -> AttemptReport {
        if limits.memory > LARGE_MEMORY {
            handle.mark_cpu_bound();
            tokio::task::yield_now().await;
        }
        let Some(_slot) = slot(plugin, &handle).await else {
            return AttemptReport::not_started(GuestOutcome::Stopped);
        };
        let _ticking = self.ticker.wake();
        let start = Instant::now();
        let deadline = start + limits.timeout.min(MAX_TIMEOUT);
        let output = Arc::new(Output::new(plugin.kind(), limits, grants.secrets.clone(), handle));
        let gate = FollowUpGate::new(call.job_type.clone(), grants, services.follow_ups);
        let steps = StepGate::new(services.steps, grants.secrets.clone());
        let (enqueued_at, scheduled_at) = (call.enqueued_at, call.scheduled_at);
        let times = Times { enqueued_at, scheduled_at, started_at: SystemTime::now() };
        let trace_parent = call.trace_parent.clone();
        let (mut wasi, job) = wasi::builder(plugin.kind(), call, grants, &output);
        let mut files = FileGate::default();
        if !grants.dirs.is_empty() {
            let opening = Box::pin(dirs::open_granted(self, wasi, gate.job_type(), &grants.dirs, limits));
            (wasi, files) = match until(deadline, output.handle(), opening).await {
                Ok(Ok(opened)) => opened,
                Ok(Err(outcome)) => return AttemptReport::not_started(outcome),
                Err(interrupt) => return AttemptReport::not_started(interrupt.while_opening_dirs()),
            };
        }
        let root = self.root_of(plugin, grants);
        if let Some(Err(outcome)) = root.as_ref().map(|root| dirs::open(&mut wasi, root)) {
            return AttemptReport::not_started(outcome);
        }
        let mut wasi = wasi.build_p1();
        wasi.ctx().table.set_max_capacity(self.handles);
        let (network, ticks) = (Arc::clone(&self.network), self.ticker.subscribe());
        let mut host =
            Host::new(wasi, files, network, limits, grants, Arc::clone(&output), gate, steps, times, deadline, ticks);
        host.http.continue_trace(trace_parent.as_deref());
        if plugin.is_core_module() {
            preview1::add_dirs(&mut host.denials, &grants.dirs, root.is_some());
        }
        let mut store = store(plugin, host, limits);
        let result = {
            let run = pin!(plugin.enter(&mut store, job.as_ref()));
            until(deadline + GRACE, output.handle(), run).await.unwrap_or_else(|interrupt| Err(interrupt.into()))
        };
        let duration = start.elapsed();
        let frames = match &result {
            Ok(_) => String::new(),
            Err(error) => trace::frames(error, plugin.debug_info(), output.handle()).await,
        };
        report(plugin, limits, duration, &store, self.handles, result, &frames)
    }

    /// The empty root directory of a program that is a core module, if no other is granted.
    fn root_of(&self, plugin: &Plugin, grants: &Grants) -> Option<DirGrant> {
        let root = self.root.as_ref().filter(|_| plugin.is_core_module())?;
        let is_free = grants.dirs.iter().all(|dir| dir.guest != "/");
        is_free.then(|| DirGrant { host: root.path(), guest: "/".to_owned(), write: false })
    }
}

/// Waits for a free slot; `None` if the attempt is stopped first.
async fn slot<'a>(plugin: &'a Plugin, handle: &AttemptHandle) -> Option<tokio::sync::SemaphorePermit<'a>> {
    tokio::select! {
        biased;
        () = handle.wait_for_stop() => None,
        slot = plugin.slots().acquire() => slot.ok(),
    }
}

/// Runs `work` until it ends, the deadline passes or the attempt is stopped. Pin a large future instead of moving it here.
async fn until<T>(deadline: Instant, handle: &AttemptHandle, work: impl Future<Output = T>) -> Result<T, Interrupt> {
    tokio::select! {
        biased;
        done = work => Ok(done),
        () = handle.wait_for_stop() => Err(Interrupt::Stopped),
        () = tokio::time::sleep_until(deadline.into()) => Err(Interrupt::Deadline),
    }
}

fn store(plugin: &Plugin, host: Host, limits: &Limits) -> Store<Host> {
    let mut store = Store::new(plugin.engine(), host);
    store.limiter(|host| &mut host.memory);
    store.set_hostcall_fuel(max_copy(plugin, limits));
    store.set_max_component_handles(MAX_COMPONENT_HANDLES);
    if plugin.metering() == Metering::Fuel {
        // Only fails on an engine that counts no fuel; the guest would then end at once as out of fuel.
        _ = store.set_fuel(limits.fuel.unwrap_or(u64::MAX));
    }
    checkpoint::install(&mut store);
    store
}

/// Bytes that one call of a guest may copy into the host; a guest that exceeds them traps. There is room for a body of twice
/// its limit, so that a guest gets an error for one that is too large. A core module reads and writes files in calls as large
/// as its buffers, which are in its memory.
fn max_copy(plugin: &Plugin, limits: &Limits) -> usize {
    if plugin.is_core_module() {
        return limits.memory;
    }
    let largest = [follow_ups::MAX_BYTES, limits.max_result, max_request(limits).saturating_mul(2)];
    // The items of a list may overlap in guest memory, so a copy can be far larger than its source.
    largest.into_iter().fold(0, usize::max).min(limits.memory.saturating_mul(2)).saturating_add(EXTRA_COPY)
}

fn report(
    plugin: &Plugin,
    limits: &Limits,
    duration: Duration,
    store: &Store<Host>,
    handles: usize,
    result: wasmtime::Result<GuestReturn>,
    frames: &str,
) -> AttemptReport {
    let is_fuel_known = !result.as_ref().is_err_and(Interrupt::hit_computation);
    let fuel = if is_fuel_known { fuel_used(store, limits) } else { None };
    let host = store.data();
    let output = &host.output;
    let (kind, max_copy) = (plugin.kind(), store.hostcall_fuel());
    let outcome =
        EndedAttempt { kind, limits, handles, max_copy, memory: &host.memory, output, frames }.outcome(result);
    output.finish();
    let failed = !matches!(outcome, GuestOutcome::Completed(_) | GuestOutcome::Snoozed(_) | GuestOutcome::Stopped);
    if matches!(outcome, GuestOutcome::TimedOut(_)) {
        host.http.log_open_requests();
        host.sockets.log_open_connections();
    }
    host.denials.log(host.gate.job_type(), failed, output);
    AttemptReport { outcome, duration, fuel, peak_memory: host.memory.peak() }
}

fn fuel_used(store: &Store<Host>, limits: &Limits) -> Option<u64> {
    Some(limits.fuel?.saturating_sub(store.get_fuel().ok()?))
}

impl AttemptReport {
    fn not_started(outcome: GuestOutcome) -> Self {
        Self { outcome, duration: Duration::ZERO, fuel: None, peak_memory: 0 }
    }
}
