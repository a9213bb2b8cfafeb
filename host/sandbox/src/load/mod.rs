//! Turns a `.wasm` file into a checked, linked plugin.

pub(crate) mod capacity;
pub(crate) mod compile;
pub(crate) mod componentize;
pub(crate) mod core_program;
pub(crate) mod error;
mod flags;
pub(crate) mod import_check;
mod instances;
pub(crate) mod instrument;
pub(crate) mod link;
mod merge;
pub(crate) mod metadata;
pub(crate) mod missing_imports;
pub(crate) mod names;
pub(crate) mod offsets;
pub(crate) mod options;
mod overhead;
pub(crate) mod plugin;
mod sections;
mod unknown_imports;
mod validate;
