//! `wasi:filesystem`: wasmtime-wasi's implementation, wrapped in an attempt's limits.

mod append;
pub(crate) mod builtin;
mod database_lock;
pub(crate) mod descriptor;
pub(crate) mod gate;
pub(super) mod listing;
mod lookup;
pub(crate) mod modes;
pub(crate) mod open_dir;
pub(crate) mod path;
mod position;
pub(crate) mod step_files;
mod streams;
pub(crate) mod system;
pub(crate) mod tmp;
pub(crate) mod zones;
