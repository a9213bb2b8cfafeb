//! `jobq list`: prints one line per job.

use clap::ValueEnum;
use comfy_table::Cell;
use jobq_daemon::api::format::cell::first_line;
use jobq_daemon::api::format::enums::WaitingFor;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::filter::JobFilter;
use jobq_daemon::api::jobs::job::{JobSummary, Progress};
use jobq_daemon::api::jobs::list::{Count, Jobs, ListedJob, MAX_PAGE_SIZE, Outlook, id_prefix};
use jobq_queue::{Id, Status, Timestamp, Waiting};

use crate::args::filter::FilterArgs;
use crate::args::parse;
use crate::client::{Call, Client};
use crate::context::{Access, Context};
use crate::exit::Code;
use crate::print::output::{self, Column, Format, Objects, cell, print_stderr};
use crate::print::terminal;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
By default, the newest jobs come first. If you only select finished states, the
most recently finished jobs come first. A job that a daemon has claimed but not
started is shown as pending. A pending job whose handler is waiting for a
signal, other jobs or the end of a sleep is shown as suspended, and
`--status pending` includes it.

On a narrow terminal, ids are shortened to a unique prefix, which you can pass
to other commands.

Examples:
  jobq list --status dead          # jobs that failed permanently
  jobq list --status suspended     # jobs that wait, for example for a signal
  jobq list --status stuck         # jobs whose history doesn't fit their code
  jobq list --status pending,failed --sort scheduled
  jobq list --type send_email --limit 5
  jobq list --tag customer=42 --since 2h
  jobq list --search ana@example.com
  jobq list --error 'connection refused' --status failed,dead
  jobq list --status dead -q | xargs jobq retry
  jobq list -o ndjson | jq -r .id  # one JSON object per job";

/// The search for matching jobs gives up after examining about this many, which takes a few seconds.
const MAX_COMPARED: usize = 1_000_000;

/// Ids are shortened on terminals narrower than this.
const WIDE: u16 = 110;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    which: FilterArgs,
    /// The sort order. `created` and `ended` list the latest first, and `scheduled` the earliest first
    #[arg(long, value_name = "ORDER", value_enum)]
    sort: Option<Sort>,
    /// The maximum number of jobs to list
    #[arg(long, value_name = "N", value_parser = parse::count, default_value_t = 50)]
    limit: usize,
    /// Print only the ids, one per line
    #[arg(short = 'q', long)]
    id_only: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Sort {
    Created,
    Ended,
    Scheduled,
}

/// Sets this command's help text for `--by`.
pub(crate) fn by(arg: clap::Arg) -> clap::Arg {
    arg.help("The timestamp that `--since` and `--until` apply to [default: `ended` if sorted by it, else `created`]")
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let filter = args.which.filter()?;
    context.call(Access::Read, async |client| {
        let list = List { args, filter, client };
        let listed = match context.format() {
            _ if args.id_only => list.print_ids().await?,
            Format::Table => list.print_table().await?,
            format => list.print_objects(format).await?,
        };
        if listed.jobs == 0 {
            let is_filtered = !list.filter.to_query().is_empty();
            let message = if is_filtered { "no jobs match" } else { "there are no jobs" };
            print_stderr(listed.hint.as_deref().unwrap_or(message));
        }
        Ok(Code::Ok)
    })
}

/// A listing of jobs.
struct List<'a> {
    args: &'a Args,
    filter: JobFilter,
    client: &'a Client,
}

/// What a listing has found, apart from the jobs themselves.
#[derive(Default)]
struct Listed {
    jobs: usize,
    /// The number of jobs that were compared with the filter one by one.
    searched: usize,
    /// Whether `--limit` ended the listing, so that more jobs may match.
    may_have_more: bool,
    prefix_length: Option<usize>,
    hint: Option<String>,
}

