//! The claim scan, and completing many jobs at once.

pub(crate) mod claim;
pub(crate) mod complete;
mod front;
mod groups;
mod present;
