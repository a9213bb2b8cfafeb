//! Handlers that are source files, such as `hello.ts`.
//!
//! A script runs on the engine of its [`language`], a component that is compiled once and shared by all scripts.
//! [`load`] parses the script and runs its top-level code in [`sealed`] instances of that engine, and keeps the result
//! as a [`snapshot`]. Each fresh instance [restores](restore) the snapshot. `guest-sdk/engine.wit` defines
//! what an engine provides.

pub(crate) mod bindings;
pub(crate) mod engine;
pub(crate) mod error;
mod exports;
pub(crate) mod language;
pub(crate) mod load;
pub(crate) mod restore;
pub(crate) mod sealed;
pub(crate) mod shared;
mod snapshot;
pub(crate) mod source;
pub(crate) mod unavailable;
pub(crate) mod variables;
