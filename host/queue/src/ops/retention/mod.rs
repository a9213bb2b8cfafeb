//! Decides which jobs may be deleted. The backends delete them, because applications' foreign keys work differently.

pub(crate) mod delete;
pub(crate) mod deletion;
pub(crate) mod lifetimes;
pub(crate) mod old;
pub(crate) mod room;
