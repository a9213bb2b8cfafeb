//! Creates a queue's tables, or upgrades them to the newest schema version. Several processes may try at once.

mod plain_table;

use rusqlite::{Connection, OptionalExtension, Result, Transaction, TransactionBehavior};

use self::plain_table::is_importable;
use super::db::lock_wait::LockWait;
use super::open_error::OpenError;
use super::options::QueueOptions;
use crate::liveness::workers::Workers;
use crate::model::value::table_name::TableName;
use crate::store::upgrade_notice::UpgradeNotice;
use crate::{Daemon, OpenMode, Timestamp};

/// Creates the newest version.
const SCHEMA: &str = include_str!("schema.sql");

/// The oldest version that can be upgraded.
const OLDEST: i64 = 16;

/// Each takes a queue one version further, starting from [`OLDEST`]. Only append to this, and change [`SCHEMA`] to match.
const UPGRADES: [&str; 7] = [
    include_str!("0017_keys_per_type.sql"),
    include_str!("0018_crashes.sql"),
    include_str!("0019_explicit_state.sql"),
    include_str!("0020_requests.sql"),
    include_str!("0021_origins.sql"),
    include_str!("0022_padding.sql"),
    include_str!("0023_waits.sql"),
];

const LATEST: i64 = OLDEST + UPGRADES.len() as i64;

const DAEMONS: &str = r#"SELECT worker, seen_at FROM "jobs__daemons" ORDER BY worker"#;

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

/// Returns the SQL that creates a queue.
pub fn schema(table: &TableName) -> String {
    let register = format!("INSERT INTO jobq_queues (table_name, version) VALUES ('{table}', {LATEST})");
    format!("BEGIN IMMEDIATE;{REGISTRY};\n{}\n{register};\nCOMMIT;\n", table.put_into(SCHEMA))
}

/// Creates or upgrades the queue's tables in one transaction. Takes the write lock only if there is something to do.
pub(super) fn migrate(connection: &Connection, options: &QueueOptions, mode: OpenMode) -> Result<(), OpenError> {
    let table = &options.table;
    // One snapshot for all queries. Otherwise another process could create the queue in between, and it would look foreign.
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
    let found = version(&transaction, table, mode)?;
    match found {
        None => create(&transaction, table)?,
        Some(LATEST) => return Ok(()),
        Some(version) => {
            refuse_beside_daemons(&transaction, options)?;
            apply(&transaction, table, &UPGRADES[(version - OLDEST) as usize..])?;
        }
    }
    transaction.commit()?;
    NOTICE.log_if_upgraded_from(found.unwrap_or(0) as usize);
    Ok(())
}

/// Creates the queue's tables in the caller's transaction.
pub(super) fn create(connection: &Connection, table: &TableName) -> Result<()> {
    apply(connection, table, &[REGISTRY, SCHEMA])
}

fn apply(connection: &Connection, table: &TableName, scripts: &[&str]) -> Result<()> {
    scripts.iter().try_for_each(|script| connection.execute_batch(&table.put_into(script)))?;
    connection.execute(REGISTER, (table.as_str(), LATEST)).map(drop)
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
        TableState::Queue(version @ ..OLDEST) => Err(OpenError::TooOld { table, version, oldest: OLDEST }),
        TableState::Queue(version @ OLDEST..=LATEST) => Ok(Some(version)),
        TableState::Queue(version) => Err(OpenError::Newer { table, version, known: LATEST }),
    }
}

/// An older daemon would misread the upgraded tables. Where its file proves nothing, its last report decides.
fn refuse_beside_daemons(connection: &Connection, options: &QueueOptions) -> Result<(), OpenError> {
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
