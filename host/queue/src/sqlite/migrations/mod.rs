//! Migrates a queue's tables to the newest schema version. Several processes may try at once.

use rusqlite::{Connection, OptionalExtension, Result, Transaction, TransactionBehavior};

use super::db::lock_wait::LockWait;
use super::open_error::OpenError;
use crate::OpenMode;
use crate::model::value::table_name::TableName;
use crate::store::upgrade_notice::UpgradeNotice;

/// In order: the first creates version 1. Only append to it.
const MIGRATIONS: [&str; 18] = [
    include_str!("0001_queue.sql"),
    include_str!("0002_deferred.sql"),
    include_str!("0003_constraints.sql"),
    include_str!("0004_steps.sql"),
    include_str!("0005_limits.sql"),
    include_str!("0006_schedules.sql"),
    include_str!("0007_options.sql"),
    include_str!("0008_versions.sql"),
    include_str!("0009_dependencies.sql"),
    include_str!("0010_trials.sql"),
    include_str!("0011_holds.sql"),
    include_str!("0012_activity.sql"),
    include_str!("0013_drains.sql"),
    include_str!("0014_hooks.sql"),
    include_str!("0015_traces.sql"),
    include_str!("0016_plugin_files.sql"),
    include_str!("0017_keys_per_type.sql"),
    include_str!("0018_crashes.sql"),
];

const NOTICE: UpgradeNotice = UpgradeNotice::keys_per_type(17);

/// The schema version of every queue in the file. Not `user_version`: that may belong to the application.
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

/// The SQL that creates a queue.
pub fn schema(table: &TableName) -> String {
    let migrations = MIGRATIONS.map(|migration| table.put_into(migration)).join("\n");
    let register = format!("INSERT INTO jobq_queues (table_name, version) VALUES ('{table}', {})", latest());
    format!("BEGIN IMMEDIATE;{REGISTRY};\n{migrations}\n{register};\nCOMMIT;\n")
}

/// Creates or migrates the queue's tables. Takes the write lock only if there is something to do.
pub(super) fn migrate(
    connection: &Connection,
    table: &TableName,
    mode: OpenMode,
    lock_wait: &LockWait,
) -> Result<(), OpenError> {
    // One snapshot for all queries. Otherwise another process could create the queue in between, and it would look foreign.
    let snapshot = connection.unchecked_transaction()?;
    if missing(&snapshot, table, mode)?.is_empty() {
        return Ok(());
    }
    if mode == OpenMode::ReadOnly {
        return Err(OpenError::Older { table: table.clone() });
    }
    drop(snapshot);
    let transaction = lock_wait.retry(|| Transaction::new_unchecked(connection, TransactionBehavior::Immediate))?;
    let missing = missing(&transaction, table, mode)?;
    transaction.execute_batch(REGISTRY)?;
    for migration in missing {
        transaction.execute_batch(&table.put_into(migration))?;
    }
    transaction.execute(REGISTER, (table.as_str(), latest()))?;
    transaction.commit()?;
    NOTICE.log_if_upgraded_from(MIGRATIONS.len() - missing.len());
    Ok(())
}

/// The migrations that this queue still needs.
fn missing(connection: &Connection, table: &TableName, mode: OpenMode) -> Result<&'static [&'static str], OpenError> {
    let version = match (table_state(connection, table)?, mode) {
        (TableState::Missing, OpenMode::Create) => 0,
        (TableState::Missing, OpenMode::Existing | OpenMode::ReadOnly) => {
            return Err(OpenError::NoTable { table: table.clone() });
        }
        (TableState::Unrelated, _) => return Err(OpenError::UnrelatedTable { table: table.clone() }),
        (TableState::Dropped, _) => return Err(OpenError::DroppedTable { table: table.clone() }),
        (TableState::Queue(version), _) => version,
    };
    usize::try_from(version).ok().and_then(|done| MIGRATIONS.get(done..)).ok_or_else(|| OpenError::Newer {
        table: table.clone(),
        version,
        known: latest(),
    })
}

fn table_state(connection: &Connection, table: &TableName) -> Result<TableState> {
    let exists = |name: &str| connection.query_row(OBJECT, [name], |_| Ok(())).optional().map(|row| row.is_some());
    let version: Option<i64> = match exists("jobq_queues")? {
        true => connection.query_row(VERSION, [table.as_str()], |row| row.get(0)).optional()?,
        false => None,
    };
    Ok(match (version, exists(table.as_str())?) {
        (None, false) => TableState::Missing,
        (None, true) => TableState::Unrelated,
        (Some(_), false) => TableState::Dropped,
        (Some(version), true) => TableState::Queue(version),
    })
}

const fn latest() -> i64 {
    MIGRATIONS.len() as i64
}
