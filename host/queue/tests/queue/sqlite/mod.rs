//! Tests that only concern the queue in a SQLite file.

mod activity;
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
}
