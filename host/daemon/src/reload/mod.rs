//! Keeps a daemon's settings in step with its files, and with its plugins.
//!
//! `saved` reads the files, `watch` says when, and `plan` decides what to accept. `task` carries that out, and approves
//! each new plugin only after the settings that were saved before it.

mod isolation;
mod plan;
mod saved;
mod stamps;
mod startup;
mod task;
mod watch;
mod weakening;

pub use self::startup::StartupSettings;
pub(crate) use self::task::{Applied, Links, Reloader, Update};
