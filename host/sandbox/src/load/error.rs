//! Why a file can't be loaded, with messages that say what to do about it.

use std::io;

use bytesize::ByteSize;
use rustix::io::Errno;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::missing_imports::MissingImports;
use crate::bindings;
use crate::engine::error::EngineError;
use crate::limits::memory::table_remedy;
use crate::typed::exports::ExportError;

/// The remedy for a core module that lacks its `component-type` section.
const EMBED: &str = "add its WIT with `wasm-tools component embed wit IN.wasm --world WORLD -o OUT.wasm`";

/// Why a file isn't a handler that this host can run.
#[derive(Debug, Error, Serialize, Deserialize)]
pub enum LoadError {
    /// The file is empty.
    #[error("the file is empty")]
    Empty,
    /// The file is truncated.
    #[error("the file ends unexpectedly: it was truncated, or is still being written")]
    Truncated,
    /// The file is in the WebAssembly text format.
    #[error("convert it with `wasm-tools parse IN.wat -o OUT.wasm`, because it is WebAssembly in text format")]
    Wat,
    /// The file is some other text, which starts with these characters.
    #[error("this is text, not WebAssembly; it starts with {0:?}")]
    Text(String),
    /// A native program or library, or code compiled by wasmtime.
    #[error(
        "this is native code, not WebAssembly; programs and `.cwasm` files are never loaded, only the `.wasm` they were \
         built from"
    )]
    Native,
    /// The file is in an unknown binary format, and starts with these bytes, in hex.
    #[error("this is not WebAssembly; it starts with the bytes {0}")]
    NotWasm(String),
    /// A core module that is neither a program nor a handler.
    #[error(
        "use its WASI command-line build, or, if it was built for a WIT world, {EMBED}. It is a core module with \
         neither a `component-type` section nor `_start`, so jobq has nothing to call"
    )]
    CoreModule,
    /// A core module that imports this interface of the component model, but doesn't describe its types.
    #[error("{EMBED}. It is a core module that imports `{0}`, but has no `component-type` section")]
    NoWorld(String),
    /// The file has imports that this host doesn't provide.
    #[error("{0}")]
    MissingImports(MissingImports),
    /// The file has a shared memory.
    #[error("build it without shared memory, because this host has no threads")]
    Threads,
    /// The file uses the exception handling instructions that preceded the standard ones.
    #[error(
        "build it for standard exceptions (clang: `-mllvm -wasm-use-legacy-eh=false`), or convert its core module with \
         Binaryen 132 or later: `wasm-opt -all --disable-compact-imports --disable-custom-descriptors \
         --translate-to-exnref -g IN.wasm -o OUT.wasm`. It uses legacy exceptions, which this host does not support"
    )]
    LegacyExceptions,
    /// The file uses proposals that Binaryen introduces by itself if all features are enabled. It can't remove them
    /// again from its own output.
    #[error(
        "optimise the original module again, and give wasm-opt `--disable-compact-imports \
         --disable-custom-descriptors` after `--all-features`. It uses compact imports or custom descriptors, which \
         this host does not support"
    )]
    OptimiserFeatures,
    /// The file uses an extension, and [`SandboxOptions::wasm_extensions`](crate::SandboxOptions) is off.
    #[error(
        "set `wasm_extensions = true` under `[plugins]` in jobq.toml, and restart the daemon. It uses exceptions, GC, \
         64-bit memory or wide arithmetic, which are turned off ({0})"
    )]
    ExtensionsOff(String),
    /// A core module with a `component-type` section that fails to become a component.
    #[error("cannot turn this core module into a component: {0}")]
    Encode(String),
    /// The file is invalid, or uses a proposal that isn't enabled.
    #[error("this is not valid WebAssembly, or uses a feature this host does not have: {0}")]
    Invalid(String),
    /// The system doesn't let this process execute code that it has compiled.
    #[error(
        "the system forbids executable memory, which compiled WebAssembly needs ({0}); under systemd, remove \
         `MemoryDenyWriteExecute=` from the unit; under SELinux, allow `execmem`"
    )]
    NoExecutableMemory(String),
    /// A tenant's file uses asynchronous functions, streams or futures.
    #[error(
        "build it for WASI 0.2 and the world `job-handler`, without `async` functions (with componentize-qjs: \
         `--sync`), because a tenant's deployment can't be asynchronous"
    )]
    AsyncOfTenant,
    /// The file names its asynchronous functions as early drafts of WASI 0.3 did.
    #[error("update its SDK to the final WASI 0.3, because it was built for an early release candidate")]
    Wasi3Draft,
    /// The file uses the threads of the component model.
    #[error(
        "build it without threads (in Rust: `--target wasm32-wasip2`, with the crate `wasip3` for WASI 0.3). It uses \
         the threads of the component model, which this host does not have"
    )]
    ComponentThreads,
    /// The file has an asynchronous export without a callback.
    #[error(
        "build its async exports with a callback, as wit-bindgen does by default. It uses stackful async, which this \
         host does not have"
    )]
    Stackful,
    /// The file uses a feature of the component model that is newer than WASI 0.3.0.
    #[error(
        "build it for WASI 0.3.0 or 0.2, with tools and WIT files that use no later feature. It uses a feature of the \
         component model that this host does not have: {0}"
    )]
    NewerFeature(String),
    /// One of the file's imports, streams or futures can carry more `flags` than the host may copy.
    #[error(
        "pass those values as integers, because {carrier} can carry too many `flags`. The limit is {limit}, and a list \
         or a stream of them always exceeds it"
    )]
    TooManyFlags {
        /// The import, or "a stream or future".
        carrier: String,
        /// The most `flags` in one value.
        limit: usize,
    },
    /// The file was built for another version of the contract.
    #[error("rebuild it for `jobq:handler@0.1.x`, or update jobq. It was built for the contract `{wanted}`")]
    Contract {
        /// The package name and version that the file was built for.
        wanted: String,
    },
    /// A valid component in which jobq finds no function to call.
    #[error(transparent)]
    Export(#[from] ExportError),
    /// A program that is a core module imports a function of WASI with the wrong type.
    #[error(
        "build it for wasm32 (WASI has no 64-bit version), with a current toolchain. It imports `{what}` with a different \
         type than in WASI preview 1: {reason}"
    )]
    WrongProgramImport {
        /// The name of the function.
        what: String,
        /// How the type differs, in wasmtime's words.
        reason: String,
    },
    /// The entry point of a program can't be called.
    #[error("its export `_start` is not a function without parameters and results, so it cannot be run as a program")]
    WrongStart,
    /// A program imports WASI, but doesn't export its memory.
    #[error(
        "export its memory as `memory`, as linkers do by default. It calls WASI, which exchanges data through that export"
    )]
    HiddenMemory,
    /// An import or export has the right name and the wrong type.
    #[error(
        "regenerate its bindings from the wit/ of this jobq, because {what} has a different type than in \
         `jobq:handler@{}` or WASI: {reason}",
        bindings::CONTRACT
    )]
    WrongType {
        /// The name of the import or export.
        what: String,
        /// How the type differs, in wasmtime's words.
        reason: String,
    },
    /// The initial memory exceeds every job type's limit.
    #[error(
        "it needs {} of memory to start, more than any job type may have ({}); raise `memory` in jobq.toml",
        ByteSize::b(*.minimum), ByteSize::b(*.limit)
    )]
    Memory {
        /// The size of its initial memory in bytes.
        minimum: u64,
        /// The largest memory limit of any job type.
        limit: u64,
    },
    /// An initial table exceeds every job type's limit.
    #[error(
        "it needs a table of {minimum} elements, more than any job type may have ({limit}); {}",
        table_remedy(*.minimum, "under its `[jobs.NAME]` in jobq.toml, and restart the daemon")
    )]
    Table {
        /// The number of elements in its largest initial table.
        minimum: u64,
        /// The largest table limit of any job type.
        limit: u64,
    },
    /// The component has more memories, tables or core instances than a slot has room for.
    #[error(
        "use fewer {what}, or compose it of fewer parts: it has {count} {what}, and a plugin can have at most {limit}"
    )]
    TooManyParts {
        /// `memories`, `tables` or `core instances`.
        what: String,
        /// How many it has.
        count: usize,
        /// How many it may have.
        limit: u32,
    },
    /// The file exceeds some other fixed limit, which the string describes.
    #[error("it exceeds the limits for a handler: {0}")]
    TooLarge(String),
    /// The system had no memory left while the file was compiled or loaded.
    #[error("the system had no memory left to load it")]
    HostOutOfMemory,
    /// The file has passed jobq's checks, but wasmtime can't compile or load it.
    #[error("wasmtime cannot compile or load it: {0}")]
    Wasmtime(String),
    /// The engine can't be created.
    #[error(transparent)]
    #[serde(skip)]
    Engine(#[from] EngineError),
}

