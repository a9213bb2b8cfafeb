//! What an instance keeps between attempts: its logger, its panic hook and its environment.

use std::io::Write;
use std::panic::PanicHookInfo;
use std::sync::OnceLock;

use log::{Level, LevelFilter, Log, Metadata, Record};

use super::bindings::jobq::handler::{log as host_log, reuse};

/// The variable that holds the W3C trace context of the job.
const TRACE_VARIABLE: &str = "TRACEPARENT";

/// Set by the first attempt.
static LOGGER: OnceLock<Logger> = OnceLock::new();

/// Prepares the instance for an attempt. `module` is the module path of the handler.
///
/// Only the first attempt installs anything, so a log level or a panic hook that the handler sets stays in effect.
pub(super) fn begin_attempt(module: &'static str) {
    if LOGGER.get().is_some() {
        renew_trace_parent();
        return;
    }
    // The call keeps the import, which declares the component reusable. There is nothing to do differently on exit.
    reuse::is_enabled();
    std::panic::set_hook(Box::new(print_panic));
    let crate_name = module.split("::").next().unwrap_or(module);
    if log::set_logger(LOGGER.get_or_init(|| Logger { crate_name })).is_ok() {
        log::set_max_level(LevelFilter::Debug);
    }
}

/// Writes out a last line without a newline. std would do that on exit, but an instance doesn't exit.
pub(super) fn flush_stdout() {
    _ = std::io::stdout().flush();
}

/// Replaces the earlier job's trace context in libc, which reads the environment only once.
#[expect(unsafe_code, reason = "std has no safe way to change the environment")]
fn renew_trace_parent() {
    let environment = wasip2::cli::environment::get_environment();
    let variable = environment.into_iter().find(|(name, _)| name == TRACE_VARIABLE);
    // SAFETY: A component has one thread, so nothing reads the environment meanwhile.
    unsafe {
        match variable {
            Some((_, value)) => std::env::set_var(TRACE_VARIABLE, value),
            None => std::env::remove_var(TRACE_VARIABLE),
        }
    }
}

/// Sends log records to the host. The host has no level below debug.
struct Logger {
    crate_name: &'static str,
}

impl Logger {
    /// Whether the target of a log record is a module of the handler's own crate.
    fn is_own(&self, target: &str) -> bool {
        target.strip_prefix(self.crate_name).is_some_and(|rest| rest.is_empty() || rest.starts_with("::"))
    }
}

impl Log for Logger {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        // The debug records of libraries often hold data, such as the parameters of a query.
        let has_debug = self.is_own(metadata.target()) || log::max_level() == LevelFilter::Trace;
        metadata.level() <= if has_debug { Level::Debug } else { Level::Info }
    }

    fn log(&self, record: &Record<'_>) {
        if !self.enabled(record.metadata()) {
            return;
        }
        let level = match record.level() {
            Level::Error => host_log::Level::Error,
            Level::Warn => host_log::Level::Warn,
            Level::Info => host_log::Level::Info,
            Level::Debug => host_log::Level::Debug,
            Level::Trace => return,
        };
        let target = record.target();
        if self.is_own(target) {
            host_log::write(level, &record.args().to_string());
        } else {
            host_log::write(level, &format!("{target}: {}", record.args()));
        }
    }

    fn flush(&self) {}
}

/// Prints the message of a panic to stderr, where the host reads it. Unlike std's hook, it prints no hint about
/// backtraces, because the host adds the stack frames.
fn print_panic(panic: &PanicHookInfo<'_>) {
    eprintln!("{panic}");
}
