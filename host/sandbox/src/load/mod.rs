//! Turns a `.wasm` file into a checked, linked plugin.

pub(crate) mod componentize;
pub(crate) mod core_program;
pub(crate) mod error;
mod instances;
pub(crate) mod instrument;
pub(crate) mod link;
mod merge;
pub(crate) mod metadata;
pub(crate) mod missing_imports;
mod overhead;
pub(crate) mod plugin;
mod sections;
