//! SQLite's schema and migrations, and the transaction in which [`migration::run`] applies them.

mod plain_table;

use rusqlite::{Connection, OptionalExtension, Result};

use self::plain_table::is_importable;
use super::db::lock_wait::LockWait;
use super::db::tx::poll_once;
use super::open_error::OpenError;
use super::options::QueueOptions;
use crate::liveness::workers::Workers;
use crate::migration::{self, Database, Found, Migration, Refusal, Versions};
use crate::model::value::table_name::TableName;
use crate::{Daemon, OpenMode, Timestamp};

/// Creates a queue with the schema version `LATEST`.
const SCHEMA: &str = include_str!("schema.sql");

const LATEST: i64 = 33;

/// They alter tables in place, because rebuilding one would drop the application's triggers and indexes.
const MIGRATIONS: &[Migration] = &[
    Migration { from: 1, sql: include_str!("01_to_16.sql") },
    Migration { from: 16, sql: include_str!("16_to_23.sql") },
    Migration { from: 23, sql: include_str!("23_to_30.sql") },
    Migration { from: 30, sql: include_str!("30_to_31.sql") },
    Migration { from: 31, sql: include_str!("31_to_32.sql") },
    Migration { from: 32, sql: include_str!("32_to_33.sql") },
];

/// Precedes each migration.
///
/// - Renaming or dropping a column makes SQLite check every view and trigger in the file. The application's may use an
///   extension that jobq hasn't loaded, and `writable_schema` makes SQLite skip those. It also lets a migration end by
///   editing a table's constraints.
/// - Adding a column checks every row, and rows that are older than a constraint may violate it.
const BEFORE: &str = "PRAGMA writable_schema = ON; PRAGMA ignore_check_constraints = ON";

/// Follows each migration. `RESET` reloads the schema, so if an edit has made it invalid, the next statement fails
/// before the commit.
const AFTER: &str = "PRAGMA writable_schema = RESET; PRAGMA ignore_check_constraints = OFF";

/// Lists the indexes that served `queue.indexed_tags` until version 32. Their names end with the tag's.
const TAG_INDEXES: &str =
    "SELECT name FROM sqlite_schema WHERE type = 'index' AND lower(name) GLOB lower(?1) || '__tag_*'";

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

const SET_VERSION: &str = "UPDATE jobq_queues SET version = ?2 WHERE table_name = ?1 COLLATE NOCASE";

/// Returns the SQL that creates a queue.
pub fn schema(table: &TableName) -> String {
    let register = format!("INSERT INTO jobq_queues (table_name, version) VALUES ('{table}', {LATEST})");
    let tables = table.put_into(SCHEMA);
    format!("BEGIN IMMEDIATE;{REGISTRY};\n{tables}\n{register};\nCOMMIT;\n")
}

/// Fails if the queue exists, and this jobq doesn't know its version. It writes nothing.
pub(super) fn check_version(connection: &Connection, options: &QueueOptions) -> Result<(), OpenError> {
    let found = LockWait::to_open(options.busy_timeout).retry(|| find(connection, &options.table))?;
    match File::VERSIONS.need(found, OpenMode::Create) {
        Err(refusal @ (Refusal::Unreleased { .. } | Refusal::Newer { .. })) => {
            Err(poll_once(File { connection, options }.explain(refusal)))
        }
        _ => Ok(()),
    }
}

/// Creates or upgrades the queue's tables. After an error, close the connection to roll the transaction back.
pub(super) fn migrate(connection: &Connection, options: &QueueOptions, mode: OpenMode) -> Result<(), OpenError> {
    // The queries share one snapshot. Otherwise another process could create the queue between them, and its table
    // would look like one of the application's.
    connection.execute_batch("BEGIN")?;
    poll_once(migration::run(&File { connection, options }, mode))?;
    Ok(connection.execute_batch("COMMIT")?)
}

/// Creates the queue's tables in the caller's transaction.
pub(super) fn create(connection: &Connection, table: &TableName) -> Result<()> {
    connection.execute_batch(REGISTRY)?;
    connection.execute_batch(&table.put_into(SCHEMA))?;
    connection.execute(REGISTER, (table.as_str(), LATEST))?;
    Ok(())
}

