//! The tenants of a queue, as a pool sees them.
//!
//! The [`directory`] is a copy of the queue's tenants, which the tasks in [`upkeep`] keep current. [`standing`]
//! combines a tenant with the pool's settings.

pub(crate) mod directory;
pub(crate) mod standing;
pub(crate) mod upkeep;
