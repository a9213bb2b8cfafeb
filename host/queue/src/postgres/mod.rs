//! The queue in PostgreSQL, for daemons on several hosts.
//!
//! Each family of verbs of [`Store`] has a file with its SQL on top and one function for each verb, which takes a `session`, as
//! in `queue/sqlite/`. `writer` runs the verbs that write, many in one transaction; `readers` run the others; `watch` notices
//! commits. All of them are tasks of one thread (`thread`), so that the guests of a daemon never keep them waiting.
//!
//! Unlike SQLite, other daemons write at the same time. A verb that decides by a row locks it (`FOR UPDATE`), or decides in the
//! `UPDATE` itself.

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

pub use self::db::rights::missing_rights;
pub use self::import::{ImportError, import};
pub use self::migrations::schema;
pub use self::open_error::OpenError;
pub use self::options::{PostgresOptions, PostgresUrl, PostgresUrlError};
pub use self::store::PostgresStore;
