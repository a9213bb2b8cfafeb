//! `jobq logs ID`: prints the output of a job's attempts.

use std::time::Duration;

use jobq_daemon::api::jobs::job::LogLine as LogObject;
use jobq_daemon::api::jobs::lookup::{job_id, no_such_job};
use jobq_queue::{ChangeCursor, Id, Inspector, Job, LogCursor, Status, Timestamp};

use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::{Format, Objects, cell, print_stderr};
use crate::print::{output, render};

/// How often `--follow` polls for new lines.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How often `--follow` still polls if the database sends change notifications, in case one is missed.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Prints the log, stdout and stderr of each of the job's attempts.

Examples:
  jobq logs 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10
  jobq logs -f ID  # follow the log until the job finishes
  jobq logs ID -o ndjson | jq 'select(.level == \"error\")'";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The job's id, or a unique prefix of it
    #[arg(value_parser = Id::parse)]
    id: Id,
    /// Keep printing new lines until the job finishes
    #[arg(short, long)]
    follow: bool,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let format = context.format();
    if args.follow && format == Format::Json {
        let failure = Failure::usage("`--follow` cannot be combined with `-o json`");
        return Err(failure.hint("use `-o ndjson` to print one object per line").into());
    }
    let settings = context.queue_settings()?;
    let store = context.open_to_read(&settings)?;
    context.block_on(async {
        let id = job_id(&*store, &args.id).await?;
        // The job is read before its log. If the job has already finished, the log is then known to be complete.
        let mut job = store.find(&id).await?.ok_or_else(|| no_such_job(&id))?;
        let mut cursor = LogCursor::default();
        let is_empty = print_lines(&*store, &id, &mut cursor, format).await? == 0;
        if is_empty && !args.follow && format == Format::Table {
            print_stderr(format!("job {} is {} and has no log", job.id, job.status));
        }
        if is_empty && args.follow && format == Format::Table {
            print_stderr(format!("-- the job is {}", job.status));
        }

        let mut seen = ChangeCursor::default();
        while args.follow && !job.status.is_terminal() {
            seen = store.wait_for_change(seen, POLL_INTERVAL, MAX_POLL_INTERVAL).await?;
            let current = store.find(&id).await?.ok_or_else(|| no_such_job(&id))?;
            print_lines(&*store, &id, &mut cursor, format).await?;
            if format == Format::Table {
                report_change(&job, &current, store.now());
            }
            job = current;
        }
        Ok(Code::Ok)
    })
}

/// Prints the stored lines from `cursor` on, a page at a time, and moves `cursor` past them. Returns the number of
/// lines printed.
async fn print_lines(store: &dyn Inspector, id: &Id, cursor: &mut LogCursor, format: Format) -> anyhow::Result<usize> {
    let mut objects = Objects::new(format);
    let mut count = 0;
    loop {
        let page = store.logs(id, *cursor).await?;
        if format != Format::Table {
            for line in &page.lines {
                objects.add(&LogObject::from(line))?;
            }
        } else if !page.lines.is_empty() {
            output::print(&page.lines.iter().map(render::log_text).collect::<Vec<_>>().join("\n"))?;
        }
        count += page.lines.len();
        *cursor = page.next;
        if !page.has_more {
            objects.end()?;
            return Ok(count);
        }
    }
}

/// Prints a line on stderr if the job has changed state, or been claimed again, since `before`.
fn report_change(before: &Job, job: &Job, now: Timestamp) {
    if before.status == job.status && before.lease == job.lease {
        return;
    }
    let error = job.error.as_deref().map_or(String::new(), |error| format!(": {}", cell(error, 200)));
    let delay = jobq_duration::format(Duration::from_secs(job.scheduled_at.since(now).as_secs()));
    match job.status {
        Status::Running => print_stderr(format!("-- attempt {} is running", job.attempts.saturating_add(1))),
        Status::Failed => {
            print_stderr(format!("-- attempt {} failed{error}; the next one is due in {delay}", job.attempts))
        }
        Status::Pending => print_stderr(format!("-- the job is pending again, due in {delay}")),
        Status::Dead => print_stderr(format!("-- the job is dead{error}")),
        Status::Completed | Status::Cancelled => print_stderr(format!("-- the job is {}", job.status)),
    }
}
