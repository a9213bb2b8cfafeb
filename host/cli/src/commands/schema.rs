//! `jobq schema`: the SQL that creates the queue, for roles that may not create tables.

use crate::context::Context;
use crate::exit::Code;
use crate::print::output;
use jobq_config::Needs;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
`jobq run` and `jobq migrate` normally create the tables for you. If jobq's
database role isn't allowed to create tables, have the database owner run this
SQL once, and again whenever an upgrade requires it.

Examples:
  jobq schema | psql postgres://owner@db.internal/app";

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    let sql = context.queue_settings(Needs::Queue)?.store_options(None).schema();
    output::print(sql.trim_end())?;
    Ok(Code::Ok)
}
