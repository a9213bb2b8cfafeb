//! Options for opening a PostgreSQL queue.

use std::ffi::OsString;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::PathBuf;
use std::time::Duration;

use super::url::server::Server;
use super::url::{PostgresUrl, PostgresUrlError};
use crate::{Durability, ManualClock, TableName};

/// The location and write settings of a PostgreSQL queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PostgresOptions {
    /// The server and the database.
    pub url: PostgresUrl,
    /// The schema of its tables. Default: `jobq`.
    pub schema: TableName,
    /// The table. Default: `jobs`.
    pub table: TableName,
    /// What an acknowledged write survives. Default: [`Durability::Full`].
    pub durability: Durability,
    /// A local directory in which each worker keeps a lock file. Workers on the same host that share the directory can
    /// detect immediately that one of them was killed, and which of its jobs had started. Default: `None`, so the jobs
    /// of a killed worker wait for their leases to expire.
    pub worker_files: Option<PathBuf>,
    /// How long the server may work on a statement before the connection is replaced. Migrations are exempt.
    /// Default: 60 seconds.
    pub response_timeout: Duration,
    /// How long a response may be overdue before the store asks the server, on a new connection, whether it is still
    /// working on the statement. If it isn't, the connection is replaced. [`Self::silence_timeout_for`] gives a value
    /// that suits a lease. Default: 1.5 seconds.
    pub silence_timeout: Duration,
    /// Replaces the server's clock, for tests. Default: `None`.
    pub clock: Option<ManualClock>,
}

impl PostgresOptions {
    /// Creates options for the queue `jobq.jobs` in this database, with default settings.
    ///
    /// # Errors
    ///
    /// Fails if the URL isn't a valid PostgreSQL URL.
    pub fn new(url: &str) -> Result<Self, PostgresUrlError> {
        PostgresUrl::parse(url).map(Self::at)
    }

    /// Like [`new`](Self::new), for a URL that is already parsed.
    pub fn at(url: PostgresUrl) -> Self {
        Self {
            url,
            schema: TableName::parse("jobq").unwrap_or_default(),
            table: TableName::default(),
            durability: Durability::Full,
            worker_files: None,
            response_timeout: Duration::from_secs(60),
            silence_timeout: Duration::from_millis(1500),
            clock: None,
        }
    }

    /// Returns the [`silence_timeout`](Self::silence_timeout) for leases of this length: a tenth of it, but between
    /// 250 milliseconds and 5 seconds. That leaves time to replace each of the connections that a heartbeat uses
    /// in turn.
    pub fn silence_timeout_for(lease: Duration) -> Duration {
        (lease / 10).clamp(Duration::from_millis(250), Duration::from_secs(5))
    }

    /// Returns the prefix for the names of the lock files that this queue's workers keep in `worker_files`. The prefix
    /// identifies the server and the queue, because several queues may share that directory.
    pub(super) fn worker_prefix(&self) -> OsString {
        let mut server = DefaultHasher::new();
        let Server { hosts, config, .. } = self.url.server();
        (hosts, config.get_dbname()).hash(&mut server);
        format!("{}-{}-{:08x}-", self.schema, self.table, server.finish() as u32).into()
    }
}
