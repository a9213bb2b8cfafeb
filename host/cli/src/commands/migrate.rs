//! `jobq migrate`: creates or upgrades the queue's tables.

use jobq_config::Needs;
use jobq_queue::OpenMode;

use crate::context::Context;
use crate::exit::Code;
use crate::print::output;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
`jobq run` does this when it starts. Use this command if your application or its
tests enqueue jobs with SQL before a daemon has run. It changes nothing if the
tables are up to date.

Examples:
  jobq migrate
  JOBQ_QUEUE__DATABASE=test.db jobq migrate";

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    let settings = context.queue_settings(Needs::Queue)?;
    context.open(&settings, OpenMode::Create)?;
    output::print_stderr(format!("the queue in `{}` is up to date", settings.queue.database));
    Ok(Code::Ok)
}
