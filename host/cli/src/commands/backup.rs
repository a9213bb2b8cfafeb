//! `jobq backup`: a copy of the database, made while others use it.

use std::path::PathBuf;

use bytesize::ByteSize;

use crate::args::parse;
use crate::context::Context;
use crate::exit::Code;
use crate::print::output;

/// Examples for `--help`.
pub(crate) const HELP: &str = "\
The copy is consistent, and holds the whole file with the tables of other programs. Daemons and
applications can go on meanwhile. To restore it, stop them all, delete the files DATABASE-wal and
DATABASE-shm, and replace the database with the copy.

Examples:
  jobq backup /var/backups/jobq.db";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The file to write, which must not exist
    #[arg(value_name = "FILE", value_parser = parse::file())]
    file: PathBuf,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.settings()?;
    // Says what is wrong if there is no queue.
    context.open_to_read(&settings)?;
    let Some(database) = settings.queue.database.file() else {
        anyhow::bail!(
            "the queue is in PostgreSQL\nhint: pg_dump copies it while it is in use, with the rest of the database"
        );
    };
    let bytes = jobq_queue::backup(database, &args.file)?;
    let copied = serde_json::json!({ "file": args.file, "bytes": bytes });
    output::one(context.format(), &copied, || format!("{}, {}", args.file.display(), ByteSize::b(bytes)))?;
    Ok(Code::Ok)
}
