//! Moves a whole queue from a SQLite file to PostgreSQL: jobs with their ids, attempts, logs and steps, schedules,
//! pauses, and the history for the charts.
//!
//! The move is a single transaction, so a partial queue is never visible and an interrupted move leaves nothing behind.

use std::pin::pin;

use bytes::Bytes;
use futures_util::SinkExt;
use thiserror::Error;
use tokio::task::LocalSet;

use super::db::connection::Connection;
use super::db::copy_text;
use super::db::copy_text::ColumnKind;
use super::db::error::Error;
use super::db::sequences;
use super::migrations;
use super::open_error::OpenError;
use super::options::PostgresOptions;
use crate::sqlite::QueueOptions;
use crate::sqlite::files::export::Export;
use crate::{OpenMode, sqlite};

/// The tables to move. The status of daemons isn't moved, nor are the counts that can be recomputed from the jobs.
const TABLES: [&str; 26] = [
    "jobs",
    "jobs__attempts",
    "jobs__logs",
    "jobs__steps",
    "jobs__signals",
    "jobs__aliases",
    "jobs__changes",
    "jobs__after",
    "jobs__types",
    "jobs__lifetimes",
    "jobs__rates",
    "jobs__holds",
    "jobs__schedules",
    "jobs__versions",
    "jobs__incidents",
    "jobs__hooks",
    "jobs__activity",
    "jobs__changed_parents",
    "jobs__deployments",
    "jobs__code",
    "jobs__releases",
    "jobs__tenants",
    "jobs__usage",
    "jobs__requests",
    "jobs__set_aside",
    "jobs__stuck",
];

/// Begins the move and disables the triggers. The triggers would treat the moved rows as new: they would count the jobs
/// again, block them on their parents, and validate their signals.
const BEGIN: &str = r#"
BEGIN ISOLATION LEVEL READ COMMITTED; LOCK TABLE "jobs";
ALTER TABLE "jobs" DISABLE TRIGGER USER; ALTER TABLE "jobs__after" DISABLE TRIGGER USER;
ALTER TABLE "jobs__signals" DISABLE TRIGGER USER"#;

const COMMIT: &str = r#"
ALTER TABLE "jobs" ENABLE TRIGGER USER; ALTER TABLE "jobs__after" ENABLE TRIGGER USER;
ALTER TABLE "jobs__signals" ENABLE TRIGGER USER; COMMIT; ANALYZE "jobs""#;

/// Checks whether the queue has ever had a job: its sequence has been used, or it has a row now. The sequence alone
/// doesn't tell, because an application can set `seq` itself.
const IS_USED: &str = r#"
SELECT pg_sequence_last_value(pg_get_serial_sequence('"jobs"', 'seq')::regclass) IS NOT NULL OR EXISTS (SELECT 1 FROM "jobs")"#;

/// How many bytes of rows are collected before they are sent to the server.
const CHUNK: usize = 1 << 20;

/// Why a queue was not moved. Nothing has changed then, unless the connection was lost during the commit.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ImportError {
    /// The SQLite file can't be opened or read.
    #[error("{0}")]
    Source(#[from] sqlite::OpenError),
    /// The queue in PostgreSQL can't be opened.
    #[error("{0}")]
    Target(#[from] OpenError),
    /// The target queue contains jobs, or did in the past.
    #[error(
        "the PostgreSQL queue is in use: it contains jobs, or did in the past\n\
         hint: set `queue.schema` or `queue.table` to an unused name; if you already moved this queue, there is \
         nothing to do"
    )]
    InUse,
    /// The server refuses a row, or the connection was lost.
    #[error(
        "cannot write the queue: {0}\n\
         hint: run the command again; it either moves the whole queue or reports that it is already there"
    )]
    Write(String),
    /// The role doesn't own the tables.
    #[error("nothing was moved: {0}\nhint: use the role that owns the tables")]
    NotOwner(String),
    /// The row counts differ after copying.
    #[error(
        "nothing was moved: `{table}` has {found} rows in PostgreSQL and {expected} in the file; please report this bug"
    )]
    Differs {
        /// The table.
        table: &'static str,
        /// Rows in PostgreSQL.
        found: i64,
        /// Rows in the file.
        expected: i64,
    },
}

