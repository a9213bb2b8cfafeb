//! Upgrades of the queues that released versions have saved, on both databases.

mod every_format;
mod from_0_2_0;
mod from_0_3_0;
mod from_0_4_0;

use std::collections::BTreeMap;

use jobq_harness::Backend;
use jobq_queue::postgres::{PostgresOptions, PostgresStore};
use jobq_queue::sqlite::SqliteStore;
use jobq_queue::{OpenMode, Store};
use rusqlite::types::Value;
use tokio_postgres::Client;

use crate::{postgres, sqlite};

/// The fixture of each released format, oldest first. PostgreSQL's formats begin with the second.
pub(crate) const FORMATS: [&str; 6] = ["schema-1", "schema-16", "0.1.0", "0.2.0", "0.3.0", "0.4.0"];

/// The text of each value in a row, by column.
type Row = BTreeMap<String, String>;

/// A saved queue on the current backend.
enum OldQueue {
    Sqlite(sqlite::File),
    Postgres(Box<PostgresOptions>, Client),
}

impl OldQueue {
    async fn restore(format: &str) -> Self {
        if Backend::current() == Backend::Sqlite {
            return Self::Sqlite(sqlite::upgrade::saved_queue(format));
        }
        let (options, admin) = postgres::upgrade::saved_queue(format).await;
        Self::Postgres(Box::new(options), admin)
    }

    async fn execute(&self, sql: &str) {
        match self {
            Self::Sqlite(file) => file.external().execute_batch(sql).unwrap(),
            Self::Postgres(_, admin) => admin.batch_execute(sql).await.unwrap(),
        }
    }

    async fn texts(&self, query: &str) -> Vec<String> {
        match self {
            Self::Sqlite(file) => sqlite::upgrade::texts(file, query),
            Self::Postgres(_, admin) => admin.query(query, &[]).await.unwrap().iter().map(|row| row.get(0)).collect(),
        }
    }

    /// Returns the SQL literal for `bytes`.
    fn blob(&self, bytes: &[u8]) -> String {
        match self {
            Self::Sqlite(_) => format!("x'{}'", hex::encode(bytes)),
            Self::Postgres(..) => format!("'\\x{}'", hex::encode(bytes)),
        }
    }

    /// Returns the sorted rows of every table.
    async fn tables(&self) -> BTreeMap<String, Vec<Row>> {
        let names = match self {
            Self::Sqlite(_) => "SELECT name FROM sqlite_schema WHERE type = 'table'",
            Self::Postgres(..) => "SELECT tablename::text FROM pg_tables WHERE schemaname = current_schema",
        };
        let mut tables = BTreeMap::new();
        for name in self.texts(names).await {
            let mut rows = self.rows(&name).await;
            rows.sort();
            tables.insert(name, rows);
        }
        tables
    }

    async fn rows(&self, table: &str) -> Vec<Row> {
        if let Self::Sqlite(file) = self {
            let connection = file.external();
            let mut statement = connection.prepare(&format!("SELECT * FROM {table}")).unwrap();
            let columns: Vec<String> = statement.column_names().map(str::to_owned).collect();
            let text = |row: &rusqlite::Row<'_>, column: &str| format!("{:?}", row.get_unwrap::<_, Value>(column));
            let read =
                |row: &rusqlite::Row<'_>| Ok(columns.iter().map(|name| (name.clone(), text(row, name))).collect());
            return statement.query_map([], read).unwrap().map(Result::unwrap).collect();
        }
        let query = format!(
            "SELECT (SELECT jsonb_object_agg(key, value::text) FROM json_each(to_json(stored)))::text FROM {table} AS stored"
        );
        self.texts(&query).await.iter().map(|row| serde_json::from_str(row).unwrap()).collect()
    }

    /// Opens the queue, which migrates it.
    fn upgrade(&self) -> Result<Box<dyn Store>, String> {
        self.open(OpenMode::Existing)
    }

    fn open(&self, mode: OpenMode) -> Result<Box<dyn Store>, String> {
        Ok(match self {
            Self::Sqlite(file) => Box::new(SqliteStore::open(file.options(), mode).map_err(|error| error.to_string())?),
            Self::Postgres(options, _) => {
                Box::new(PostgresStore::open(PostgresOptions::clone(options), mode).map_err(|error| error.to_string())?)
            }
        })
    }
}
