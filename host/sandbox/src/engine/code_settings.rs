//! The settings that code is compiled for. Code runs on any engine with the same settings, whichever process compiled
//! it.

use std::hash::{Hash, Hasher};
use std::num::NonZeroUsize;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use wasmtime::{CacheStore, Config, Engine, InstanceAllocationStrategy, OptLevel, WasmBacktraceDetails};

use crate::limits::stacks::GUEST_STACK;

/// The version number of the steps that rewrite a plugin before it is compiled: [`componentize`](crate::componentize),
/// [`instrument`](crate::instrument) and the merging of libraries. Increment it whenever the output of these steps
/// changes, or they get stricter. Compiled code is cached by the digest of the original file, so stale code would
/// otherwise be reused.
const COMPONENTIZE: u32 = 10;

/// The bytes of stack that remain for a host call when the guest has used all of its own.
const HOST_STACK: usize = 1536 << 10;

/// The most frames in a backtrace.
pub(crate) const BACKTRACE_FRAMES: usize = 32;

/// The engine settings that compiled code depends on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodeSettings {
    pub(crate) counts_fuel: bool,
    /// Whether the code may use exceptions, GC, 64-bit memories and wide arithmetic.
    pub(crate) has_extensions: bool,
    /// The bytes of address space reserved for each memory. `None` means 4 GiB, with which no access needs a bounds
    /// check.
    pub(crate) memory_reservation: Option<u64>,
}

impl CodeSettings {
    /// Creates an engine that only compiles, on several threads, and reuses code from `functions`. It reserves no
    /// address space.
    ///
    /// # Errors
    ///
    /// Fails if WebAssembly can't be compiled on this machine.
    pub fn compiler(&self, functions: Option<Arc<dyn CacheStore>>) -> wasmtime::Result<Engine> {
        let mut config = self.config();
        config.allocation_strategy(InstanceAllocationStrategy::OnDemand).parallel_compilation(true);
        if let Some(functions) = functions {
            config.enable_incremental_compilation(functions)?;
        }
        Engine::new(&config)
    }

    /// Creates an engine that only compiles, and uses none of the optional features of this machine's processor.
    pub(crate) fn baseline_compiler(&self, target: &str) -> wasmtime::Result<Engine> {
        let mut config = self.config();
        config.allocation_strategy(InstanceAllocationStrategy::OnDemand).parallel_compilation(true);
        // wasmtime detects the processor's features only if it isn't given a target.
        config.target(target)?;
        Engine::new(&config)
    }

    /// Returns the engine's configuration, except for its allocation strategy, which the caller sets.
    pub(crate) fn config(&self) -> Config {
        let mut config = Config::new();
        config
            .epoch_interruption(true)
            .consume_fuel(self.counts_fuel)
            .concurrency_support(true)
            // With either of these, one component could hold any number of stacks.
            .wasm_component_model_async_stackful(false)
            .wasm_component_model_threading(false)
            .parallel_compilation(false)
            .cranelift_opt_level(OptLevel::Speed)
            .native_unwind_info(false)
            .wasm_backtrace_max_frames(NonZeroUsize::new(BACKTRACE_FRAMES))
            .wasm_backtrace_details(WasmBacktraceDetails::Disable)
            // This enables atomic instructions. `instrument` refuses shared memories, and so would the engine.
            .wasm_threads(true)
            .shared_memory(false)
            .gc_support(self.has_extensions)
            .wasm_gc(self.has_extensions)
            .wasm_exceptions(self.has_extensions)
            .wasm_memory64(self.has_extensions)
            .wasm_wide_arithmetic(self.has_extensions)
            .max_wasm_stack(GUEST_STACK)
            .async_stack_size(GUEST_STACK + HOST_STACK)
            .memory_init_cow(true);
        if let Some(bytes) = self.memory_reservation {
            config.memory_reservation(bytes).memory_guard_size(64 << 10);
        }
        config
    }
}

/// Returns a hash of everything that an engine's compiled code depends on, besides the source file.
pub(crate) fn settings_hash(engine: &Engine) -> String {
    let mut hasher = Stable(Sha256::new());
    engine.precompile_compatibility_hash().hash(&mut hasher);
    COMPONENTIZE.hash(&mut hasher);
    hex::encode(&hasher.0.finalize()[..8])
}

/// A hasher with the same result in every Rust release, unlike that of the standard library.
struct Stable(Sha256);

impl Hasher for Stable {
    fn write(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    fn finish(&self) -> u64 {
        0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::{Sandbox, SandboxOptions};
    use crate::limits::Metering;

    #[test]
    fn a_compiler_makes_code_for_the_engine_of_a_sandbox() {
        let sandbox =
            Sandbox::new(SandboxOptions { slots: 1, max_memory: 16 << 20, ..SandboxOptions::default() }).unwrap();
        for metering in [Metering::Time, Metering::Fuel] {
            let compiler = sandbox.code_settings(metering).unwrap().compiler(None).unwrap();
            assert_eq!(settings_hash(&compiler), sandbox.settings_hash(metering).unwrap());
        }
    }
}
