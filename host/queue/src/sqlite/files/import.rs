//! Converts an application's hand-written job table into a queue.

use rusqlite::{Connection, Result, Row};
use thiserror::Error;

use crate::sqlite::db::lock_wait::LockWait;
use crate::sqlite::db::open;
use crate::sqlite::migrations;
use crate::sqlite::open_error::OpenError;
use crate::sqlite::options::QueueOptions;
use crate::{OpenMode, TableName};

/// Stops SQLite from rewriting foreign keys and views when `RENAME` renames the old table. They keep the original table
/// name, and so refer to the new queue once it has been created under that name.
const KEEP_REFERENCES: &str = "PRAGMA foreign_keys = off; PRAGMA legacy_alter_table = on";

const RENAME: &str = r#"ALTER TABLE "jobs" RENAME TO "jobs_before_import""#;

/// Lists the `rowid` and id of each row in the old table. The third column is the name of a column that holds an
/// invalid time, or NULL if all of the row's times are valid.
const ROWS: &str = r#"
SELECT rowid, CAST(id AS TEXT), (
    SELECT name FROM (SELECT 'scheduled_at' AS name, old.scheduled_at AS time UNION ALL SELECT 'started_at', old.started_at
                      UNION ALL SELECT 'completed_at', old.completed_at UNION ALL SELECT 'created_at', old.created_at)
    WHERE time <> '' AND (time NOT LIKE '____-__-__%' OR unixepoch(time) IS NULL)) AS invalid_time
FROM "jobs_before_import" AS old ORDER BY rowid"#;

/// Copies the row of the old table whose `rowid` is `?1` into the queue. A running job becomes pending, and a job that
/// failed its last attempt becomes dead. A due time before 2001, such as Go's zero time, makes the job due at once.
const COPY: &str = r#"
INSERT INTO "jobs" (id, type, payload, status, priority, attempts, max_attempts, scheduled_at, started_at, completed_at,
    result, error, created_at, cancelled_by)
SELECT id, type, CAST(payload AS TEXT), new_status, priority, attempts, max_attempts,
    max(due, 1000000000000), started, iif(new_status IN ('completed', 'dead', 'cancelled'), coalesce(ended, started, created), NULL),
    CAST(result AS TEXT), nullif(error, ''), created, iif(status = 'cancelled', 'operator', NULL)
FROM (SELECT *, CASE WHEN status = 'running' THEN 'pending' WHEN status = 'failed' AND attempts >= max_attempts THEN 'dead'
                     ELSE status END AS new_status,
             CAST(round(unixepoch(scheduled_at, 'subsec') * 1000) AS INTEGER) AS due,
             CAST(round(unixepoch(started_at, 'subsec') * 1000) AS INTEGER) AS started,
             CAST(round(unixepoch(completed_at, 'subsec') * 1000) AS INTEGER) AS ended,
             CAST(round(unixepoch(created_at, 'subsec') * 1000) AS INTEGER) AS created
      FROM "jobs_before_import" WHERE rowid = ?1)"#;

/// Why a table wasn't imported. Nothing has changed.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ImportError {
    /// The table is already a queue.
    #[error("`{0}` is already a queue")]
    Queue(TableName),
    /// One of the table's rows can't be a job.
    #[error("cannot import job `{id}`: {reason}\nhint: correct or delete the row, and try again")]
    Row {
        /// The row's id.
        id: String,
        /// What is wrong with it.
        reason: String,
    },
    /// The database can't be opened, or has no table to import.
    #[error(transparent)]
    Open(#[from] OpenError),
}

impl From<rusqlite::Error> for ImportError {
    fn from(error: rusqlite::Error) -> Self {
        Self::Open(error.into())
    }
}

/// Replaces a plain job table with a queue that has its jobs, in one transaction. Returns the number of jobs. This
/// function blocks.
///
/// The old table is kept, with `_before_import` appended to its name.
///
/// # Errors
///
/// See [`ImportError`].
pub fn import(options: &QueueOptions) -> Result<usize, ImportError> {
    let QueueOptions { database, table, .. } = options;
    match open::writer(options, OpenMode::Existing) {
        Err(OpenError::ImportableTable { .. }) => {}
        Err(error) => return Err(error.into()),
        Ok(_) => return Err(ImportError::Queue(table.clone())),
    }
    let mut connection = open::read_write(database)?;
    let lock_wait = LockWait::to_open(options.busy_timeout);
    lock_wait.set(&mut connection).map_err(OpenError::from)?;
    connection.execute_batch(KEEP_REFERENCES)?;
    lock_wait.retry(|| connection.execute_batch("BEGIN IMMEDIATE")).map_err(OpenError::from)?;
    // The rename fails if another process has imported the table in the meantime.
    connection.execute_batch(&table.put_into(RENAME))?;
    migrations::create(&connection, table)?;
    let jobs = copy(&connection, table)?;
    connection.execute_batch("COMMIT")?;
    Ok(jobs)
}

fn copy(connection: &Connection, table: &TableName) -> Result<usize, ImportError> {
    let mut rows = connection.prepare(&table.put_into(ROWS))?;
    let mut copy = connection.prepare(&table.put_into(COPY))?;
    let read = |row: &Row<'_>| <(i64, Option<String>, Option<String>)>::try_from(row);
    let mut jobs = 0;
    for row in rows.query_map([], read)? {
        let (rowid, id, invalid_time) = row?;
        let id = id.unwrap_or_default();
        if let Some(column) = invalid_time {
            return Err(ImportError::Row {
                id,
                reason: format!("its `{column}` isn't a valid time, such as 2026-01-31T12:00:00Z"),
            });
        }
        jobs += copy.execute([rowid]).map_err(|error| match crate::StoreError::from(error) {
            crate::StoreError::Refused(reason) => ImportError::Row { id, reason },
            other => ImportError::Row { id, reason: other.to_string() },
        })?;
    }
    Ok(jobs)
}
