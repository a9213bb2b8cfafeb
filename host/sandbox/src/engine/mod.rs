//! The two engines, with and without fuel, each with a pool of slots. Each is created when it is first needed.

pub(crate) mod code_settings;
pub(crate) mod crash_handler;
pub(crate) mod error;
pub(crate) mod ticker;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use wasmtime::component::Linker;
use wasmtime::{Enabled, Engine, InstanceAllocationStrategy, PoolingAllocationConfig};

use self::code_settings::{CodeSettings, settings_hash};
use self::error::EngineError;
use self::ticker::Ticker;
use crate::attempt::state::Host;
use crate::imports::files::gate::SharedFiles;
use crate::imports::files::tmp::TmpDirs;
use crate::imports::network::{Network, NetworkOptions};
use crate::imports::preview1::builtin_dirs::Placeholders;
use crate::limits::parts::{CORE_INSTANCES, MEMORIES, TABLES};
use crate::limits::stacks::STACKS_PER_GUEST;
use crate::limits::{Limits, Metering};
use crate::load::capacity::Capacity;
use crate::reuse::discard::Discard;
use crate::reuse::pool::Pool;
use crate::script::engine::ScriptEngine;
use crate::script::shared::SharedEngines;
use crate::sys::EmptyDir;
use crate::{imports, limits, sys};

/// The bytes allowed for wasmtime's own data about one guest's instances. Room for function references is added to this
/// amount.
const INSTANCE_SIZE: usize = 1 << 20;

/// The bytes that an instance needs for each function that a table refers to.
const FUNCTION_REFERENCE: usize = 32;

/// The size of the largest 32-bit memory, in bytes. jobq applies the same limit to 64-bit memories.
const LARGEST_MEMORY: usize = 4 << 30;

/// The total bytes of guest memory that stay resident between attempts, divided among the memories that can be warm.
/// See [`keep_resident`].
const RESIDENT_BUDGET: usize = 256 << 20;

/// The number of scripts that can be loaded at once. They have slots of their own, so that loading never waits for
/// attempts or delays them. There are enough for the registry's two threads and six uploads.
const LOAD_SLOTS: u32 = 8;

/// The bytes of a stack that stay resident between attempts. Without a limit, one deep recursion would leave the
/// whole stack resident for as long as the daemon runs.
const RESIDENT_STACK: usize = 64 << 10;

/// The capacity and features of a [`Sandbox`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SandboxOptions {
    /// The number of concurrent guests per engine. Others wait for a slot. An idle instance has a slot until an
    /// attempt needs it. Default 1.
    pub slots: u32,
    /// The largest memory limit of any job type, in bytes. Default: that of [`Limits`].
    pub max_memory: usize,
    /// The largest table limit of any job type, in elements. Default: that of [`Limits`].
    pub max_table_elements: usize,
    /// Whether guests may use exceptions, GC, 64-bit memories and wide arithmetic. Default: `true`.
    pub wasm_extensions: bool,
    /// Where each attempt's `/tmp` is created. By default, and if that fails, the system's temporary directory is used.
    pub tmp_dir: Option<PathBuf>,
}

impl Default for SandboxOptions {
    fn default() -> Self {
        let Limits { memory: max_memory, max_table_elements, .. } = Limits::default();
        Self { slots: 1, max_memory, max_table_elements, wasm_extensions: true, tmp_dir: None }
    }
}

/// Runs guests under limits, in a fixed number of slots. Create one per process, and share it in an [`Arc`].
pub struct Sandbox {
    options: SandboxOptions,
    /// The idle instances of both engines.
    pub(crate) instances: Pool,
    pub(crate) ticker: Arc<Ticker>,
    /// The most handles (files, streams, timers) that one guest may have open. It is derived from the process's limit
    /// on file descriptors, divided among the slots.
    pub(crate) handles: usize,
    pub(crate) network: Arc<Network>,
    pub(crate) files: Arc<SharedFiles>,
    placeholders: OnceLock<Option<Placeholders>>,
    fuel: OnceLock<EnginePool>,
    time: OnceLock<EnginePool>,
    /// Held while an engine is created, so that two threads don't both reserve its address space.
    creating: Mutex<()>,
}

