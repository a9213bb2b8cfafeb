//! Typed exports: any function that WIT describes, called with a JSON payload and returning a JSON result.
//!
//! docs/reference/wit-json.md defines the mapping.

pub(crate) mod allocations;
mod arguments;
pub(crate) mod call;
pub(crate) mod describe;
pub(crate) mod exports;
pub(crate) mod footprint;
mod json;
mod signature;
