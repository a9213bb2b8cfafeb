//! `jobq move`: copies a queue from a SQLite file to PostgreSQL.

use jobq_config::Needs;
use std::path::PathBuf;

use jobq_config::Database;
use jobq_daemon::api::fleet::daemons;
use jobq_queue::postgres::PostgresUrl;
use jobq_queue::{Backend, OpenError, OpenMode, postgres};

use crate::args::parse;
use crate::context::Context;
use crate::exit::{Code, Failure};
use crate::print::output;
use crate::print::terminal::LiveLine;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Copies the jobs with their ids, attempts, logs, steps and signals, along with
the schedules and pauses. If the command is interrupted, nothing is copied. The
PostgreSQL role must own the tables or be allowed to create them.

Stop your daemons and every program that enqueues jobs first. The SQLite file is
locked during the move. Afterwards it keeps its rows, but daemons, commands and
inserts fail with an error that says where the queue went.

Examples:
  jobq move --to postgres://jobq@db.internal/app
  jobq move --from jobq.db  # if jobq.toml already has the PostgreSQL URL";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The SQLite file to move the queue from [default: `queue.database`]
    #[arg(long, value_name = "FILE", value_parser = parse::file())]
    from: Option<PathBuf>,
    /// The PostgreSQL database to move the queue to [default: `queue.database`]
    #[arg(long, value_name = "URL", value_parser = PostgresUrl::parse)]
    to: Option<PostgresUrl>,
}

pub(crate) fn run(args: Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.settings(Needs::Jobs)?;
    let database = settings.queue.database.clone();
    let from = args.from.or_else(|| database.file().map(PathBuf::from));
    let from = from.ok_or_else(|| missing("the SQLite file", "--from jobq.db"))?;
    let is_configured = matches!(&database, Database::Postgres(url) if args.to.as_ref().is_none_or(|to| to == url));
    let to = match (args.to, database) {
        (Some(url), _) | (None, Database::Postgres(url)) => url,
        (None, Database::File(_)) => return Err(missing("the server", "--to postgres://user@host/database").into()),
    };
    let from = settings.file_options(from, None);
    let to = settings.server_options(to);

    refuse_daemons(context, from.clone().into(), OpenMode::Existing)?;
    refuse_daemons(context, to.clone().into(), OpenMode::Create)?;

    let mut line = LiveLine::on_stderr();
    let moved = postgres::import(&from, &to, |table, rows| {
        if let Some(line) = &mut line {
            line.draw(&format!("{table}: {rows} rows"));
        }
    });
    drop(line);
    let jobs = moved.map_err(|error| {
        let code = if error.is_conflict() { Code::Conflict } else { Code::Unexpected };
        Failure::new(code, error.to_string())
    })?;

    let moved = serde_json::json!({ "jobs": jobs, "from": from.database, "to": to.url.to_string() });
    output::one(context.format(), &moved, || {
        let next = if is_configured { "" } else { "\nSet `queue.database` to that URL." };
        format!("moved to {}: {jobs} jobs{next}", to.url)
    })?;
    Ok(Code::Ok)
}

fn missing(what: &str, example: &str) -> Failure {
    Failure::new(Code::Usage, format!("`queue.database` doesn't name {what}")).hint(format!("add {example}"))
}

/// Fails if a daemon is using the queue.
fn refuse_daemons(context: &Context, queue: Backend, mode: OpenMode) -> anyhow::Result<()> {
    let store = match jobq_queue::open(queue, mode) {
        // No daemon can have opened it. The move decides whether it may be repeated.
        Err(OpenError::Moved(_)) => return Ok(()),
        opened => opened?,
    };
    let running = context.block_on(async {
        let running = daemons::running(&*store).await?;
        store.close().await;
        Ok(running)
    })?;
    if running.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Code::Conflict, daemons::describe(&running)).hint("stop it first").into())
}
