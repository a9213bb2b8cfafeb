//! The PostgreSQL backend, for daemons on several hosts.
//!
//! Start with [`PostgresStore`]. It batches writes into shared transactions and runs reads on separate connections, all
//! on a dedicated thread so that busy guests can't delay them.

mod client;
mod db;
mod dispatch;
mod import;
mod migrations;
mod open_error;
mod options;
mod prune;
mod runtime;
mod server_clock;
mod stats;
mod store;
mod url;

pub use self::client::connect;
pub use self::db::privileges::missing_privileges;
pub use self::import::{ImportError, import};
pub use self::migrations::{check_tables, schema};
pub use self::open_error::OpenError;
pub use self::options::PostgresOptions;
pub use self::store::PostgresStore;
pub use self::url::{PostgresUrl, PostgresUrlError};
