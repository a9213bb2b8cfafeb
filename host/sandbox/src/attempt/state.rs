//! The state that the host keeps for one guest: the data of its store.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Instant, SystemTime};

use wasmtime::Trap;
use wasmtime::component::{Func, ResourceTableError, TypedFunc};
use wasmtime_wasi::filesystem::WasiFilesystemCtxView;
use wasmtime_wasi::p1::WasiP1Ctx;
use wasmtime_wasi::sockets::WasiSocketsCtxView;
use wasmtime_wasi::{WasiCtxBuilder, WasiCtxView, WasiView};
use wasmtime_wasi_http::{WasiHttpCtx, WasiHttpCtxView, WasiHttpView};

use super::call::Kind;
use super::halt::{BlockingCall, Halt, HostCall};
use super::trace::Sample;
use super::turns::Turns;
use crate::attempt_handle::AttemptHandle;
use crate::bindings::exports::jobq::handler::handler;
use crate::bindings::jobq::handler::types::JobError;
use crate::engine::ticker::Ticks;
use crate::grants::secrets::Secrets;
use crate::grants::{DirGrant, Grants};
use crate::imports::files::descriptor::Files;
use crate::imports::files::gate::FileGate;
use crate::imports::host_memory;
use crate::imports::http::HttpGate;
use crate::imports::network::Network;
use crate::imports::preview1::builtin_dirs::BuiltinDirs;
use crate::imports::sockets::{SocketGate, Sockets};
use crate::imports::wasi3::reservation::{Reservation, Reservations};
use crate::limits::memory::{HostMemoryExceeded, Memory};
use crate::limits::stacks::Stacks;
use crate::limits::{Limits, Metering};
use crate::output::Output;
use crate::output::denials::Denials;
use crate::output::sink::CurrentOutput;
use crate::reuse::discard::Discard;
use crate::script::source::Source;
use crate::services::continuation::{Spent, Standing, share};
use crate::services::follow_ups::FollowUpGate;
use crate::services::memory_steps::MemorySteps;
use crate::services::step_gate::StepGate;
use crate::typed::allocations::Allocations;
use crate::typed::footprint::MAX_OVERHEAD_WITHOUT_FLAGS;

/// The host's side of one instance. Everything but [`attempt`](Self::attempt) lasts as long as the instance does.
pub(crate) struct Host {
    /// This field is declared before `wasi` so that it is dropped first, which aborts uploads before their handles are
    /// dropped.
    pub(crate) attempt: Box<Attempt>,
    /// The context and the handles of WASI 0.2 and 0.3, and the file descriptors of preview 1.
    wasi: WasiP1Ctx,
    http_ctx: WasiHttpCtx,
    /// Where the guest's open stdout and stderr streams write.
    stdio: CurrentOutput,
    pub(crate) sockets: SocketGate,
    pub(crate) files: FileGate,
    pub(crate) dirs: Vec<DirGrant>,
    /// wasmtime-wasi's handle for a component's `/tmp`, or `None` until the guest first uses that directory.
    tmp: Option<u32>,
    pub(crate) builtin_dirs: BuiltinDirs,
    /// The values of `wasi:config`. Empty unless the guest imports it.
    pub(crate) config: BTreeMap<String, String>,
    pub(crate) memory: Memory,
    pub(super) stacks: Stacks,
    reservations: Reservations,
    /// The queue of calls that need exclusive access to the host. `None` unless the guest's export is asynchronous.
    pub(super) turns: Option<Turns<Self>>,
    pub(crate) script_source: Source,
    /// The `handle` function, once a handler has been instantiated.
    pub(crate) handler: Option<handler::Guest>,
    /// Runs the guest's exit hooks, if it can have any.
    pub(crate) exit_hooks: Option<ExitHooks>,
    /// The typed export, once its instance has served an attempt.
    pub(crate) function: Option<Func>,
    pub(crate) copy_limit: CopyLimit,
    /// The number of host calls since memory was last measured.
    pub(super) unmeasured_calls: usize,
    /// The number of handles that the last measurement of memory found.
    pub(super) measured_handles: usize,
}

