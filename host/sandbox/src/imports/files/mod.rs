//! `wasi:filesystem`: wasmtime-wasi's implementation, wrapped in an attempt's limits.

mod append;
pub(crate) mod builtin;
mod database_lock;
pub(crate) mod descriptor;
mod emptied;
pub(crate) mod gate;
pub(crate) mod inode;
pub(super) mod listing;
mod lookup;
pub(crate) mod modes;
pub(crate) mod open_dir;
pub(crate) mod path;
mod position;
mod step_files;
mod streams;
pub(crate) mod system;
pub(crate) mod tmp;
mod tmp_history;
mod tmp_listing;
pub(crate) mod zones;
