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
mod tenants;
mod tidy;

use jobq_harness::Backend::{self, Postgres, Sqlite};

/// The modules that test what a daemon does differently on PostgreSQL, such as connecting, notifying and locking.
const BACKENDS: &[(&str, &[Backend])] = &[
    ("cli::libpq", &[Postgres]),
    ("cli::released_queue", &[Sqlite, Postgres]),
    ("daemon::cancel", &[Sqlite, Postgres]),
    ("daemon::damage", &[Sqlite, Postgres]),
    ("daemon::hosts", &[Postgres]),
    ("daemon::shared_server", &[Postgres]),
    ("deployments::interrupted", &[Sqlite, Postgres]),
    ("deployments::whole_project", &[Sqlite, Postgres]),
    ("isolation::large_writes", &[Postgres]),
    ("server::address", &[Sqlite, Postgres]),
    ("server::events", &[Sqlite, Postgres]),
    ("server::idempotency", &[Sqlite, Postgres]),
    ("server::work", &[Sqlite, Postgres]),
    ("server::work_steps", &[Sqlite, Postgres]),
    ("server::wrong_clock", &[Postgres]),
    ("tenants::erasure", &[Sqlite, Postgres]),
];

/// The modules that run on SQLite, and as slow tests on PostgreSQL, where the queue's suite covers their operations.
const SLOW_ON_POSTGRES: &[&str] = &[
    "cli::by_tag",
    "cli::dependencies",
    "cli::key_scope",
    "cli::plugin_job",
    "daemon::auto_reload",
    "daemon::awaited_jobs",
    "daemon::denials",
    "daemon::drain",
    "daemon::hooks",
    "daemon::pause",
    "daemon::schedules",
    "daemon::shared_settings",
    "daemon::signals",
    "daemon::step_follow_ups",
    "daemon::steps",
    "daemon::suspects",
    "daemon::unserved",
    "daemon::versions",
    "daemon::withheld",
    "deployments::ceiling",
    "deployments::deadlines",
    "deployments::fleet",
    "deployments::idle",
    "deployments::releases",
    "deployments::retention",
    "deployments::schedules",
    "deployments::secrets",
    "deployments::usage",
    "deployments::versions",
    "isolation::follow_ups",
    "scripts::long_workflows",
    "scripts::recovery",
    "scripts::rollouts",
    "scripts::workflows",
    "server::authorization",
    "server::health",
    "server::local_users",
    "server::mixed_settings",
    "server::reads",
    "server::responses",
    "server::scope",
    "server::signals",
    "server::tokens",
    "server::work_crashes",
    "server::work_secrets",
    "server::work_waits",
    "server::work_workflows",
    "server::writes",
    "tenants::limits",
    "tenants::management",
    "tenants::releases",
];

fn main() -> std::process::ExitCode {
    jobq_harness::run(BACKENDS, SLOW_ON_POSTGRES)
}
