//! The outcomes of an attempt, and the only place that converts wasmtime's results and traps into them.

use std::str::Utf8Error;
use std::time::Duration;

use bytesize::ByteSize;
use wasmtime::component::{ResourceTableError, Val};
use wasmtime::{GcHeapOutOfMemory, Trap, WasmBacktrace};
use wasmtime_wasi::I32Exit;

use super::call::Kind;
use super::halt::{HostCall, Interrupt};
use super::request::{NoResponse, Response};
use super::state::CopyLimit;
use super::{trace, trap};
use crate::bindings::jobq::handler::types::{DelayedRetry, JobError};
use crate::command::Command;
use crate::imports::files::gate::NoTmp;
use crate::imports::files::system::NoSystemFile;
use crate::limits::memory::{HostMemoryExceeded, Memory, ValuesExceedMemory};
use crate::limits::write::WriteRefused;
use crate::limits::{COMPONENT_HANDLES_FACTOR, Limits, host_shortage};
use crate::output::denials::place_of;
use crate::output::stdout_file::StdoutFailed;
use crate::output::{Output, Stdout};
use crate::services::continuation::Continuation;
use crate::services::steps::Refusal;

// wasmtime 48 has no public error types for these, so their messages are matched instead. No upstream report is known.
// Match on the types once they are exported.
const TOO_MANY_HANDLES: &str = "store handle limit exceeded";
const TOO_MUCH_DATA: &str = "too much data is being copied";

const USE_STDOUT: &str = "set `stdout` in jobq.toml to write the output to a file";

/// When an HTTP handler responds with an error status, the job's error quotes at most this many bytes of the body.
const SHOWN_BODY: usize = 4 << 10;

/// The report on one attempt.
#[derive(Clone, Debug, PartialEq)]
pub struct AttemptReport {
    /// How the attempt ended.
    pub outcome: GuestOutcome,
    /// The wall-clock time since the guest started.
    pub duration: Duration,
    /// The part of `duration` in which the guest, or a host call on its behalf, occupied a thread. For the rest, it
    /// waited: for I/O, a timer, or its turn among other guests. `None` if no guest ran.
    pub computed: Option<Duration>,
    /// The fuel used. `None` if fuel isn't metered. If the guest was interrupted or trapped while it was computing,
    /// this may be up to ten million too low.
    pub fuel: Option<u64>,
    /// The peak of what counts against [`Limits::memory`], in bytes.
    pub peak_memory: u64,
    /// Whether the attempt ran in an instance that an earlier attempt had used.
    pub warm: bool,
    /// Whether the handler may have had effects. It hasn't if its guest never called the host.
    pub may_have_acted: bool,
}

impl AttemptReport {
    /// Creates a report that has no measurements except the duration.
    pub const fn unmeasured(outcome: GuestOutcome, duration: Duration) -> Self {
        Self { outcome, duration, computed: None, fuel: None, peak_memory: 0, warm: false, may_have_acted: true }
    }
}

/// How an attempt ended. None of these is a bug in the host: each is caused by a guest, its caller or a busy machine.
#[derive(Clone, Debug, PartialEq)]
pub enum GuestOutcome {
    /// The handler returned a result.
    Completed(String),
    /// The handler has done its work, but its result can't be stored. The text says why.
    Withheld(String),
    /// The handler returned an error, or its return value was unusable.
    Failed {
        /// What went wrong.
        message: String,
        /// The delay the handler asked for; `None` means the backoff of the type.
        after: Option<Duration>,
    },
    /// The handler returned an error that no further attempt can fix.
    Fatal(String),
    /// The handler asked to be called again after this delay.
    Snoozed(Duration),
    /// The job continues in a new attempt, for this reason.
    Continued(Continuation),
    /// The handler doesn't fit the job's history, as this error describes.
    Diverged(String),
    /// The guest trapped; the text has the end of its stderr and its stack frames.
    Trapped(String),
    /// The guest reached its time limit.
    TimedOut(String),
    /// The guest used up its fuel.
    OutOfFuel(String),
    /// The guest wanted more memory than its limit allows.
    OutOfMemory(String),
    /// The host had no memory, file descriptors or slot left for the guest. This isn't the guest's fault.
    HostShortage(String),
    /// The guest was stopped through its [`AttemptHandle`](crate::AttemptHandle).
    Stopped,
}

