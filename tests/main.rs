//! End-to-end tests, which run the `jobq` binary. The tests of a library are in its crate.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

#[macro_use]
extern crate jobq_harness;

mod cli;
mod daemon;
mod deployments;
mod isolation;
mod project;
mod scripts;
mod server;
mod tidy;

use jobq_harness::Backend::{Postgres, Sqlite};

fn main() -> std::process::ExitCode {
    jobq_harness::run(&[
        ("daemon::hosts", &[Postgres]),
        ("cli::dependencies", &[Sqlite, Postgres]),
        ("cli::libpq", &[Postgres]),
        ("cli::key_scope", &[Sqlite, Postgres]),
        ("cli::plugin_job", &[Sqlite, Postgres]),
        ("cli::released_queue", &[Sqlite, Postgres]),
        ("daemon::auto_reload", &[Sqlite, Postgres]),
        ("daemon::awaited_jobs", &[Sqlite, Postgres]),
        ("daemon::cancel", &[Sqlite, Postgres]),
        ("daemon::damage", &[Sqlite, Postgres]),
        ("daemon::denials", &[Sqlite, Postgres]),
        ("daemon::drain", &[Sqlite, Postgres]),
        ("daemon::hooks", &[Sqlite, Postgres]),
        ("daemon::pause", &[Sqlite, Postgres]),
        ("daemon::schedules", &[Sqlite, Postgres]),
        ("daemon::signals", &[Sqlite, Postgres]),
        ("daemon::step_follow_ups", &[Sqlite, Postgres]),
        ("daemon::steps", &[Sqlite, Postgres]),
        ("daemon::suspects", &[Sqlite, Postgres]),
        ("daemon::trial", &[Sqlite, Postgres]),
        ("deployments::ceiling", &[Sqlite, Postgres]),
        ("deployments::fleet", &[Sqlite, Postgres]),
        ("deployments::idle", &[Sqlite, Postgres]),
        ("deployments::schedules", &[Sqlite, Postgres]),
        ("deployments::secrets", &[Sqlite, Postgres]),
        ("deployments::usage", &[Sqlite, Postgres]),
        ("deployments::versions", &[Sqlite, Postgres]),
        ("isolation::follow_ups", &[Sqlite, Postgres]),
        ("isolation::large_writes", &[Postgres]),
        ("scripts::workflows", &[Sqlite, Postgres]),
        ("server::authorization", &[Sqlite, Postgres]),
        ("server::events", &[Sqlite, Postgres]),
        ("server::health", &[Sqlite, Postgres]),
        ("server::idempotency", &[Sqlite, Postgres]),
        ("server::mixed_settings", &[Sqlite, Postgres]),
        ("server::reads", &[Sqlite, Postgres]),
        ("server::responses", &[Sqlite, Postgres]),
        ("server::scope", &[Sqlite, Postgres]),
        ("server::signals", &[Sqlite, Postgres]),
        ("server::tokens", &[Sqlite, Postgres]),
        ("server::work", &[Sqlite, Postgres]),
        ("server::work_crashes", &[Sqlite, Postgres]),
        ("server::work_steps", &[Sqlite, Postgres]),
        ("server::work_waits", &[Sqlite, Postgres]),
        ("server::writes", &[Sqlite, Postgres]),
        ("server::wrong_clock", &[Postgres]),
    ])
}
