//! The claim scan, and the pauses and limits that it observes.

pub(crate) mod claim;
pub(crate) mod front;
pub(crate) mod gates;
pub(crate) mod groups;
pub(crate) mod types;
