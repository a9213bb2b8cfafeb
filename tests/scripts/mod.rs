//! Handlers that are scripts. All tests that need an engine are here, so that the suite compiles it only once.

mod attempts;
mod daemon;
mod engine;
mod failures;
mod files;
mod loading;
mod network;
mod support;
