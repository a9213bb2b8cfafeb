//! The jobq daemon: a queue, a worker pool and an HTTP API, assembled from `jobq.toml`.
//!
//! Start with [`StartupSettings::load`], then [`open_queue`] and [`Daemon::start`]. [`api`] holds the requests and JSON objects
//! that the HTTP API shares with the command line.

pub mod api;
mod daemon;
#[cfg(feature = "otlp")]
mod otlp;
pub mod preflight;
mod reload;
pub mod server;
mod sys;

pub use self::daemon::{Daemon, DaemonOptions, StartError, open_queue, start_plugins};
#[cfg(feature = "otlp")]
pub use self::otlp::{OtlpError, check_otlp_variables};
pub use self::reload::StartupSettings;
pub use self::server::Certificate;
