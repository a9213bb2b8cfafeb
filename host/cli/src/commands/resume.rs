//! `jobq resume`: ends a pause.

use jobq_daemon::api::fleet::pauses::Resumed;

use super::pause::Selector;
use crate::context::{Access, Context};
use crate::exit::Code;
use crate::print::output;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Daemons immediately start claiming the type's waiting jobs again. `--all` only
undoes `jobq pause --all`: types that you paused by name stay paused.

Examples:
  jobq resume send_email
  jobq resume --all";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    which: Selector,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let Resumed { pause, all_paused } =
        context.call(Access::Write, async |client| client.send(args.which.call("resume")).await)?;
    output::one(context.format(), &pause, || format!("resumed {}", args.which.scope()))?;
    if all_paused {
        output::print_stderr("the whole queue is still paused; run `jobq resume --all` to resume it");
    }
    Ok(Code::Ok)
}
