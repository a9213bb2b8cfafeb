//! Tests that only concern the queue in PostgreSQL.

mod environment;
mod external;
mod faults;
mod import;
mod locks;
mod plans;
mod privileges;
mod proxy;
mod roles;
mod sharing;
mod tls;
mod upgrade;
mod workers;

use std::sync::atomic::{AtomicU64, Ordering};

use jobq_harness::postgres::{url, worker_files};
use jobq_queue::postgres::PostgresOptions;
use jobq_queue::{Durability, TableName};

/// A queue of its own on the server of this run.
pub(crate) fn options() -> PostgresOptions {
    options_at(url())
}

/// The same on another server.
fn options_at(url: &str) -> PostgresOptions {
    static QUEUES: AtomicU64 = AtomicU64::new(0);
    let number = QUEUES.fetch_add(1, Ordering::Relaxed);
    let schema = TableName::parse(&format!("test_{}_{number}", std::process::id())).unwrap();
    // The server shows which connections belong to the queue.
    let url = format!("{url}{}application_name={schema}", if url.contains('?') { '&' } else { '?' });
    let worker_files = Some(worker_files());
    PostgresOptions { schema, durability: Durability::Normal, worker_files, ..PostgresOptions::new(&url).unwrap() }
}
