//! `jobq plugin list`: shows which plugin serves each job type.

use jobq_daemon::api::fleet::plugins::{PluginObject, Plugins, ShownState, caveat};
use jobq_daemon::api::format::when;
use jobq_queue::{PluginState, Timestamp, TypeStates};

use crate::client::Call;
use crate::context::{Access, Context};
use crate::exit::{self, Code};
use crate::print::output::{self, Column, cell};
use crate::print::render;

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
If no daemon is running, lists the job types that a daemon would serve with the
current settings.

Examples:
  jobq plugin list
  jobq plugin list -o ndjson | jq 'select(.state == \"broken\")'";

pub(super) fn run(context: &Context) -> anyhow::Result<Code> {
    let listed = context.call(Access::Read, async |client| {
        let Plugins { plugins, caveat, warnings } = client.send(Call::get("/v1/plugins")).await?;
        let rows: Vec<PluginObject> = plugins.into_iter().map(|plugin| plugin.object).collect();
        print(&rows, caveat, client.now(), context)?;
        for warning in warnings {
            output::print_stderr(format!("note: {warning}"));
        }
        Ok(())
    });
    match listed {
        // A new project has handlers before it has a queue.
        Err(error) if context.url()?.is_none() && exit::code_of(&error) == Code::NotFound => {
            let rows = PluginObject::without_daemon(&TypeStates::default(), &context.queue_settings_quietly()?);
            print(&rows, Some(caveat(&[])), Timestamp::now(), context)?;
        }
        listed => listed?,
    }
    Ok(Code::Ok)
}

fn print(rows: &[PluginObject], caveat: Option<String>, now: Timestamp, context: &Context) -> anyhow::Result<()> {
    if let Some(caveat) = caveat {
        output::print_stderr(caveat);
    }
    output::many(context.format(), rows, || render_text(rows, now))
}

fn render_text(rows: &[PluginObject], now: Timestamp) -> String {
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
            state(row, now),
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

fn state(row: &PluginObject, now: Timestamp) -> String {
    let mut state = row.state.as_str().to_owned();
    if row.digest.is_some() && row.state != ShownState::Known(PluginState::Serving) {
        state += " (old version serving)";
    }
    match row.paused_at {
        Some(since) => format!("{state}, paused {}", when::relative(since.0, now)),
        None => state,
    }
}
