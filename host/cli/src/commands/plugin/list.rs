//! `jobq plugin list`: shows which plugin serves each job type.

use jobq_config::Settings;
use jobq_daemon::api::fleet::daemons;
use jobq_daemon::api::fleet::known_types::known_types;
use jobq_daemon::api::fleet::plugins::{PluginFacts, PluginObject, ShownState};
use jobq_daemon::api::format::when;
use jobq_queue::{PluginState, Timestamp, TypeStates};
use jobq_sandbox::plugins::PluginTypes;

use crate::context::Context;
use crate::exit;
use crate::exit::Code;
use crate::print::output::{Column, cell};
use crate::print::{output, render};

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
If no daemon is running, lists the job types that a daemon would serve with the
current settings.

Examples:
  jobq plugin list
  jobq plugin list -o ndjson | jq 'select(.state == \"broken\")'";

pub(super) fn run(context: &Context) -> anyhow::Result<Code> {
    let settings = context.queue_settings()?;
    let (facts, now) = inspect(&settings, context)?;
    let mut rows = PluginObject::all(&facts);
    if rows.is_empty() {
        output::print_stderr(format!(
            "{}; with these settings, a daemon would serve:",
            daemons::describe(&facts.daemons)
        ));
        let types = PluginTypes::read(&settings.plugins);
        let known = known_types(&settings).into_iter();
        rows = known.map(|name| PluginObject::without_daemon(name, &types, &facts.states, &settings)).collect();
    }
    output::many(context.format(), &rows, || render_text(&rows, &facts.states, now))?;
    for note in daemons::mixed_versions(&facts.daemons, now) {
        output::print_stderr(format!("note: {note}"));
    }
    Ok(Code::Ok)
}

/// Reads the plugins and the database's time. If there is no database yet, there are no plugins.
fn inspect(settings: &Settings, context: &Context) -> anyhow::Result<(PluginFacts, Timestamp)> {
    match context.open_to_read(settings) {
        Ok(store) => context.block_on(async { Ok((PluginFacts::read(&*store).await?, store.now())) }),
        Err(error) if exit::code_of(&error) == Code::NotFound => Ok((PluginFacts::default(), Timestamp::now())),
        Err(error) => Err(error),
    }
}

fn render_text(rows: &[PluginObject], states: &TypeStates, now: Timestamp) -> String {
    let columns = [
        Column::Cut("TYPE"),
        Column::Cut("FILE"),
        Column::Whole("STATE"),
        Column::Whole("SINCE"),
        Column::Whole("ATTEMPTS"),
        Column::Optional("DIGEST"),
        Column::Optional("WORKER"),
    ];
    let short = |digest: &String| render::short_digest(digest);
    let dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
    let cells = |row: &PluginObject| {
        [
            row.r#type.clone(),
            row.file.clone(),
            state(row, states, now),
            dash(row.since.map(|at| when::relative(at.0, now))),
            dash(row.attempts.map(|attempts| attempts.to_string())),
            dash(row.digest.as_ref().map(short)),
            dash(row.worker.clone()),
        ]
    };

    let mut text = output::table(columns, rows.iter().map(cells));
    for row in rows {
        if let Some(reason) = &row.reason {
            let is_external = row.state == ShownState::Known(PluginState::External);
            let name = if is_external { &row.r#type } else { &row.file };
            text += &format!("\n{name}: {}", cell(reason, 400));
        }
    }
    text
}

fn state(row: &PluginObject, states: &TypeStates, now: Timestamp) -> String {
    let mut state = row.state.as_str().to_owned();
    if row.digest.is_some() && row.state != ShownState::Known(PluginState::Serving) {
        state += " (old version serving)";
    }
    match states.pause_of(&row.r#type) {
        Some(pause) => format!("{state}, paused {}", when::relative(pause.since, now)),
        None => state,
    }
}
