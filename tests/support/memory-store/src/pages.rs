//! Cuts logs, attempts and lists of jobs into pages.

use jobq_queue::model::page_size::{HISTORY_BYTES, JOB_BYTES, LOG_LINES, fitting};
use jobq_queue::{AttemptPage, Id, Job, LogCursor, LogLine, LogPage, Order, Page};

use crate::read::position;
use crate::table::Table;

impl Table {
    /// Returns the page of a job's log that starts at `from`. A cursor's `line` counts the lines of its own attempt.
    pub(crate) fn log_page(&self, id: &Id, from: LogCursor) -> LogPage {
        let all = self.logs(id);
        let start = match from {
            LogCursor::Skip(count) => count.min(all.len()),
            LogCursor::After { lease, line } => {
                let end_of_attempt = all.partition_point(|stored| stored.lease <= lease);
                end_of_attempt.min(start_of_attempt(all, lease) + line as usize)
            }
        };
        let end = start + fitting(all[start..].iter().take(LOG_LINES).map(|line| line.message.len()), HISTORY_BYTES);
        let lines = all[start..end].to_vec();
        let next = match lines.last() {
            Some(&LogLine { lease, .. }) => {
                LogCursor::After { lease, line: (end - start_of_attempt(all, lease)) as i64 }
            }
            None => from,
        };
        LogPage { lines, next, has_more: end < all.len() }
    }

    /// Returns the page of a job's attempts that follows the fencing token `after`.
    pub(crate) fn attempt_page(&self, id: &Id, after: Option<i64>) -> AttemptPage {
        let mut attempts = self.row(id).map_or_else(Vec::new, |row| row.history.shown_attempts());
        attempts.retain(|attempt| after.is_none_or(|after| attempt.lease > after));
        let sizes = attempts.iter().map(|attempt| attempt.error.as_ref().map_or(0, String::len));
        let count = fitting(sizes, HISTORY_BYTES);
        let next = if count < attempts.len() { Some(attempts[count - 1].lease) } else { None };
        attempts.truncate(count);
        AttemptPage { attempts, next }
    }
}

fn start_of_attempt(lines: &[LogLine], lease: i64) -> usize {
    lines.partition_point(|line| line.lease < lease)
}

/// Shortens a page of whole jobs that are sorted by `order`, if they are too large together.
pub(crate) fn within_page_size(mut page: Page<Job>, order: Order) -> Page<Job> {
    let count = fitting(page.jobs.iter().map(Job::size), JOB_BYTES);
    if count < page.jobs.len() {
        page.jobs.truncate(count);
        page.next = page.jobs.last().map(|job| position(job, order));
    }
    page
}
