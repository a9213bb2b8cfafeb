//! `jobq list`: prints one line per job.

use clap::ValueEnum;
use comfy_table::Cell;
use jobq_config::Settings;
use jobq_daemon::api::fleet::daemons;
use jobq_daemon::api::fleet::known_types::{unknown_type, unserved};
use jobq_daemon::api::format::cell::first_line;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::job;
use jobq_daemon::api::jobs::waits::Suspension;
use jobq_hosting::with_deployments;
use jobq_queue::{
    Daemon, Filter, Id, Inspector, Job, JobSummary, JobTime, Order, Page, Resolved, Status, Store, Timestamp, Waiting,
};
use jobq_worker::JobTypes;

use crate::args::filter::FilterArgs;
use crate::args::parse;
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::{Column, Format, Objects, cell, print_stderr};
use crate::print::{output, terminal};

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

/// The maximum number of jobs to read per query. Reading in pages keeps each transaction short and memory use low,
/// however large `--limit` is.
const PAGE: usize = 500;

/// The maximum number of matching jobs to count. A larger total is shown as "more than" this number.
const MAX_COUNTED: usize = 100_000;

/// The search for matching jobs gives up after examining about this many, which takes a few seconds.
const MAX_COMPARED: usize = 1_000_000;

/// Ids are shortened on terminals narrower than this.
const WIDE: u16 = 110;

/// The minimum length of a shortened id: the timestamp part of a UUIDv7.
const SHORT_ID: usize = 13;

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

impl Args {
    fn order(&self) -> Result<Order, Failure> {
        let states = self.which.states();
        let all = |fits: fn(Status) -> bool| states.iter().copied().all(fits);
        let wrong = |sort, states| Err(Failure::usage(format!("`--sort {sort}` lists only {states} jobs")));
        match self.sort {
            Some(Sort::Created) => Ok(Order::Created),
            None if states.is_empty() || !all(Status::is_terminal) => Ok(Order::Created),
            None => Ok(Order::Ended),
            Some(Sort::Ended) if all(Status::is_terminal) => Ok(Order::Ended),
            Some(Sort::Ended) => wrong("ended", "completed, dead and cancelled"),
            Some(Sort::Scheduled) if all(Status::is_waiting) => Ok(Order::Scheduled),
            Some(Sort::Scheduled) => wrong("scheduled", "pending and failed"),
        }
    }

    fn filter(&self) -> Result<Filter, Failure> {
        let order = self.order()?;
        let by = if order == Order::Ended { JobTime::Ended } else { JobTime::Created };
        Ok(Filter { order, limit: self.limit, ..self.which.filter(by)? })
    }
}

/// Sets this command's help text for `--by`.
pub(crate) fn by(arg: clap::Arg) -> clap::Arg {
    arg.help("The timestamp that `--since` and `--until` apply to [default: `ended` if sorted by it, else `created`]")
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let filter = args.filter()?;
    let settings = context.queue_settings()?;
    let store = context.open_to_read(&settings)?;
    context.block_on(async {
        let found = match context.format() {
            _ if args.id_only => print_ids(&*store, &filter).await?,
            Format::Table => print_table(&*store, &filter, &settings).await?,
            format => print_objects(&*store, &filter, format).await?,
        };
        if found == 0 {
            match filter.job_type.as_deref().and_then(|typed| unknown_type(typed, &settings)) {
                Some(hint) => print_stderr(hint),
                None if filter.compares_each() || !filter.states.is_empty() || filter.job_type.is_some() => {
                    print_stderr("no jobs match");
                }
                None => print_stderr("there are no jobs"),
            }
        }
        Ok(Code::Ok)
    })
}

/// How many jobs a listing found, and whether it was cut short.
struct Listed {
    jobs: usize,
    /// Whether `--limit` ended the listing, so that more jobs may match.
    may_have_more: bool,
}

