//! Runs the job types that are deployed to the queue.
//!
//! The queue is the only record of what is deployed, and a pool knows nothing about a type until it has due jobs. Then
//! [`activation`] loads it, and adds it to the [`active`] types, which claims name. Before an attempt starts,
//! [`serving`] checks that the loaded version is still the newest. A type that is deployed without code is
//! [`external`], and its options are loaded when a worker asks for its jobs. [`deadlines`] cancels the jobs that
//! don't start in time.

pub(crate) mod activation;
pub(crate) mod active;
pub(crate) mod deadlines;
pub(crate) mod external;
pub(crate) mod gate;
mod held_back;
mod load;
pub(crate) mod serving;
