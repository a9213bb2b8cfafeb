//! The PostgreSQL backend, for daemons on several hosts.
//!
//! Start with [`PostgresStore`]. It batches writes into shared transactions and runs reads on separate connections, all
//! on a dedicated thread so that busy guests can't delay them. As in the [`sqlite`](crate::sqlite) backend, each
//! [`Store`](crate::Store) operation is a function that takes a session, defined next to its SQL.
//!
//! Other daemons write concurrently, so an operation that depends on a row must either lock it (`FOR UPDATE`) or check
//! its condition in the `UPDATE` itself.

mod client;
mod db;
mod dispatch;
mod fleet;
mod import;
mod lifecycle;
mod migrations;
mod open_error;
mod options;
mod query;
mod retention;
mod runtime;
mod stats;
mod store;
mod url;

pub use self::client::connect;
pub use self::db::privileges::missing_privileges;
pub use self::import::{ImportError, import};
pub use self::migrations::schema;
pub use self::open_error::OpenError;
pub use self::options::PostgresOptions;
pub use self::store::PostgresStore;
pub use self::url::{PostgresUrl, PostgresUrlError};
