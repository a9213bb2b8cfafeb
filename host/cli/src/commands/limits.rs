//! `jobq status --limits`: how close each type's recent attempts came to `timeout`, `fuel` and `memory`.

use std::time::Duration;

use bytesize::ByteSize;
use jobq_daemon::api::fleet::limits::{LimitReport, LimitUse, TypeLimitUse};
use jobq_daemon::api::format::when;

use crate::client::Call;
use crate::context::{Access, Context};
use crate::exit::Code;
use crate::print::output::{self, Column, cell};
use crate::print::render;

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    let report: LimitReport = context.call(Access::Read, async |client| client.send(Call::get("/v1/limits")).await)?;
    output::one(context.format(), &report, || render_text(&report.types))?;
    Ok(Code::Ok)
}

fn render_text(types: &[TypeLimitUse]) -> String {
    if types.is_empty() {
        return "no attempt has ended in the last 24 hours".to_owned();
    }
    let columns = [
        Column::Cut("TYPE"),
        Column::Optional("ATTEMPTS"),
        Column::Whole("TIMEOUT"),
        Column::Whole("FUEL"),
        Column::Whole("MEMORY"),
    ];
    let row = |found: &TypeLimitUse| {
        [
            cell(&found.r#type, 64),
            found.attempts.to_string(),
            describe(Some(found.timeout_ms), |millis| when::took(Duration::from_millis(millis))),
            describe(found.fuel, render::count),
            describe(found.memory_bytes, |bytes| ByteSize(bytes).display().iec().to_string()),
        ]
    };
    let table = output::table(columns, types.iter().map(row));
    format!("{table}\n{}", render::note("each figure is the most that one attempt has used in the last 24 hours"))
}

/// Formats a peak and its limit, such as `96.0 MiB of 128.0 MiB (75%), 2 exceeded`.
fn describe(used: Option<LimitUse>, format: fn(u64) -> String) -> String {
    let Some(LimitUse { peak, limit, exceeded }) = used else { return "-".to_owned() };
    let percent = u128::from(peak) * 100 / u128::from(limit.max(1));
    let text = format!("{} of {} ({percent}%)", format(peak), format(limit));
    if exceeded == 0 { text } else { format!("{text}, {exceeded} exceeded") }
}
