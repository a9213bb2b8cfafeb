//! Tests that only concern the queue in PostgreSQL.

mod environment;
mod external;
mod faults;
mod import;
mod locked_rows;
mod locks;
mod plans;
mod privileges;
mod proxy;
mod roles;
mod round_trips;
mod sequences;
mod sharing;
mod silence;
mod tls;
pub(crate) mod upgrade;
mod workers;

use std::sync::atomic::{AtomicU64, Ordering};

use jobq_harness::postgres::{url, worker_files};
use jobq_queue::postgres::PostgresOptions;
use jobq_queue::{Durability, TableName};

/// Returns options for a new queue, in its own schema on the server that the tests share.
pub(crate) fn options() -> PostgresOptions {
    options_at(url())
}

/// Like [`options`], on the server at `url`.
fn options_at(url: &str) -> PostgresOptions {
    static QUEUES: AtomicU64 = AtomicU64::new(0);
    let number = QUEUES.fetch_add(1, Ordering::Relaxed);
    let schema = TableName::parse(&format!("test_{}_{number}", std::process::id())).unwrap();
    // The application name lets a test find the queue's connections in `pg_stat_activity`.
    let url = format!("{url}{}application_name={schema}", if url.contains('?') { '&' } else { '?' });
    let worker_files = Some(worker_files());
    PostgresOptions { schema, durability: Durability::Normal, worker_files, ..PostgresOptions::new(&url).unwrap() }
}