/// Fetches the matching jobs page by page with `read`, and calls `each` for every one. Stops with a note after
/// examining [`MAX_COMPARED`] jobs.
async fn in_pages<J>(
    filter: &Filter,
    read: impl AsyncFn(Filter) -> Result<Page<J>, jobq_queue::StoreError>,
    mut each: impl FnMut(J) -> anyhow::Result<()>,
) -> anyhow::Result<Listed> {
    let mut found = 0;
    let mut compared = 0;
    let mut after = None;
    loop {
        let limit = filter.limit.saturating_sub(found).min(PAGE);
        let page = read(Filter { after, limit, ..filter.clone() }).await?;
        found += page.jobs.len();
        compared += page.compared;
        for job in page.jobs {
            each(job)?;
        }

        after = page.next;
        if after.is_none() || found >= filter.limit {
            return Ok(Listed { jobs: found, may_have_more: after.is_some() });
        }
        if compared >= MAX_COMPARED {
            print_stderr(scan_limit_note(filter));
            return Ok(Listed { jobs: found, may_have_more: false });
        }
    }
}

/// Explains that the search gave up after `MAX_COMPARED` jobs, and how to narrow it.
fn scan_limit_note(filter: &Filter) -> String {
    let which = if filter.order == Order::Created { "newest" } else { "first" };
    let index = match filter.tags.iter().next() {
        Some((tag, _)) => format!(", or index the tag with `indexed_tags = [\"{tag}\"]` in [queue] of jobq.toml"),
        None => String::new(),
    };
    let compared = grouped(MAX_COMPARED);
    format!(
        "searched only the {which} {compared} jobs; narrow the search with `--status`, `--since` or `--until`{index}"
    )
}

async fn print_objects(store: &dyn Inspector, filter: &Filter, format: Format) -> anyhow::Result<usize> {
    let mut objects = Objects::new(format);
    let listed =
        in_pages(filter, async |page| store.list(page).await, |job| objects.add(&job::Job::new(&job, store.now())))
            .await?;
    objects.end()?;
    Ok(listed.jobs)
}

async fn print_ids(store: &dyn Inspector, filter: &Filter) -> anyhow::Result<usize> {
    let print = |job: JobSummary| output::print(&cell(job.id.as_str(), 255));
    let listed = in_pages(filter, async |page| store.summaries(page).await, print).await?;
    Ok(listed.jobs)
}

async fn print_table(store: &dyn Store, filter: &Filter, settings: &Settings) -> anyhow::Result<usize> {
    let mut jobs = Vec::new();
    let keep = |job| {
        jobs.push(job);
        Ok(())
    };
    let Listed { jobs: found, may_have_more } =
        in_pages(filter, async |page| store.summaries(page).await, keep).await?;
    if found == 0 {
        return Ok(0);
    }

    let running = daemons::running(store).await?;
    let ids = shown_ids(store, &jobs).await?;
    let waits = waits(store, &jobs).await?;
    let job_types = with_deployments(store, jobs.iter().map(|job| &*job.job_type).collect(), settings).await?;
    output::print_coloured(&table(&jobs, ids, &waits, &running, &job_types, settings, store.now()))?;

    if may_have_more {
        match count(store, filter).await? {
            None => print_stderr("there may be more; raise `--limit` to list them"),
            // `may_have_more` is also set if exactly `--limit` jobs match.
            Some(all) if all <= found => {}
            Some(all) => {
                let all = if all > MAX_COUNTED { format!("more than {}", grouped(MAX_COUNTED)) } else { grouped(all) };
                print_stderr(format!("{} of {all} jobs; raise `--limit` to list more", grouped(found)));
            }
        }
    }
    Ok(found)
}

/// Counts the matching jobs, up to one more than [`MAX_COUNTED`]. Returns `None` if that would take a long search.
async fn count(store: &dyn Store, filter: &Filter) -> anyhow::Result<Option<usize>> {
    if !filter.needs_search() {
        return Ok(Some(store.matching(filter.clone(), MAX_COUNTED + 1).await?));
    }
    if filter.compares_each() {
        return Ok(None);
    }
    let page = store.summaries(Filter { limit: MAX_COUNTED + 1, ..filter.clone() }).await?;
    let is_complete = page.next.is_none() || page.jobs.len() > MAX_COUNTED;
    Ok(if is_complete { Some(page.jobs.len()) } else { None })
}

/// Returns the ids to print. On a narrow terminal, UUIDs are cut to the shortest length at which each prefix still
/// identifies only one job, but to no fewer than `SHORT_ID` characters.
async fn shown_ids(store: &dyn Inspector, jobs: &[JobSummary]) -> anyhow::Result<Vec<String>> {
    let whole = |job: &JobSummary| cell(job.id.as_str(), 255);
    if terminal::width().is_none_or(|width| width >= WIDE) || jobs.len() > PAGE {
        return Ok(jobs.iter().map(whole).collect());
    }

    let mut length = SHORT_ID;
    for job in jobs {
        while let Some(short) = id_prefix(&job.id, length)
            && store.resolve(&short).await? != Resolved::Job(job.id.clone())
        {
            length += 1;
        }
    }
    let short = |job: &JobSummary| id_prefix(&job.id, length).map_or_else(|| whole(job), |id| cell(id.as_str(), 255));
    Ok(jobs.iter().map(short).collect())
}

