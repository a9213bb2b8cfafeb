//! The log of an attempt: the guest's lines in the store's form, and the notes that the daemon adds.

use jobq_queue::{LogLine, LogSource, Receipt, Timestamp};
use jobq_sandbox::{AttemptHandle, Line, Source};

/// Takes the lines that no heartbeat has stored. It first waits for any heartbeat's write to finish, because the store
/// ignores lines that arrive after the attempt's outcome.
pub(super) async fn take_lines(handle: &AttemptHandle) -> Vec<LogLine> {
    let _storing = handle.lock_storing().await;
    handle.take_lines().into_iter().map(log_line).collect()
}

/// Converts a guest's log line to the store's form. `attempt` and `lease` are left at 0, because the store fills them
/// in.
pub(crate) fn log_line(line: Line) -> LogLine {
    let since_epoch = line.time.duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    LogLine {
        attempt: 0,
        lease: 0,
        time: Timestamp::from_millis(i64::try_from(since_epoch.as_millis()).unwrap_or(i64::MAX)),
        source: match line.source {
            Source::Log => LogSource::Log,
            Source::Stdout => LogSource::Stdout,
            Source::Stderr => LogSource::Stderr,
        },
        level: line.level,
        message: line.message,
    }
}

/// Notes how many follow-up jobs were dropped because their step didn't finish, if any were.
pub(super) fn note_dropped_follow_ups(receipt: &mut Receipt, count: usize) {
    if count > 0 {
        note(receipt, format!("jobs that weren't enqueued, because their step didn't finish: {count}"));
    }
}

/// Adds a line of the host to the attempt's log.
pub(super) fn note(receipt: &mut Receipt, message: String) {
    receipt.lines.push(LogLine {
        attempt: receipt.attempt,
        lease: receipt.lease.token,
        time: Timestamp::now(),
        source: LogSource::Log,
        level: Some("info"),
        message,
    });
}
