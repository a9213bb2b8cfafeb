//! `jobq status`: how many jobs there are in each state and of each type, and which daemons run.

use std::path::Path;

use bytesize::ByteSize;
use comfy_table::{Cell, Color};
use jobq_daemon::api::fleet::{daemons, pauses, settings};
use jobq_daemon::api::format::when;
use jobq_daemon::api::status::{StatusObject, count};
use jobq_queue::{Daemon, Overview, PauseScope, Status, Storage, Timestamp, TypeOverview, TypeStates, summary};

use crate::context::Context;
use crate::exit::Code;
use crate::print::output::{Column, cell};
use crate::print::{output, render, terminal};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
The first line counts all jobs by state. The table lists the job types that have
waiting, running or dead jobs. A job that a daemon has claimed but not started
counts as pending.

Examples:
  jobq status
  jobq status | head -1
  jobq status --types   # add rate limits and plugin versions
  jobq status --limits  # how close attempts come to timeout, fuel and memory
  jobq status -o json | jq .dead";

/// `jobq status` prints a note if the database's disk has fewer free bytes than this, because the write-ahead log alone
/// may use them up.
const LOW_DISK_SPACE: u64 = 64 << 20;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Show details for each job type, including its rate limit and plugin version
    #[arg(long)]
    pub(crate) types: bool,
    /// Show the most time, fuel and memory that each type's attempts have used in the last 24 hours
    #[arg(long, conflicts_with = "types")]
    pub(crate) limits: bool,
}

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    let settings = context.queue_settings()?;
    let store = context.open_to_read(&settings)?;
    context.block_on(async {
        let overview = store.overview().await?;
        let running = daemons::running(&*store).await?;
        let states = store.types().await?;
        let storage = store.storage().await?;

        let now = store.now();
        let report = StatusObject::new(&overview, &running, &states, &settings, now);
        output::one_coloured(context.format(), &report, || {
            let mut text = render_text(&overview, &running, &states, &report, now);
            if let Some(file) = settings.queue.database.file()
                && let Some(note) = low_disk_space_warning(&storage, file)
            {
                text += &format!("\nnote: {note}");
            }
            text
        })?;
        Ok(Code::Ok)
    })
}

/// Returns a note if the database's disk is full or nearly full.
fn low_disk_space_warning(storage: &Storage, database: &Path) -> Option<String> {
    let free = storage.free.filter(|free| *free < LOW_DISK_SPACE)?;
    let free = ByteSize::b(free);
    let database = database.display();
    Some(format!("the disk of `{database}` has {free} left: without space, no job can be enqueued, run or recorded"))
}

fn render_text(
    overview: &Overview,
    running: &[Daemon],
    states: &TypeStates,
    report: &StatusObject,
    now: Timestamp,
) -> String {
    let mut blocks = vec![summary(&overview.counts)];
    if !overview.types.is_empty() {
        blocks.push(String::new());
        blocks.push(type_table(&overview.types, now));
    }
    blocks.push(String::new());
    blocks.push(daemon_table(running, now));
    blocks.extend(settings::notes(running, None).into_iter().map(render::note));
    blocks.extend(paused(states, now).into_iter().map(render::note));
    blocks.extend(daemons::mixed_versions(running, now).into_iter().map(render::note));
    let unserved = report.types.iter().filter_map(|found| found.unserved.as_ref());
    blocks.extend(unserved.map(render::note));
    blocks.extend(overview.types.iter().filter_map(stuck_note).map(render::note));
    blocks.join("\n")
}

fn stuck_note(found: &TypeOverview) -> Option<String> {
    let jobs = match found.stuck {
        0 => return None,
        1 => "1 job is".to_owned(),
        count => format!("{count} jobs are"),
    };
    let job_type = cell(&found.job_type, 64);
    Some(format!("{jobs} stuck on code of `{job_type}` that doesn't fit the history: see `jobq list --status stuck`"))
}

/// Returns one line for each pause. If the whole queue is paused, that line comes first.
pub(crate) fn paused(states: &TypeStates, now: Timestamp) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(pause) = &states.all {
        lines.push(pauses::describe(&PauseScope::AllTypes.to_string(), pause, now));
    }
    for (name, state) in &states.by_type {
        if let Some(pause) = &state.pause {
            lines.push(pauses::describe(&format!("`{}`", cell(name, 64)), pause, now));
        }
    }
    lines
}

/// Returns a table cell with a number of jobs, in the colour of their state unless it is zero.
pub(crate) fn counted(count: u64, status: Status) -> Cell {
    Cell::new(count).fg(if count > 0 { terminal::status_colour(status) } else { Color::Reset })
}

fn type_table(types: &[TypeOverview], now: Timestamp) -> String {
    let columns = [
        Column::Cut("TYPE"),
        Column::Whole("PENDING"),
        Column::Whole("RUNNING"),
        Column::Whole("FAILED"),
        Column::Whole("DEAD"),
        Column::Whole("OLDEST DUE"),
    ];
    let row = |found: &TypeOverview| {
        let counted = |status| counted(count(&found.counts, status), status);
        [
            Cell::new(cell(&found.job_type, 64)),
            counted(Status::Pending),
            counted(Status::Running),
            counted(Status::Failed),
            counted(Status::Dead),
            Cell::new(found.oldest_due.map_or_else(|| "-".to_owned(), |at| when::relative(at, now))),
        ]
    };
    output::table(columns, types.iter().map(row))
}

/// Formats the running daemons, or a message if there are none.
pub(crate) fn daemon_table(running: &[Daemon], now: Timestamp) -> String {
    if running.is_empty() {
        return daemons::describe(running);
    }
    let columns = [Column::Cut("DAEMON"), Column::Whole("STARTED"), Column::Whole("SEEN"), Column::Whole("BUSY")];
    let row = |daemon: &Daemon| {
        let paused = if daemon.paused_at.is_some() { ", paused" } else { "" };
        [
            cell(&daemon.worker, 200),
            when::relative(daemon.started_at, now),
            when::relative(daemon.seen_at, now),
            format!("{} of {} slots{paused}", daemon.busy, daemon.slots),
        ]
    };
    output::table(columns, running.iter().map(row))
}
