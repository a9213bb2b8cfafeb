//! The running daemons and external workers, and the job types that they serve.

pub mod daemons;
pub mod external;
pub(crate) mod handler_state;
pub mod known_types;
pub mod limits;
pub mod pauses;
pub mod plugins;
pub mod reloads;
pub mod settings;
pub mod types;
