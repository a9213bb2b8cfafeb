//! `jobq dead`: dead jobs, grouped by error.

use comfy_table::Cell;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::dead_groups::{DeadGroup, DeadGroups};
use jobq_queue::Timestamp;

use crate::client::Call;
use crate::context::{Access, Context};
use crate::exit::Code;
use crate::print::output::{self, Column, cell};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Groups dead jobs by type and error, ignoring any numbers and ids in the message.
Each row shows the most recent error of its group.

Examples:
  jobq dead
  jobq retry --type send_email --error 'connection refused' --dry-run";

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    context.call(Access::Read, async |client| {
        let found: DeadGroups = client.send(Call::get("/v1/dead")).await?;
        if found.groups.is_empty() {
            client.note_missing_daemon().await;
        }
        output::one(context.format(), &found, || render_text(&found, client.now()))?;
        Ok(Code::Ok)
    })
}

fn render_text(found: &DeadGroups, now: Timestamp) -> String {
    if found.groups.is_empty() {
        return "there are no dead jobs".to_owned();
    }
    let columns = [
        Column::Whole("JOBS"),
        Column::Cut("TYPE"),
        Column::Cut("ERROR"),
        Column::Whole("LATEST"),
        Column::Optional("EXAMPLE"),
    ];
    let row = |group: &DeadGroup| {
        [
            Cell::new(group.count),
            Cell::new(cell(&group.r#type, 64)),
            Cell::new(&group.error),
            Cell::new(when::relative(group.last_at.0, now)),
            Cell::new(cell(&group.example, 64)),
        ]
    };
    let table = output::table(columns, found.groups.iter().map(row));
    if found.more { format!("{table}\nnote: only the newest {} dead jobs are counted", found.counted) } else { table }
}
