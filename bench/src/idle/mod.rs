//! `bench/run idle`.

mod measure;

use std::time::Duration;

use jobq::bench::{Column, Context, WorkspaceArgs, one, progress, table};
use jobq_daemon::api::format::parse::duration;

use self::measure::{Report, Share, measure};
use crate::daemon_dir::shipped;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Starts a daemon process with default settings and three plugins, lets it settle, and measures it.
A wake-up is a voluntary context switch: a thread that slept and was woken.

Examples:
  bench/run idle
  bench/run idle --time 5s -o json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// How long to measure
    #[arg(long, default_value = "30s", value_parser = duration)]
    time: Duration,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let report =
        args.workspace.run(async |workspace| measure(args.time, &shipped(), &workspace, &mut progress()).await)?;
    one(context.format(), &report, || text(&report))
}

fn text(report: &Report) -> String {
    let columns = [Column::Whole("THREADS"), Column::Whole("NUMBER"), Column::Whole("CPU"), Column::Whole("WAKE-UPS")];
    let row = |(name, share): (&String, &Share)| {
        let cpu = format!("{:.3} %", share.cpu_percent);
        let wakeups = format!("{:.1}/s", share.wakeups_per_s);
        [name.clone(), share.threads.to_string(), cpu, wakeups]
    };
    format!(
        "{}\n\n{:>8.3} % of a core\n{:>8.1} wake-ups/s\n{:>8.1} MB of memory\n\
         a daemon with {} plugins and no jobs, measured for {:.0} s\n{}",
        table(columns, report.by_thread.iter().map(row)),
        report.cpu_percent,
        report.wakeups_per_s,
        report.rss_mb,
        report.settings.plugins,
        report.seconds,
        report.machine.text(),
    )
}
