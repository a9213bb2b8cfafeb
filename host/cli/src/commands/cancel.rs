//! `jobq cancel`: stop unfinished jobs.

use jobq_daemon::api::jobs::operations::CANCEL;
use jobq_daemon::api::jobs::selection::SelectionBody;

use super::many::Selector;
use crate::context::Context;
use crate::exit::Code;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Filters select pending, running and failed jobs, unless you pass `--status`.

A running handler is notified within a second, and stopped if it is still
running 5 seconds later. If a job is waiting for the results of its follow-up
jobs, the unfinished ones are cancelled too. Its other follow-up jobs, such as
a receipt, still run unless you pass `--children`. Either way, a follow-up job
is spared while another job is waiting for it.

Examples:
  jobq cancel 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10
  jobq cancel --type send_email --dry-run         # preview the matching jobs
  jobq cancel --status pending --type send_email  # only cancel pending jobs
  jobq cancel --status failed --older-than 1d";

/// The usage lines in `--help`: one for ids and one for filters.
pub(crate) const USAGE: &str =
    "jobq cancel <ID>... [--dry-run]\n       jobq cancel <FILTER...|--all> [--limit N] [--dry-run]";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    which: Selector,
    /// Also cancel the unfinished jobs that a job has enqueued but isn't waiting for
    #[arg(long)]
    children: bool,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    args.which.run(&CANCEL, SelectionBody { children: args.children, ..SelectionBody::default() }, context)
}
