//! `jobq why ID`: explains why a job isn't running.

use jobq_daemon::api::jobs::why::Why;
use jobq_queue::Id;

use crate::client::{Call, job_path};
use crate::context::{Access, Context};
use crate::exit::Code;
use crate::print::{output, render};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Prints the first thing that keeps the job from running, and what you can do
about it.

Examples:
  jobq why 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10
  jobq why ID -o json | jq -r .reason";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The job's id, or a unique prefix of it
    #[arg(value_parser = Id::parse)]
    id: Id,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let call = Call::get(format!("{}/why", job_path(args.id.as_str())));
    let why: Why = context.call(Access::Read, async |client| client.send(call).await)?;
    output::one(context.format(), &why, || {
        let notes = why.notes.iter().map(render::note);
        std::iter::once(why.message.clone()).chain(notes).collect::<Vec<_>>().join("\n")
    })?;
    Ok(Code::Ok)
}
