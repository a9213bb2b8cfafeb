//! Builds the host's side of an attempt, and gives it a warm or a new store.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use wasmtime::Store;
use wasmtime_wasi::{WasiCtxBuilder, WasiView as _};

use super::call::Call;
use super::halt::{Interrupt, until};
use super::outcome::GuestOutcome;
use super::state::{Attempt, Host, Times};
use super::{checkpoint, dirs, wasi};
use crate::attempt_handle::AttemptHandle;
use crate::command::path::Destination;
use crate::engine::Sandbox;
use crate::grants::Grants;
use crate::imports::config;
use crate::imports::files::gate::FileGate;
use crate::imports::http::{HttpGate, max_request};
use crate::imports::preview1::builtin_dirs::BuiltinDirs;
use crate::limits::{COMPONENT_HANDLES_FACTOR, Limits};
use crate::load::plugin::Plugin;
use crate::output::Output;
use crate::output::denials::Denials;
use crate::output::sink::CurrentOutput;
use crate::output::stdout_file::StdoutFile;
use crate::reuse::discard::Discard;
use crate::reuse::instance::{Instance, Usage};
use crate::services::follow_ups::FollowUpGate;
use crate::services::step_gate::StepGate;
use crate::services::{Services, follow_ups};

/// The longest time limit. Longer ones are clamped, so that computing the deadline can't overflow.
const MAX_TIMEOUT: Duration = Duration::from_secs(100 * 365 * 86_400);

/// The allowance, in bytes, for the small arguments of a host call. One call may copy this much out of the guest in
/// addition to its largest allowed value, such as a request body.
const EXTRA_COPY: usize = 64 << 10;

/// A store in which an attempt is about to start.
pub(super) struct Prepared {
    pub(super) store: Store<Host>,
    pub(super) stdout: Option<StdoutFile>,
    /// Set if the store holds a warm instance.
    pub(super) usage: Option<Usage>,
}

impl Sandbox {
    /// Returns the host's side of an attempt that starts at `start`.
    #[expect(clippy::too_many_arguments, reason = "they are those of `run`, its only caller")]
    pub(super) fn new_attempt(
        &self,
        plugin: &Plugin,
        call: &Call,
        limits: &Limits,
        grants: &Grants,
        handle: Arc<AttemptHandle>,
        services: Services,
        start: Instant,
    ) -> Attempt {
        let deadline = start + limits.timeout.min(MAX_TIMEOUT);
        let output = Arc::new(Output::new(plugin.kind(), limits, grants.secrets.clone(), handle));
        let network = Arc::clone(&self.network);
        let mut http = HttpGate::new(network, grants, limits, deadline, &call.job_type, Arc::clone(&output));
        http.continue_trace(call.trace_parent.as_deref());
        let started_at = SystemTime::now();
        Attempt {
            http,
            denials: Denials::new(grants, plugin.kind()),
            output,
            follow_ups: FollowUpGate::new(call.job_type.clone(), grants, services.follow_ups),
            steps: StepGate::new(services.steps, grants.secrets.clone()),
            returned: None,
            sample: None,
            times: Times { enqueued_at: call.enqueued_at, scheduled_at: call.scheduled_at, started_at },
            limits: limits.clone(),
            deadline,
            is_reusable: false,
            retirement: None,
            ticks: self.ticker.subscribe(),
            halt: None,
        }
    }

    /// Hands `attempt` to the `idle` instance, or else to a new store.
    pub(super) async fn prepare(
        &self,
        plugin: &Plugin,
        call: &mut Call,
        grants: &Grants,
        attempt: Attempt,
        idle: Option<Instance>,
    ) -> Result<Prepared, GuestOutcome> {
        let mut wasi = wasi::builder(plugin.kind(), call, grants);
        let destination = wasi::add_command(&mut wasi, plugin.kind(), call, grants).await?;

        if let Some(Instance { mut store, usage, .. }) = idle {
            let checking = dirs::are_unchanged(&store.data_mut().files, &grants.dirs);
            if while_opening_dirs(&attempt.output, attempt.deadline, checking).await? {
                store.data_mut().start_attempt(attempt, wasi);
                return Ok(Prepared { store, stdout: None, usage: Some(usage) });
            }
            self.instances.count(Discard::Replaced);
        }

        let (host, stdout) = self.new_host(plugin, grants, attempt, wasi, destination).await?;
        Ok(Prepared { store: new_store(plugin, host), stdout, usage: None })
    }

