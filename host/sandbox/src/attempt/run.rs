//! Runs one attempt: waits for a slot, finds or creates an instance, calls the guest, and reports the outcome.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::{Duration, Instant};

use wasmtime::Store;

use super::call::Call;
use super::halt::{Interrupt, until};
use super::metering::{fuel_used, start_metering};
use super::outcome::{AttemptReport, EndedAttempt, GuestOutcome, GuestReturn, secret_in_result};
use super::prepare::Prepared;
use super::state::{Attempt, Host};
use super::{trace, unfinished};
use crate::attempt_handle::AttemptHandle;
use crate::bindings::jobq::handler::types::JobError;
use crate::command::Command;
use crate::engine::Sandbox;
use crate::grants::Grants;
use crate::limits::Limits;
use crate::load::plugin::Plugin;
use crate::output::Output;
use crate::output::stdout_file::StdoutFile;
use crate::reuse::discard::Discard;
use crate::reuse::instance::{Instance, Key, Usage};
use crate::reuse::warm_failures::Observed;
use crate::services::Services;
use crate::services::step_gate::StepGate;

/// How long past its deadline an attempt's future is dropped. The delay gives an epoch tick or a blocking call time to
/// stop the guest first, which produces a backtrace.
const GRACE: Duration = Duration::from_millis(50);

/// The minimum time allowed for renaming the `stdout` file, even past the deadline. A rename can't be undone, so it
/// should time out only if the file system hangs.
const RENAME: Duration = Duration::from_secs(30);

/// How long an attempt waits for its `/tmp` to be removed. After that, removal continues in the background.
const TMP_REMOVAL: Duration = Duration::from_millis(500);

/// A guest whose memory limit is above this many bytes is treated as CPU-bound from the start, so that the worker moves
/// it to the runtime for CPU-bound guests. Moving it later could be too late, because a single `memory.fill` or
/// `memory.copy` can't be interrupted, and takes seconds on gigabytes.
const LARGE_MEMORY: usize = 256 << 20;

const WARM_HINT: &str = "\nhint: the instance was reused, so it also held, and had to collect, what earlier jobs had left; \
                         a retry gets a fresh one";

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
        let is_reusable = key.as_ref().is_some_and(|key| self.instances.allows(key));
        let wanted = if is_reusable && call.may_start_warm() { key.as_ref() } else { None };
        let (slot, idle) = tokio::select! {
            biased;
            occupied = self.instances.occupy(wanted) => occupied,
            () = handle.wait_for_stop() => return AttemptReport::not_started(GuestOutcome::Stopped),
        };
        let _ticking = self.ticker.wake();

        let start = Instant::now();
        let mut attempt = self.new_attempt(plugin, &call, limits, grants, handle, services, start);
        attempt.is_reusable = is_reusable;
        let Prepared { mut store, stdout, usage } = match self.prepare(plugin, &mut call, grants, attempt, idle).await {
            Ok(prepared) => prepared,
            Err(outcome) => return AttemptReport::not_started(outcome),
        };
        let id = key.as_ref().map(|_| call.id.clone());
        let mut report = self.call(plugin, &mut store, call, grants, stdout, start).await;
        report.warm = usage.is_some();
        if report.warm
            && let GuestOutcome::OutOfMemory(error) | GuestOutcome::OutOfFuel(error) = &mut report.outcome
        {
            error.push_str(WARM_HINT);
        }

        if let Some(key) = &key
            && let Some(id) = &id
        {
            let has_failed = report.outcome.is_retried_failure() || store.data().attempt.steps.has_failed_try();
            let earlier_attempts = usage.as_ref().map_or(0, Usage::attempts);
            self.instances.observe(key, Observed { id, earlier_attempts, has_failed }, &store.data().attempt.output);
        }

        let key = match key {
            Some(key) if is_reusable => key,
            _ => {
                discard(store).await;
                return report;
            }
        };
        let usage = usage.unwrap_or_else(|| Usage::new(plugin.minimum_memory() as usize, start));
        let mut instance = Instance { key, store, usage };
        let verdict = match report.outcome {
            GuestOutcome::Completed(_) | GuestOutcome::Withheld(_) => instance.finish_attempt().await,
            _ => Err(Discard::NotCompleted),
        };
        match verdict {
            Ok(()) => slot.keep(instance),
            Err(reason) => {
                self.instances.count(reason);
                if report.outcome.is_completed() {
                    Box::pin(instance.run_exit_hooks()).await;
                }
                discard(instance.store).await;
            }
        }
        report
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
        start_metering(plugin.metering(), store);

        let mut computed = Duration::ZERO;
        let ended = {
            let run = pin!(plugin.enter(store, call, grants));
            until(deadline + GRACE, output.handle(), timed(run, &mut computed)).await
        };
        let attempt = &mut store.data_mut().attempt;
        let result = ended.unwrap_or_else(|interrupt| match attempt.host_call {
            Some(host_call) => Err(wasmtime::Error::from(interrupt).context(host_call)),
            None => Err(interrupt.into()),
        });
        let mut result = match attempt.halt {
            Some(halt) => Err(halt.overrule(result)),
            None => result.or_else(GuestReturn::from_import),
        };

        if let Ok(returned) = &result
            && let Some(uploads) = attempt.http.finish_uploads()
            && let Err(interrupt) = until(deadline, output.handle(), Box::pin(uploads)).await
        {
            attempt.returned = Some(returned.ending());
            result = Err(interrupt.into());
        }

        // The handler's own error says more than a timeout of the work that it has left behind.
        let is_late = result.as_ref().is_err_and(|error| matches!(error.downcast_ref(), Some(Interrupt::Deadline)));
        let mut is_overdue = false;
        match attempt.returned.take() {
            Some(Ok(()) | Err(JobError::Snooze(_))) if is_late => is_overdue = true,
            Some(Err(error)) if is_late => result = Ok(GuestReturn::Handler(Err(error))),
            _ => {}
        }

        let duration = start.elapsed();
        let frames = match (&result, plugin.language()) {
            (Ok(_), _) => String::new(),
            (Err(error), Some(language)) => trace::script_frames(error, language, attempt.sample.as_ref()),
            (Err(error), None) => trace::frames(error, plugin.debug_info(), output.handle()).await,
        };
        let handles = self.max_handles(&attempt.limits);
        let mut report = report(plugin, &command, duration, store, handles, result, &frames);
        report.computed = Some(computed);

        if is_overdue {
            report.outcome = unfinished::overdue(store.data());
        } else if let Err(outcome) = unfinished::finish(store.data_mut(), &report.outcome).await {
            report.outcome = outcome;
        }

        if report.outcome.is_completed()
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

        if let GuestOutcome::Completed(result) = &report.outcome {
            let with_secret = || output.secrets().whole_in(result).map(secret_in_result);
            if let Some(reason) = store.data_mut().attempt.withheld.take().or_else(with_secret) {
                report.outcome = GuestOutcome::withheld(&reason);
            }
        }
        report
    }
}

