//! Runs one attempt: waits for a slot, finds or creates an instance, calls the guest, and reports the outcome.

use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use wasmtime::Store;
use wasmtime_wasi::{WasiCtxBuilder, WasiView as _};

use super::call::Call;
use super::halt::Interrupt;
use super::outcome::{AttemptReport, EarlyReturn, EndedAttempt, GuestOutcome, GuestReturn};
use super::state::{Attempt, Host, Times};
use super::{checkpoint, dirs, trace, wasi};
use crate::attempt_handle::AttemptHandle;
use crate::command::Command;
use crate::command::path::Destination;
use crate::engine::Sandbox;
use crate::grants::Grants;
use crate::imports::config;
use crate::imports::files::gate::FileGate;
use crate::imports::http::{HttpGate, max_request};
use crate::imports::preview1::builtin_dirs::BuiltinDirs;
use crate::limits::{COMPONENT_HANDLES_FACTOR, Limits, Metering};
use crate::load::plugin::Plugin;
use crate::output::Output;
use crate::output::denials::Denials;
use crate::output::sink::CurrentOutput;
use crate::output::stdout_file::StdoutFile;
use crate::reuse::discard::Discard;
use crate::reuse::instance::{Instance, Key, Usage};
use crate::services::follow_ups::FollowUpGate;
use crate::services::step_gate::StepGate;
use crate::services::{Services, follow_ups};

/// How long past its deadline a guest may wait in a host call before it is stopped. A guest that is computing is
/// stopped by an epoch tick instead, which gives a backtrace, and this delay lets that tick come first.
const GRACE: Duration = Duration::from_millis(50);

/// The minimum time allowed for renaming the `stdout` file, even past the deadline. A rename can't be undone, so it
/// should time out only if the file system hangs.
const RENAME: Duration = Duration::from_secs(30);

/// How long an attempt waits for its `/tmp` to be removed. After that, removal continues in the background.
const TMP_REMOVAL: Duration = Duration::from_millis(500);

/// The longest time limit. Longer ones are clamped, so that computing the deadline can't overflow.
const MAX_TIMEOUT: Duration = Duration::from_secs(100 * 365 * 86_400);

/// The allowance, in bytes, for the small arguments of a host call. One call may copy this much out of the guest in
/// addition to its largest allowed value, such as a request body.
const EXTRA_COPY: usize = 64 << 10;

/// A guest whose memory limit is above this many bytes is treated as CPU-bound from the start, so that the worker moves
/// it to the runtime for CPU-bound guests. Moving it later could be too late, because a single `memory.fill` or
/// `memory.copy` can't be interrupted, and takes seconds on gigabytes.
const LARGE_MEMORY: usize = 256 << 20;

const UNFINISHED_WORK: &str = "the handler has returned, but work that it had started was still running at the time \
                               limit, and was stopped; await whatever the job needs";

const WARM_HINT: &str = "\nhint: the instance was reused, so it also held, and had to collect, what earlier jobs had left; \
                         a retry gets a fresh one";

/// A store in which an attempt is about to start.
struct Prepared {
    store: Store<Host>,
    stdout: Option<StdoutFile>,
    /// Set if the store holds a warm instance.
    usage: Option<Usage>,
}

impl Sandbox {
    /// Runs one attempt and reports how it ended. Waits for a free slot first; the clock starts after that.
    ///
    /// The attempt gets a fresh instance, unless [`Call::reuse`] is set. The guest runs only inside this future, and is
    /// gone if the future is dropped before it ends.
    pub async fn run(
        &self,
        plugin: &Plugin,
        mut call: Call,
        limits: &Limits,
        grants: &Grants,
        handle: Arc<AttemptHandle>,
        services: Services,
    ) -> AttemptReport {
        if limits.memory > LARGE_MEMORY {
            handle.mark_cpu_bound();
            tokio::task::yield_now().await;
        }
        let Some(_permit) = wait_for_slot(plugin, &handle).await else {
            return AttemptReport::not_started(GuestOutcome::Stopped);
        };
        let key = Key::of(plugin, &call, limits, grants);
        // The job may have failed because of what earlier jobs had left in its instance, so a retry gets a fresh one.
        let wanted = if call.attempt > 1 { None } else { key.as_ref() };
        let (slot, idle) = self.instances.occupy(wanted);
        let _ticking = self.ticker.wake();

        let start = Instant::now();
        let mut attempt = self.new_attempt(plugin, &call, limits, grants, handle, services, start);
        attempt.is_reusable = key.is_some();
        let Prepared { mut store, stdout, usage } = match self.prepare(plugin, &mut call, grants, attempt, idle).await {
            Ok(prepared) => prepared,
            Err(outcome) => return AttemptReport::not_started(outcome),
        };
        let mut report = self.call(plugin, &mut store, call, grants, stdout, start).await;
        report.warm = usage.is_some();
        if report.warm
            && let GuestOutcome::OutOfMemory(error) | GuestOutcome::OutOfFuel(error) = &mut report.outcome
        {
            error.push_str(WARM_HINT);
        }

        let Some(key) = key else {
            discard(store).await;
            return report;
        };
        let usage = usage.unwrap_or_else(|| Usage::new(plugin.minimum_memory() as usize, start));
        let mut instance = Instance::new(key, store, usage);
        let verdict = match report.outcome {
            GuestOutcome::Completed(_) => instance.finish_attempt().await,
            _ => Err(Discard::NotCompleted),
        };
        match verdict {
            Ok(()) => slot.keep(instance),
            Err(reason) => {
                self.instances.count(reason);
                discard(instance.store).await;
            }
        }
        report
    }

