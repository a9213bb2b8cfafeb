//! Turns the settings into the options of a queue backend.

use std::path::PathBuf;
use std::time::Duration;

use jobq_queue::postgres::PostgresUrl;
use jobq_queue::{Backend, PostgresOptions, QueueOptions};

use super::{Database, Queue, Settings};

impl Settings {
    /// Returns the options for opening the configured store.
    pub fn store_options(&self, lock_timeout: Option<Duration>) -> Backend {
        match self.queue.database.clone() {
            Database::File(file) => self.file_options(file, lock_timeout).into(),
            Database::Postgres(url) => self.server_options(url).into(),
        }
    }

    /// Returns the options for opening the configured queue in the SQLite file `database`.
    pub fn file_options(&self, database: PathBuf, lock_timeout: Option<Duration>) -> QueueOptions {
        let Queue { table, durability, .. } = self.queue.clone();
        QueueOptions { database, table, durability, busy_timeout: lock_timeout, clock: None }
    }

    /// Returns the options for opening the configured queue on the PostgreSQL server at `url`.
    pub fn server_options(&self, url: PostgresUrl) -> PostgresOptions {
        let Queue { schema, table, durability, .. } = self.queue.clone();
        let worker_files = Some(self.plugins.cache.dir.join("workers"));
        let silence_timeout = PostgresOptions::silence_timeout_for(self.worker.lease);
        PostgresOptions { schema, table, durability, worker_files, silence_timeout, ..PostgresOptions::at(url) }
    }
}
