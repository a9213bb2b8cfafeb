//! A queue in memory, for tests of applications and of the worker. It behaves like the one in a file.
//!
//! [`Table`] is the queue as a value, without clock, randomness or I/O, so that a simulation can drive it. [`MemoryStore`]
//! implements [`Store`](jobq_queue::Store) with it.

mod cancel;
mod claim;
mod daemons;
mod delete;
mod dependencies;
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
mod prune;
mod read;
mod rescue;
mod retry;
mod schedules;
mod steps;
mod store;
mod table;
mod types;
mod version_rows;
mod versions;
mod wait;

pub use self::rescue::LostAttempts;
pub use self::store::MemoryStore;
pub use self::table::Table;
