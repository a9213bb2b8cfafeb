//! Where a queue in PostgreSQL is and how it is opened.

use std::ffi::OsString;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::PathBuf;
use std::time::Duration;

use super::url::{PostgresUrl, PostgresUrlError};
use crate::{Durability, ManualClock, TableName};

/// Where the queue is and how it is written.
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
    /// A directory of this host in which each worker keeps a file while it lives. By that, the other workers of the host know at once
    /// that it was killed, and which of its jobs had started. They have to name the same directory. Default: none, and the jobs of a
    /// killed worker wait for their leases to expire.
    pub worker_files: Option<PathBuf>,
    /// How long the server may take to answer a statement before the connection is replaced. Migrations are exempt.
    /// Default: 60 seconds.
    pub response_timeout: Duration,
    /// Replaces the server's clock, for tests. Default: `None`.
    pub clock: Option<ManualClock>,
}

impl PostgresOptions {
    /// The queue `jobq.jobs` in this database, with everything else at its default.
    ///
    /// # Errors
    /// When the URL is not one of PostgreSQL.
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
            clock: None,
        }
    }

    /// With what the names of this queue's worker files begin. Queues may share a directory.
    pub(super) fn worker_prefix(&self) -> OsString {
        let mut server = DefaultHasher::new();
        let config = &self.url.server().config;
        let location = (config.get_hosts(), config.get_hostaddrs(), config.get_ports(), config.get_dbname());
        format!("{location:?}").hash(&mut server);
        format!("{}-{}-{:08x}-", self.schema, self.table, server.finish() as u32).into()
    }
}
