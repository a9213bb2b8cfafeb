//! Creates a queue's tables, or upgrades them to the newest schema version. Several processes may try at once.

mod plain_table;

use rusqlite::{Connection, OptionalExtension, Result, Transaction, TransactionBehavior};

use self::plain_table::is_importable;
use super::db::lock_wait::LockWait;
use super::open_error::OpenError;
use super::options::QueueOptions;
use crate::liveness::workers::Workers;
use crate::model::value::table_name::TableName;
use crate::{Daemon, OpenMode, Timestamp};

/// Creates a queue with the schema version `LATEST`.
const SCHEMA: &str = include_str!("schema.sql");

/// Upgrades a queue from the schema version `PREVIOUS` to `LATEST`.
const MIGRATION: &str = include_str!("from_0_3_0.sql");

/// The schema version of jobq 0.3.0. Older queues are refused.
const PREVIOUS: i64 = 31;

const LATEST: i64 = PREVIOUS + 1;

const DAEMONS: &str = r#"SELECT worker, seen_at FROM "jobs__daemons" ORDER BY worker"#;

/// Creates the table that holds the schema version of every queue in the file. `PRAGMA user_version` isn't used,
/// because it may belong to the application.
const REGISTRY: &str = "
CREATE TABLE IF NOT EXISTS jobq_queues (
  table_name TEXT PRIMARY KEY,
  version    INTEGER NOT NULL
) STRICT";

const OBJECT: &str = "SELECT 1 FROM sqlite_schema WHERE name = ?1 COLLATE NOCASE";

const VERSION: &str = "SELECT version FROM jobq_queues WHERE table_name = ?1 COLLATE NOCASE";

const REGISTER: &str = "INSERT INTO jobq_queues (table_name, version) VALUES (?1, ?2)
ON CONFLICT (table_name) DO UPDATE SET version = excluded.version";

/// What the file has under the queue's name.
enum TableState {
    Missing,
    /// A table, view or index that jobq did not create.
    Unrelated,
    /// The queue is registered, but its table was dropped.
    Dropped,
    /// The queue, with its schema version.
    Queue(i64),
}

/// Returns the SQL that creates a queue.
pub fn schema(table: &TableName) -> String {
    let register = format!("INSERT INTO jobq_queues (table_name, version) VALUES ('{table}', {LATEST})");
    let tables = table.put_into(SCHEMA);
    format!("BEGIN IMMEDIATE;{REGISTRY};\n{tables}\n{register};\nCOMMIT;\n")
}

/// Fails if the queue exists, and is too old or too new for this version of jobq. It writes nothing.
pub(super) fn check_version(connection: &Connection, options: &QueueOptions) -> Result<(), OpenError> {
    let table = &options.table;
    match LockWait::to_open(options.busy_timeout).retry(|| table_state(connection, table))? {
        TableState::Queue(version) => check_supported(table.clone(), version),
        TableState::Missing | TableState::Unrelated | TableState::Dropped => Ok(()),
    }
}

/// Creates or upgrades the queue's tables in one transaction. Takes the write lock only if there is something to do.
pub(super) fn migrate(connection: &Connection, options: &QueueOptions, mode: OpenMode) -> Result<(), OpenError> {
    let table = &options.table;
    // The queries share one snapshot. Otherwise another process could create the queue between them, and its table
    // would look like one of the application's.
    let snapshot = connection.unchecked_transaction()?;
    if version(&snapshot, table, mode)? == Some(LATEST) {
        return Ok(());
    }
    if mode == OpenMode::ReadOnly {
        return Err(OpenError::Older { table: table.clone() });
    }
    drop(snapshot);
    let begin = || Transaction::new_unchecked(connection, TransactionBehavior::Immediate);
    let transaction = LockWait::to_open(options.busy_timeout).retry(begin)?;
    // Another process may have migrated the queue while this one waited for the lock.
    match version(&transaction, table, mode)? {
        None => create(&transaction, table)?,
        Some(LATEST) => return Ok(()),
        Some(_) => {
            refuse_older_daemons(&transaction, options)?;
            apply(&transaction, table, MIGRATION)?;
        }
    }
    transaction.commit()?;
    Ok(())
}

/// Creates the queue's tables in the caller's transaction.
pub(super) fn create(connection: &Connection, table: &TableName) -> Result<()> {
    connection.execute_batch(REGISTRY)?;
    apply(connection, table, SCHEMA)
}

fn apply(connection: &Connection, table: &TableName, script: &str) -> Result<()> {
    connection.execute_batch(&table.put_into(script))?;
    connection.execute(REGISTER, (table.as_str(), LATEST))?;
    Ok(())
}

/// Returns the queue's schema version, or `None` if it is to be created.
fn version(connection: &Connection, table: &TableName, mode: OpenMode) -> Result<Option<i64>, OpenError> {
    let table = table.clone();
    match table_state(connection, &table)? {
        TableState::Missing if mode == OpenMode::Create => Ok(None),
        TableState::Missing => Err(OpenError::NoTable { table }),
        TableState::Unrelated if is_importable(connection, &table)? => Err(OpenError::ImportableTable { table }),
        TableState::Unrelated => Err(OpenError::UnrelatedTable { table }),
        TableState::Dropped => Err(OpenError::DroppedTable { table }),
        TableState::Queue(version) => {
            check_supported(table, version)?;
            Ok(Some(version))
        }
    }
}

fn check_supported(table: TableName, version: i64) -> Result<(), OpenError> {
    match version {
        ..PREVIOUS => Err(OpenError::TooOld { table, version }),
        PREVIOUS..=LATEST => Ok(()),
        _ => Err(OpenError::Newer { table, version, known: LATEST }),
    }
}

/// Fails if a daemon is running, because it would misread the upgraded tables. If a daemon's worker file doesn't show
/// whether it is alive, the time of its last report decides.
fn refuse_older_daemons(connection: &Connection, options: &QueueOptions) -> Result<(), OpenError> {
    let workers = Workers::of(&options.database, &options.table)?;
    let silent_since = Timestamp::now().before(Daemon::SILENT);
    let mut daemons = connection.prepare(&options.table.put_into(DAEMONS))?;
    for daemon in daemons.query_map([], |row| Ok((row.get::<_, String>(0)?, row.get(1)?)))? {
        let (worker, seen_at) = daemon?;
        if workers.is_alive(&worker).unwrap_or(Timestamp::from_millis(seen_at) > silent_since) {
            return Err(OpenError::OlderDaemon { worker });
        }
    }
    Ok(())
}

fn table_state(connection: &Connection, table: &TableName) -> Result<TableState> {
    let exists = |name: &str| connection.query_row(OBJECT, [name], |_| Ok(())).optional().map(|row| row.is_some());
    let version: Option<i64> = if exists("jobq_queues")? {
        connection.query_row(VERSION, [table.as_str()], |row| row.get(0)).optional()?
    } else {
        None
    };
    Ok(match (version, exists(table.as_str())?) {
        (None, false) => TableState::Missing,
        (None, true) => TableState::Unrelated,
        (Some(_), false) => TableState::Dropped,
        (Some(version), true) => TableState::Queue(version),
    })
}
