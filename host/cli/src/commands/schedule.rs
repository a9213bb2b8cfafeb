//! `jobq schedule`: lists, sets, deletes, triggers, pauses and resumes schedules.

use std::time::Duration;

use hyper::Method;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::new_job::EnqueuedObject;
use jobq_daemon::api::new_schedule::ScheduleFields;
use jobq_daemon::api::schedules::{ScheduleObject, Schedules};
use jobq_queue::{JobType, Timestamp};
use serde_json::json;
use serde_json::value::RawValue;

use crate::client::{Call, segment};
use crate::context::{Access, Context};
use crate::exit::Code;
use crate::print::output::{self, Column, cell, print_stderr};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// List schedules and their next five occurrences
    #[command(after_help = LIST_HELP)]
    List,
    /// Add or replace a schedule
    #[command(after_help = SET_HELP)]
    Set(Box<SetArgs>),
    /// Delete a schedule
    #[command(after_help = DELETE_HELP)]
    Delete {
        /// The name of the schedule
        #[arg(value_name = "NAME", value_parser = JobType::parse)]
        name: JobType,
    },
    /// Enqueue a schedule's job now
    #[command(after_help = RUN_HELP)]
    Run(Name),
    /// Pause a schedule
    #[command(after_help = PAUSE_HELP)]
    Pause(Name),
    /// Resume a paused schedule
    #[command(after_help = RESUME_HELP)]
    Resume(Name),
}

const LIST_HELP: &str = "\
Lists the schedules from `[schedules.NAME]` in the settings, and those that were
added with `jobq schedule set`, the HTTP API or SQL. Times are shown in each
schedule's own time zone.

Examples:
  jobq schedule list
  jobq schedule list -o ndjson | jq -r '[.name, .upcoming[0]] | @tsv'";

const SET_HELP: &str = "\
A token that is limited to some job types must cover the schedule's name too. A
schedule that a daemon's jobq.toml defines can only be changed there.

Examples:
  jobq schedule set acme.nightly acme.report --cron '0 3 * * *' --zone Europe/Madrid
  jobq schedule set acme.sync acme.sync '{\"full\": false}' --every 15m --overlap skip";

const DELETE_HELP: &str = "\
The jobs that the schedule has enqueued are kept.

Examples:
  jobq schedule delete acme.nightly";

const RUN_HELP: &str = "\
Prints the id of the job. The schedule's regular occurrences aren't affected.

Examples:
  jobq schedule run nightly
  jobq wait $(jobq schedule run nightly)";

const PAUSE_HELP: &str = "\
The pause applies to every daemon and survives restarts. Occurrences during the
pause are skipped, but jobs that are already enqueued still run.

Examples:
  jobq schedule pause nightly";

const RESUME_HELP: &str = "\
Occurrences that were missed during the pause are skipped.

Examples:
  jobq schedule resume nightly";

#[derive(Debug, clap::Args)]
pub(crate) struct Name {
    /// The name of the schedule
    #[arg(value_name = "NAME")]
    name: String,
}

#[derive(Debug, clap::Args)]
pub(crate) struct SetArgs {
    /// The name of the schedule
    #[arg(value_name = "NAME", value_parser = JobType::parse)]
    name: JobType,
    /// The type of its jobs
    #[arg(value_name = "TYPE")]
    job_type: String,
    /// The payload of its jobs, as JSON [default: {}]
    #[arg(value_parser = |text: &str| RawValue::from_string(text.to_owned()))]
    payload: Option<Box<RawValue>>,
    /// A cron expression, such as `0 3 * * *`
    #[arg(long, value_name = "EXPRESSION", required_unless_present = "every")]
    cron: Option<String>,
    /// An interval, such as `15m`
    #[arg(long, value_name = "DURATION", conflicts_with_all = ["cron", "zone"])]
    every: Option<String>,
    /// The time zone of `--cron`, such as `Europe/Madrid` [default: UTC]
    #[arg(long)]
    zone: Option<String>,
    /// Which missed occurrences are enqueued: `last`, `all`, or none with `skip` [default: last]
    #[arg(long, value_name = "WHICH")]
    missed: Option<String>,
    /// Whether a job is enqueued while an earlier one is unfinished: `allow` or `skip` [default: allow]
    #[arg(long, value_name = "RULE")]
    overlap: Option<String>,
    /// The maximum random delay of each job, such as `30s`
    #[arg(long, value_name = "DURATION")]
    jitter: Option<String>,
}

pub(crate) fn run(command: Command, context: &Context) -> anyhow::Result<Code> {
    match command {
        Command::List => list(context),
        Command::Set(args) => set(*args, context),
        Command::Delete { name } => delete(&name, context),
        Command::Run(Name { name }) => enqueue_now(&name, context),
        Command::Pause(Name { name }) => change(&name, "pause", context),
        Command::Resume(Name { name }) => change(&name, "resume", context),
    }
}

