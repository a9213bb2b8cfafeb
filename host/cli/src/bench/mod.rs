//! The measurements behind `jobq bench throughput`. Jobs take the same code path as in a daemon.
//!
//! The public items are the fixtures that the developer benchmarks in `bench/` also need. They are not a stable API.

mod arguments;
mod bare_sqlite;
mod command;
mod delivery;
mod disk;
mod error;
mod guests;
mod load;
mod machine;
pub mod pool;
mod server_queue;
mod statistics;
pub(crate) mod throughput;
mod workload;
mod workspace;

pub use self::arguments::{Durability, LoadArgs, WorkspaceArgs, pool_options};
pub(crate) use self::command::explain;
pub use self::command::{main, progress};
pub use self::delivery::Delivery;
pub use self::disk::syncs_per_second;
pub use self::guests::Guests;
pub use self::load::{Load, LoadResult};
pub use self::machine::Machine;
pub use self::statistics::{median, rate};
pub use self::workload::{Workload, filler};
pub use crate::args::parse::positive;
pub use crate::context::{Context, Global};
pub use crate::print::output::{Column, one, table};
