//! Claims, and the pauses, limits and groups that decide what a claim may lease. Start with [`claim`].

pub(crate) mod backend;
pub(crate) mod claim;
pub(crate) mod claimed;
pub(crate) mod deferred;
pub(crate) mod gates;
pub(crate) mod groups;
pub(crate) mod obstacle;
pub(crate) mod rates;
mod running;
pub(crate) mod tenant_limits;
pub(crate) mod types;
