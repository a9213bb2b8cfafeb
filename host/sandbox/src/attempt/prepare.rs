//! Builds the host's side of an attempt, and gives it a warm or a new store.
//!
//! That includes its WASI context and its directories, with exactly what its type is granted.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use wasmtime::Store;
use wasmtime_wasi::p2::pipe::MemoryInputPipe;
use wasmtime_wasi::{FsPerms, WasiCtxBuilder, WasiView as _};

use super::call::{Call, Kind};
use super::checkpoint;
use super::halt::{Interrupt, until};
use super::outcome::GuestOutcome;
use super::state::{Attempt, Host, Times};
use crate::attempt_handle::AttemptHandle;
use crate::command::Invocation;
use crate::command::path::Destination;
use crate::engine::Sandbox;
use crate::grants::{DirGrant, Grants};
use crate::imports::config;
use crate::imports::files::builtin::Builtin;
use crate::imports::files::gate::FileGate;
use crate::imports::files::inode::Inode;
use crate::imports::files::system;
use crate::imports::files::zones::ZONEINFO;
use crate::imports::http::{HttpGate, max_request};
use crate::imports::preview1::builtin_dirs::BuiltinDirs;
use crate::limits::host_shortage::is_shortage;
use crate::limits::{COMPONENT_HANDLES_FACTOR, Limits};
use crate::load::plugin::Plugin;
use crate::output::Output;
use crate::output::denials::{Denials, table_of};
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
    /// Returns the host's side of an attempt that starts at `start`. It is large, so it is boxed. Otherwise each future
    /// that passes it on would hold a copy.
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
    ) -> Box<Attempt> {
        let deadline = start + limits.timeout.min(MAX_TIMEOUT);
        let output = Arc::new(Output::new(plugin.kind(), limits, grants.secrets.clone(), handle));
        let network = Arc::clone(&self.network);
        let mut http = HttpGate::new(network, grants, limits, deadline, &call.job_type, Arc::clone(&output));
        http.continue_trace(call.trace_parent.as_deref());
        let started_at = SystemTime::now();
        Box::new(Attempt {
            http,
            denials: Denials::new(grants, plugin.kind()),
            output,
            follow_ups: FollowUpGate::new(call.job_type.clone(), grants, services.follow_ups),
            steps: StepGate::new(services.steps, grants.secrets.clone()),
            returned: None,
            is_suspended: false,
            is_last: call.attempt >= call.max_attempts,
            is_script: plugin.language().is_some(),
            withheld: None,
            sample: None,
            times: Times { enqueued_at: call.enqueued_at, scheduled_at: call.scheduled_at, started_at },
            limits: limits.clone(),
            deadline,
            fuel_left: limits.fuel,
            has_called_host: false,
            is_warm: false,
            is_reusable: false,
            retirement: None,
            ticks: self.ticker.subscribe(),
            halt: None,
            host_call: None,
        })
    }

    /// Hands `attempt` to the `idle` instance, or else to a new store.
    pub(super) async fn prepare(
        &self,
        plugin: &Plugin,
        call: &mut Call,
        grants: &Grants,
        attempt: Box<Attempt>,
        idle: Option<Instance>,
    ) -> Result<Prepared, GuestOutcome> {
        let mut wasi = wasi_builder(plugin.kind(), call, grants);
        let destination = add_command(&mut wasi, plugin.kind(), call, grants).await?;

        if let Some(mut idle) = idle {
            let checking = dirs_are_unchanged(&idle.store.data_mut().files, &grants.dirs);
            if while_opening_dirs(&attempt.output, attempt.deadline, checking).await? {
                let Instance { mut store, usage, .. } = idle;
                store.data_mut().start_attempt(attempt, wasi);
                return Ok(Prepared { store, stdout: None, usage: Some(usage) });
            }
            self.instances.count(Discard::Replaced);
            Box::pin(idle.run_exit_hooks()).await;
        }

        let (host, stdout) = self.new_host(plugin, grants, attempt, wasi, destination).await?;
        Ok(Prepared { store: new_store(plugin, host), stdout, usage: None })
    }

    /// Builds the host's side of a fresh instance, and opens its `stdout` file, if any.
    async fn new_host(
        &self,
        plugin: &Plugin,
        grants: &Grants,
        attempt: Box<Attempt>,
        mut wasi: WasiCtxBuilder,
        destination: Option<Destination>,
    ) -> Result<(Host, Option<StdoutFile>), GuestOutcome> {
        let Attempt { output, limits, deadline, .. } = &*attempt;
        let job_type = attempt.follow_ups.job_type();
        let stdio = CurrentOutput::new(Arc::clone(output));
        stdio.add_to(&mut wasi);

        let mut files = FileGate::new(Arc::clone(&self.files));
        let mut stdout = None;
        if !grants.dirs.is_empty() {
            let opening = Box::pin(async {
                let mut wasi = open_granted(&mut files, wasi, job_type, &grants.dirs, limits).await?;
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
                .map_err(|error| cannot_open("a built-in directory", &error))?,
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
    store.data_mut().copy_limit.usual = max_copy;
    store.data_mut().copy_limit.has_unknown_imports = plugin.linked().has_unknown_imports;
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

/// The most bytes of payload that are read on the attempt's own thread to expand a command.
const MAX_INLINE_EXPANSION: usize = 64 << 10;

/// The environment variables that describe the job to a program.
const JOB_VARIABLES: [&str; 4] = ["JOBQ_JOB_ID", "JOBQ_JOB_TYPE", "JOBQ_ATTEMPT", "JOBQ_MAX_ATTEMPTS"];

/// The environment variable that gives a guest the W3C trace context of its job.
const TRACE_VARIABLE: &str = "TRACEPARENT";

/// The environment variable that tells a Go program where the time zones are. Under WASI, Go has no default for it.
const ZONES_VARIABLE: &str = "ZONEINFO";

/// Returns a context with the granted environment, and no network.
pub(crate) fn wasi_builder(kind: Kind, call: &Call, grants: &Grants) -> WasiCtxBuilder {
    let mut wasi = WasiCtxBuilder::new();
    wasi.allow_tcp(false).allow_udp(false);

    if let Some(trace_parent) = &call.trace_parent
        && !grants.env.contains_key(TRACE_VARIABLE)
    {
        wasi.env(TRACE_VARIABLE, trace_parent);
    }
    let is_program = kind == Kind::Program;
    if is_program && !grants.variables().any(|(name, _)| name == ZONES_VARIABLE) {
        wasi.env(ZONES_VARIABLE, ZONEINFO);
    }
    for (name, value) in grants.variables() {
        let is_set_by_host = is_program && JOB_VARIABLES.contains(&name);
        if !is_set_by_host {
            wasi.env(name, value);
        }
    }
    if is_program {
        let attempt = call.attempt.to_string();
        let max_attempts = call.max_attempts.to_string();
        for (name, value) in JOB_VARIABLES.iter().zip([&call.id, &call.job_type, &attempt, &max_attempts]) {
            wasi.env(name, value);
        }
    }
    wasi
}

/// Gives a program its arguments and stdin, taking the payload out of `call`. Returns its `stdout` file, if any.
async fn add_command(
    wasi: &mut WasiCtxBuilder,
    kind: Kind,
    call: &mut Call,
    grants: &Grants,
) -> Result<Option<Destination>, GuestOutcome> {
    if kind != Kind::Program {
        return match call.command.program_setting() {
            Some(setting) if grants.is_deployed() => Err(GuestOutcome::failed(format!(
                "`{setting}` only applies to programs, but this code is a handler; deploy it without that setting"
            ))),
            Some(setting) => Err(GuestOutcome::failed(format!(
                "`{setting}` only applies to programs, but this plugin is a handler; remove it from `{}` in jobq.toml",
                table_of(&call.job_type)
            ))),
            None => Ok(None),
        };
    }

    let Invocation { args, stdin, stdout } = expand(call, grants).await?;
    wasi.args(&args).stdin(MemoryInputPipe::new(stdin));
    Ok(stdout)
}

/// Expands the command of `call`. Looking up fields in a large payload is slow, so that is done on a blocking thread.
async fn expand(call: &mut Call, grants: &Grants) -> Result<Invocation, GuestOutcome> {
    let payload = std::mem::take(&mut call.payload);
    let invocation = if payload.len().saturating_mul(call.command.lookups()) <= MAX_INLINE_EXPANSION {
        call.command.expand(&call.job_type, payload, &grants.dirs)
    } else {
        let command = Arc::clone(&call.command);
        let job_type = call.job_type.clone();
        let dirs = grants.dirs.clone();
        let expanding = tokio::task::spawn_blocking(move || command.expand(&job_type, payload, &dirs));
        expanding.await.map_err(|error| GuestOutcome::failed(format!("cannot expand its arguments: {error}")))?
    };
    invocation.map_err(|error| GuestOutcome::Fatal(error.to_string()))
}

/// Opens the granted `dirs` and adds them to `wasi`. They are opened on the threads reserved for this job type's file
/// calls, so that a file system that hangs doesn't block other job types.
async fn open_granted(
    files: &mut FileGate,
    mut wasi: WasiCtxBuilder,
    job_type: &str,
    dirs: &[DirGrant],
    limits: &Limits,
) -> Result<WasiCtxBuilder, GuestOutcome> {
    let failed =
        |error: io::Error| GuestOutcome::failed(format!("cannot open the directories granted by `dirs`: {error}"));
    files.use_threads_of(job_type).map_err(failed)?;

    let granted = dirs.to_vec();
    let shared = Arc::clone(&files.shared);
    let opening = files.threads.run(move || {
        let mut disks = Vec::new();
        // This comes first, so that a directory that is replaced in between counts as replaced.
        let inodes = inodes(&granted);
        for dir in &granted {
            let failed = |error| {
                cannot_open(&format!("the directory `{}` granted by `dirs` in jobq.toml", dir.host.display()), &error)
            };
            let permissions = if dir.write { FsPerms::ReadWrite } else { FsPerms::ReadOnly };
            wasi.preopened_dir(&dir.host, &dir.guest, permissions).map_err(failed)?;
            if dir.write
                && let Some(disk) = shared.disks.open(&dir.host).map_err(|error| failed(error.into()))?
            {
                disks.push(disk);
            }
        }
        Ok((wasi, disks, inodes, Builtin::beside(&granted), system::replaced_by(&granted)))
    });
    let (wasi, disks, inodes, builtin, replaced) = opening.await.map_err(failed).flatten()?;

    files.granted = inodes;
    files.builtin = builtin;
    files.replaced = replaced;
    if dirs.iter().any(|dir| dir.write) {
        files.allow_writes(limits, disks);
    }
    Ok(wasi)
}

/// Returns whether the paths of `dirs` still lead to the directories that a warm instance has open.
async fn dirs_are_unchanged(files: &FileGate, dirs: &[DirGrant]) -> bool {
    if dirs.is_empty() {
        return true;
    }
    let dirs = dirs.to_vec();
    files.threads.run(move || inodes(&dirs)).await.is_ok_and(|inodes| inodes == files.granted)
}

fn inodes(dirs: &[DirGrant]) -> Vec<Inode> {
    dirs.iter().filter_map(|dir| Inode::at(&dir.host).ok()).collect()
}

fn cannot_open(what: &str, error: &wasmtime::Error) -> GuestOutcome {
    let message = format!("cannot open {what}: {error:#}");
    if is_shortage(error.as_ref()) { GuestOutcome::HostShortage(message) } else { GuestOutcome::failed(message) }
}
