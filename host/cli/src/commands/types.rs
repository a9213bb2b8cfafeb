//! `jobq status --types`: the waiting, running and dead jobs of each type, and what serves them.

use comfy_table::Cell;
use jobq_daemon::api::fleet::daemons::DaemonObject;
use jobq_daemon::api::fleet::pauses::PauseObject;
use jobq_daemon::api::fleet::types::{TypeObject, Types};
use jobq_daemon::api::format::when;
use jobq_daemon::api::status::QueueStatus;
use jobq_queue::{Status, Timestamp};
use serde::Serialize;

use super::status;
use crate::client::Call;
use crate::context::{Access, Context};
use crate::exit::Code;
use crate::print::output::{self, Column, cell, print_stderr};
use crate::print::render;

/// The JSON form of the output.
#[derive(Serialize)]
struct Report {
    types: Vec<TypeObject>,
    /// `None` if the token is limited to some job types.
    daemons: Option<Vec<DaemonObject>>,
}

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    context.call(Access::Read, async |client| {
        let Types { types, omitted } = client.send(Call::get("/v1/types")).await?;
        let mut pauses: Vec<PauseObject> = types.iter().filter_map(|row| row.pause.clone()).collect();
        let mut report = Report { types: types.into_iter().map(|row| row.object).collect(), daemons: None };
        if !client.is_limited().await? {
            let QueueStatus { status, .. } = status::read(client).await?;
            pauses = status.paused;
            report.daemons = Some(status.daemons);
        }

        output::one_coloured(context.format(), &report, || render_text(&report, &pauses, client.now()))?;
        if omitted > 0 {
            print_stderr(format!("{omitted} idle deployed types are left out; `jobq deployment list` lists them all"));
        }
        Ok(Code::Ok)
    })
}

fn render_text(report: &Report, pauses: &[PauseObject], now: Timestamp) -> String {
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
    blocks.extend(report.daemons.iter().map(|daemons| status::daemon_table(daemons, now)));
    blocks.extend(pauses.iter().map(|pause| render::note(pause.describe(now))));
    blocks.extend(report.types.iter().filter_map(|found| found.unserved.as_ref()).map(render::note));
    blocks.join("\n")
}
