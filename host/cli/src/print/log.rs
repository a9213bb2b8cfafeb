//! The log on stderr, as text or JSON. The daemon's log never blocks: lines go into a buffer that a thread writes out.
//! While the buffer is full, new lines are dropped and counted.
//!
//! tracing-appender's non-blocking writer doesn't fit. It reports dropped lines only when asked, can delay the exit by
//! a second, and prints its own errors to stdout, which is reserved for data and may itself be blocked.

use jobq_config::Variables;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::fmt::Display;
use std::io::{self, Write};
use std::panic::{self, PanicHookInfo};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use clap::ValueEnum;
use jobq_daemon::api::format::cell::escape;
use jobq_queue::Timestamp;
use jobq_sandbox::LOG_BOUNDS;
use jobq_sandbox::plugins::ENGINE_LOG_TARGET;
use parking_lot::{Condvar, Mutex, MutexGuard};
use serde_json::json;
use tracing::Level;
use tracing_subscriber::filter::{FilterExt as _, LevelFilter, ParseError, Targets};
use tracing_subscriber::fmt::{self, MakeWriter};
use tracing_subscriber::layer::{Layer as _, SubscriberExt as _};
use tracing_subscriber::util::SubscriberInitExt as _;

use super::escaped::Escaped;
use super::terminal;

/// The size of the daemon's log buffer, in bytes.
const CAPACITY: usize = 1 << 20;

/// How long to wait for buffered lines on exit.
const FLUSH_TIMEOUT: Duration = Duration::from_millis(200);

/// How long to wait before retrying a write, if stderr is non-blocking and full.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// The buffer in front of stderr. It is only set in the daemon.
static BUFFER: OnceLock<Buffer> = OnceLock::new();

/// The format of the lines on stderr. Until this is set, they are text.
static FORMAT: OnceLock<LogFormat> = OnceLock::new();

/// How the log is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// Human-readable lines.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

/// The flag of the commands that run jobs.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct LogArgs {
    /// The format of the log on stderr: `text` or `json` (one object per line) [default: text] [env: JOBQ_LOG_FORMAT]
    #[arg(long, value_enum, hide_possible_values = true, value_name = "FORMAT")]
    log_format: Option<LogFormat>,
}

impl LogArgs {
    /// Returns the format that the flag or else the variable chooses.
    pub(crate) fn format(self, variables: &Variables) -> anyhow::Result<LogFormat> {
        if let Some(format) = self.log_format {
            return Ok(format);
        }
        let Some(text) = variables.get("JOBQ_LOG_FORMAT")? else { return Ok(LogFormat::Text) };
        let format = clap::ValueEnum::from_str(&text.to_string_lossy(), false);
        format.map_err(|_| anyhow::anyhow!("JOBQ_LOG_FORMAT must be `text` or `json`"))
    }
}

/// Starts the log of an ordinary command, which writes warnings and errors straight to stderr, and explains the wait
/// for a script engine or a migration. `filter` is the value of `JOBQ_LOG`: a level, or comma-separated `target=level`
/// pairs.
pub(crate) fn start(filter: Option<&str>) {
    init(filter, &format!("{ENGINE_LOG_TARGET}=info,jobq_queue::migration=info,warn"), LogFormat::Text, io::stderr);
}

/// Starts the log of the demo. It shows only errors, because the demo's jobs fail on purpose.
pub(crate) fn start_for_demo(format: LogFormat, filter: Option<&str>) {
    init(filter, "error", format, io::stderr);
}

/// Starts the log of the daemon. Lines go through a buffer, so that a slow reader of stderr can't block the daemon.
/// [`write_message`] and panic messages use the same buffer.
pub(crate) fn start_for_daemon(format: LogFormat, filter: Option<&str>) {
    let buffer = match Buffer::start(io::stderr()) {
        Ok(buffer) => BUFFER.get_or_init(|| buffer),
        Err(error) => {
            init(filter, "jobq=info,warn", format, io::stderr);
            tracing::warn!(
                "cannot start the thread that writes the log; a slow reader of it blocks the daemon: {error}"
            );
            return;
        }
    };
    // The default panic hook writes straight to stderr, which could block the panicking thread.
    panic::set_hook(Box::new(log_panic));
    init(filter, "jobq=info,warn", format, move || buffer);
}

/// Writes text to stderr, with control characters escaped. Ignores a closed stderr.
pub(crate) fn write_message(text: impl Display) {
    write(&escape(&line(Level::INFO, &text.to_string())));
}

/// Writes text to stderr, with control characters escaped. In a JSON log, its level is `ERROR`.
pub(crate) fn write_error(text: impl Display) {
    write(&escape(&line(Level::ERROR, &text.to_string())));
}

