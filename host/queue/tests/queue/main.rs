//! Integration tests of the queue. `store` is the conformance suite, which runs on every backend.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

#[macro_use]
extern crate jobq_harness;

mod idle_groups;
mod migration;
mod model;
mod postgres;
mod schemas;
mod set_aside;
mod sql_keys;
mod sql_signals;
mod sqlite;
#[cfg(debug_assertions)]
mod statements;
mod store;

use jobq_harness::Backend::{Memory, Postgres, Sqlite};

fn main() -> std::process::ExitCode {
    let exit_code = jobq_harness::run(
        &[
            ("store", &[Sqlite, Postgres, Memory]),
            ("migration", &[Sqlite, Postgres]),
            ("schemas", &[Sqlite, Postgres]),
            ("set_aside", &[Sqlite, Postgres]),
            ("sql_keys", &[Sqlite, Postgres]),
            ("sql_signals", &[Sqlite, Postgres]),
            ("idle_groups", &[Sqlite, Postgres]),
        ],
        &[],
    );
    #[cfg(debug_assertions)]
    statements::assert_all_were_executed();
    exit_code
}
