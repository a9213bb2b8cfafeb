//! `wasi:filesystem`: wasmtime-wasi's implementation, wrapped in an attempt's limits.

pub(crate) mod builtin;
pub(crate) mod descriptor;
pub(crate) mod gate;
pub(super) mod listing;
pub(crate) mod path;
mod streams;
pub(crate) mod tmp;
