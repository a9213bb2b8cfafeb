//! `jobq delete`: delete jobs with their attempts and logs, whatever their age.

use jobq_daemon::api::jobs::operations::DELETE;
use jobq_daemon::api::jobs::selection::SelectionBody;

use super::many::Selector;
use crate::context::Context;
use crate::exit::Code;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Deletes jobs together with their attempts, logs and steps. Filters select
completed, dead and cancelled jobs, unless you pass `--status`. To delete a
running job, cancel it first.

Examples:
  jobq delete 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10
  jobq delete --type send_email --dry-run         # preview the matching jobs
  jobq delete --type send_email --older-than 30d
  jobq delete --status pending --type send_email  # delete pending jobs instead";

/// The usage lines in `--help`: one for ids and one for filters.
pub(crate) const USAGE: &str =
    "jobq delete <ID>... [--dry-run]\n       jobq delete <FILTER...|--all> [--limit N] [--dry-run]";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    which: Selector,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    args.which.run(&DELETE, SelectionBody::default(), context)
}