/// How many bytes wasmtime may copy out of the guest at once.
#[derive(Clone, Copy, Default)]
pub(crate) struct CopyLimit {
    /// The limit for a host call, and for a handler's result.
    pub(crate) usual: usize,
    /// The most bytes that the host allocates for each byte of a result that it copies. This is set only for a typed
    /// export, whose result is limited by the guest's free memory instead of by `usual`.
    pub(crate) result_overhead: Option<usize>,
    /// Like `result_overhead`, for the arguments of other host calls. This is set only for an async typed export,
    /// because the host call that passes its result can't be distinguished from the others.
    pub(crate) call_overhead: Option<usize>,
    /// Whether the guest has unknown imports. wasmtime copies their arguments as dynamic values before they trap, and
    /// such a call can't be distinguished from the others.
    pub(crate) has_unknown_imports: bool,
    /// The allocator calls that remain before a synchronous typed export runs.
    pub(crate) allocations: Option<Allocations>,
}

/// The function `exit-hooks.run` of an instance.
pub(crate) struct ExitHooks {
    pub(crate) run: TypedFunc<(), (Result<(), String>,)>,
    pub(crate) metering: Metering,
}

impl CopyLimit {
    /// Returns the limit for a host call, if the guest has `room` bytes of free memory.
    pub(super) fn for_call(self, room: usize) -> usize {
        let usual =
            if self.has_unknown_imports { self.usual.min(room / MAX_OVERHEAD_WITHOUT_FLAGS) } else { self.usual };
        let Some((of_result, of_call)) = self.result_overhead.zip(self.call_overhead) else { return usual };
        // A call may exceed the usual limit only if its values would fit into `room` regardless of their type.
        usual.max(room / of_call).min(room / of_result)
    }
}

/// The host's side of one attempt. An instance that is reused gets a new one.
pub(crate) struct Attempt {
    pub(crate) http: HttpGate,
    pub(crate) denials: Denials,
    pub(crate) output: Arc<Output>,
    pub(crate) follow_ups: FollowUpGate,
    pub(crate) steps: StepGate,
    /// How the handler has ended, if the guest reported that before finishing its other work.
    pub(crate) returned: Option<Result<(), JobError>>,
    /// Whether a wait has ended the attempt.
    pub(crate) is_suspended: bool,
    /// Whether the job is dead if this attempt fails without finishing a step.
    pub(super) is_last: bool,
    pub(super) is_script: bool,
    /// Why the result can't be stored, if that is already known.
    pub(crate) withheld: Option<String>,
    /// The frames that the engine of a script last reported.
    pub(crate) sample: Option<Sample>,
    pub(crate) times: Times,
    pub(crate) limits: Limits,
    /// When the attempt reaches its time limit.
    pub(crate) deadline: Instant,
    /// The fuel that was left at the latest host call, if fuel is limited.
    pub(super) fuel_left: Option<u64>,
    /// Whether the guest has made a host call.
    pub(super) has_called_host: bool,
    /// Whether an earlier attempt has used the instance.
    pub(super) is_warm: bool,
    /// Whether the instance may serve another attempt.
    pub(crate) is_reusable: bool,
    /// Why the guest has asked for its instance to be discarded, if it has.
    pub(crate) retirement: Option<Discard>,
    pub(super) ticks: Ticks,
    /// Why the guest must end, once a check of its limits in `checkpoint.rs` has failed. Every later check fails for
    /// the same reason.
    pub(super) halt: Option<Halt>,
    /// The host call that is in progress, if it is one that can wait.
    pub(super) host_call: Option<HostCall>,
}

/// The wall-clock times that a guest can read through the `context` interface.
pub(crate) struct Times {
    pub(crate) enqueued_at: SystemTime,
    pub(crate) scheduled_at: SystemTime,
    pub(crate) started_at: SystemTime,
}

