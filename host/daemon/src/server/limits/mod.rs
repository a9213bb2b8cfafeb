//! Limits on what clients can use: connections and memory.

pub(crate) mod capacity;
pub(crate) mod quota;
pub(crate) mod unsent;
