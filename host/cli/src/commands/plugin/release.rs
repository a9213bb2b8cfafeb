//! `jobq plugin release`: puts a quarantined version on trial again.

use jobq_queue::{JobType, OpenMode};
use serde::Serialize;

use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::{output, render};

/// Examples for `--help`.
pub(super) const HELP: &str = "\
A version whose attempts have ended badly several times in a row is quarantined: the version before serves. Release it when
the cause was elsewhere. A running daemon takes it within a second.

Examples:
  jobq plugin list                                 which versions are refused, and why
  jobq plugin release send_email";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The job type
    #[arg(value_name = "TYPE", value_parser = JobType::parse)]
    job_type: JobType,
}

/// The version that was released.
#[derive(Debug, Serialize)]
struct Released {
    r#type: String,
    digest: String,
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.settings()?;
    let store = context.open(&settings, OpenMode::Existing)?;
    let job_type = &args.job_type;
    let Some(digest) = context.block_on(async { Ok(store.release_version(job_type.clone()).await?) })? else {
        let failure = Failure::new(Code::Conflict, format!("the newest version of `{job_type}` is not quarantined"));
        return Err(failure.hint("`jobq plugin list` shows the state of each type").into());
    };
    let released = Released { r#type: job_type.to_string(), digest: digest.to_string() };
    output::one(context.format(), &released, || {
        format!("{job_type}: version {} is on trial again", render::short_digest(&released.digest))
    })?;
    Ok(Code::Ok)
}
