//! `jobq logs ID`: prints the output of a job's attempts.

use std::time::Duration;

use jobq_daemon::api::jobs::job::{JobSummary, Logs};
use jobq_daemon::api::jobs::lookup::no_such_job;
use jobq_daemon::api::jobs::watch::Watched;
use jobq_queue::{Id, Status, Timestamp};

use super::wait;
use crate::client::{Call, Client, job_path};
use crate::context::{Access, Context};
use crate::exit::{Code, Failure};
use crate::print::output::{self, Format, Objects, cell, print_stderr};
use crate::print::render;

/// How often `--follow` polls for new lines.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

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
    context.call(Access::Read, async |client| {
        // The job is read before its log. If the job has already finished, the log is then known to be complete.
        let mut job = find(client, args.id.as_str(), None).await?;
        let mut log = Log { client, path: format!("{}/logs", job_path(&job.id)), after: None, format };
        let is_empty = log.print_new_lines().await? == 0;
        if is_empty && !args.follow && format == Format::Table {
            print_stderr(format!("job {} is {} and has no log", job.id, job.status.0));
        }
        if is_empty && args.follow && format == Format::Table {
            print_stderr(format!("-- the job is {}", job.status.0));
        }

        while args.follow && !job.status.0.is_terminal() {
            let current = find(client, &job.id, Some(POLL_INTERVAL)).await?;
            log.print_new_lines().await?;
            if format == Format::Table {
                report_change(&job, &current, client.now());
            }
            job = current;
        }
        Ok(Code::Ok)
    })
}

/// Returns a job, after waiting up to `wait` for it to finish.
async fn find(client: &Client, id: &str, wait: Option<Duration>) -> anyhow::Result<JobSummary> {
    let Watched { jobs, unfinished } = wait::watch(client, &[id.to_owned()], wait).await?;
    let finished = jobs.into_iter().find_map(|watched| watched.job).map(|job| job.summary);
    Ok(finished.or(unfinished.map(|unfinished| unfinished.job)).ok_or_else(|| no_such_job(&Id::stored(id)))?)
}

/// A job's log, and how much of it has been printed.
struct Log<'a> {
    client: &'a Client,
    path: String,
    after: Option<String>,
    format: Format,
}

impl Log<'_> {
    /// Prints the lines that haven't been printed yet, a page at a time, and returns their number.
    async fn print_new_lines(&mut self) -> anyhow::Result<usize> {
        let mut objects = Objects::new(self.format);
        let mut count = 0;
        loop {
            let Logs { lines, next, more } =
                self.client.send(Call::get(&self.path).optional_query("after", self.after.as_ref())).await?;
            if self.format != Format::Table {
                lines.iter().try_for_each(|line| objects.add(line))?;
            } else if !lines.is_empty() {
                output::print(&lines.iter().map(render::log_text).collect::<Vec<_>>().join("\n"))?;
            }
            count += lines.len();
            self.after = Some(next);
            if !more {
                objects.end()?;
                return Ok(count);
            }
        }
    }
}

/// Prints a line on stderr if the job has changed state, or been claimed again, since `before`.
fn report_change(before: &JobSummary, job: &JobSummary, now: Timestamp) {
    if before.status == job.status && before.lease == job.lease {
        return;
    }
    let error = job.error.as_deref().map_or(String::new(), |error| format!(": {}", cell(error, 200)));
    let delay = jobq_duration::format(Duration::from_secs(job.scheduled_at.0.since(now).as_secs()));
    match job.status.0 {
        Status::Running => print_stderr(format!("-- attempt {} is running", job.attempts.saturating_add(1))),
        Status::Failed => {
            print_stderr(format!("-- attempt {} failed{error}; the next one is due in {delay}", job.attempts))
        }
        Status::Pending => print_stderr(format!("-- the job is pending again, due in {delay}")),
        Status::Dead => print_stderr(format!("-- the job is dead{error}")),
        Status::Completed | Status::Cancelled => print_stderr(format!("-- the job is {}", job.status.0)),
    }
}