impl ImportError {
    /// Returns whether the state of either queue rules the move out.
    pub const fn is_conflict(&self) -> bool {
        matches!(self, Self::InUse | Self::Source(sqlite::OpenError::Moved { .. }))
    }
}

impl From<Error> for ImportError {
    fn from(error: Error) -> Self {
        if error.is_forbidden() { Self::NotOwner(error.to_string()) } else { Self::Write(error.to_string()) }
    }
}

/// Moves a queue from SQLite to PostgreSQL, and returns the number of jobs. This function blocks.
///
/// Both queues are locked against writes during the move. The file keeps its rows, but refuses to be opened as a
/// queue, and refuses new jobs. `progress` is called with a table's name and the number of its rows that have been sent.
///
/// Stop all daemons that use the file first, or their results will be missing from PostgreSQL.
///
/// # Errors
///
/// See [`ImportError`].
pub fn import(
    from: &QueueOptions,
    to: &PostgresOptions,
    mut progress: impl FnMut(&str, u64),
) -> Result<i64, ImportError> {
    let destination = format!("{} (table {}.{})", to.url, to.schema, to.table);
    let source = Export::begin(from, &destination)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(OpenError::Io)?;
    let import = async {
        let target = Connection::open(to, None).await.map_err(OpenError::from)?;
        migrations::migrate(&target, OpenMode::Create).await?;
        target.begin(BEGIN).await?;
        // Turn off the idle timeout, because this transaction is idle while the rows of the SQLite file are counted,
        // which can take a while.
        target.batch("SET LOCAL idle_in_transaction_session_timeout = 0").await?;
        if target.query(IS_USED, &[]).await?.first().is_some_and(|found| found.get(0)) {
            return Err(ImportError::InUse);
        }
        for table in TABLES {
            // Empty the table first. Although the queue has never had a job, a daemon may have run on it and stored
            // schedules and limits.
            target.batch(&format!(r#"DELETE FROM "{table}""#)).await?;
            copy(&source, &target, table, &mut progress).await?;
            let found = target.count(table).await?;
            let expected = source.count(table)?;
            if found != expected {
                return Err(ImportError::Differs { table, found, expected });
            }
        }
        sequences::advance(&target).await?;
        let jobs = source.count("jobs")?;
        // The file is marked first, so that no crash leaves the jobs runnable in both places.
        source.finish(&destination)?;
        target.batch_without_timeout(COMMIT).await?;
        Ok(jobs)
    };
    LocalSet::new().block_on(&runtime, import)
}

/// Copies the rows of one table, with the columns that exist in both databases.
async fn copy(
    source: &Export,
    target: &Connection,
    table: &str,
    progress: &mut impl FnMut(&str, u64),
) -> Result<(), ImportError> {
    let theirs = source.columns(table)?;
    let mut columns = target.columns(table).await?;
    columns.retain(|(name, _)| theirs.contains(name));
    let (names, kinds): (Vec<String>, Vec<ColumnKind>) = columns.into_iter().unzip();
    let list = names.iter().map(|name| format!("\"{name}\"")).collect::<Vec<_>>().join(", ");
    let mut sink = pin!(target.copy(&format!(r#"COPY "{table}" ({list}) FROM STDIN"#)).await?);
    let mut selection = source.select(table, &names)?;
    let mut rows = selection.rows()?;
    let mut text = Vec::new();
    let mut sent = 0;
    while let Some(row) = rows.next()? {
        copy_text::append(&row, &kinds, &mut text);
        sent += 1;
        if text.len() > CHUNK {
            sink.send(Bytes::from(std::mem::take(&mut text))).await.map_err(Error::from)?;
            progress(table, sent);
        }
    }
    sink.send(Bytes::from(text)).await.map_err(Error::from)?;
    sink.finish().await.map_err(Error::from)?;
    Ok(())
}
