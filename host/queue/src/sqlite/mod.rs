//! The SQLite backend, for daemons on a single host.
//!
//! Start with [`SqliteStore`]. It batches writes into shared transactions on one thread and runs reads on separate
//! connections.

mod db;
mod dispatch;
pub(crate) mod files;
mod migrations;
mod open_error;
mod options;
mod readers;
mod retention;
mod stats;
mod store;
mod watch;
mod writer;

/// The SQLite that [`enqueue_in`] works with.
pub use rusqlite;

use self::db::session::Session;
use self::db::tx::block_on;
pub use self::files::backup::{BackupError, backup};
pub use self::files::import::{ImportError, import};
pub use self::migrations::schema;
pub use self::open_error::OpenError;
pub use self::options::QueueOptions;
pub use self::store::SqliteStore;
pub use crate::model::value::table_name::{TableName, TableNameError};
use crate::ops::lifecycle::enqueue;
pub use crate::store::options::{Durability, OpenMode};
use crate::{Enqueued, NewJob, StoreError};

/// Adds jobs in a transaction of the application: they exist if and only if it commits.
///
/// The queue must exist in the same database ([`SqliteStore::open`]). A daemon notices the jobs within its `poll_interval`.
///
/// # Errors
/// When the table refuses a job or the database fails. The caller should then roll the transaction back.
pub fn enqueue_in(
    transaction: &rusqlite::Transaction<'_>,
    table: &TableName,
    jobs: &[NewJob],
) -> Result<Vec<Enqueued>, StoreError> {
    Ok(block_on(enqueue::enqueue(&Session::new(transaction, table), jobs))?)
}

/// The version of the bundled SQLite.
pub fn version() -> &'static str {
    rusqlite::version()
}
