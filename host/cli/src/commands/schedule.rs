//! `jobq schedule`: lists, sets, deletes, triggers, pauses and resumes schedules.

use std::time::Duration;

use hyper::Method;
use jobq_config::Settings;
use jobq_daemon::api::addition::Addition;
use jobq_daemon::api::fleet::daemons;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::new_job::EnqueuedObject;
use jobq_daemon::api::new_schedule::ScheduleFields;
use jobq_daemon::api::schedules::{ScheduleObject, find, run_now};
use jobq_queue::{Enqueued, JobType, OpenMode, Schedules, Timestamp, WriteContext};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::context::Context;
use crate::exit::Code;
use crate::print::output;
use crate::print::output::{Column, cell, print_stderr};
use crate::remote::{Call, Remote};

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
Like `jobq deploy`, this asks the daemon at JOBQ_URL, with the token in
JOBQ_TOKEN. A token that is limited to some job types must cover the schedule's
name too. A schedule that jobq.toml defines can only be changed there.

Examples:
  jobq schedule set acme.nightly acme.report --cron '0 3 * * *' --zone Europe/Madrid
  jobq schedule set acme.sync acme.sync '{\"full\": false}' --every 15m --overlap skip";

const DELETE_HELP: &str = "\
The jobs that the schedule has enqueued are kept. Like `jobq deploy`, this asks
the daemon at JOBQ_URL, with the token in JOBQ_TOKEN.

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
    let settings = || context.settings_of_types();
    match command {
        Command::List => list(&settings()?, context),
        Command::Set(args) => set(*args, context),
        Command::Delete { name } => delete(&name, context),
        Command::Run(Name { name }) => enqueue_now(&name, &settings()?, context),
        Command::Pause(Name { name }) => change(&name, Change::Pause, &settings()?, context),
        Command::Resume(Name { name }) => change(&name, Change::Resume, &settings()?, context),
    }
}

fn set(args: SetArgs, context: &Context) -> anyhow::Result<Code> {
    let SetArgs { name, job_type, payload, cron, every, zone, missed, overlap, jitter } = args;
    let fields = ScheduleFields { r#type: job_type, payload, cron, every, zone, missed, overlap, jitter };
    let call = Call::new(Method::PUT, format!("/v1/schedules/{name}")).json(&fields)?;
    let schedule: Value = context.block_on(Remote::new(context)?.send(call))?;
    output::one(context.format(), &schedule, || match schedule["upcoming"][0].as_str() {
        Some(next) => format!("set {name}; its next occurrence is at {next}"),
        None => format!("set {name}"),
    })?;
    Ok(Code::Ok)
}

fn delete(name: &JobType, context: &Context) -> anyhow::Result<Code> {
    let call = Call::new(Method::DELETE, format!("/v1/schedules/{name}"));
    context.block_on(Remote::new(context)?.send::<()>(call))?;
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
        row.clock.as_ref().map_or(String::new(), |zone| when::in_zone(&upcoming, zone)),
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

fn list(settings: &Settings, context: &Context) -> anyhow::Result<Code> {
    let store = context.open_to_read(settings)?;
    let Schedules { now, all } = context.block_on(async { Ok(store.schedules().await?) })?;

    let is_known = |name: &str| all.iter().any(|schedule| schedule.spec.name == name);
    let written = settings.worker.schedules.iter().flatten().map(|spec| spec.name.as_str());
    let new: Vec<&str> = written.filter(|name| !is_known(name)).collect();
    if !new.is_empty() {
        print_stderr(format!(
            "not in the queue yet: {}; a daemon adds them when it starts or reloads its settings",
            new.join(", ")
        ));
    }

    let running = context.block_on(async { Ok(daemons::running(&*store).await?) })?;
    let rows: Vec<_> = all.into_iter().map(|schedule| ScheduleObject::among(&running, schedule, now)).collect();
    output::many(context.format(), &rows, || render_text(&rows, now))?;
    Ok(Code::Ok)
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

fn enqueue_now(name: &str, settings: &Settings, context: &Context) -> anyhow::Result<Code> {
    context.read_tenants(settings);
    let store = context.open(settings, OpenMode::Existing)?;
    let result = context.block_on(async {
        let schedule = find(&*store, name, settings).await?;
        let write = Addition::of_schedule(&schedule.spec).admit(&*store, WriteContext::local(), settings).await?;
        Ok(run_now(&*store, &write, name, settings).await?)
    })?;
    if let Enqueued::Duplicate(id) = &result {
        print_stderr(format!("`{name}` must not overlap, and job {id} is unfinished; nothing was added"));
    }
    output::one(context.format(), &EnqueuedObject::from(&result), || result.id().to_string())?;
    Ok(Code::Ok)
}

#[derive(Clone, Copy)]
enum Change {
    Pause,
    Resume,
}

fn change(name: &str, change: Change, settings: &Settings, context: &Context) -> anyhow::Result<Code> {
    let store = context.open(settings, OpenMode::Existing)?;
    context.block_on(async {
        match change {
            Change::Pause => store.pause_schedule(name).await?,
            Change::Resume => store.resume_schedule(name).await?,
        };
        let row = ScheduleObject::new(find(&*store, name, settings).await?, store.now());
        output::one(context.format(), &row, || match change {
            Change::Pause => format!("paused {name}"),
            Change::Resume => format!("resumed {name}"),
        })?;
        Ok(Code::Ok)
    })
}
