//! `jobq dead`: dead jobs, grouped by error.

use comfy_table::Cell;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::dead_groups::{DeadGroup, DeadGroups};
use jobq_queue::Timestamp;

use crate::context::Context;
use crate::exit::Code;
use crate::print::output;
use crate::print::output::{Column, cell};

/// Examples for `--help`.
pub(crate) const HELP: &str = "\
Jobs of a type whose errors differ only in numbers and ids are a line, with the latest error.

Examples:
  jobq dead
  jobq retry --type send_email --error 'connection refused' --dry-run";

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    let store = context.open_to_read(&context.settings()?)?;
    let found = context.block_on(async { Ok(DeadGroups::read(&*store).await?) })?;
    output::one(context.format(), &found, || render_text(&found))?;
    Ok(Code::Ok)
}

fn render_text(found: &DeadGroups) -> String {
    if found.groups.is_empty() {
        return "no job is dead".to_owned();
    }
    let now = Timestamp::now();
    let columns = [
        Column::Whole("JOBS"),
        Column::Cut("TYPE"),
        Column::Cut("ERROR"),
        Column::Whole("LATEST"),
        Column::Optional("FOR EXAMPLE"),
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
