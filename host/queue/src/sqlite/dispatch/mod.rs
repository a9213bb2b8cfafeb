//! The claim scan, and the pauses and limits that it observes.

pub(crate) mod claim;
pub(crate) mod gates;
pub(crate) mod types;
