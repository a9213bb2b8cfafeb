//! `jobq schema`: the SQL that creates the queue, for roles that may not create tables.

use crate::context::Context;
use crate::exit::Code;
use crate::print::output;

/// Examples for `--help`.
pub(crate) const HELP: &str = "\
`jobq run` and `jobq enqueue` create the tables themselves. This is for a role that may not: let the
owner of the database run the SQL once, and again after an upgrade that says so.

Examples:
  jobq schema | psql postgres://owner@db.internal/app";

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    let sql = context.settings()?.store_options(None).schema();
    output::print(sql.trim_end())?;
    Ok(Code::Ok)
}
