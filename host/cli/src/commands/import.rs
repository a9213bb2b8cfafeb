//! `jobq import`: turns an application's own job table into a queue.

use jobq_config::Needs;
use std::path::PathBuf;
use std::time::Duration;

use jobq_queue::ImportError;

use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Converts the SQLite table named by `queue.table`. The table must have the
columns `id`, `type`, `payload`, `status`, `priority`, `attempts`,
`max_attempts`, `scheduled_at`, `started_at`, `completed_at`, `result`, `error`
and `created_at`.

Stop every program that uses the table first. Either all of the jobs are
imported or none are, and the original table is kept as `TABLE_before_import`.

Examples:
  jobq import";

/// How long to wait for another process to release the database lock.
const LOCK_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) fn run(context: &Context) -> anyhow::Result<Code> {
    let settings = context.settings(Needs::Jobs)?;
    let Some(database) = settings.queue.database.file().map(PathBuf::from) else {
        let failure = Failure::usage("only a table in SQLite can be imported");
        return Err(failure.hint("set `queue.database` to the file and import it there; then use `jobq move`").into());
    };

    let options = settings.file_options(database, Some(LOCK_TIMEOUT));
    let jobs = jobq_queue::import(&options).map_err(|error| match error {
        ImportError::Open(error) => anyhow::Error::from(jobq_queue::OpenError::from(error)),
        error => Failure::new(Code::Conflict, error.to_string()).into(),
    })?;

    let kept = format!("{}_before_import", options.table);
    let imported = serde_json::json!({ "jobs": jobs, "old_table": kept });
    output::one(context.format(), &imported, || format!("imported {jobs} jobs; the old table is kept as `{kept}`"))?;
    Ok(Code::Ok)
}
