//! Handlers that are scripts. Every test that needs an engine calls `compile_engine`, so it is compiled only once.

mod attempts;
mod daemon;
mod engine;
mod failures;
mod file_modes;
mod files;
mod loading;
mod long_workflows;
mod missing_work;
mod network;
mod pending_work;
mod python;
mod recovery;
mod reuse;
mod rollouts;
mod support;
mod workflows;

pub(crate) use self::support::compile_engine;