impl List<'_> {
    async fn print_ids(&self) -> anyhow::Result<Listed> {
        self.in_pages(None, |job| output::print(&cell(&job.summary.id, 255))).await
    }

    async fn print_objects(&self, format: Format) -> anyhow::Result<Listed> {
        let mut objects = Objects::new(format);
        let listed = self.in_pages(Some("contents"), |job| objects.add(&job.into_job())).await?;
        objects.end()?;
        Ok(listed)
    }

    async fn print_table(&self) -> anyhow::Result<Listed> {
        let is_narrow = terminal::width().is_some_and(|width| width < WIDE);
        let include = if is_narrow && self.args.limit <= MAX_PAGE_SIZE { "outlook,prefix" } else { "outlook" };
        let mut jobs = Vec::new();
        let keep = |job| {
            jobs.push(job);
            Ok(())
        };
        let listed = self.in_pages(Some(include), keep).await?;
        if !jobs.is_empty() {
            output::print_coloured(&table(&jobs, listed.prefix_length, self.client.now()))?;
        }
        if listed.may_have_more {
            self.note_total(&listed).await?;
        }
        Ok(listed)
    }

    /// Fetches the matching jobs page by page, and calls `each` for every one. Stops with a note after
    /// [`MAX_COMPARED`] jobs have been examined.
    async fn in_pages(
        &self,
        include: Option<&str>,
        mut each: impl FnMut(ListedJob) -> anyhow::Result<()>,
    ) -> anyhow::Result<Listed> {
        let mut listed = Listed::default();
        let mut cursor = None;
        while listed.jobs < self.args.limit {
            let limit = (self.args.limit - listed.jobs).min(MAX_PAGE_SIZE);
            let call = self.call("/v1/jobs").query("limit", limit);
            let page: Jobs =
                self.client.send(call.optional_query("include", include).optional_query("cursor", cursor)).await?;

            listed.jobs += page.jobs.len();
            listed.searched += page.searched;
            listed.prefix_length = listed.prefix_length.max(page.prefix_length);
            listed.hint = page.hint;
            page.jobs.into_iter().try_for_each(&mut each)?;

            cursor = page.next;
            if cursor.is_none() {
                return Ok(listed);
            }
            if listed.searched >= MAX_COMPARED && listed.jobs < self.args.limit {
                print_stderr(self.search_limit_note());
                return Ok(listed);
            }
        }
        Ok(Listed { may_have_more: listed.jobs > 0, ..listed })
    }

    /// Explains that the search gave up after [`MAX_COMPARED`] jobs, and how to narrow it.
    fn search_limit_note(&self) -> String {
        let index = match self.filter.tag.keys().next() {
            Some(tag) => format!(", or index the tag with `indexed_tags = [\"{tag}\"]` in [queue] of jobq.toml"),
            None => String::new(),
        };
        let compared = grouped(MAX_COMPARED);
        format!(
            "searched only the first {compared} jobs; narrow the search with `--status`, `--since` or `--until`{index}"
        )
    }

    /// Says how many jobs match, unless counting them would take another search.
    async fn note_total(&self, listed: &Listed) -> anyhow::Result<()> {
        let counted: Option<Count> = match listed.searched {
            0 => Some(self.client.send(self.call("/v1/jobs/count")).await?),
            _ => None,
        };
        match counted {
            // `may_have_more` is also set if exactly `--limit` jobs match.
            Some(Count { count, more: false }) if count <= listed.jobs => {}
            Some(Count { count, more }) if count > listed.jobs => {
                let all = if more { format!("more than {}", grouped(count)) } else { grouped(count) };
                print_stderr(format!("{} of {all} jobs; raise `--limit` to list more", grouped(listed.jobs)));
            }
            _ => print_stderr("there may be more; raise `--limit` to list them"),
        }
        Ok(())
    }

    fn call(&self, path: &str) -> Call {
        let call = Call::get(path).optional_query("sort", self.args.sort.map(parse::word));
        self.filter.to_query().into_iter().fold(call, |call, (name, value)| call.query(name, value))
    }
}

/// Formats the jobs. With a `prefix_length`, UUIDs are cut to that many characters.
fn table(jobs: &[ListedJob], prefix_length: Option<usize>, now: Timestamp) -> String {
    let columns = [
        Column::Whole("ID"),
        Column::Cut("TYPE"),
        Column::Whole("STATUS"),
        Column::Optional("WHEN"),
        Column::Extra("ATTEMPTS"),
        Column::Extra("PRIO"),
        Column::Optional("NOTE"),
    ];
    let row = |listed: &ListedJob| {
        let job = &listed.summary;
        let outlook = listed.outlook.clone().unwrap_or_default();
        let id = Id::stored(&job.id);
        let id = prefix_length.and_then(|length| id_prefix(&id, length)).unwrap_or(id);
        [
            Cell::new(cell(id.as_str(), 255)),
            Cell::new(cell(&job.r#type, 64)),
            Cell::new(job.status_name()).fg(terminal::status_colour(job.status.0)),
            Cell::new(outlook.wakes_at.map_or_else(|| job.when(now), |at| when::relative(at.0, now))),
            Cell::new(attempts(job, outlook.attempt_limit)),
            Cell::new(job.priority),
            Cell::new(note(job, outlook)),
        ]
    };
    output::table(columns, jobs.iter().map(row))
}

/// Formats the attempts so far and their limit, such as `2/5`. A running attempt is included.
pub(crate) fn attempts(job: &JobSummary, limit: u32) -> String {
    format!("{}/{limit}", job.attempts.saturating_add(u32::from(job.status.0 == Status::Running)))
}

/// Returns the `NOTE` cell: the job's progress, its error, or why it hasn't started.
fn note(job: &JobSummary, outlook: Outlook) -> String {
    let error = || job.error.as_deref().map_or_else(String::new, |error| first_line(error, 60));
    if let Some(subject) = outlook.waits_for {
        return cell(&format!("waits for {subject}"), 60);
    }
    match job.status.0 {
        Status::Pending => {
            if job.lease_until.is_some()
                && let Some(worker) = &job.worker
            {
                format!("claimed by {}", cell(worker, 60))
            } else if job.waiting == Some(WaitingFor(Waiting::Blocked)) {
                "waits for other jobs".to_owned()
            } else {
                outlook.unserved.unwrap_or_else(error)
            }
        }
        Status::Running => match &job.progress {
            Some(Progress { percent, message }) => cell(format!("{percent}% {message}").trim_end(), 60),
            None => String::new(),
        },
        Status::Failed | Status::Dead | Status::Cancelled => error(),
        Status::Completed => String::new(),
    }
}

/// Formats a number with thousands separators, as in `40,000`.
fn grouped(number: usize) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_numbers_are_grouped() {
        for (number, text) in [(0, "0"), (999, "999"), (1_000, "1,000"), (40_000, "40,000"), (1_234_567, "1,234,567")] {
            assert_eq!(grouped(number), text);
        }
    }
}
