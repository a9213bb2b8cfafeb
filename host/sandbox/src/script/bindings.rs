//! The Rust bindings generated from `guest-sdk/engine.wit`.

#![allow(missing_docs, unreachable_pub, clippy::all, reason = "generated code")]

wasmtime::component::bindgen!({
    path: "engines/engine.wit",
    world: "engine",
    exports: { default: async },
});

/// The interfaces that an engine may call while it loads a script.
pub(super) const LOAD_IMPORTS: [&str; 2] = ["jobq:engine/source", "jobq:engine/trace"];

/// The interfaces of this package that the host provides.
pub(crate) const IMPORTS: [&str; 4] =
    ["jobq:engine/certificates", "jobq:engine/scratch", "jobq:engine/source", "jobq:engine/trace"];

/// The most bytes of a `trace.report` that are kept.
pub(crate) const MAX_FRAMES: usize = 4 << 10;