    #[expect(clippy::too_many_arguments, reason = "they are those of `run`, its only caller")]
    fn new_attempt(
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
            script_frames: String::new(),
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
    async fn prepare(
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
        wasi::add_stdio(&mut wasi, &stdio);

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

    /// Calls the guest, and does what remains to be done before its attempt has an outcome.
    async fn call(
        &self,
        plugin: &Plugin,
        store: &mut Store<Host>,
        call: Call,
        grants: &Grants,
        stdout: Option<StdoutFile>,
        start: Instant,
    ) -> AttemptReport {
        let output = Arc::clone(&store.data().attempt.output);
        let deadline = store.data().attempt.deadline;
        let command = Arc::clone(&call.command);
        start_metering(plugin, store);

        let result = {
            let run = pin!(plugin.enter(store, call, grants));
            match until(deadline + GRACE, output.handle(), run).await {
                Ok(result) => result,
                Err(interrupt) => Err(interrupt.into()),
            }
        };
        let attempt = &mut store.data_mut().attempt;
        let mut result = match attempt.halt {
            Some(halt) => Err(halt.overrule(result)),
            None => result.or_else(|error| error.downcast::<EarlyReturn>().map(GuestReturn::from)),
        };

        if result.is_ok()
            && let Some(uploads) = attempt.http.finish_uploads()
            && let Err(interrupt) = until(deadline, output.handle(), Box::pin(uploads)).await
        {
            result = Err(interrupt.into());
        }

        if result.as_ref().is_err_and(|error| matches!(error.downcast_ref(), Some(Interrupt::Deadline)))
            && let Some(returned) = attempt.returned.take()
        {
            output.log("warn", UNFINISHED_WORK.to_owned());
            result = Ok(GuestReturn::Handler(Ok(returned)));
            // The job completes, but an instance that was interrupted can't be called again.
            attempt.retirement = Some(Discard::OpenRequest);
        }

        let duration = start.elapsed();
        let frames = match (&result, plugin.language()) {
            (Ok(_), _) => String::new(),
            (Err(error), Some(language)) => trace::script_frames(error, language, &attempt.script_frames),
            (Err(error), None) => trace::frames(error, plugin.debug_info(), output.handle()).await,
        };
        let handles = self.max_handles(&attempt.limits);
        let mut report = report(plugin, &command, duration, store, handles, result, &frames);

        if matches!(report.outcome, GuestOutcome::Completed(_))
            && let Err(outcome) = Box::pin(check_replay(&mut store.data_mut().attempt.steps, output.handle())).await
        {
            report.outcome = outcome;
        }

        if let Some(stdout) = stdout
            && matches!(report.outcome, GuestOutcome::Completed(_))
        {
            report.outcome = match Box::pin(publish(stdout, deadline + GRACE, &output)).await {
                Ok(result) => GuestOutcome::Completed(result),
                Err(outcome) => outcome,
            };
            report.duration = start.elapsed();
        }
        report
    }

    fn max_handles(&self, limits: &Limits) -> usize {
        self.handles.min(limits.max_handles)
    }
}

/// Drops an instance, and waits for its `/tmp` to be removed.
async fn discard(mut store: Store<Host>) {
    if let Some(removal) = store.data_mut().files.remove_tmp() {
        drop(store);
        _ = tokio::time::timeout(TMP_REMOVAL, removal).await;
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

/// Checks that a handler that has returned has reached every recorded step. This may have to load the steps first.
async fn check_replay(steps: &mut StepGate, handle: &AttemptHandle) -> Result<(), GuestOutcome> {
    tokio::select! {
        biased;
        checked = steps.complete() => checked.map_err(GuestOutcome::from),
        () = handle.wait_for_stop() => Err(GuestOutcome::Stopped),
    }
}

/// Flushes a program's `stdout` file to disk, gives it its final name, and returns the job's result.
async fn publish(stdout: StdoutFile, deadline: Instant, output: &Output) -> Result<String, GuestOutcome> {
    let interrupted = |interrupt: Interrupt| interrupt.while_waiting_for_files("writing the `stdout` file");
    until(deadline, output.handle(), stdout.sync()).await.map_err(interrupted)??;
    // If the job was cancelled, don't publish the file, even though the program finished before it could be stopped.
    if output.handle().is_cancelled() {
        return Err(GuestOutcome::Stopped);
    }

    let deadline = deadline.max(Instant::now() + RENAME);
    let result = until(deadline, output.handle(), stdout.publish()).await.map_err(interrupted)??;
    Ok(output.secrets().redact_result(result))
}

/// Waits for a free slot; `None` if the attempt is stopped first.
async fn wait_for_slot<'a>(plugin: &'a Plugin, handle: &AttemptHandle) -> Option<tokio::sync::SemaphorePermit<'a>> {
    tokio::select! {
        biased;
        () = handle.wait_for_stop() => None,
        slot = plugin.slots().acquire() => slot.ok(),
    }
}

/// Runs `work` until it ends, the deadline passes or the attempt is stopped. Pass a large future pinned, so that it
/// isn't copied into this one.
async fn until<T>(deadline: Instant, handle: &AttemptHandle, work: impl Future<Output = T>) -> Result<T, Interrupt> {
    tokio::select! {
        biased;
        done = work => Ok(done),
        () = handle.wait_for_stop() => Err(Interrupt::Stopped),
        () = handle.wait_for_timeout(deadline) => Err(Interrupt::Deadline),
    }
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

/// Gives the attempt its fuel and its first time slice.
fn start_metering(plugin: &Plugin, store: &mut Store<Host>) {
    if plugin.metering() == Metering::Fuel {
        let fuel = store.data().attempt.limits.fuel;
        // Setting fuel fails only on an engine that doesn't count fuel, which the condition rules out.
        _ = store.set_fuel(fuel.unwrap_or(u64::MAX));
    }
    store.set_epoch_deadline(1);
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

fn report(
    plugin: &Plugin,
    command: &Command,
    duration: Duration,
    store: &Store<Host>,
    handles: usize,
    result: wasmtime::Result<GuestReturn>,
    frames: &str,
) -> AttemptReport {
    let host = store.data();
    let Attempt { limits, output, follow_ups, denials, http, .. } = &host.attempt;
    let is_fuel_known = !result.as_ref().is_err_and(Interrupt::hit_computation);
    let fuel = if is_fuel_known { fuel_used(store, limits) } else { None };

    let kind = plugin.kind();
    let job_type = follow_ups.job_type();
    let is_deployed = denials.is_deployed;
    let max_copy = store.hostcall_fuel();
    let outcome = EndedAttempt {
        kind,
        job_type,
        is_deployed,
        command,
        limits,
        handles,
        max_copy,
        memory: &host.memory,
        output,
        frames,
    }
    .outcome(result);

    output.finish();
    let failed = !matches!(outcome, GuestOutcome::Completed(_) | GuestOutcome::Snoozed(_) | GuestOutcome::Stopped);
    if matches!(outcome, GuestOutcome::TimedOut(_)) {
        http.log_open_requests();
        host.sockets.log_open_connections();
    }
    denials.log(job_type, failed, output);
    AttemptReport { outcome, duration, fuel, peak_memory: host.memory.peak(), warm: false }
}

fn fuel_used(store: &Store<Host>, limits: &Limits) -> Option<u64> {
    Some(limits.fuel?.saturating_sub(store.get_fuel().ok()?))
}

impl AttemptReport {
    fn not_started(outcome: GuestOutcome) -> Self {
        Self { outcome, duration: Duration::ZERO, fuel: None, peak_memory: 0, warm: false }
    }
}