impl Host {
    pub(crate) fn new(
        attempt: Box<Attempt>,
        wasi: WasiP1Ctx,
        stdio: CurrentOutput,
        files: FileGate,
        network: Arc<Network>,
        grants: &Grants,
    ) -> Self {
        let output = Arc::clone(&attempt.output);
        let sockets = SocketGate::new(network, grants, &attempt.limits, attempt.follow_ups.job_type(), output);
        let memory = Memory::new(&attempt.limits);
        Self {
            attempt,
            wasi,
            http_ctx: HttpGate::context(),
            stdio,
            sockets,
            files,
            dirs: grants.dirs.clone(),
            tmp: None,
            builtin_dirs: BuiltinDirs::default(),
            config: BTreeMap::new(),
            memory,
            stacks: Stacks::default(),
            reservations: Reservations::default(),
            turns: None,
            script_source: Source::default(),
            handler: None,
            exit_hooks: None,
            function: None,
            copy_limit: CopyLimit::default(),
            unmeasured_calls: 0,
            measured_handles: 0,
        }
    }

    /// Hands a warm instance to its next attempt, which has the same limits and grants. `wasi` has that attempt's
    /// environment variables.
    pub(super) fn start_attempt(&mut self, attempt: Box<Attempt>, mut wasi: WasiCtxBuilder) {
        self.stdio.set(Arc::clone(&attempt.output));
        self.stdio.add_to(&mut wasi);
        std::mem::swap(self.wasi.ctx().ctx.cli(), wasi.build().cli());

        self.sockets.start_attempt(Arc::clone(&attempt.output));
        self.files.start_attempt();
        self.memory.start_attempt();
        self.attempt = attempt;
        self.attempt.is_warm = true;
    }

    /// Gives the exit hooks of an idle instance their own log, and the budgets of an attempt that ends at `deadline`.
    pub(crate) fn start_exit(&mut self, grants: &Grants, handle: Arc<AttemptHandle>, deadline: Instant) {
        let attempt = &mut *self.attempt;
        let output = Arc::new(Output::new(Kind::Handler, &attempt.limits, grants.secrets.clone(), handle));
        let job_type = attempt.follow_ups.job_type();
        let network = self.sockets.network();
        attempt.http = HttpGate::new(network, grants, &attempt.limits, deadline, job_type, Arc::clone(&output));
        attempt.denials = Denials::new(grants, Kind::Handler);
        attempt.output = Arc::clone(&output);
        attempt.deadline = deadline;
        self.stdio.set(Arc::clone(&output));
        self.sockets.start_attempt(output);
        self.files.start_attempt();
    }

    /// Records that the guest is in a host call that can wait, so that its profile and a timeout's error can name the
    /// call.
    pub(crate) fn in_call(&mut self, name: &'static str) -> &mut Self {
        self.attempt.host_call = Some(HostCall(name));
        self
    }

    /// Like [`in_call`](Self::in_call), for a call that passes its future to [`BlockingCall::run`].
    pub(crate) fn begin_call(&mut self, name: &'static str) -> BlockingCall {
        let Attempt { output, deadline, .. } = &*self.in_call(name).attempt;
        BlockingCall { name: HostCall(name), output: Arc::clone(output), deadline: *deadline }
    }

    /// Returns what decides whether the attempt may begin another step.
    pub(crate) fn standing(&self) -> Standing {
        let Attempt { limits, output, deadline, http, follow_ups, fuel_left, is_warm, .. } = &*self.attempt;
        let time_left = output.handle().postponed(*deadline).saturating_duration_since(Instant::now());
        let spent = Spent {
            fuel: limits.fuel.zip(*fuel_left).map_or(0.0, |(limit, left)| 1.0 - share(left, limit)),
            requests: http.spent_requests(),
            connections: self.sockets.spent_connections(),
            transfer: self.sockets.spent_transfer(),
            writes: self.files.spent_writes(),
            follow_ups: follow_ups.spent(),
            ..Spent::of_time(limits.timeout.saturating_sub(time_left), limits.timeout)
        };
        // An interruption would end a job that is in its last attempt, even if its files are only leftovers.
        let needs_tmp = self.files.tmp_history.may_be_needed() && !self.attempt.is_last;
        let would_lose_files = needs_tmp || self.files.emptied.has_written() || self.buffered_file().is_some();
        Standing { spent, is_warm: *is_warm, would_lose_files }
    }

