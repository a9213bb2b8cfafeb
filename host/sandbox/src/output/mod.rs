//! Collects a guest's log, stdout and stderr: splits them into lines, applies `max_log`, and passes the lines to the
//! attempt's handle.

pub(crate) mod denials;
pub(crate) mod sink;
mod staged_file;
pub(crate) mod stdout_file;
mod tail;
pub(crate) mod warnings;

use std::sync::Arc;
use std::time::SystemTime;

use bytesize::ByteSize;
use parking_lot::{Mutex, MutexGuard};

use self::tail::Tail;
use crate::attempt::call::Kind;
use crate::attempt_handle::{AttemptHandle, Line, Source};
use crate::grants::secrets::Secrets;
use crate::limits::Limits;

/// Every line counts as at least this many bytes against `max_log`, so that empty lines can't fill the host's memory.
const MIN_LINE: usize = 16;

/// A line of stdout or stderr with more bytes than this is split.
const MAX_LINE: usize = 16 << 10;

/// A progress message is truncated to this many bytes.
const MAX_PROGRESS: usize = 1 << 10;

/// The output of one attempt, shared by its log, its stdout and its stderr.
pub(crate) struct Output {
    handle: Arc<AttemptHandle>,
    max_log: usize,
    secrets: Secrets,
    kept: Mutex<Kept>,
}

#[derive(Default)]
struct Kept {
    /// The bytes of `max_log` that haven't been used yet.
    left: usize,
    /// The bytes that were dropped because of `max_log`.
    dropped: u64,
    /// The current line of stdout, until its newline arrives.
    stdout: Vec<u8>,
    /// The current line of stderr, until its newline arrives.
    stderr: Vec<u8>,
    stderr_tail: Tail,
    /// The last bytes of stdout, for error messages. It is filled only if the guest is a program, and stays empty for a
    /// job handler or an HTTP handler.
    stdout_tail: Tail,
    /// The collected stdout of a program, whose stdout is the job's result. `None` for other guests, whose stdout is
    /// logged.
    result: Option<CollectedStdout>,
}

/// The first `max` bytes of a program's stdout. `total` also counts the bytes that didn't fit.
struct CollectedStdout {
    bytes: Vec<u8>,
    max: usize,
    total: u64,
}

/// The complete stdout of a program, or only its size in bytes if it exceeds `max_result`.
pub(crate) enum Stdout {
    Whole(Vec<u8>),
    TooLarge(u64),
}

impl Output {
    /// Creates an empty output. A handler's stdout is logged. A program's stdout is its result, and may exceed
    /// `max_result` by a trailing newline.
    pub(crate) fn new(kind: Kind, limits: &Limits, secrets: Secrets, handle: Arc<AttemptHandle>) -> Self {
        let result = match kind {
            Kind::Handler | Kind::Http | Kind::Function => None,
            Kind::Program => {
                Some(CollectedStdout { bytes: Vec::new(), max: limits.max_result.saturating_add(1), total: 0 })
            }
        };
        let max_log = limits.max_log;
        Self { handle, max_log, secrets, kept: Mutex::new(Kept { left: max_log, result, ..Kept::default() }) }
    }

    pub(crate) fn handle(&self) -> &AttemptHandle {
        &self.handle
    }

    pub(crate) fn secrets(&self) -> &Secrets {
        &self.secrets
    }

    /// Adds a message that the guest logged through jobq's `log` interface or `wasi:logging`.
    pub(crate) fn log(&self, level: &'static str, message: String) {
        let mut kept = self.kept();
        let (message, cut) = self.secrets.redact_truncated(message, kept.left);
        kept.dropped += cut as u64;
        kept.add_line(&self.handle, Source::Log, Some(level), message);
    }

    /// Logs a warning from the host. `max_log` doesn't apply, because the host writes only a few.
    pub(crate) fn warn(&self, message: String) {
        self.log_from_host("warn", message);
    }

    /// Logs that the guest was denied something, which flags the attempt. `max_log` doesn't apply.
    pub(crate) fn deny(&self, message: String) {
        self.log_from_host(Line::DENIAL, message);
    }

    fn log_from_host(&self, level: &'static str, message: String) {
        let message = self.secrets.redact(message);
        self.handle.push(Line { time: SystemTime::now(), source: Source::Log, level: Some(level), message });
    }

    /// Reports the guest's progress, with `percent` capped at 100 and `message` redacted and truncated.
    pub(crate) fn progress(&self, percent: u8, message: String) {
        let (message, _) = self.secrets.redact_truncated(message, MAX_PROGRESS);
        self.handle.report(percent.min(100), message);
    }