/// One of the sandbox's two engines, with or without fuel, and everything that the plugins compiled for it share.
pub(crate) struct EnginePool {
    pub(crate) engine: Engine,
    /// The settings that code must be compiled with to run on this engine.
    code: CodeSettings,
    /// The linker for components.
    pub(crate) linker: Linker<Host>,
    /// The linker for programs that are core modules.
    pub(crate) preview1: wasmtime::Linker<Host>,
    /// One permit for each slot, so that wasmtime's instance pool never runs out.
    pub(crate) slots: Arc<Semaphore>,
    /// One permit for each of the [`LOAD_SLOTS`].
    pub(crate) load_slots: Semaphore,
    pub(crate) script_engines: SharedEngines<ScriptEngine>,
}

impl Sandbox {
    /// Creates a sandbox. Its engines are created when they are needed.
    ///
    /// This also starts removing the `/tmp` directories that killed processes have left behind.
    ///
    /// # Errors
    ///
    /// Fails if the thread that interrupts guests can't be started.
    pub fn new(options: SandboxOptions) -> Result<Self, EngineError> {
        let slots = options.slots.max(1);
        let files = Arc::new(SharedFiles::new(TmpDirs { preferred: options.tmp_dir.clone() }));
        let sweeping = Arc::clone(&files);
        // If the thread can't start, the stale directories stay until the next sandbox is created.
        _ = std::thread::Builder::new().name("jobq-sweep".into()).spawn(move || sweeping.tmp_dirs.sweep());
        let ticker = Arc::new(Ticker::start().map_err(EngineError::Ticker)?);
        Ok(Self {
            options: SandboxOptions { slots, max_memory: options.max_memory.min(LARGEST_MEMORY), ..options },
            instances: Pool::new(slots, Arc::clone(&ticker)),
            ticker,
            handles: limits::handles_per_guest(slots),
            network: Arc::new(Network::new(NetworkOptions::default())),
            files,
            placeholders: OnceLock::new(),
            fuel: OnceLock::new(),
            time: OnceLock::new(),
            creating: Mutex::new(()),
        })
    }

    /// Sets the network options for guests.
    #[must_use]
    pub fn with_network(self, options: NetworkOptions) -> Self {
        Self { network: Arc::new(Network::new(options)), ..self }
    }

    /// Sets the address at which jobq's own API accepts requests without a token, or `None` if it doesn't.
    ///
    /// New HTTP requests and TCP connections to that address are denied regardless of grants, even in running attempts.
    pub fn set_unauthenticated_api(&self, address: Option<SocketAddr>) {
        *self.network.unauthenticated_api.lock() = address;
    }

    /// Returns the sandbox's options, with `slots` and `max_memory` clamped to the supported range.
    pub fn options(&self) -> &SandboxOptions {
        &self.options
    }

    pub(crate) fn capacity(&self) -> Capacity {
        Capacity { memory: self.options.max_memory as u64, table_elements: self.options.max_table_elements as u64 }
    }

    /// Discards the instances that are kept for [reuse](crate::Reuse), and returns once their exit hooks have run.
    pub async fn close_idle_instances(&self) {
        self.instances.close().await;
    }

    /// Returns how many instances that were meant to be [reused](crate::Reuse) have been dropped, by reason.
    pub fn discards(&self) -> BTreeMap<Discard, u64> {
        self.instances.discards()
    }

    /// Returns the engine to compile for.
    ///
    /// # Errors
    ///
    /// Fails if WebAssembly can't run on this machine.
    pub fn engine(&self, metering: Metering) -> Result<&Engine, EngineError> {
        Ok(&self.pool(metering)?.engine)
    }

    /// Returns the engine's compilation settings, so that another process can compile code for it.
    ///
    /// # Errors
    ///
    /// Fails if WebAssembly can't run on this machine.
    pub fn code_settings(&self, metering: Metering) -> Result<&CodeSettings, EngineError> {
        Ok(&self.pool(metering)?.code)
    }

    /// Returns a hash of everything that compiled code depends on besides its source. Code runs on an engine with the
    /// same hash.
    ///
    /// # Errors
    ///
    /// Fails if WebAssembly can't run on this machine.
    pub fn settings_hash(&self, metering: Metering) -> Result<String, EngineError> {
        Ok(settings_hash(self.engine(metering)?))
    }

