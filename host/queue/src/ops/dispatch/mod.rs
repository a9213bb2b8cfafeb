//! What both claim scans share: pauses, limits, groups, and the jobs that they lease.

pub(crate) mod claimed;
pub(crate) mod deferred;
pub(crate) mod gates;
pub(crate) mod groups;
pub(crate) mod obstacle;
pub(crate) mod rates;
pub(crate) mod types;
