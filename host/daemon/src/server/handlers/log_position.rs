//! A position in a job's log, as clients see it: the `next` of a response, or the id of an event.

use std::num::ParseIntError;

use jobq_queue::{LogCursor, LogPage};

pub(super) fn format(cursor: LogCursor) -> String {
    match cursor {
        LogCursor::Skip(lines) => lines.to_string(),
        LogCursor::After { lease, line } => format!("{lease}.{line}"),
    }
}

pub(super) fn parse(text: &str) -> Result<LogCursor, ParseIntError> {
    match text.split_once('.') {
        Some((lease, line)) => Ok(LogCursor::After { lease: lease.parse()?, line: line.parse()? }),
        None => Ok(LogCursor::Skip(text.parse()?)),
    }
}

/// Returns the position after the line of `page` that has this `index`. A job's lines are numbered without gaps, so it
/// follows from the position after the last.
pub(super) fn after_line(page: &LogPage, index: usize) -> LogCursor {
    let later_lines = page.lines.len() - 1 - index;
    match page.next {
        LogCursor::Skip(lines) => LogCursor::Skip(lines - later_lines),
        LogCursor::After { line, .. } => {
            LogCursor::After { lease: page.lines[index].lease, line: line - later_lines as i64 }
        }
    }
}
