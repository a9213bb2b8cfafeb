//! `jobq reload`: asks the running daemons to reload their settings and handlers, and reports the result.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use jobq_daemon::api::fleet::daemons;
use jobq_daemon::api::fleet::settings::SettingsProblemObject;
use jobq_daemon::preflight;
use jobq_queue::{Daemon, OpenMode, PluginReport, PluginState, Remedy, Store, WorkerName};
use serde::Serialize;

use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output::{self, cell};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Every daemon on the queue reads its own settings file, secrets and plugin
directory again. A daemon normally does so when they are saved. Use this command
to wait until they are in effect, or to apply a change that is never applied
automatically: one that turns authentication off, widens a token or removes a
pin. The command waits for as long as a handler is loading.

Exits with 5 if a handler's file isn't in service, with 2 if any settings were
rejected, with 4 if any need a restart, with 3 if no daemon is running, and with
124 if one doesn't answer within a minute.

Examples:
  jobq reload
  jobq reload -o json | jq '.[].problems'";

/// How long the daemons have to answer, once no handler is loading.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The pause between two looks at their reports.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The maximum number of changes that are named for one daemon.
const LISTED_CHANGES: usize = 20;

/// A request to one daemon.
struct Request {
    /// The daemon's report before the request.
    before: Daemon,
    number: u64,
    answer: Option<Daemon>,
}

impl Request {
    /// Returns the files that have gone into service since the request, and those that aren't in service.
    fn handlers(&self) -> impl Iterator<Item = &PluginReport> {
        let is_new = |new: &PluginReport| {
            !self.before.plugins.iter().any(|old| old.job_type == new.job_type && old.digest == new.digest)
        };
        self.answer.iter().flat_map(files).filter(move |report| !is_in_service(report) || is_new(report))
    }
}

/// The JSON form of one daemon's result.
#[derive(Serialize)]
struct Reloaded<'a> {
    worker: &'a str,
    answered: bool,
    changes: &'a [String],
    problems: Vec<SettingsProblemObject>,
    handlers: Vec<Handler<'a>>,
}

/// The JSON form of a handler that has changed or isn't in service.
#[derive(Serialize)]
struct Handler<'a> {
    r#type: &'a str,
    file: &'a str,
    state: &'a str,
    digest: Option<&'a str>,
    reason: Option<&'a str>,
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
            requests.push(Request { before: daemon, number, answer: None });
        }
    }
    Ok(requests)
}

/// Waits until every daemon has answered or stopped, or the time is up.
async fn await_answers(store: &dyn Store, requests: &mut [Request]) -> anyhow::Result<()> {
    let mut deadline = Instant::now() + TIMEOUT;
    let mut noted = BTreeSet::new();
    loop {
        let running = daemons::running(store).await?;
        let mut is_waiting = false;
        for request in requests.iter_mut().filter(|request| request.answer.is_none()) {
            let Some(daemon) = running.iter().find(|daemon| daemon.worker == request.before.worker) else { continue };
            let loading: Vec<&PluginReport> =
                files(daemon).filter(|report| report.state == PluginState::Compiling).collect();
            if loading.is_empty() && daemon.settings.finished_reloads >= request.number {
                request.answer = Some(daemon.clone());
                continue;
            }
            is_waiting = true;
            for report in loading {
                deadline = Instant::now() + TIMEOUT;
                if noted.insert(report.source.to_string()) {
                    output::print_stderr(format!("waiting for `{}` to load", cell(report.source.as_str(), 80)));
                }
            }
        }
        if !is_waiting || Instant::now() >= deadline {
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns a daemon's reports on the types that it serves with a file.
fn files(daemon: &Daemon) -> impl Iterator<Item = &PluginReport> {
    daemon.plugins.iter().filter(|report| report.source.file().is_some())
}

fn is_in_service(report: &PluginReport) -> bool {
    report.state == PluginState::Serving
}

fn reloaded(request: &Request) -> Reloaded<'_> {
    let worker = &request.before.worker;
    let Some(Daemon { settings, .. }) = &request.answer else {
        return Reloaded { worker, answered: false, changes: &[], problems: Vec::new(), handlers: Vec::new() };
    };
    let problems = settings.problems.iter().map(SettingsProblemObject::from).collect();
    let handlers = request.handlers().map(|report| Handler {
        r#type: &report.job_type,
        file: report.source.as_str(),
        state: report.state.as_str(),
        digest: report.digest.as_deref(),
        reason: report.reason.as_deref(),
    });
    Reloaded { worker, answered: true, changes: &settings.changes, problems, handlers: handlers.collect() }
}

fn render_text(request: &Request) -> String {
    let worker = cell(&request.before.worker, 80);
    let Some(Daemon { settings: report, .. }) = &request.answer else {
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
    for handler in request.handlers() {
        lines.push(format!("  {}", cell(&describe(handler), 2000)));
    }
    lines.join("\n")
}

fn describe(report: &PluginReport) -> String {
    let PluginReport { job_type, source: file, state, digest, reason, .. } = report;
    let version = digest.as_ref().map(|digest| digest.chars().take(12).collect::<String>());
    if is_in_service(report) {
        return format!("`{file}` serves `{job_type}`: {}", version.unwrap_or_default());
    }
    let effect = match version {
        Some(version) => format!("version {version} keeps serving `{job_type}`"),
        None => format!("the jobs of `{job_type}` wait"),
    };
    let reason = reason.as_ref().map_or(String::new(), |reason| format!(": {reason}"));
    format!("`{file}` is {state}, so {effect}{reason}")
}

fn exit_code(requests: &[Request]) -> Code {
    let answers = || requests.iter().flat_map(|request| &request.answer);
    let problems = || answers().flat_map(|daemon| &daemon.settings.problems);
    // A file is held because of its settings, which have their own code.
    if answers().flat_map(files).any(|report| !is_in_service(report) && report.state != PluginState::Held) {
        Code::Problems
    } else if problems().any(|problem| problem.remedy == Remedy::Fix) {
        Code::Usage
    } else if requests.iter().any(|request| request.answer.is_none()) {
        Code::TimedOut
    } else if problems().next().is_some() || answers().flat_map(files).any(|report| !is_in_service(report)) {
        Code::Conflict
    } else {
        Code::Ok
    }
}