/// Writes an error with colours. The caller must have escaped its untrusted parts.
pub(crate) fn write_coloured_error(text: &str) {
    write(&line(Level::ERROR, text));
}

pub(crate) fn is_json() -> bool {
    FORMAT.get() == Some(&LogFormat::Json)
}

/// Flushes the log, with a short timeout in case nothing is reading it.
pub(crate) fn finish() {
    if let Some(buffer) = BUFFER.get() {
        buffer.await_written(FLUSH_TIMEOUT);
    }
}

fn write(line: &str) {
    _ = match BUFFER.get() {
        Some(mut buffer) => buffer.write_all(line.as_bytes()),
        None => io::stderr().lock().write_all(line.as_bytes()),
    };
}

fn line(level: Level, text: &str) -> String {
    if is_json() {
        let timestamp = Timestamp::now().to_string();
        format!("{}\n", json!({ "timestamp": timestamp, "level": level.as_str(), "message": text }))
    } else {
        format!("{text}\n")
    }
}

fn log_panic(panic: &PanicHookInfo<'_>) {
    let thread = std::thread::current();
    let backtrace = Backtrace::capture();
    let thread = thread.name().unwrap_or("unnamed");
    match backtrace.status() {
        BacktraceStatus::Captured => write_error(format_args!("thread `{thread}` {panic}\n{backtrace}")),
        _ => write_error(format_args!("thread `{thread}` {panic}")),
    }
}

/// Parses `JOBQ_LOG`. A target may be named by its crate, `jobq_worker`, or as the library exports it, `jobq::worker`.
fn parse_filter(text: &str) -> Result<Targets, ParseError> {
    const ALIASES: [(&str, &str); 6] = [
        ("jobq::queue", "jobq_queue"),
        ("jobq::sandbox", "jobq_sandbox"),
        ("jobq::plugins", "jobq_sandbox::plugins"),
        ("jobq::worker", "jobq_worker"),
        ("jobq::config", "jobq_config"),
        ("jobq::server", "jobq_daemon::server"),
    ];
    let mut text = text.to_owned();
    for (alias, target) in ALIASES {
        text = text.replace(alias, target);
    }
    text.parse()
}

/// Returns the filter from `JOBQ_LOG`, or `default` if the variable is unset or invalid.
fn configured_filter(filter: Option<&str>, default: &str) -> Targets {
    if let Some(text) = filter {
        match parse_filter(text) {
            Ok(filter) => return filter,
            Err(error) => write_message(format!(
                "warning: JOBQ_LOG is ignored: {error}; expected a filter such as `debug` or `jobq=debug`"
            )),
        }
    }
    default.parse().unwrap_or_default()
}

fn init<W>(filter: Option<&str>, default_filter: &str, format: LogFormat, writer: W)
where
    W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
{
    FORMAT.get_or_init(|| format);

    // `LOG_BOUNDS` turns off the libraries through which a guest could flood the log or leak its secrets. An event must
    // pass both filters, so that `JOBQ_LOG` can't turn them on again.
    let bounds = LOG_BOUNDS.join(",").parse::<Targets>().unwrap_or_default().with_default(LevelFilter::TRACE);
    let filter = configured_filter(filter, default_filter).and(bounds);

    // tracing reports a failed write with `eprintln!`, which would panic if stderr is closed.
    let log = fmt::layer().with_writer(writer).log_internal_errors(false);
    let registry = tracing_subscriber::registry();
    match format {
        LogFormat::Text => {
            let text = log.with_ansi(terminal::has_colour(&io::stderr())).map_fmt_fields(Escaped);
            registry.with(text.with_filter(filter)).init();
        }
        LogFormat::Json => {
            let json = log.json().flatten_event(true).with_current_span(false).with_span_list(false);
            registry.with(json.map_event_format(Escaped).with_filter(filter)).init();
        }
    }
}

/// A bounded buffer of log lines, which a background thread writes out.
struct Buffer(Arc<Shared>);

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    waiting: Vec<u8>,
    /// The number of lines that were dropped because the buffer was full.
    dropped: u64,
    writing: bool,
}

impl Buffer {
    fn start(out: impl Write + Send + 'static) -> io::Result<Self> {
        let shared = Arc::new(Shared::default());
        let writer = Arc::clone(&shared);
        std::thread::Builder::new().name("log".into()).spawn(move || writer.write_out(out))?;
        Ok(Self(shared))
    }

    /// Returns when everything is written, or after `timeout`.
    fn await_written(&self, timeout: Duration) {
        let is_behind = |state: &mut State| state.writing || !state.waiting.is_empty();
        _ = self.0.changed.wait_while_for(&mut self.0.state(), is_behind, timeout);
    }
}