    /// Adds bytes of stdout or stderr to the log. A program's stdout goes to its result instead.
    pub(crate) fn write(&self, source: Source, bytes: &[u8]) {
        let mut kept = self.kept();
        if source == Source::Stderr {
            kept.stderr_tail.push(bytes, &self.secrets);
        }
        match (&mut kept.result, source) {
            (Some(result), Source::Stdout) => {
                result.add(bytes);
                kept.stdout_tail.push(bytes, &self.secrets);
            }
            _ => kept.add_bytes(&self.handle, &self.secrets, source, bytes),
        }
    }

    /// Adds `bytes` to the tail of stdout that error messages show. It is used instead of `write` when stdout is
    /// redirected to a file.
    fn remember_stdout(&self, bytes: &[u8]) {
        self.kept().stdout_tail.push(bytes, &self.secrets);
    }

    /// Logs any final lines that lack a newline, and a warning if output was dropped.
    pub(crate) fn finish(&self) {
        let mut kept = self.kept();
        for source in [Source::Stdout, Source::Stderr] {
            let rest = std::mem::take(kept.pending(source));
            if !rest.is_empty() {
                kept.add_line(&self.handle, source, None, self.secrets.redact(lossy(&rest)));
            }
        }
        let dropped = std::mem::take(&mut kept.dropped);
        if dropped > 0 {
            let limit = ByteSize::b(self.max_log as u64);
            self.warn(format!("{dropped} more bytes of output were not kept: `max_log` is {limit}"));
        }
    }

    /// Returns the last few KiB of stderr, with secrets redacted.
    pub(crate) fn stderr_tail(&self) -> String {
        self.kept().stderr_tail.text(&self.secrets)
    }

    /// Returns the last few KiB of a program's stdout with secrets redacted, or a placeholder if they are binary.
    pub(crate) fn stdout_tail(&self) -> String {
        let tail = &self.kept().stdout_tail;
        if tail.is_binary() { "(binary data)".to_owned() } else { tail.text(&self.secrets) }
    }

    /// Takes a program's stdout for use as its result, with one trailing newline removed.
    pub(crate) fn take_stdout(&self) -> Stdout {
        let Some(CollectedStdout { mut bytes, max, total }) = self.kept().result.take() else {
            return Stdout::Whole(Vec::new());
        };

        if total == bytes.len() as u64 && bytes.last() == Some(&b'\n') {
            bytes.pop();
        }
        if total > max as u64 || bytes.len() >= max {
            return Stdout::TooLarge(total);
        }

        Stdout::Whole(bytes)
    }

    fn kept(&self) -> MutexGuard<'_, Kept> {
        self.kept.lock()
    }
}

impl Kept {
    fn pending(&mut self, source: Source) -> &mut Vec<u8> {
        if source == Source::Stderr { &mut self.stderr } else { &mut self.stdout }
    }

    fn add_bytes(&mut self, handle: &AttemptHandle, secrets: &Secrets, source: Source, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            if self.left == 0 {
                self.dropped += bytes.len() as u64;
                return;
            }

            let pending = self.pending(source);
            let room = bytes.len().min(MAX_LINE - pending.len());
            let newline = bytes[..room].iter().position(|&byte| byte == b'\n');
            pending.extend_from_slice(&bytes[..newline.unwrap_or(room)]);
            bytes = &bytes[newline.map_or(room, |at| at + 1)..];

            if newline.is_some() || pending.len() == MAX_LINE {
                let whole = if newline.is_some() { pending.len() } else { split_point(pending, secrets) };
                let line = secrets.redact(lossy(&pending[..whole]));
                pending.drain(..whole);
                self.add_line(handle, source, None, line);
            }
        }
    }

    fn add_line(&mut self, handle: &AttemptHandle, source: Source, level: Option<&'static str>, mut message: String) {
        let keep = message.floor_char_boundary(self.left);
        self.dropped += (message.len() - keep) as u64;
        if self.left == 0 {
            return;
        }
        message.truncate(keep);
        message.shrink_to_fit();
        self.left = self.left.saturating_sub(message.len().max(MIN_LINE));
        handle.push(Line { time: SystemTime::now(), source, level, message });
    }
}

impl CollectedStdout {
    fn add(&mut self, bytes: &[u8]) {
        self.total += bytes.len() as u64;
        let room = self.max - self.bytes.len();
        self.bytes.extend_from_slice(&bytes[..room.min(bytes.len())]);
    }
}

fn lossy(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Returns where to split an overlong line, so that neither a character nor a secret is cut in two.
fn split_point(bytes: &[u8], secrets: &Secrets) -> usize {
    match bytes.len() - secrets.partial_at_end_of(bytes) {
        // The whole line could be the beginning of a secret. Emit it anyway, because splitting at 0 makes no progress.
        0 => bytes.len(),
        cut => whole_characters(&bytes[..cut]),
    }
}

/// Returns the length of `bytes` without an incomplete UTF-8 character at the end.
fn whole_characters(bytes: &[u8]) -> usize {
    match std::str::from_utf8(bytes) {
        Err(error) if error.error_len().is_none() => error.valid_up_to(),
        _ => bytes.len(),
    }
}
