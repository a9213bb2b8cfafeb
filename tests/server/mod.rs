//! The HTTP interface of real daemons.

mod access;
mod authorization;
mod bodies;
mod bounds;
pub(crate) mod client;
mod dashboard;
mod events;
mod full_disk;
mod health;
mod hostile;
mod idempotency;
mod locked;
mod metrics;
mod mixed_settings;
mod openapi;
mod reads;
mod responses;
mod scope;
mod security;
mod shutdown;
mod signals;
mod tokens;
mod work;
mod work_steps;
mod work_waits;
mod writes;
mod wrong_clock;
