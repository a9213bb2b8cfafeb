//! Handlers that are scripts. All tests that need an engine are here, so that the suite compiles it only once.

mod attempts;
mod daemon;
mod files;
mod loading;
mod support;