impl LoadError {
    /// Converts an error from compiling a component or loading its code, after the component has passed jobq's checks.
    pub(crate) fn from_wasmtime(error: wasmtime::Error) -> Self {
        let root_cause = error.root_cause().to_string();
        let errno = error.downcast_ref::<Errno>();
        let is_out_of_memory = error.is::<wasmtime::OutOfMemory>()
            || errno == Some(&Errno::NOMEM)
            || error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::OutOfMemory);
        if is_out_of_memory {
            Self::HostOutOfMemory
        } else if matches!(errno, Some(&(Errno::ACCESS | Errno::PERM))) {
            // The code is in memory or in an open file, so only making it executable can be forbidden.
            Self::NoExecutableMemory(root_cause)
        } else {
            Self::Wasmtime(root_cause)
        }
    }
}

impl From<wasmparser::Error> for LoadError {
    fn from(error: wasmparser::Error) -> Self {
        Self::Invalid(error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn forbidden_executable_memory_is_not_blamed_on_the_file() {
        for errno in [Errno::ACCESS, Errno::PERM] {
            let message = LoadError::from_wasmtime(wasmtime::Error::from(errno).context("any words")).to_string();
            assert!(
                message.contains("forbids executable memory") && message.contains("MemoryDenyWriteExecute"),
                "{message}"
            );
        }
        assert_matches!(LoadError::from_wasmtime(Errno::INVAL.into()), LoadError::Wasmtime(_));
    }
}
