//! The tenants of a queue, as a pool sees them.
//!
//! The [`directory`] is a copy of the queue's tenants, which the tasks in [`upkeep`] keep current.

pub(crate) mod directory;
pub(crate) mod upkeep;
