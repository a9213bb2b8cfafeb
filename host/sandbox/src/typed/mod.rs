//! Typed exports: any function that WIT describes, called with a JSON payload and returning a JSON result.
//!
//! docs/reference/wit-json.md defines the mapping.

mod arguments;
pub(crate) mod call;
pub(crate) mod describe;
pub(crate) mod exports;
mod footprint;
mod json;
mod signature;
