//! `jobq status`: how many jobs there are in each state and of each type, and which daemons run.

use comfy_table::{Cell, Color};
use jobq_daemon::api::fleet::daemons::{self, DaemonObject};
use jobq_daemon::api::format::when;
use jobq_daemon::api::status::{QueueStatus, TypeCounts};
use jobq_queue::{Counts, Status, Timestamp, summary};

use crate::client::{Call, Client, Refusal};
use crate::context::{Access, Context};
use crate::exit::{Code, Failure};
use crate::print::output::{self, Column, cell};
use crate::print::{render, terminal};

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
    context.call(Access::Read, async |client| {
        let report = read(client).await?;
        output::one_coloured(context.format(), &report.status, || render_text(&report, client.now()))?;
        Ok(Code::Ok)
    })
}

/// Returns the state of the whole queue.
pub(crate) async fn read(client: &Client) -> anyhow::Result<QueueStatus> {
    match client.send(Call::get("/v1/status")).await {
        Err(error)
            if Refusal::behind(&error).is_some() && client.is_limited().await.is_ok_and(|is_limited| is_limited) =>
        {
            Err(Failure::usage(error.to_string()).hint("`jobq status --types` shows the token's own types").into())
        }
        read => read,
    }
}

fn render_text(QueueStatus { status, warnings, .. }: &QueueStatus, now: Timestamp) -> String {
    let mut blocks = vec![summary(&Counts::from(&status.counts))];
    if !status.types.is_empty() {
        blocks.push(String::new());
        blocks.push(type_table(&status.types, now));
    }
    blocks.push(String::new());
    blocks.push(daemon_table(&status.daemons, now));

    blocks.extend(warnings.iter().map(render::note));
    blocks.extend(status.paused.iter().map(|pause| render::note(pause.describe(now))));
    blocks.extend(status.types.iter().filter_map(|found| found.unserved.as_ref()).map(render::note));
    blocks.extend(status.types.iter().filter_map(stuck_note).map(render::note));
    blocks.join("\n")
}

fn stuck_note(found: &TypeCounts) -> Option<String> {
    let jobs = match found.stuck {
        0 => return None,
        1 => "1 job is".to_owned(),
        count => format!("{count} jobs are"),
    };
    let job_type = cell(&found.r#type, 64);
    Some(format!("{jobs} stuck on code of `{job_type}` that doesn't fit the history: see `jobq list --status stuck`"))
}

/// Returns a table cell with a number of jobs, in the colour of their state unless it is zero.
pub(crate) fn counted(count: u64, status: Status) -> Cell {
    Cell::new(count).fg(if count > 0 { terminal::status_colour(status) } else { Color::Reset })
}

fn type_table(types: &[TypeCounts], now: Timestamp) -> String {
    let columns = [
        Column::Cut("TYPE"),
        Column::Whole("PENDING"),
        Column::Whole("RUNNING"),
        Column::Whole("FAILED"),
        Column::Whole("DEAD"),
        Column::Whole("OLDEST DUE"),
    ];
    let row = |found: &TypeCounts| {
        [
            Cell::new(cell(&found.r#type, 64)),
            counted(found.pending, Status::Pending),
            counted(found.running, Status::Running),
            counted(found.failed, Status::Failed),
            counted(found.dead, Status::Dead),
            Cell::new(found.oldest_due.map_or_else(|| "-".to_owned(), |at| when::relative(at.0, now))),
        ]
    };
    output::table(columns, types.iter().map(row))
}

/// Formats the running daemons, or a message if there are none.
pub(crate) fn daemon_table(running: &[DaemonObject], now: Timestamp) -> String {
    if running.is_empty() {
        return daemons::describe(&[]);
    }
    let columns = [Column::Cut("DAEMON"), Column::Whole("STARTED"), Column::Whole("SEEN"), Column::Whole("BUSY")];
    let row = |daemon: &DaemonObject| {
        let paused = if daemon.paused_at.is_some() { ", paused" } else { "" };
        [
            cell(&daemon.worker, 200),
            when::relative(daemon.started_at.0, now),
            when::relative(daemon.seen_at.0, now),
            format!("{} of {} slots{paused}", daemon.busy, daemon.slots),
        ]
    };
    output::table(columns, running.iter().map(row))
}
