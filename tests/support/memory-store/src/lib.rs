//! An in-memory queue for tests. It passes the same conformance suite as the SQLite and PostgreSQL backends.
//!
//! Start with [`MemoryStore`], which implements [`Store`](jobq_queue::Store). It wraps a [`Table`], which uses no
//! clock, randomness or I/O, so a simulation can drive it directly.

mod acted_on;
mod cancel;
mod children;
mod claim;
mod daemons;
mod delete;
mod dependencies;
mod deployments;
mod edit;
mod end_attempt;
mod enqueue;
mod expire;
mod gates;
mod heartbeat;
mod history;
mod incident_rows;
mod incidents;
mod indexes;
mod lease_state;
mod pages;
mod prune;
mod read;
mod requests;
mod rescue;
mod retry;
mod schedules;
mod signals;
mod steps;
mod store;
mod stuck;
mod table;
mod tenants;
mod types;
mod versions;
mod waits;

pub use self::rescue::LostAttempts;
pub use self::store::{MemoryStore, SlowProgress};
pub use self::table::Table;