    /// Returns the empty directories that stand in for a core module's root and `/tmp`. The first call creates them,
    /// and blocks.
    pub(crate) fn placeholders(&self) -> Option<&Placeholders> {
        let create = || {
            let placeholders =
                self.files.tmp_dirs.parents().find_map(|dir| Placeholders::new(EmptyDir::create(&dir).ok()?).ok());
            if placeholders.is_none() {
                tracing::warn!("core modules get no /tmp; make `plugins.cache_dir` or `TMPDIR` writable, and restart");
            }
            placeholders
        };
        self.placeholders.get_or_init(create).as_ref()
    }

    pub(crate) fn pool(&self, metering: Metering) -> Result<&EnginePool, EngineError> {
        let cell = match metering {
            Metering::Fuel => &self.fuel,
            Metering::Time => &self.time,
        };
        if let Some(pool) = cell.get() {
            return Ok(pool);
        }
        let _creating = self.creating.lock();
        if let Some(pool) = cell.get() {
            return Ok(pool);
        }
        let pool = EnginePool::new(&self.options, metering)?;
        self.ticker.add(&pool.engine);
        Ok(cell.get_or_init(|| pool))
    }
}

impl EnginePool {
    fn new(options: &SandboxOptions, metering: Metering) -> Result<Self, EngineError> {
        let (engine, code) = engine(options, metering)?;
        let linker = imports::linker(&engine).map_err(setup)?;
        let preview1 = imports::preview1::linker(&engine).map_err(setup)?;
        let slots = Arc::new(Semaphore::new(options.slots as usize));
        let load_slots = Semaphore::new(LOAD_SLOTS as usize);
        Ok(Self { engine, code, linker, preview1, slots, load_slots, script_engines: SharedEngines::new() })
    }
}

/// How address space is reserved for memories. With less than the full reservation, guests run up to 9 % slower and
/// start up to 5 times slower.
#[derive(Clone, Copy, Debug)]
enum Reservation {
    /// 4 GiB for each memory of the pool, so that no access needs a bounds check.
    Full,
    /// Each memory of the pool gets only as much as the largest memory limit.
    Minimal,
    /// There is no pool, and each memory is mapped when it is created.
    OnDemand,
}

/// Creates an engine with the largest [`Reservation`] that the system allows.
fn engine(options: &SandboxOptions, metering: Metering) -> Result<(Engine, CodeSettings), EngineError> {
    let mut last_error = None;
    for &reservation in reservations(options.slots, sys::mapping_limit()) {
        let memory_reservation = match reservation {
            Reservation::Full => None,
            Reservation::Minimal | Reservation::OnDemand => Some(options.max_memory as u64),
        };
        let counts_fuel = metering == Metering::Fuel;
        let has_extensions = options.wasm_extensions;
        let code = CodeSettings { counts_fuel, has_extensions, memory_reservation };

        let mut config = code.config();
        // The pool releases the pages of a stack only as a part of zeroing it.
        config.async_stack_zeroing(true);
        config.allocation_strategy(match reservation {
            Reservation::OnDemand => InstanceAllocationStrategy::OnDemand,
            Reservation::Full | Reservation::Minimal => InstanceAllocationStrategy::Pooling(pooling(options)),
        });

        match Engine::new(&config) {
            Ok(engine) => return Ok((engine, code)),
            Err(error) => {
                tracing::warn!(
                    slots = options.slots,
                    "cannot reserve address space for handlers ({reservation:?}): {error:#}; they will run slower. \
                     Raise the virtual memory limit (`ulimit -v`, RLIMIT_AS) or lower `worker.concurrency`"
                );
                last_error = Some(error);
            }
        }
    }
    Err(last_error.map_or_else(|| EngineError::Setup("no configuration".into()), setup))
}

/// Returns the reservations to try, largest first.
///
/// Each stack of a pool takes two memory mappings, even while it is unused. A pool may take a third of `mapping_limit`,
/// which leaves as many for the other engine, and for the running guests and the rest of the process.
fn reservations(slots: u32, mapping_limit: Option<u64>) -> &'static [Reservation] {
    let needed = 3 * 2 * u64::from(STACKS_PER_GUEST) * (u64::from(slots) + u64::from(LOAD_SLOTS));
    if mapping_limit.is_some_and(|limit| limit < needed) {
        tracing::warn!(
            slots,
            "cannot reserve stacks for handlers; they will start more slowly. Raise `vm.max_map_count` to {needed}, or \
             lower `worker.concurrency`"
        );
        return &[Reservation::OnDemand];
    }
    &[Reservation::Full, Reservation::Minimal, Reservation::OnDemand]
}

