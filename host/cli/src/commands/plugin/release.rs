//! `jobq plugin release`: puts a quarantined version on trial again.

use jobq_daemon::api::fleet::plugins::release;
use jobq_queue::{JobType, OpenMode};

use crate::context::Context;
use crate::exit::Code;
use crate::print::{output, render};

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
A version that fails its trial is quarantined, and by default the previous
version serves in its place. If the failures weren't the plugin's fault, release
it to start a new trial. Running daemons pick it up within a second. See
docs/guides/upgrades.md.

Examples:
  jobq plugin list  # see which versions are quarantined, and why
  jobq plugin release send_email";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The job type
    #[arg(value_name = "TYPE", value_parser = JobType::parse)]
    job_type: JobType,
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.queue_settings()?;
    let store = context.open(&settings, OpenMode::Existing)?;
    let job_type = &args.job_type;
    let released = context.block_on(async { Ok(release(&*store, job_type).await?) })?;
    output::one(context.format(), &released, || {
        format!("{job_type}: version {} is on trial again", render::short_digest(&released.digest))
    })?;
    Ok(Code::Ok)
}
