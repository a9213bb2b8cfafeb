//! `jobq plugin remove`: deletes a pushed plugin from the database.

use jobq_daemon::config::suggest;
use jobq_queue::{JobType, OpenMode};
use serde::Serialize;

use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output;

/// The text that follows the options in `--help`.
pub(super) const HELP: &str = "\
Daemons that fetched the plugin delete their copy within seconds, or when they
next start. Files that you added to a plugin directory manually are kept, or
restored if the pushed plugin had replaced them.

Examples:
  jobq plugin remove resize";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The job type that the plugin was pushed as
    #[arg(value_name = "TYPE", value_parser = JobType::parse)]
    job_type: JobType,
}

#[derive(Debug, Serialize)]
struct Removed {
    r#type: String,
}

pub(super) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let store = context.open(&context.queue_settings()?, OpenMode::Existing)?;
    let name = &args.job_type;
    let is_removed = context.block_on(async { Ok(store.remove_plugin(name.clone()).await?) })?;
    let left = context.block_on(async { Ok(store.pushed_plugins().await?) })?;
    if !is_removed {
        let failure = Failure::new(Code::NotFound, format!("no plugin `{name}` was pushed to this queue"));
        let names: Vec<&str> = left.iter().map(|plugin| plugin.name.as_str()).collect();
        let hint = match suggest::closest(name.as_str(), names.iter().copied()) {
            Some(near) => format!("did you mean `{near}`?"),
            None if names.is_empty() => {
                "this queue has no pushed plugins; delete the file from the plugin directory instead".to_owned()
            }
            None => format!("the pushed plugins are: {}", names.join(", ")),
        };
        return Err(failure.hint(hint).into());
    }
    output::one(context.format(), &Removed { r#type: name.to_string() }, || {
        format!("removed `{name}`; daemons that have fetched it delete their copy")
    })?;
    Ok(Code::Ok)
}