/// Sizes wasmtime's instance pool. Every total is the number of slots times the maximum per component, so that a guest
/// with a slot has everything it needs.
fn pooling(options: &SandboxOptions) -> PoolingAllocationConfig {
    let slots = options.slots.saturating_add(LOAD_SLOTS);
    // Don't downgrade wasmtime. In 48.0.8 the page scan misses written pages that are swapped out, so the next guest
    // can read them. See https://github.com/bytecodealliance/wasmtime/pull/14357.
    let scan = PoolingAllocationConfig::is_pagemap_scan_available();
    let instance_size = options.max_table_elements.saturating_mul(FUNCTION_REFERENCE).saturating_add(INSTANCE_SIZE);
    let mut pool = PoolingAllocationConfig::new();
    // Component instances take no pooled resources, so their number needn't be limited. Limiting it to the number of
    // slots would fail, because loading a program that is a core module briefly creates an instance without holding a
    // slot.
    pool.total_component_instances(u32::MAX)
        .total_stacks(slots.saturating_mul(STACKS_PER_GUEST))
        // Each guest's GC heap takes one more memory from the pool.
        .total_memories(slots.saturating_mul(MEMORIES + u32::from(options.wasm_extensions)))
        .total_gc_heaps(slots)
        .total_tables(slots.saturating_mul(TABLES))
        .total_core_instances(slots.saturating_mul(CORE_INSTANCES))
        .max_memories_per_component(MEMORIES)
        .max_tables_per_component(TABLES)
        .max_memories_per_module(MEMORIES)
        .max_tables_per_module(TABLES)
        .max_core_instances_per_component(CORE_INSTANCES)
        .max_component_instance_size(instance_size)
        .max_core_instance_size(instance_size)
        .table_elements(options.max_table_elements)
        .max_memory_size(options.max_memory)
        .linear_memory_keep_resident(keep_resident(slots, pool_shards(), scan))
        .table_keep_resident(64 << 10)
        .async_stack_keep_resident(RESIDENT_STACK)
        // Warm slots keep memory resident, so don't keep extra ones for loading scripts, which is rare.
        .max_unused_warm_slots(options.slots)
        .pagemap_scan(Enabled::Auto);
    pool
}

/// Returns how many bytes of a memory wasmtime resets in place after an attempt. The rest is released, and costs the
/// next attempt a page fault per page.
///
/// `scan` says whether the kernel can report which pages were written. If it can, only written pages count towards the
/// returned amount, which is large enough for a typical guest: the Python template writes nearly 1 MiB, and over 2 MiB
/// with asyncio. If it can't, wasmtime overwrites that many bytes at the start of the memory whether they were used or
/// not, so the amount is kept small.
///
/// A thread takes memories from its own shard of the pool, even if other shards have warm ones. Over time, each of the
/// `shards` can therefore gain a warm memory for every slot.
fn keep_resident(slots: u32, shards: usize, scan: bool) -> usize {
    let warm_memories = slots as usize * shards;
    if scan { (RESIDENT_BUDGET / warm_memories).clamp(1 << 20, 4 << 20) } else { 64 << 10 }
}

/// Returns the number of shards in wasmtime's pool. It can't be configured. wasmtime documents the formula under
/// [`PoolingAllocationConfig::decommit_batch_size`], whose queue is sharded the same way.
fn pool_shards() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from).min(16)
}

fn setup(error: wasmtime::Error) -> EngineError {
    EngineError::Setup(format!("{error:#}"))
}

/// Returns the version of wasmtime in this build.
pub fn wasmtime_version() -> &'static str {
    // wasmtime doesn't export its version, but it requires exactly the same version of wasmtime-environ.
    wasmtime_environ::VERSION
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn there_is_no_pool_if_its_stacks_would_use_up_the_memory_mappings() {
        const LINUX_DEFAULT: Option<u64> = Some(65_530);
        assert_matches!(reservations(1_800, LINUX_DEFAULT), [Reservation::Full, ..]);
        assert_matches!(reservations(2_700, LINUX_DEFAULT), [Reservation::OnDemand]);
        assert_matches!(reservations(2_700, None), [Reservation::Full, ..]);
    }

    #[test]
    fn the_budget_for_resident_memory_is_shared_by_all_shards() {
        assert_eq!(keep_resident(32, 1, true), 4 << 20);
        assert_eq!(keep_resident(32, 4, true) * 32 * 4, RESIDENT_BUDGET);
    }
}