/// Runs `work`, and adds the time spent polling it to `computed`.
fn timed<F: Future>(mut work: Pin<&mut F>, computed: &mut Duration) -> impl Future<Output = F::Output> {
    poll_fn(move |context| {
        let start = Instant::now();
        let poll = work.as_mut().poll(context);
        *computed += start.elapsed();
        poll
    })
}

/// Drops an instance, and waits for its `/tmp` to be removed.
async fn discard(mut store: Store<Host>) {
    if let Some(removal) = store.data_mut().files.remove_tmp() {
        drop(store);
        _ = tokio::time::timeout(TMP_REMOVAL, removal).await;
    }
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
    Ok(until(deadline, output.handle(), stdout.publish()).await.map_err(interrupted)??)
}

/// Waits for a free slot; `None` if the attempt is stopped first.
async fn wait_for_slot<'a>(plugin: &'a Plugin, handle: &AttemptHandle) -> Option<tokio::sync::SemaphorePermit<'a>> {
    tokio::select! {
        biased;
        () = handle.wait_for_stop() => None,
        slot = plugin.slots().acquire() => slot.ok(),
    }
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
    let Attempt { limits, output, follow_ups, denials, http, .. } = &*host.attempt;
    let fuel = fuel_used(store, limits);

    let job_type = follow_ups.job_type();
    let is_deployed = denials.is_deployed;
    let mut outcome = EndedAttempt {
        kind: plugin.kind(),
        is_script: plugin.language().is_some(),
        job_type,
        is_deployed,
        command,
        limits,
        handles,
        copy_limit: host.copy_limit,
        memory: &host.memory,
        output,
        frames,
    }
    .outcome(result);

    if let GuestOutcome::TimedOut(error) = &mut outcome
        && let Some(path) = host.files.awaited_database()
    {
        *error = format!(
            "{error}\nhint: it was waiting for {path}, which another attempt had open; set `max_running = 1`, so that \
             these jobs wait in the queue instead"
        );
    }

    output.finish();
    let error = match &outcome {
        GuestOutcome::Failed { message, .. } | GuestOutcome::Fatal(message) | GuestOutcome::Trapped(message) => message,
        _ => "",
    };
    if matches!(outcome, GuestOutcome::TimedOut(_)) {
        http.log_open_requests();
        host.sockets.log_open_connections();
    }
    denials.log(job_type, error, output);
    let may_have_acted = host.attempt.has_called_host;
    AttemptReport {
        fuel,
        peak_memory: host.memory.peak(),
        may_have_acted,
        ..AttemptReport::unmeasured(outcome, duration)
    }
}

impl AttemptReport {
    fn not_started(outcome: GuestOutcome) -> Self {
        Self { may_have_acted: false, ..Self::unmeasured(outcome, Duration::ZERO) }
    }
}
