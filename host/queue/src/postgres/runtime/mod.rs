//! The tasks behind a store: one writer, the readers and the change watcher, on a dedicated thread.

pub(crate) mod batch;
mod blocked;
pub(crate) mod commit;
pub(crate) mod readers;
pub(crate) mod retries;
pub(crate) mod side_lane;
pub(crate) mod thread;
mod transaction;
pub(crate) mod watch;
pub(crate) mod writer;
