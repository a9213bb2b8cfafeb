//! `bench/run start`.

mod measure;

use std::num::NonZeroUsize;

use jobq::bench::{Column, Context, WorkspaceArgs, one, positive, progress, table};

use self::measure::{Report, Starts, measure};

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
A daemon is ready when it claims jobs. Jobs whose plugin is still being compiled wait for it.
Cold means that nothing was compiled before. The plugins are copies of a no-op plugin, each with
different content.

Examples:
  bench/run start
  bench/run start --plugins 3,100,1000 --runs 5 -o json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Numbers of plugins to measure with
    #[arg(long, default_value = "3,100", value_delimiter = ',', value_parser = positive::<NonZeroUsize>)]
    plugins: Vec<NonZeroUsize>,
    /// Number of starts of each kind; the figures are medians
    #[arg(long, default_value = "3", value_parser = positive::<NonZeroUsize>)]
    runs: NonZeroUsize,
    #[command(flatten)]
    workspace: WorkspaceArgs,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<()> {
    let report =
        args.workspace.run(async |workspace| measure(&args.plugins, args.runs, &workspace, &mut progress()).await)?;
    one(context.format(), &report, || text(&report))
}

fn text(report: &Report) -> String {
    let columns = [
        Column::Whole("PLUGINS"),
        Column::Whole("COLD: READY"),
        Column::Whole("SERVING"),
        Column::Whole("CACHED: READY"),
        Column::Whole("SERVING"),
    ];
    let row = |starts: &Starts| {
        let ms = |ms: f64| format!("{ms:.0} ms");
        [
            starts.plugins.to_string(),
            ms(starts.cold_ready_ms),
            ms(starts.cold_serving_ms),
            ms(starts.cached_ready_ms),
            ms(starts.cached_serving_ms),
        ]
    };
    format!(
        "{}\n\nfrom exec until the daemon is ready, and until every plugin is loaded (serving); medians of {}\n{}",
        table(columns, report.starts.iter().map(row)),
        report.settings.runs,
        report.machine.text(),
    )
}
