//! Handlers that are stored in the queue, each version with its settings and secrets.
//!
//! A [`release`] checks each new [`version`] against its ceiling, loads it, and only then stores them all. When a
//! type has due jobs, the worker pool asks the [`Loader`](loader::Loader) for its handler.
//! `docs/design/deployments.md` explains the design.

mod cache;
pub(crate) mod changes;
pub(crate) mod code;
pub(crate) mod deployer;
pub(crate) mod error;
mod in_progress;
pub(crate) mod language;
pub(crate) mod loader;
mod payloads;
pub(crate) mod release;
mod rollback;
pub(crate) mod schedules;
pub(crate) mod secret_keys;
mod secrets;
pub(crate) mod type_options;
pub(crate) mod version;
