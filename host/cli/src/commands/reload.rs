//! `jobq reload`: asks the running daemons to reload their settings, and reports the result.

use std::time::{Duration, Instant};

use jobq_daemon::api::fleet::daemons;
use jobq_daemon::api::fleet::settings::SettingsProblemObject;
use jobq_daemon::preflight;
use jobq_queue::{OpenMode, Remedy, SettingsReport, Store, WorkerName};
use serde::Serialize;

use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::{self, cell};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Every daemon on the queue reads its own settings file and secrets again. A
daemon normally does so when they are saved. Use this command to wait for the
result, or to apply a change that is never applied automatically: one that turns
authentication off, widens a token or removes a pin.

Exits with 2 if any settings were rejected, with 4 if any need a restart, with 3
if no daemon is running, and with 124 if one doesn't answer within a minute.

Examples:
  jobq reload
  jobq reload -o json | jq '.[].problems'";

/// How long the daemons have to answer.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The pause between two looks at their reports.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The maximum number of changes that are named for one daemon.
const LISTED_CHANGES: usize = 20;

/// A request to one daemon.
struct Request {
    worker: String,
    number: u64,
    answer: Option<SettingsReport>,
}

/// The JSON form of one daemon's result.
#[derive(Serialize)]
struct Reloaded<'a> {
    worker: &'a str,
    answered: bool,
    changes: &'a [String],
    problems: Vec<SettingsProblemObject>,
}

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    let settings = context.queue_settings_quietly()?;
    let store = context.open(&settings, OpenMode::Existing)?;
    let requests = context.block_on(async {
        let mut requests = ask_all(&*store).await?;
        await_answers(&*store, &mut requests).await?;
        Ok(requests)
    })?;
    if requests.is_empty() {
        let failure = Failure::new(Code::NotFound, "no daemon is running on this queue");
        return Err(failure.hint("start one with `jobq run`; if you have changed [queue], restart the daemon").into());
    }

    let results: Vec<Reloaded<'_>> = requests.iter().map(reloaded).collect();
    output::many(context.format(), &results, || requests.iter().map(render_text).collect::<Vec<_>>().join("\n"))?;
    for (_, message) in preflight::missing_directories(&settings) {
        output::print_stderr(format!("warning: {message} on this host"));
    }
    Ok(exit_code(&requests))
}

async fn ask_all(store: &dyn Store) -> anyhow::Result<Vec<Request>> {
    let mut requests = Vec::new();
    for daemon in daemons::running(store).await? {
        if let Some(number) = store.request_reload(&WorkerName::new(daemon.worker.clone())).await? {
            requests.push(Request { worker: daemon.worker, number, answer: None });
        }
    }
    Ok(requests)
}

/// Waits until every daemon has answered or stopped, or the time is up.
async fn await_answers(store: &dyn Store, requests: &mut [Request]) -> anyhow::Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let running = store.daemons().await?;
        let mut is_waiting = false;
        for request in requests.iter_mut().filter(|request| request.answer.is_none()) {
            let Some(daemon) = running.iter().find(|daemon| daemon.worker == request.worker) else { continue };
            if daemon.settings.finished_reloads >= request.number {
                request.answer = Some(daemon.settings.clone());
            } else {
                is_waiting = true;
            }
        }
        if !is_waiting || Instant::now() >= deadline {
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn reloaded(request: &Request) -> Reloaded<'_> {
    let worker = &request.worker;
    match &request.answer {
        Some(report) => {
            let problems = report.problems.iter().map(SettingsProblemObject::from).collect();
            Reloaded { worker, answered: true, changes: &report.changes, problems }
        }
        None => Reloaded { worker, answered: false, changes: &[], problems: Vec::new() },
    }
}

fn render_text(request: &Request) -> String {
    let worker = cell(&request.worker, 80);
    let Some(report) = &request.answer else {
        return format!("{worker} has not answered: it has stopped, or can't reach its files or the database");
    };
    let headline = match (report.changes.len(), report.problems.len()) {
        (0, 0) => "the saved settings are in effect".to_owned(),
        (0, _) => "not all saved settings are in effect".to_owned(),
        (1..=LISTED_CHANGES, _) => format!("changed {}", report.changes.join(", ")),
        (all, _) => {
            format!("changed {} and {} more", report.changes[..LISTED_CHANGES].join(", "), all - LISTED_CHANGES)
        }
    };
    let mut lines = vec![format!("{worker}: {}", cell(&headline, 2000))];
    for problem in &report.problems {
        lines.push(format!("  {}", cell(&problem.message, 2000)));
    }
    lines.join("\n")
}

fn exit_code(requests: &[Request]) -> Code {
    let problems = || requests.iter().flat_map(|request| &request.answer).flat_map(|report| &report.problems);
    if problems().any(|problem| problem.remedy == Remedy::Fix) {
        Code::Usage
    } else if requests.iter().any(|request| request.answer.is_none()) {
        Code::TimedOut
    } else if problems().next().is_some() {
        Code::Conflict
    } else {
        Code::Ok
    }
}