impl GuestOutcome {
    /// Returns the outcome of a handler whose result contains the secret `name`.
    pub fn with_secret_in_result(name: &str) -> Self {
        Self::withheld(&secret_in_result(name))
    }

    /// Returns the outcome of a handler whose result has `len` bytes, which is more than `max_result`.
    pub fn with_large_result(len: u64, max_result: usize, remedy: &str) -> Self {
        let limit = ByteSize::b(max_result as u64);
        Self::withheld(&format!("it has {len} bytes, more than `max_result` allows ({limit}); raise that, or {remedy}"))
    }

    /// Returns the outcome of a handler that has done its work, but whose result can't be stored for this `reason`.
    pub fn withheld(reason: &str) -> Self {
        Self::Withheld(format!("the result is withheld, because {reason}"))
    }

    /// Returns whether the job completes, with or without a result.
    pub const fn is_completed(&self) -> bool {
        matches!(self, Self::Completed(_) | Self::Withheld(_))
    }

    /// Returns whether the handler has failed in a way that another attempt may cure.
    pub(crate) const fn is_retried_failure(&self) -> bool {
        matches!(
            self,
            Self::Failed { .. } | Self::Trapped(_) | Self::TimedOut(_) | Self::OutOfFuel(_) | Self::OutOfMemory(_)
        )
    }

    /// A failure that is retried after the backoff of the type.
    pub(crate) fn failed(message: String) -> Self {
        Self::Failed { message, after: None }
    }

    /// Adds the remedy `handler = "external"` to an error about something that the sandbox lacks. Don't call this for a
    /// deployment, whose author can't use that setting.
    pub fn offer_worker(&mut self, job_type: &str) {
        if let Self::Failed { message, .. } | Self::Fatal(message) = self {
            crate::script::unavailable::offer_worker(message, job_type);
        }
    }

    /// Like [`offer_worker`](Self::offer_worker), for an author who is trying out a script. This also offers the remedy
    /// if the error may be a package reporting a missing feature.
    pub fn offer_worker_to_author(&mut self, job_type: &str) {
        if let Self::Failed { message, .. } | Self::Fatal(message) = self {
            crate::script::unavailable::offer_worker_to_author(message, job_type);
        }
    }

    /// Returns whether the handler reported an error that retrying can't fix.
    pub fn is_fatal(&self) -> bool {
        matches!(self, Self::Fatal(_))
    }

    /// Returns the delay that the handler requested, if any.
    pub fn requested_delay(&self) -> Option<Duration> {
        match self {
            Self::Failed { after, .. } => *after,
            Self::Snoozed(delay) => Some(*delay),
            _ => None,
        }
    }
}

impl From<StdoutFailed> for GuestOutcome {
    fn from(error: StdoutFailed) -> Self {
        Self::failed(error.to_string())
    }
}

/// What a guest returned, if it returned at all.
pub(crate) enum GuestReturn {
    Handler(Result<String, JobError>),
    Http(Result<Response, NoResponse>),
    /// The exit status of a program.
    Exit(i32),
    /// The host has ended the attempt at a step or a wait, or has refused a typed export's payload or result.
    Refused(Refusal),
}

impl GuestReturn {
    /// Returns the handler's error, if it has returned one.
    pub(crate) fn ending(&self) -> Result<(), JobError> {
        if let Self::Handler(Err(error)) = self { Err(error.clone()) } else { Ok(()) }
    }

    /// Converts an error with which an import has ended the attempt on purpose. Returns any other error unchanged.
    pub(crate) fn from_import(error: wasmtime::Error) -> wasmtime::Result<Self> {
        match error.downcast::<EarlyReturn>() {
            Ok(EarlyReturn(error)) => Ok(Self::Handler(Err(error))),
            Err(error) => error.downcast().map(Self::Refused),
        }
    }
}

/// Raised by an import to end the attempt as if the handler had returned this error. A guest can't catch it.
#[derive(Debug, thiserror::Error)]
#[error("the host ended the attempt")]
pub(crate) struct EarlyReturn(pub(crate) JobError);

impl From<Refusal> for GuestOutcome {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Fatal(message) => Self::Fatal(message),
            Refusal::Failed(message) => Self::failed(message),
            Refusal::Diverged(message) => Self::Diverged(message),
            Refusal::Continue(reason) => Self::Continued(reason),
        }
    }
}

