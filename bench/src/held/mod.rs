//! `jobq-bench held`.

mod measure;

use std::num::NonZeroU32;
use std::time::Duration;

use jobq::bench::command::arguments::{WorkspaceArgs, pool_options};
use jobq::bench::command::report::{once, print, progress};
use jobq::bench::command::{Context, duration, positive};

use self::measure::{Plan, Report, measure};

/// Examples for `--help`.
pub(crate) const HELP: &str = "\
Every attempt sleeps for --hold, which must be long enough to start all of them. The memory is
that of this process, which is both daemon and client. The exit code is 1 if not all attempts ran
at once, or if a job was not done exactly once.

Examples:
  jobq-bench held
  jobq-bench held --attempts 1000 --hold 5s -o json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Number of attempts
    #[arg(long, default_value = "10000", value_parser = positive::<NonZeroU32>)]
    attempts: NonZeroU32,
    /// How long each attempt sleeps
    #[arg(long, default_value = "20s", value_parser = duration)]
    hold: Duration,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let options = pool_options(&context.settings()?);
    let plan = Plan { attempts: args.attempts, hold: args.hold };
    let report = args.workspace.run(async |workspace| measure(plan, options, &workspace, &mut progress()).await)?;
    print(context, &report, text, &report.delivered_once)?;
    Ok(report.require_all_at_once()?)
}

fn text(report: &Report) -> String {
    format!(
        "{:>8} attempts ran at once, after {:.2} s\n{:>8.1} MB of memory at most, {:.1} MB before\n\
         {} guests that sleep for {} s\n{}\n{}",
        report.held_at_once,
        report.seconds_to_hold,
        report.peak_rss_mb,
        report.rss_before_mb,
        report.settings.attempts,
        report.settings.hold_s,
        report.machine.text(),
        once(&report.delivered_once),
    )
}