fn set(args: SetArgs, context: &Context) -> anyhow::Result<Code> {
    let SetArgs { name, job_type, payload, cron, every, zone, missed, overlap, jitter } = args;
    let fields = ScheduleFields { r#type: job_type, payload, cron, every, zone, missed, overlap, jitter };
    let call = Call::new(Method::PUT, format!("/v1/schedules/{name}")).json(&fields)?;
    let schedule: ScheduleObject = context.call(Access::WriteByType, async |client| client.send(call).await)?;
    output::one(context.format(), &schedule, || match schedule.upcoming.first() {
        Some(next) => format!("set {name}; its next occurrence is at {next}"),
        None => format!("set {name}"),
    })?;
    Ok(Code::Ok)
}

fn delete(name: &JobType, context: &Context) -> anyhow::Result<Code> {
    let call = Call::new(Method::DELETE, format!("/v1/schedules/{name}"));
    context.call(Access::Write, async |client| client.send::<()>(call).await)?;
    output::one(context.format(), &json!({ "name": name.as_str() }), || format!("deleted {name}"))?;
    Ok(Code::Ok)
}

/// Returns a schedule's row in the table that `jobq schedule list` prints.
fn cells(row: &ScheduleObject, now: Timestamp) -> [String; 6] {
    let next = if let Some(at) = row.paused_at {
        format!("paused {}", when::relative(at.0, now))
    } else if row.error.is_some() {
        "error".to_owned()
    } else if row.next_at.is_some_and(|at| at.0 <= now) {
        "due".to_owned()
    } else {
        row.upcoming.first().map_or("-".to_owned(), |at| when::relative(at.0, now))
    };
    let upcoming: Vec<Timestamp> = row.upcoming.iter().map(|at| at.0).collect();
    [
        cell(&row.name, 64),
        cell(&row.r#type, 64),
        times(&row.cron, row.every_ms, &row.zone),
        row.last_at.map_or("-".to_owned(), |at| when::relative(at.0, now)),
        next,
        when::in_zone(&upcoming, &row.clock()),
    ]
}

/// Formats a schedule's cron expression or interval.
fn times(cron: &Option<String>, every_ms: Option<i64>, zone: &str) -> String {
    if let Some(cron) = cron {
        return format!("{} {}", cell(cron, 80), cell(zone, 40));
    }
    match every_ms.and_then(|millis| u64::try_from(millis).ok()) {
        Some(millis) => format!("every {}", jobq_duration::format(Duration::from_millis(millis))),
        None => "-".to_owned(),
    }
}

fn list(context: &Context) -> anyhow::Result<Code> {
    context.call(Access::Read, async |client| {
        let Schedules { schedules, not_stored } = client.send(Call::get("/v1/schedules")).await?;
        if !not_stored.is_empty() {
            print_stderr(format!(
                "not in the queue yet: {}; a daemon adds them when it starts or reloads its settings",
                not_stored.join(", ")
            ));
        }
        let rows: Vec<ScheduleObject> = schedules.into_iter().map(|row| row.object).collect();
        output::many(context.format(), &rows, || render_text(&rows, client.now()))?;
        Ok(Code::Ok)
    })
}

fn render_text(rows: &[ScheduleObject], now: Timestamp) -> String {
    let columns = [
        Column::Whole("NAME"),
        Column::Cut("TYPE"),
        Column::Cut("TIMES"),
        Column::Optional("LAST"),
        Column::Whole("NEXT"),
        Column::Optional("UPCOMING"),
    ];
    let mut text = output::table(columns, rows.iter().map(|row| cells(row, now)));
    for row in rows {
        if let Some(error) = &row.error {
            text += &format!("\n{}: {}", cell(&row.name, 64), cell(error, 400));
        }
    }
    text
}

fn enqueue_now(name: &str, context: &Context) -> anyhow::Result<Code> {
    let call = Call::post(format!("/v1/schedules/{}/run", segment(name)));
    let enqueued: EnqueuedObject = context.call(Access::WriteByType, async |client| client.send(call).await)?;
    if !enqueued.added {
        print_stderr(format!("`{name}` must not overlap, and job {} is unfinished; nothing was added", enqueued.id));
    }
    output::one(context.format(), &enqueued, || enqueued.id.clone())?;
    Ok(Code::Ok)
}

/// `action` is `pause` or `resume`.
fn change(name: &str, action: &str, context: &Context) -> anyhow::Result<Code> {
    let call = Call::post(format!("/v1/schedules/{}/{action}", segment(name)));
    // A token that may not read doesn't get the schedule back.
    let schedule: Option<ScheduleObject> = context.call(Access::Write, async |client| client.send(call).await)?;
    output::one(context.format(), &schedule, || format!("{action}d {name}"))?;
    Ok(Code::Ok)
}
