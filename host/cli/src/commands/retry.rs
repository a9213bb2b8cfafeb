//! `jobq retry`: run failed, dead or cancelled jobs again, now.

use jobq_daemon::api::jobs::operations::RETRY;
use jobq_daemon::api::jobs::selection::SelectionBody;

use super::many::Selector;
use crate::context::Context;
use crate::exit::Code;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Filters select dead jobs, unless you pass `--status`. A retried job keeps its
id, and skips the steps that it has completed unless you pass `--from` or
`--fresh`. A failed step is tried again, unless another step or wait began
after the handler received its failure. Filters skip a job whose parent didn't
complete. If you name such a job by its id, it runs without that parent.

Examples:
  jobq retry 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10
  jobq retry --type send_email --dry-run  # preview the matching jobs
  jobq retry --type send_email --older-than 1h --limit 100
  jobq retry --status failed              # skip the remaining backoff
  jobq retry --all                        # retry every dead job
  jobq retry ID --from charge             # rerun the step \"charge\" and later steps
  jobq retry ID --fresh                   # rerun every step";

/// The usage lines in `--help`: one for ids and one for filters.
pub(crate) const USAGE: &str = "jobq retry <ID>... [--fresh|--from STEP] [--dry-run]\n       jobq retry <FILTER...|--all> [--fresh|--from STEP] [--limit N] [--dry-run]";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Discard all step results and signals, so that the job starts over
    #[arg(long)]
    fresh: bool,
    /// Discard the results of this step and of the steps that started after it
    #[arg(long, value_name = "STEP", conflicts_with = "fresh")]
    from: Option<String>,
    #[command(flatten)]
    which: Selector,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let options = SelectionBody { fresh: args.fresh, from_step: args.from.clone(), ..SelectionBody::default() };
    args.which.run(&RETRY, options, context)
}
