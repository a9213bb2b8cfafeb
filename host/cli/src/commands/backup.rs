//! `jobq backup`: copies the database while it is in use.

use jobq_config::Needs;
use std::path::PathBuf;

use bytesize::ByteSize;
use jobq_queue::{OpenError, OpenMode};

use crate::args::parse;
use crate::context::Context;
use crate::exit::Code;
use crate::print::output;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Writes a consistent copy of the whole database file, including your
application's tables. Daemons and applications can keep running. For PostgreSQL,
use `pg_dump` instead.

To restore a backup, stop everything that uses the database, delete its `-wal`
and `-shm` files, and replace the database file with the copy.

Examples:
  jobq backup /var/backups/jobq.db";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The file to write, which must not already exist
    #[arg(value_name = "FILE", value_parser = parse::file())]
    file: PathBuf,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.queue_settings(Needs::Queue)?;
    let Some(database) = settings.queue.database.file() else {
        anyhow::bail!("the queue is in PostgreSQL\nhint: use pg_dump to back it up with the rest of the database");
    };
    // The queue is opened only to get a helpful error if it can't be read. An older one is copied as it is.
    if let Err(error) = context.open(&settings, OpenMode::ReadOnly)
        && !matches!(error.downcast_ref(), Some(OpenError::Older(_) | OpenError::Moved(_)))
    {
        return Err(error);
    }

    let bytes = jobq_queue::backup(database, &args.file)?;
    let copied = serde_json::json!({ "file": args.file, "bytes": bytes });
    output::one(context.format(), &copied, || format!("{}, {}", args.file.display(), ByteSize::b(bytes)))?;
    Ok(Code::Ok)
}
