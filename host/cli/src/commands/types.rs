//! `jobq status --types`: the waiting, running and dead jobs of each type, and what serves them.

use comfy_table::Cell;
use jobq_daemon::api::fleet::daemons::DaemonObject;
use jobq_daemon::api::fleet::types::{TypeFacts, TypeObject, Types};
use jobq_daemon::api::format::when;
use jobq_queue::Status;

use super::status;
use crate::context::Context;
use crate::exit::Code;
use crate::print::output::{Column, cell};
use crate::print::{output, render};

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    let settings = context.queue_settings()?;
    let store = context.open_to_read(&settings)?;
    let found = context.block_on(async { Ok(TypeFacts::read(&*store).await?) })?;
    let report = Types {
        types: TypeObject::all(&found, &settings),
        daemons: found.daemons.iter().map(DaemonObject::from).collect(),
    };
    output::one_coloured(context.format(), &report, || render_text(&found, &report))?;
    Ok(Code::Ok)
}

fn render_text(found: &TypeFacts, report: &Types) -> String {
    let now = found.now;
    let columns = [
        Column::Cut("TYPE"),
        Column::Whole("PENDING"),
        Column::Whole("RUNNING"),
        Column::Optional("STARTS LEFT"),
        Column::Whole("FAILED"),
        Column::Whole("DEAD"),
        Column::Whole("OLDEST DUE"),
        Column::Optional("VERSION"),
    ];
    let dash = |text: Option<String>| Cell::new(text.unwrap_or_else(|| "-".to_owned()));
    let row = |found: &TypeObject| {
        let running = match found.max_running {
            Some(limit) => format!("{} of {limit}", found.running),
            None => found.running.to_string(),
        };
        [
            Cell::new(cell(&found.r#type, 64)),
            status::counted(found.pending, Status::Pending),
            Cell::new(running),
            dash(found.starts_left.zip(found.rate.as_ref()).map(|(left, rate)| format!("{left} of {rate}"))),
            status::counted(found.failed, Status::Failed),
            status::counted(found.dead, Status::Dead),
            dash(found.oldest_due.map(|at| when::relative(at.0, now))),
            dash(found.digest.as_deref().map(render::short_digest)),
        ]
    };

    let mut blocks = Vec::new();
    if !report.types.is_empty() {
        blocks.push(output::table(columns, report.types.iter().map(row)));
        blocks.push(String::new());
    }
    blocks.push(status::daemon_table(&found.daemons, now));
    blocks.extend(status::paused(&found.states, now).into_iter().map(render::note));
    blocks.extend(report.types.iter().filter_map(|found| found.unserved.as_ref()).map(render::note));
    blocks.join("\n")
}