impl Interrupt {
    /// Returns the outcome of an attempt that was interrupted while the host, rather than the guest, was waiting for
    /// the file system. `doing` starts the error message, as in "writing the `stdout` file".
    pub(crate) fn while_waiting_for_files(self, doing: &str) -> GuestOutcome {
        match self {
            Self::Stopped => GuestOutcome::Stopped,
            Self::Deadline => GuestOutcome::TimedOut(format!(
                "{doing} took longer than `timeout`; the file system may be unresponsive"
            )),
        }
    }
}

/// An attempt that has ended: everything that decides its outcome.
pub(crate) struct EndedAttempt<'a> {
    pub(crate) kind: Kind,
    pub(crate) is_script: bool,
    pub(crate) job_type: &'a str,
    pub(crate) is_deployed: bool,
    pub(crate) command: &'a Command,
    pub(crate) limits: &'a Limits,
    /// The limit on open handles that applied: `max_handles`, or less if the process has too few file descriptors.
    pub(crate) handles: usize,
    pub(crate) copy_limit: CopyLimit,
    pub(crate) memory: &'a Memory,
    pub(crate) output: &'a Output,
    /// The guest's stack when the attempt ended, with one line per frame.
    pub(crate) frames: &'a str,
}

impl EndedAttempt<'_> {
    pub(crate) fn outcome(&self, result: wasmtime::Result<GuestReturn>) -> GuestOutcome {
        match result {
            Ok(GuestReturn::Handler(Ok(result))) => self.handler_returned(result),
            Ok(GuestReturn::Handler(Err(error))) => self.handler_failed(error),
            Ok(GuestReturn::Http(Ok(response))) => self.responded(response),
            Ok(GuestReturn::Http(Err(error))) => {
                GuestOutcome::failed(self.after_stderr(self.truncated(error.to_string())))
            }
            Ok(GuestReturn::Exit(status)) => self.program_exited(status),
            // The guest may have written this message.
            Ok(GuestReturn::Refused(Refusal::Diverged(message))) => GuestOutcome::Diverged(self.truncated(message)),
            Ok(GuestReturn::Refused(refusal)) => refusal.into(),
            Err(error) => self.interrupted_or_trapped(&error),
        }
    }

    fn handler_returned(&self, result: String) -> GuestOutcome {
        if result.len() > self.limits.max_result {
            return self.result_too_large(result.len() as u64);
        }
        GuestOutcome::Completed(result)
    }

    fn handler_failed(&self, error: JobError) -> GuestOutcome {
        match error {
            JobError::Retry(message) => GuestOutcome::failed(self.truncated(message)),
            JobError::RetryAfter(DelayedRetry { message, after_ms }) => {
                GuestOutcome::Failed { message: self.truncated(message), after: Some(Duration::from_millis(after_ms)) }
            }
            JobError::Fatal(message) => GuestOutcome::Fatal(self.truncated(message)),
            JobError::Snooze(ms) => GuestOutcome::Snoozed(Duration::from_millis(ms)),
        }
    }

    fn responded(&self, response: Response) -> GuestOutcome {
        if !response.status.is_success() {
            return self.responded_with_error(&response);
        }
        if !response.is_complete {
            let message = "the handler returned without finishing the response body";
            return GuestOutcome::failed(self.after_stderr(message.to_owned()));
        }
        if response.len > self.limits.max_result as u64 {
            return self.result_too_large(response.len);
        }
        match String::from_utf8(response.body) {
            Ok(body) => self.handler_returned(body),
            Err(error) => GuestOutcome::withheld(&format!("it is not UTF-8 text: {}", error.utf8_error())),
        }
    }

    fn responded_with_error(&self, response: &Response) -> GuestOutcome {
        let secrets = self.output.secrets();
        let mut message = format!("the handler responded with {}", response.status.as_u16());
        if let Some(reason) = response.status.canonical_reason() {
            message.push_str(&format!(" {reason}"));
        }

        let mut end = response.body.len();
        // A truncated body may end partway through a secret. Redaction wouldn't recognize that part, so cut it off.
        if response.len > response.body.len() as u64 {
            end -= secrets.partial_at_end_of(&response.body);
        }
        let body = String::from_utf8_lossy(&response.body[..end]).into_owned();
        let (body, _) = secrets.redact_truncated(body, SHOWN_BODY);
        if !body.trim().is_empty() {
            message.push_str(&format!(": {}", body.trim()));
        }
        if response.is_transient_failure() {
            GuestOutcome::Failed { message, after: response.retry_after }
        } else {
            GuestOutcome::Fatal(message)
        }
    }

    fn program_exited(&self, status: i32) -> GuestOutcome {
        if status != 0 {
            return self.program_failed(status);
        }
        match self.output.take_stdout() {
            Stdout::TooLarge(total) => self.result_too_large(total),
            Stdout::Whole(bytes) => match String::from_utf8(bytes) {
                Ok(result) => GuestOutcome::Completed(result),
                Err(error) => {
                    GuestOutcome::withheld(&format!("it is not UTF-8 text: {}; {USE_STDOUT}", error.utf8_error()))
                }
            },
        }
    }

    fn program_failed(&self, status: i32) -> GuestOutcome {
        if let Some(outcome) = self.host_refusal() {
            return outcome;
        }

        let mut message = format!("the program exited with status {status}");
        for (label, tail) in [(": ", self.output.stderr_tail()), ("\nstdout: ", self.output.stdout_tail())] {
            if !tail.is_empty() {
                message.push_str(label);
                message.push_str(&tail);
            }
        }
        if let Some(refusal) = self.refusal() {
            message.push_str(&format!("\n(an allocation was refused: {refusal})"));
        }

        // As in POSIX, only the lowest byte counts, so `exit(-1)` is 255.
        if self.command.fatal_exit_codes.contains(&(status as u8)) {
            GuestOutcome::Fatal(message)
        } else {
            GuestOutcome::failed(message)
        }
    }

    /// Describes the first allocation that was refused because of `memory` or `max_table_elements`, if there was one.
    fn refusal(&self) -> Option<String> {
        self.memory.refusal(&place_of(self.job_type, self.is_deployed))
    }

    /// Returns a `HostShortage` if the operating system refused an allocation that the guest's limits allowed.
    fn host_refusal(&self) -> Option<GuestOutcome> {
        let refusal = self.memory.host_refusal()?;
        Some(GuestOutcome::HostShortage(format!("the host had no memory left for the handler: {refusal}")))
    }

    fn interrupted_or_trapped(&self, error: &wasmtime::Error) -> GuestOutcome {
        if let Some(interrupt) = error.downcast_ref::<Interrupt>() {
            return match interrupt {
                Interrupt::Stopped => GuestOutcome::Stopped,
                Interrupt::Deadline => self.timed_out(error),
            };
        }
        if let Some(&I32Exit(status)) = error.downcast_ref() {
            return match self.kind {
                Kind::Program => self.program_exited(status),
                Kind::Handler | Kind::Http | Kind::Function => self.handler_exited(status),
            };
        }
        if let Some(outcome) = self.values_too_large(error).or_else(|| self.host_limit(error)) {
            return outcome;
        }
        if host_shortage::stopped_guest(error) {
            return GuestOutcome::HostShortage(format!("the host ran out of resources for the handler: {error:#}"));
        }

        let trap = error.downcast_ref::<Trap>();
        if trap == Some(&Trap::OutOfFuel) {
            return self.out_of_fuel();
        }
        if trap == Some(&Trap::AllocationTooLarge) || error.is::<GcHeapOutOfMemory<()>>() {
            return self.host_refusal().unwrap_or_else(|| self.gc_heap_full());
        }

        // A refused allocation doesn't trap by itself. The guest reacts with an abort, an exception or a null pointer
        // dereference, so those traps are reported as a lack of memory if an allocation was refused.
        let may_be_allocation = matches!(trap, None | Some(Trap::UnreachableCodeReached | Trap::MemoryOutOfBounds));
        if may_be_allocation {
            if let Some(refusal) = self.refusal() {
                return GuestOutcome::OutOfMemory(format!("{refusal}\n{}", self.trap_message(error)));
            }
            if let Some(outcome) = self.host_refusal() {
                return outcome;
            }
        }

        if let Some(outcome) = self.bad_return(error) {
            return outcome;
        }
        GuestOutcome::Trapped(self.trap_message(error))
    }

    fn gc_heap_full(&self) -> GuestOutcome {
        let limit = ByteSize::b(self.limits.memory as u64);
        let frames = self.frames;
        GuestOutcome::OutOfMemory(format!(
            "it had no room for an exception or a garbage-collected object within its memory limit of {limit} \
             (`memory`); the collector needs two to four times the size of the live objects{frames}"
        ))
    }

    /// Returns the outcome if the arguments or the result of a typed export don't fit into its memory limit.
    fn values_too_large(&self, error: &wasmtime::Error) -> Option<GuestOutcome> {
        let CopyLimit { result_overhead, call_overhead, .. } = self.copy_limit;
        let is_too_much = result_overhead.is_some() && error.root_cause().to_string().contains(TOO_MUCH_DATA);
        let values = match error.downcast_ref::<ValuesExceedMemory>() {
            Some(values) => *values,
            None if is_too_much && (call_overhead.is_some() || !error.is::<WasmBacktrace>()) => {
                ValuesExceedMemory::Result
            }
            None => return None,
        };
        let copies = match values {
            ValuesExceedMemory::Arguments => 2,
            ValuesExceedMemory::Result => result_overhead.unwrap_or(1),
        };
        let or_call = if error.is::<WasmBacktrace>() { ", or what it passed to a host call," } else { "" };
        let limit = ByteSize::b(self.limits.memory as u64);
        Some(GuestOutcome::OutOfMemory(format!(
            "{values}{or_call} would need more memory than `memory` allows ({limit}); raise `memory`, or pass large \
             data in a file. Each item of a list, even a byte, counts as at least {} bytes{}",
            size_of::<Val>() * copies,
            self.frames
        )))
    }

    /// Returns the outcome if `error` concerns something that the host provides to the guest: memory, file writes,
    /// `/tmp`, handles, or the data copied in one call.
    fn host_limit(&self, error: &wasmtime::Error) -> Option<GuestOutcome> {
        let cause = error.root_cause();
        let frames = self.frames;
        if error.is::<HostMemoryExceeded>() {
            Some(GuestOutcome::OutOfMemory(format!("{cause}{frames}")))
        } else if error.is::<WriteRefused>() {
            Some(GuestOutcome::failed(format!("{cause}{frames}")))
        } else if let Some(error) = error.downcast_ref::<StdoutFailed>() {
            Some(GuestOutcome::failed(error.to_string()))
        } else if let Some(error) = error.downcast_ref::<NoTmp>() {
            Some(missing_builtin(error, cause))
        } else if let Some(error) = error.downcast_ref::<NoSystemFile>() {
            Some(missing_builtin(error, cause))
        } else if matches!(error.downcast_ref(), Some(ResourceTableError::Full)) {
            let remedy = if self.handles < self.limits.max_handles {
                "raise the daemon's limit on open files (`ulimit -n`), which its `worker.concurrency` slots share"
                    .to_owned()
            } else {
                self.raise_handles()
            };
            Some(GuestOutcome::Trapped(format!(
                "it reached the limit of {} open handles; close files, streams and timers after use, or {remedy}{frames}",
                self.handles
            )))
        } else if cause.to_string().contains(TOO_MANY_HANDLES) {
            Some(GuestOutcome::Trapped(format!(
                "it reached the limit of {} open handles and borrows; drop resources after use and poll fewer at \
                 once, or {}{frames}",
                self.limits.max_handles.saturating_mul(COMPONENT_HANDLES_FACTOR),
                self.raise_handles()
            )))
        } else if self.copy_limit.has_unknown_imports && cause.to_string().contains(TOO_MUCH_DATA) {
            Some(GuestOutcome::Trapped(format!(
                "it passed too much to the host in one call: with unknown imports, the limit is an eighth of its free \
                 memory, up to {}; split the data, or raise `memory`{frames}",
                ByteSize::b(self.copy_limit.usual as u64)
            )))
        } else if error.is::<WasmBacktrace>() && cause.to_string().contains(TOO_MUCH_DATA) {
            Some(GuestOutcome::Trapped(format!(
                "it passed more than {} to the host in one call; split the data, or raise `memory` and \
                 `max_response`{frames}",
                ByteSize::b(self.copy_limit.usual as u64)
            )))
        } else {
            None
        }
    }

    fn raise_handles(&self) -> String {
        let more = self.limits.max_handles.saturating_mul(2);
        format!("add `max_handles = {more}` {}", place_of(self.job_type, self.is_deployed))
    }

    fn timed_out(&self, error: &wasmtime::Error) -> GuestOutcome {
        let limit = jobq_duration::format(self.limits.timeout);
        let mut message = format!("it reached its time limit of {limit} (`timeout`)");
        let host_call = error.downcast_ref::<HostCall>();
        if host_call.is_some() || !error.is::<WasmBacktrace>() {
            message.push_str(" while waiting in a host call");
        }
        // The calls of a script's engine would mean nothing to the script's author.
        if let Some(name) = host_call
            && !self.is_script
        {
            message.push_str(&format!(" to `{name}`"));
        }
        if !self.frames.is_empty() {
            message.push(':');
            message.push_str(self.frames);
        }
        GuestOutcome::TimedOut(message)
    }

    fn out_of_fuel(&self) -> GuestOutcome {
        let limit = self.limits.fuel.unwrap_or(u64::MAX);
        GuestOutcome::OutOfFuel(format!("it used up its fuel of {limit} (`fuel`):{}", self.frames))
    }

    /// Returns the outcome for a handler that called `exit` instead of returning.
    fn handler_exited(&self, status: i32) -> GuestOutcome {
        let how = if status == 0 { "ok" } else { "an error" };
        let message = format!("the handler called `exit` with {how} instead of returning");
        GuestOutcome::failed(self.after_stderr(message))
    }

    /// Prepends the tail of stderr, if any, to `message`.
    fn after_stderr(&self, message: String) -> String {
        let tail = self.output.stderr_tail();
        if tail.is_empty() { message } else { format!("{tail}\n{message}") }
    }

    /// Returns the outcome if `error` says that the handler's return value can't be read. Such an error has no
    /// backtrace, because the guest had already returned.
    fn bad_return(&self, error: &wasmtime::Error) -> Option<GuestOutcome> {
        if error.is::<WasmBacktrace>() {
            return None;
        }
        if let Some(&error) = error.downcast_ref::<Utf8Error>() {
            return Some(GuestOutcome::failed(format!("the return value of the handler is not UTF-8 text: {error}")));
        }
        if !error.root_cause().to_string().contains(TOO_MUCH_DATA) {
            return None;
        }
        let limit = ByteSize::b(self.limits.max_result as u64);
        let message = format!("the return value of the handler is far larger than `max_result` allows ({limit})");
        Some(GuestOutcome::Fatal(message))
    }

    fn result_too_large(&self, len: u64) -> GuestOutcome {
        let remedy = if self.kind == Kind::Program { USE_STDOUT } else { "return less" };
        GuestOutcome::with_large_result(len, self.limits.max_result, remedy)
    }

    /// Builds the error message for a trap from three parts: the last output on stderr, the cause of the trap, and the
    /// stack. Stderr is included because many languages print their own trace there.
    fn trap_message(&self, error: &wasmtime::Error) -> String {
        let tail = self.output.stderr_tail();
        let cause = trap::explained(error);
        let frames = self.frames;
        if tail.is_empty() { format!("{cause}{frames}") } else { format!("{tail}\n{cause}{}", trace::named(frames)) }
    }

    /// Redacts an error message, and truncates it to `max_result` bytes.
    fn truncated(&self, message: String) -> String {
        match self.output.secrets().redact_truncated(message, self.limits.max_result) {
            (message, 0) => message,
            (message, more) => format!("{message}… ({more} more bytes)"),
        }
    }
}

/// Returns why a result that contains the secret `name` is withheld.
pub(crate) fn secret_in_result(name: &str) -> String {
    format!(
        "it contains the secret {name}; remove it from the result or, if the match is accidental, use a more \
         distinctive secret"
    )
}

/// Returns the outcome of an attempt for which the host couldn't provide `/tmp` or a system file.
fn missing_builtin(error: &(dyn std::error::Error + 'static), cause: &dyn std::error::Error) -> GuestOutcome {
    let message = format!("{error}: {cause}");
    if host_shortage::is_shortage(error) { GuestOutcome::HostShortage(message) } else { GuestOutcome::failed(message) }
}
