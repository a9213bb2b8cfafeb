//! `bench/run memory`.

mod measure;

use jobq::bench::{Context, LoadArgs, WorkspaceArgs};

use self::measure::{Report, measure};
use crate::daemon_dir::shipped;
use crate::report::print;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Starts a daemon process with default settings and three plugins, measures its memory, and enqueues
jobs of a no-op plugin as fast as the daemon runs them.

Examples:
  bench/run memory
  bench/run memory --jobs 200000 -o json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    load: LoadArgs,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let report = args.workspace.run(async |workspace| measure(args.load.into(), shipped(), &workspace).await)?;
    print(context, &report, text, &report.delivered_once)
}

fn text(report: &Report) -> String {
    let Report { settings, machine, .. } = report;
    format!(
        "{:>8.1} MB idle\n{:>8.1} MB at most, at {:.0} jobs/s\n\
         a daemon with {} plugins, and {} no-op jobs from another process, {} outstanding\n{}\n{}",
        report.idle_rss_mb,
        report.load_rss_mb,
        report.jobs_per_s,
        settings.plugins,
        settings.jobs,
        settings.outstanding,
        machine.text(),
        report.delivered_once.text(),
    )
}
