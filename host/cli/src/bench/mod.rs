//! The measurements behind `jobq bench throughput`. Jobs take the same code path as in a daemon.

mod bare_sqlite;
mod delivery;
mod disk;
mod error;
mod guests;
mod load;
mod machine;
mod pool;
mod server_queue;
mod statistics;
pub(crate) mod throughput;
mod workload;
mod workspace;

pub(crate) use self::error::explain;
pub(crate) use self::load::Load;
pub(crate) use self::workload::{Workload, filler};
pub(crate) use self::workspace::in_workspace;