/// Each write is either buffered whole or, if the buffer is full, dropped whole. A write never waits for stderr.
impl Write for &Buffer {
    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        let mut state = self.0.state();
        if state.dropped > 0 || state.waiting.len() + lines.len() > CAPACITY {
            state.dropped += 1;
        } else {
            state.waiting.extend_from_slice(lines);
        }
        self.0.changed.notify_all();
        Ok(lines.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Writes lines for as long as the process lives.
    fn write_out(&self, mut out: impl Write) {
        loop {
            let lines = self.next();
            write_all(&mut out, &lines);
            self.state().writing = false;
            self.changed.notify_all();
        }
    }

    /// Waits for lines and empties the buffer. If any lines were dropped, appends a line that says how many.
    fn next(&self) -> Vec<u8> {
        let is_idle = |state: &mut State| state.waiting.is_empty() && state.dropped == 0;
        let mut state = self.state();
        self.changed.wait_while(&mut state, is_idle);
        state.writing = true;
        let mut lines = std::mem::take(&mut state.waiting);
        if state.dropped > 0 {
            let dropped = std::mem::take(&mut state.dropped);
            let text = format!("{dropped} log lines were dropped, because nothing read them in time");
            lines.extend(line(Level::WARN, &text).into_bytes());
        }
        lines
    }
}

/// Writes `bytes`. Gives up if the reader is gone.
fn write_all(out: &mut impl Write, mut bytes: &[u8]) {
    while !bytes.is_empty() {
        match out.write(bytes) {
            Ok(written) if written > 0 => bytes = &bytes[written..],
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => std::thread::sleep(RETRY_DELAY),
            Ok(_) | Err(_) => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
    use std::time::Instant;

    use super::*;

    #[test]
    fn a_filter_names_a_crate_in_either_spelling() {
        for text in ["jobq=info,jobq::worker=debug", "jobq=info,jobq_worker=debug"] {
            let filter = parse_filter(text).unwrap();
            assert!(filter.would_enable("jobq_worker::pool", &Level::DEBUG), "{text}");
            assert!(
                filter.would_enable("jobq_queue", &Level::INFO) && !filter.would_enable("jobq_queue", &Level::DEBUG)
            );
        }
    }

    /// A writer that blocks until the reader takes what was written.
    struct Slow(SyncSender<Vec<u8>>);

    impl Write for Slow {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.send(bytes.to_vec()).map(|()| bytes.len()).map_err(io::Error::other)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn slow() -> (Buffer, Receiver<Vec<u8>>) {
        let (written, reader) = sync_channel(0);
        (Buffer::start(Slow(written)).unwrap(), reader)
    }

    fn is_writing(buffer: &Buffer) -> bool {
        buffer.0.state().writing
    }

    #[test]
    fn lines_that_find_the_buffer_full_are_dropped_and_counted_in_their_place() {
        let (buffer, reader) = slow();
        let mut log = &buffer;
        log.write_all(b"first\n").unwrap();
        while !is_writing(&buffer) {
            std::thread::yield_now();
        }
        let line = [b'x'; 1_000];
        for _ in 0..2_000 {
            log.write_all(&line).unwrap();
        }
        log.write_all(b"short\n").unwrap();
        assert_eq!(reader.recv().unwrap(), b"first\n");
        let kept = reader.recv().unwrap();
        let count = kept.strip_prefix(vec![b'x'; 1_048_000].as_slice()).expect("as much as fits");
        assert_eq!(str::from_utf8(count).unwrap(), "953 log lines were dropped, because nothing read them in time\n");
        log.write_all(b"last\n").unwrap();
        assert_eq!(reader.recv().unwrap(), b"last\n");
    }

    #[test]
    fn the_end_waits_for_a_reader_and_not_for_one_that_does_not_read() {
        let (buffer, reader) = slow();
        let mut log = &buffer;
        log.write_all(b"line\n").unwrap();
        buffer.await_written(Duration::from_millis(20));
        assert!(is_writing(&buffer), "nobody has read it");
        let reading = std::thread::spawn(move || reader.recv().unwrap());
        let started = Instant::now();
        buffer.await_written(Duration::from_secs(100));
        assert!(started.elapsed() < Duration::from_secs(90) && !is_writing(&buffer));
        assert_eq!(reading.join().unwrap(), b"line\n");
    }

    #[test]
    fn a_closed_reader_ends_nothing() {
        let (buffer, reader) = slow();
        drop(reader);
        let mut log = &buffer;
        for _ in 0..3 {
            log.write_all(b"line\n").unwrap();
            buffer.await_written(Duration::from_secs(100));
            assert!(!is_writing(&buffer));
        }
    }
}
