//! The state that the host keeps for one running guest: the data of its store.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Instant, SystemTime};

use wasmtime_wasi::filesystem::WasiFilesystemCtxView;
use wasmtime_wasi::p1::WasiP1Ctx;
use wasmtime_wasi::sockets::WasiSocketsCtxView;
use wasmtime_wasi::{WasiCtxView, WasiView};
use wasmtime_wasi_http::{WasiHttpCtx, WasiHttpCtxView, WasiHttpView};

use super::call::Kind;
use super::halt::Halt;
use crate::engine::ticker::Ticks;
use crate::grants::{DirGrant, Grants};
use crate::imports::files::descriptor::Files;
use crate::imports::files::gate::FileGate;
use crate::imports::host_memory;
use crate::imports::http::HttpGate;
use crate::imports::network::Network;
use crate::imports::preview1::builtin_dirs::BuiltinDirs;
use crate::imports::sockets::{SocketGate, Sockets};
use crate::limits::Limits;
use crate::limits::memory::{HostMemoryExceeded, Memory};
use crate::output::Output;
use crate::output::denials::Denials;
use crate::script::source::Source;
use crate::services::follow_ups::FollowUpGate;
use crate::services::step_gate::StepGate;

/// The host's side of one attempt.
pub(crate) struct Host {
    /// The attempt's outgoing HTTP requests. This field is declared before `wasi` so that it is dropped first, which
    /// aborts uploads before their handles are dropped.
    pub(crate) http: HttpGate,
    /// The context and the handles of WASI 0.2, and the file descriptors of preview 1.
    wasi: WasiP1Ctx,
    http_ctx: WasiHttpCtx,
    pub(crate) sockets: SocketGate,
    pub(crate) files: FileGate,
    pub(crate) dirs: Vec<DirGrant>,
    /// wasmtime-wasi's handle for a component's `/tmp`, or `None` until the guest first uses that directory.
    tmp: Option<u32>,
    pub(crate) builtin_dirs: BuiltinDirs,
    /// The values of `wasi:config`. Empty unless the guest imports it.
    pub(crate) config: BTreeMap<String, String>,
    pub(crate) denials: Denials,
    pub(crate) memory: Memory,
    pub(crate) output: Arc<Output>,
    pub(crate) follow_ups: FollowUpGate,
    pub(crate) steps: StepGate,
    /// The handler's result, if the guest reported it before finishing its other work.
    pub(crate) returned: Option<String>,
    /// The frames that the engine of a script last reported.
    pub(crate) script_frames: String,
    pub(crate) script_source: Source,
    pub(crate) times: Times,
    pub(crate) limits: Limits,
    /// When the attempt reaches its time limit.
    pub(crate) deadline: Instant,
    pub(super) ticks: Ticks,
    /// Why the guest must end, once a check of its limits in `checkpoint.rs` has failed. Every later check fails for
    /// the same reason.
    pub(super) halt: Option<Halt>,
    /// The number of host calls since memory was last measured.
    pub(super) unmeasured_calls: usize,
    /// The number of handles that the last measurement of memory found.
    pub(super) measured_handles: usize,
}

/// The wall-clock times that a guest can read through the `context` interface.
pub(crate) struct Times {
    pub(crate) enqueued_at: SystemTime,
    pub(crate) scheduled_at: SystemTime,
    pub(crate) started_at: SystemTime,
}

impl Host {
    #[expect(clippy::too_many_arguments, reason = "each is a part of the state, and there is one caller")]
    pub(crate) fn new(
        wasi: WasiP1Ctx,
        files: FileGate,
        network: Arc<Network>,
        limits: &Limits,
        grants: &Grants,
        kind: Kind,
        output: Arc<Output>,
        follow_ups: FollowUpGate,
        steps: StepGate,
        times: Times,
        deadline: Instant,
        ticks: Ticks,
    ) -> Self {
        let sockets = SocketGate::new(Arc::clone(&network), grants, limits, follow_ups.job_type(), Arc::clone(&output));
        Self {
            wasi,
            http_ctx: HttpGate::context(),
            sockets,
            http: HttpGate::new(network, grants, limits, deadline, follow_ups.job_type(), Arc::clone(&output)),
            files,
            dirs: grants.dirs.clone(),
            tmp: None,
            builtin_dirs: BuiltinDirs::default(),
            config: BTreeMap::new(),
            denials: Denials::new(grants, kind),
            memory: Memory::new(limits),
            output,
            follow_ups,
            steps,
            returned: None,
            script_frames: String::new(),
            script_source: Source::default(),
            times,
            limits: limits.clone(),
            deadline,
            ticks,
            halt: None,
            unmeasured_calls: 0,
            measured_handles: 0,
        }
    }

    /// Counts what the host now holds for the guest against its memory limit.
    pub(super) fn measure_memory(&mut self) -> Result<(), HostMemoryExceeded> {
        self.unmeasured_calls = 0;
        self.measured_handles = self.wasi.ctx().table.iter_mut().count();
        let bytes = host_memory::estimate(self.wasi.ctx().table, self.http.open_requests());
        self.memory.set_host_bytes(bytes)
    }

    pub(crate) fn files(&mut self) -> Files<'_> {
        let WasiCtxView { ctx, table } = self.wasi.ctx();
        let inner = WasiFilesystemCtxView { ctx: ctx.filesystem(), table };
        let gate = &mut self.files;
        let denials = &mut self.denials;
        let tmp = &mut self.tmp;
        Files {
            inner,
            gate,
            dirs: &self.dirs,
            denials,
            tmp,
            job_type: self.follow_ups.job_type(),
            limits: &self.limits,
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
        WasiHttpCtxView { ctx: &mut self.http_ctx, table: self.wasi.ctx().table, hooks: &mut self.http }
    }
}
