//! The test runner and the fixtures that the crates of jobq share.
//!
//! The runner adds two things to libtest: a test can [`skip()`] itself when the machine lacks something, and a module can run
//! once per [`Backend`] without being compiled more than once. It also reports the slowest tests.
//!
//! A test target opts in with `harness = false` and:
//!
//! ```ignore
//! #[macro_use]
//! extern crate jobq_harness; // Replaces `#[test]`, which then also accepts an `async fn`.
//!
//! fn main() -> std::process::ExitCode {
//!     jobq_harness::run(&[("store", &[Backend::Sqlite, Backend::Postgres])], &[])
//! }
//! ```

#![allow(clippy::unwrap_used, reason = "a fixture that fails is a test that fails")]

mod eventually;
mod paths;
mod port;
pub mod postgres;
mod runner;
mod skip;
mod timings;
mod witness;

#[doc(hidden)]
pub use inventory;
pub use jobq_harness_macros::{gate_test, slow_test, test};

pub use self::eventually::{TIMEOUT, eventually};
pub use self::paths::{guest, plugins, repository};
pub use self::port::ReservedPort;
pub use self::runner::{Backend, Test, Tier, run};
pub use self::skip::{needs_linux, skip};
pub use self::witness::Witness;