    /// Builds the host's side of a fresh instance, and opens its `stdout` file, if any.
    async fn new_host(
        &self,
        plugin: &Plugin,
        grants: &Grants,
        attempt: Attempt,
        mut wasi: WasiCtxBuilder,
        destination: Option<Destination>,
    ) -> Result<(Host, Option<StdoutFile>), GuestOutcome> {
        let Attempt { output, limits, deadline, .. } = &attempt;
        let job_type = attempt.follow_ups.job_type();
        let stdio = CurrentOutput::new(Arc::clone(output));
        stdio.add_to(&mut wasi);

        let mut files = FileGate::new(Arc::clone(&self.files));
        let mut stdout = None;
        if !grants.dirs.is_empty() {
            let opening = Box::pin(async {
                let mut wasi = dirs::open_granted(&mut files, wasi, job_type, &grants.dirs, limits).await?;
                if let Some(destination) = destination {
                    let file = StdoutFile::create(destination, &files, Arc::clone(output)).await?;
                    wasi.stdout(stdout.insert(file).stream());
                }
                Ok::<_, GuestOutcome>(wasi)
            });
            wasi = while_opening_dirs(output, *deadline, opening).await??;
        }

        let placeholders = if plugin.is_core_module() { self.placeholders() } else { None };
        let mut wasi = match placeholders {
            Some(placeholders) => placeholders
                .build(&mut wasi, &grants.dirs, files.builtin)
                .map_err(|error| dirs::cannot_open("a built-in directory", &error))?,
            None => wasi.build_p1(),
        };
        wasi.ctx().table.set_max_capacity(self.max_handles(limits));

        let mut host = Host::new(attempt, wasi, stdio, files, Arc::clone(&self.network), grants);
        if plugin.is_core_module() {
            let builtin = placeholders.map(|_| host.files.builtin);
            host.builtin_dirs = BuiltinDirs::assign(&grants.dirs, builtin, &mut host.files);
        }
        if plugin.imports().iter().any(|name| config::NAMES.contains(&name.as_str())) {
            host.config = config::values(grants);
        }
        Ok((host, stdout))
    }

    pub(super) fn max_handles(&self, limits: &Limits) -> usize {
        self.handles.min(limits.max_handles)
    }
}

/// Runs `work` on the granted directories, whose file system may hang, within the attempt's time limit.
async fn while_opening_dirs<T>(
    output: &Output,
    deadline: Instant,
    work: impl Future<Output = T>,
) -> Result<T, GuestOutcome> {
    let interrupted =
        |interrupt: Interrupt| interrupt.while_waiting_for_files("opening the directories granted by `dirs`");
    until(deadline, output.handle(), work).await.map_err(interrupted)
}

fn new_store(plugin: &Plugin, host: Host) -> Store<Host> {
    let max_copy = max_copy(plugin, &host.attempt.limits);
    let max_handles = host.attempt.limits.max_handles.saturating_mul(COMPONENT_HANDLES_FACTOR);
    let mut store = Store::new(plugin.engine(), host);
    store.limiter(|host| &mut host.memory);
    if plugin.language().is_some() {
        store.data_mut().memory.trap_on_refusal();
    }
    store.set_hostcall_fuel(max_copy);
    store.set_max_component_handles(max_handles);
    checkpoint::install(&mut store);
    store
}

/// Returns how many bytes one call may copy into the host before the guest traps.
///
/// A component may copy twice the maximum size of an HTTP request body, so that an oversized body gives it an error
/// instead of a trap. A core module may copy as much as its memory limit, because it can read or write a file through a
/// buffer of any size.
fn max_copy(plugin: &Plugin, limits: &Limits) -> usize {
    if plugin.is_core_module() {
        return limits.memory;
    }
    let largest_value = follow_ups::MAX_BYTES.max(limits.max_result).max(max_request(limits).saturating_mul(2));
    // Also cap the copy by the memory limit. The items of a list may overlap in guest memory, so a small guest could
    // otherwise make the host allocate far more than the guest itself may use.
    largest_value.min(limits.memory.saturating_mul(2)).saturating_add(EXTRA_COPY)
}
