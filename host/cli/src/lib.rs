//! Background jobs in SQLite or PostgreSQL, handled by WebAssembly components or by your own functions.
//!
//! This package is the `jobq` binary. As a library, it re-exports the crates that the binary is built from:
//!
//! | module | purpose | feature |
//! |---|---|---|
//! | [`queue`] | Stores jobs and moves them between states | always; PostgreSQL with `postgres` |
//! | [`worker`] | Claims jobs, runs them and records the outcomes | `daemon` |
//! | [`sandbox`] | Runs one guest under limits | `daemon` |
//! | [`plugins`] | Loads, caches and reloads the components in a directory | `daemon` |
//! | [`config`] | Parses `jobq.toml` | `cli` |

#[cfg(feature = "cli")]
mod args;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod bench;
#[cfg(feature = "cli")]
mod bundled;
#[cfg(feature = "cli")]
pub mod cli;
#[cfg(feature = "cli")]
mod commands;
#[cfg(feature = "cli")]
mod compiler;
#[cfg(feature = "cli")]
mod context;
#[cfg(feature = "cli")]
mod exit;
#[cfg(feature = "cli")]
mod help;
#[cfg(feature = "cli")]
mod print;
#[cfg(feature = "cli")]
mod systemd;
#[cfg(feature = "cli")]
mod user_cache;

#[cfg(feature = "cli")]
pub use jobq_daemon::config;
pub use jobq_queue as queue;
#[cfg(feature = "daemon")]
pub use jobq_sandbox::{self as sandbox, plugins};
#[cfg(feature = "daemon")]
pub use jobq_worker as worker;
