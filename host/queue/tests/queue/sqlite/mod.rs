//! Tests that only concern the queue in a SQLite file.

mod activity;
mod backup;
mod cleanup;
mod counts;
mod db_files;
mod deferred;
mod dependencies;
mod limits;
mod open;
mod pages;
mod schedules;
mod schema;
mod search;
mod sharing;
mod tag_indexes;
mod untrusted_schema;
pub(crate) mod upgrade;
mod workers;

use std::path::PathBuf;
use std::sync::Arc;

use jobq_queue::sqlite::{Durability, OpenMode, QueueOptions, SqliteStore};
use rusqlite::Connection;
use tempfile::TempDir;

/// A temporary database file, which several stores and other processes can open.
pub(crate) struct File {
    directory: TempDir,
}

impl File {
    pub(crate) fn new() -> Self {
        Self { directory: tempfile::tempdir().unwrap() }
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.directory.path().join("queue.db")
    }

    pub(crate) fn options(&self) -> QueueOptions {
        QueueOptions { durability: Durability::Normal, ..QueueOptions::new(self.path()) }
    }

    pub(crate) fn store(&self) -> Arc<SqliteStore> {
        Arc::new(SqliteStore::open(self.options(), OpenMode::Create).unwrap())
    }

    /// A connection of another program.
    pub(crate) fn external(&self) -> Connection {
        Connection::open(self.path()).unwrap()
    }

    /// Adds objects that need an application's own extension, function and collation. `users` has one row.
    fn add_unresolvable_objects(&self) {
        let objects = "
            CREATE VIEW report AS SELECT * FROM table_of_an_extension;
            CREATE TABLE users (name TEXT COLLATE nocase CHECK (name LIKE 'a%'));
            CREATE INDEX by_name ON users (lower(name), name);
            INSERT INTO users VALUES ('ana');
            PRAGMA writable_schema = ON;
            UPDATE sqlite_schema SET sql = replace(replace(replace(sql, 'nocase', 'german'), 'LIKE', 'REGEXP'), 'lower', 'slug')
            WHERE tbl_name = 'users'";
        self.external().execute_batch(objects).unwrap();
    }
}
