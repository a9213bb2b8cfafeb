//! Keeps a daemon's settings in step with its files, and with its plugins.
//!
//! `files` notices and reads saved files, `plan` decides what to accept, and `switch` decides when each job type takes
//! it. `task` carries that out, and approves each new plugin only after the settings that were saved before it.

mod files;
mod isolation;
mod plan;
mod saved;
mod settling;
mod stamps;
mod startup;
mod switch;
mod task;
mod watch;
mod weakening;

pub use self::startup::StartupSettings;
pub(crate) use self::task::{Applied, Links, Reloader, Update};
