//! State that daemons share: their reports, plugin versions, incidents and schedules.

pub(crate) mod daemons;
pub(crate) mod deployments;
pub(crate) mod incidents;
pub(crate) mod releases;
pub(crate) mod schedules;
pub(crate) mod versions;
