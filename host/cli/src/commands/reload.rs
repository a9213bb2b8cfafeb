//! `jobq reload`: asks the running daemons to reload their settings and handlers, and reports the result.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use jobq_config::Role;
use jobq_daemon::api::fleet::plugins::ShownState;
use jobq_daemon::api::fleet::reloads::{HandlerFile, Reload, Reloads};
use jobq_daemon::api::fleet::settings::SettingsProblemObject;
use jobq_queue::{PluginState, Remedy};
use serde::Serialize;

use crate::client::{Call, Client};
use crate::context::{Access, Context};
use crate::exit::Code;
use crate::print::output::{self, cell};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Every daemon on the queue reads its own settings file, secrets and plugin
directory again. A daemon normally does so when they are saved. Use this command
to wait until they are in effect, or to apply a change that is never applied
automatically: one that turns authentication off, widens a token or removes a
pin. The command waits for as long as a handler is loading.

Exits with 5 if a handler's file isn't in service, with 2 if any settings were
rejected, with 4 if any need a restart or the daemons on this host read another
file, with 3 if no daemon is running, and with 124 if one doesn't answer within
a minute.

Examples:
  jobq reload
  jobq reload -o json | jq '.[].problems'";

const PATH: &str = "/v1/daemons/reload";

/// How long the daemons have to answer, once no handler is loading.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The pause between two looks at their reports.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The maximum number of changes that are named for one daemon.
const LISTED_CHANGES: usize = 20;

/// A request to one daemon.
struct Request {
    /// The daemon's state before the request.
    before: Reload,
    answer: Option<Reload>,
}

impl Request {
    /// Returns the files that have gone into service since the request, and those that aren't in service.
    fn handlers(&self) -> impl Iterator<Item = &HandlerFile> {
        let is_new = |new: &HandlerFile| {
            !self.before.handlers.iter().any(|old| old.r#type == new.r#type && old.digest == new.digest)
        };
        let all = self.answer.iter().flat_map(|answer| &answer.handlers);
        all.filter(move |handler| !has_state(handler, PluginState::Serving) || is_new(handler))
    }
}

/// The JSON form of one daemon's result.
#[derive(Serialize)]
struct Reloaded<'a> {
    worker: &'a str,
    answered: bool,
    file: Option<&'a str>,
    changes: &'a [String],
    problems: &'a [SettingsProblemObject],
    /// The handlers that have changed or aren't in service.
    handlers: Vec<&'a HandlerFile>,
}

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    context.call(Access::WriteQuietly, async |client| {
        client.require_role(Role::Read).await?;
        let Reloads { daemons, warnings } = client.send(Call::post(PATH)).await?;
        let mut requests: Vec<Request> = daemons.into_iter().map(|before| Request { before, answer: None }).collect();
        await_answers(client, &mut requests).await?;

        let results: Vec<Reloaded<'_>> = requests.iter().map(reloaded).collect();
        output::many(context.format(), &results, || requests.iter().map(render_text).collect::<Vec<_>>().join("\n"))?;
        for warning in warnings {
            output::print_stderr(format!("warning: {warning}"));
        }
        Ok(exit_code(&requests))
    })
}

/// Waits until every daemon has answered or stopped, or the time is up.
async fn await_answers(client: &Client, requests: &mut [Request]) -> anyhow::Result<()> {
    let mut deadline = Instant::now() + TIMEOUT;
    let mut noted = BTreeSet::new();
    loop {
        let Reloads { daemons, .. } = client.send(Call::get(PATH)).await?;
        let mut is_waiting = false;
        for request in requests.iter_mut().filter(|request| request.answer.is_none()) {
            let Some(daemon) = daemons.iter().find(|daemon| daemon.worker == request.before.worker) else { continue };
            let loading: Vec<&HandlerFile> =
                daemon.handlers.iter().filter(|handler| has_state(handler, PluginState::Compiling)).collect();
            if loading.is_empty() && Some(daemon.finished) >= request.before.requested {
                request.answer = Some(daemon.clone());
                continue;
            }
            is_waiting = true;
            for handler in loading {
                deadline = Instant::now() + TIMEOUT;
                if noted.insert(handler.file.clone()) {
                    output::print_stderr(format!("waiting for `{}` to load", cell(&handler.file, 80)));
                }
            }
        }
        if !is_waiting || Instant::now() >= deadline {
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn has_state(handler: &HandlerFile, state: PluginState) -> bool {
    handler.state == ShownState::Known(state)
}

fn reloaded(request: &Request) -> Reloaded<'_> {
    let worker = &request.before.worker;
    let Some(Reload { file, changes, problems, .. }) = &request.answer else {
        return Reloaded { worker, answered: false, file: None, changes: &[], problems: &[], handlers: Vec::new() };
    };
    Reloaded {
        worker,
        answered: true,
        file: file.as_deref(),
        changes,
        problems,
        handlers: request.handlers().collect(),
    }
}

fn render_text(request: &Request) -> String {
    let worker = cell(&request.before.worker, 80);
    let Some(report) = &request.answer else {
        return format!("{worker} has not answered: it has stopped, or can't reach its files or the database");
    };
    let headline = match (report.changes.len(), report.problems.len()) {
        (0, 0) => match &report.file {
            Some(file) => format!("the settings in {file} are in effect"),
            None => "the saved settings are in effect".to_owned(),
        },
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

fn describe(handler: &HandlerFile) -> String {
    let HandlerFile { r#type: job_type, file, state, digest, reason } = handler;
    let version = digest.as_ref().map(|digest| digest.chars().take(12).collect::<String>());
    if has_state(handler, PluginState::Serving) {
        return format!("`{file}` serves `{job_type}`: {}", version.unwrap_or_default());
    }
    let effect = match version {
        Some(version) => format!("version {version} keeps serving `{job_type}`"),
        None => format!("the jobs of `{job_type}` wait"),
    };
    let reason = reason.as_ref().map_or(String::new(), |reason| format!(": {reason}"));
    format!("`{file}` is {}, so {effect}{reason}", state.as_str())
}

fn exit_code(requests: &[Request]) -> Code {
    let answers = || requests.iter().flat_map(|request| &request.answer);
    let problems = || answers().flat_map(|daemon| &daemon.problems);
    let out_of_service =
        || answers().flat_map(|daemon| &daemon.handlers).filter(|handler| !has_state(handler, PluginState::Serving));
    // A file is held because of its settings, which have their own code.
    if out_of_service().any(|handler| !has_state(handler, PluginState::Held)) {
        Code::Problems
    } else if problems().any(|problem| problem.remedy == Remedy::Fix) {
        Code::Usage
    } else if requests.iter().any(|request| request.answer.is_none()) {
        Code::TimedOut
    } else if problems().next().is_some() || out_of_service().next().is_some() {
        Code::Conflict
    } else {
        Code::Ok
    }
}