/// Returns the first `length` characters of an id, or `None` if the id isn't a UUID or is no longer than that.
fn id_prefix(id: &Id, length: usize) -> Option<Id> {
    if !id.is_uuid() {
        return None;
    }
    let (end, _) = id.as_str().char_indices().nth(length)?;
    Id::parse(&id.as_str()[..end]).ok()
}

/// Returns what the handler of each suspended job is waiting for.
async fn waits(store: &dyn Inspector, jobs: &[JobSummary]) -> anyhow::Result<Vec<Option<Suspension>>> {
    let now = store.now();
    let mut waits = Vec::with_capacity(jobs.len());
    for job in jobs {
        let is_suspended = job.waiting(now) == Some(Waiting::Suspended);
        waits.push(if is_suspended { Suspension::read(store, &job.id).await? } else { None });
    }
    Ok(waits)
}

fn table(
    jobs: &[JobSummary],
    ids: Vec<String>,
    waits: &[Option<Suspension>],
    running: &[Daemon],
    job_types: &JobTypes,
    settings: &Settings,
    now: Timestamp,
) -> String {
    let columns = [
        Column::Whole("ID"),
        Column::Cut("TYPE"),
        Column::Whole("STATUS"),
        Column::Optional("WHEN"),
        Column::Extra("ATTEMPTS"),
        Column::Extra("PRIO"),
        Column::Optional("NOTE"),
    ];
    let row = |((job, id), wait): ((&JobSummary, String), &Option<Suspension>)| {
        let (when, note) = match wait {
            Some(wait) => {
                let until = wait.until().map_or_else(|| "-".to_owned(), |until| when::relative(until, now));
                (until, cell(&format!("waits for {}", wait.subject()), 60))
            }
            None => (when::of_job(job, now), note(job, running, settings, now)),
        };
        [
            Cell::new(id),
            Cell::new(cell(&job.job_type, 64)),
            Cell::new(job.status_name(now)).fg(terminal::status_colour(job.status)),
            Cell::new(when),
            Cell::new(attempts(job, job_types)),
            Cell::new(job.priority),
            Cell::new(note),
        ]
    };
    output::table(columns, jobs.iter().zip(ids).zip(waits).map(row))
}

/// Formats the attempts so far and their limit, such as `2/5`. A running attempt is included.
pub(crate) fn attempts(job: &Job, job_types: &JobTypes) -> String {
    let count = job.attempts.saturating_add(u32::from(job.status == Status::Running));
    let latest = job.attempts.saturating_add(u32::from(!job.status.is_terminal()));
    let limit = job_types.resolve(&job.job_type).options.policy.last_attempt(job.max_attempts, job.forgiven, latest);
    format!("{count}/{limit}")
}

/// Returns the `NOTE` cell: the job's progress, its error, or why it hasn't started.
fn note(job: &JobSummary, running: &[Daemon], settings: &Settings, now: Timestamp) -> String {
    let error = || job.error.as_deref().map_or_else(String::new, |error| first_line(error, 60));
    match job.status {
        Status::Pending => {
            if job.lease_until.is_some()
                && let Some(worker) = &job.worker
            {
                format!("claimed by {}", cell(worker, 60))
            } else if job.waits_for_parents() {
                "waits for other jobs".to_owned()
            } else {
                unserved(&job.job_type, running, settings, now).unwrap_or_else(error)
            }
        }
        Status::Running => match &job.progress {
            Some((percent, message)) => cell(format!("{percent}% {message}").trim_end(), 60),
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

    #[test]
    fn only_a_uuid_is_shortened() {
        let id = Id::stored("0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10");
        assert_eq!(id_prefix(&id, 13), Some(Id::stored("0193a5c2-7f3b")));
        assert_eq!(id_prefix(&id, 36), None);
        assert_eq!(id_prefix(&Id::stored("bestellung-größe-10001"), 13), None);
    }
}