struct File<'a> {
    connection: &'a Connection,
    options: &'a QueueOptions,
}

impl Database for File<'_> {
    type Error = OpenError;

    const VERSIONS: Versions = Versions { latest: LATEST, migrations: MIGRATIONS };

    async fn find(&self) -> Result<Found, OpenError> {
        Ok(find(self.connection, &self.options.table)?)
    }

    async fn lock(&self) -> Result<(), OpenError> {
        // A transaction that has read can't wait for the write lock.
        self.connection.execute_batch("ROLLBACK")?;
        Ok(LockWait::to_open(self.options.busy_timeout).retry(|| self.connection.execute_batch("BEGIN IMMEDIATE"))?)
    }

    async fn create(&self) -> Result<(), OpenError> {
        Ok(create(self.connection, &self.options.table)?)
    }

    async fn upgrade(&self, migrations: &[Migration]) -> Result<(), OpenError> {
        let table = &self.options.table;
        self.refuse_daemons()?;
        self.drop_tag_indexes()?;
        for migration in migrations {
            self.connection.execute_batch(BEFORE)?;
            self.connection.execute_batch(&table.put_into(migration.sql))?;
            self.connection.execute_batch(AFTER)?;
        }
        self.connection.execute(SET_VERSION, (table.as_str(), LATEST))?;
        Ok(())
    }

    async fn explain(&self, refusal: Refusal) -> OpenError {
        let table = self.options.table.clone();
        match refusal {
            Refusal::NoQueue => OpenError::NoTable { table },
            Refusal::Unrelated => match is_importable(self.connection, &table) {
                Ok(true) => OpenError::ImportableTable { table },
                Ok(false) => OpenError::UnrelatedTable { table },
                Err(error) => error.into(),
            },
            Refusal::Dropped => OpenError::DroppedTable { table },
            Refusal::Older => OpenError::Older { table },
            Refusal::Unreleased { version } => OpenError::Unreleased { table, version },
            Refusal::Newer { version, .. } => OpenError::Newer { table, version, known: LATEST },
        }
    }
}

impl File<'_> {
    /// Fails if a daemon is running. If its worker file doesn't show whether it is, the time of its last report decides.
    fn refuse_daemons(&self) -> Result<(), OpenError> {
        let QueueOptions { database, table, .. } = self.options;
        let workers = Workers::of(database, table)?;
        let silent_since = Timestamp::now().before(Daemon::SILENT);
        let mut daemons = self.connection.prepare(&table.put_into(DAEMONS))?;
        for daemon in daemons.query_map([], |row| Ok((row.get::<_, String>(0)?, row.get(1)?)))? {
            let (worker, seen_at) = daemon?;
            if workers.is_alive(&worker).unwrap_or(Timestamp::from_millis(seen_at) > silent_since) {
                return Err(OpenError::OlderDaemon { worker });
            }
        }
        Ok(())
    }

    /// A script can't drop them, because it can't compute their names. The next daemon indexes the tags again.
    fn drop_tag_indexes(&self) -> Result<()> {
        let mut list = self.connection.prepare(TAG_INDEXES)?;
        let names = list.query_map([self.options.table.as_str()], |row| row.get(0))?;
        for name in names.collect::<Result<Vec<String>>>()? {
            self.connection.execute_batch(&format!(r#"DROP INDEX "{}""#, name.replace('"', "\"\"")))?;
        }
        Ok(())
    }
}

fn find(connection: &Connection, table: &TableName) -> Result<Found> {
    let exists = |name: &str| connection.query_row(OBJECT, [name], |_| Ok(())).optional().map(|row| row.is_some());
    let version: Option<i64> = if exists("jobq_queues")? {
        connection.query_row(VERSION, [table.as_str()], |row| row.get(0)).optional()?
    } else {
        None
    };
    Ok(match (version, exists(table.as_str())?) {
        (None, false) => Found::Nothing,
        (None, true) => Found::Unrelated,
        (Some(_), false) => Found::Dropped,
        (Some(version), true) => Found::Queue { version, compatible_with: version },
    })
}
