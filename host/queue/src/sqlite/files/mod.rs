//! The database files: their identity, their owner, the write-ahead log, and copies.

pub(crate) mod backup;
pub(crate) mod db_files;
#[cfg(feature = "postgres")]
pub(crate) mod export;
pub(crate) mod file_change;
pub(crate) mod import;
pub(crate) mod integrity;
pub(crate) mod moved;
pub(crate) mod owner;
pub(crate) mod room;
pub(crate) mod wal;
