//! The Rust bindings generated from `engines/engine.wit`.

#![allow(missing_docs, unreachable_pub, clippy::all, reason = "generated code")]

wasmtime::component::bindgen!({
    path: "engines/engine.wit",
    world: "engine",
    exports: { default: async },
});

/// The name under which an engine imports `trace`.
pub(crate) const TRACE: &str = "jobq:engine/trace";

/// The most bytes of a `trace.report` that are kept.
pub(crate) const MAX_FRAMES: usize = 4 << 10;