    /// Returns the path of a granted file for which the guest may hold unwritten bytes. The engine of a script writes
    /// those itself before its attempt ends, but it can't commit the SQLite transaction that an open journal shows.
    pub(super) fn buffered_file(&self) -> Option<&str> {
        self.files.written_files().find(|path| !self.attempt.is_script || path.ends_with("-journal"))
    }

    /// Drops the caller's services, which an idle instance would otherwise keep alive.
    pub(crate) fn release_services(&mut self) {
        self.attempt.follow_ups.close();
        self.attempt.steps = StepGate::new(Arc::new(MemorySteps::default()), Secrets::default());
    }

    /// Counts what the host now holds for the guest against its memory limit. `scheduled` is the number of entries
    /// that wasmtime keeps for the guest's tasks, streams and futures.
    pub(super) fn measure_memory(&mut self, scheduled: usize) -> Result<(), HostMemoryExceeded> {
        self.unmeasured_calls = 0;
        self.measured_handles = self.wasi.ctx().table.iter_mut().count() + scheduled;
        let handles = host_memory::estimate(self.wasi.ctx().table, scheduled);
        let connections = self.attempt.http.held_bytes() + self.sockets.held_bytes();
        self.memory.set_host_bytes(handles + connections + self.stacks.held_bytes())
    }

    /// Counts a WASI 0.3 stream or pending call as a handle with `bytes` of host memory.
    pub(crate) fn reserve(&mut self, bytes: usize) -> Result<Reservation, ResourceTableError> {
        self.reservations.add(self.wasi.ctx().table, bytes)
    }

    /// Returns the queue of the guest's turns. Fails if its export is synchronous, because nothing would run a turn.
    pub(crate) fn turns(&self) -> Result<Turns<Self>, Trap> {
        self.turns.clone().ok_or(Trap::CannotBlockSyncTask)
    }

    pub(super) fn release_reservations(&mut self) {
        self.reservations.release(self.wasi.ctx().table);
    }

    pub(crate) fn files(&mut self) -> Files<'_> {
        let WasiCtxView { ctx, table } = self.wasi.ctx();
        let inner = WasiFilesystemCtxView { ctx: ctx.filesystem(), table };
        let gate = &mut self.files;
        let denials = &mut self.attempt.denials;
        let tmp = &mut self.tmp;
        Files {
            inner,
            gate,
            dirs: &self.dirs,
            denials,
            tmp,
            job_type: self.attempt.follow_ups.job_type(),
            limits: &self.attempt.limits,
        }
    }

    pub(crate) fn sockets(&mut self) -> Sockets<'_> {
        let WasiCtxView { ctx, table } = self.wasi.ctx();
        let inner = WasiSocketsCtxView { ctx: ctx.sockets(), table };
        Sockets { inner, gate: &mut self.sockets }
    }

    pub(crate) fn preview1(&mut self) -> &mut WasiP1Ctx {
        &mut self.wasi
    }
}

impl WasiView for Host {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        self.wasi.ctx()
    }
}

impl WasiHttpView for Host {
    fn http(&mut self) -> WasiHttpCtxView<'_> {
        WasiHttpCtxView { ctx: &mut self.http_ctx, table: self.wasi.ctx().table, hooks: &mut self.attempt.http }
    }
}

#[cfg(test)]
mod tests {
    use super::CopyLimit;

    #[test]
    fn an_async_function_gets_more_than_the_usual_limit_only_if_any_values_would_fit() {
        let limit = CopyLimit { usual: 32, result_overhead: Some(2), call_overhead: Some(8), ..CopyLimit::default() };
        assert_eq!([16, 128, 800].map(|room| limit.for_call(room)), [8, 32, 100]);
        assert_eq!(CopyLimit { call_overhead: None, ..limit }.for_call(16), 32);
    }

    #[test]
    fn the_arguments_of_an_unknown_import_fit_into_the_free_memory() {
        let limit = CopyLimit { usual: 32, has_unknown_imports: true, ..CopyLimit::default() };
        assert_eq!([16, 800].map(|room| limit.for_call(room)), [2, 32]);
    }
}
