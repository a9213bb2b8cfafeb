//! `jobq delete`: delete jobs with their attempts and logs, whatever their age.

use jobq_daemon::api::jobs::change::Change;

use super::many::Selector;
use crate::context::Context;
use crate::exit::Code;

/// Examples for `--help`.
pub(crate) const HELP: &str = "\
Filters select completed, dead and cancelled jobs, unless `--status` is given. Running jobs cannot be
deleted: cancel them first. The attempts, logs and steps of a job are deleted with it.

Examples:
  jobq delete 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10
  jobq delete --type send_email --dry-run          which finished jobs would be deleted
  jobq delete --type send_email --older-than 30d
  jobq delete --status pending --type send_email   jobs that have not run yet";

/// How it can be called.
pub(crate) const USAGE: &str =
    "jobq delete <ID>... [--dry-run]\n       jobq delete <FILTER...|--all> [--limit N] [--dry-run]";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    which: Selector,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    args.which.run(&Change::Delete, context)
}
