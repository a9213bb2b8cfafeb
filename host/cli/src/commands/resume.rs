//! `jobq resume`: ends a pause.

use jobq_daemon::api::fleet::pauses::PauseObject;
use jobq_queue::{OpenMode, PauseScope, WriteContext};

use super::pause::Selector;
use crate::context::Context;
use crate::exit::{Code, Failure};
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
    let settings = context.queue_settings()?;
    let store = context.open(&settings, OpenMode::Existing)?;
    let scope = args.which.scope();
    context.block_on(async {
        let ended = store.resume(WriteContext::local(), scope.clone()).await?;
        let are_all_paused = store.types().await?.all.is_some();
        let Some(pause) = ended else { return Err(not_paused(&scope, are_all_paused).into()) };
        output::one(context.format(), &PauseObject::of(&scope, &pause), || format!("resumed {scope}"))?;
        if are_all_paused && matches!(scope, PauseScope::Type(_)) {
            output::print_stderr("the whole queue is still paused; run `jobq resume --all` to resume it");
        }
        Ok(Code::Ok)
    })
}

fn not_paused(scope: &PauseScope, are_all_paused: bool) -> Failure {
    let message = match scope {
        PauseScope::AllTypes => "the queue as a whole is not paused".to_owned(),
        PauseScope::Type(_) => format!("{scope} is not paused"),
    };
    let failure = Failure::new(Code::Conflict, message);
    match scope {
        PauseScope::Type(_) if are_all_paused => failure.hint("the whole queue is paused; run `jobq resume --all`"),
        _ => failure.hint("`jobq status` shows what is paused"),
    }
}
