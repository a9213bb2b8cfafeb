//! Aggregates for status pages, charts and metrics.

pub mod activity;
pub(crate) mod activity_bytes;
pub(crate) mod counts;
pub(crate) mod histogram;
pub(crate) mod storage;
pub(crate) mod usage;
