//! The claim scan.

pub(crate) mod claim;
mod groups;
mod present;
