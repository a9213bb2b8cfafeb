//! Checks that a component fits into one slot of the sandbox.

use serde::{Deserialize, Serialize};
use wasmparser::{Payload, Validator, WasmFeatures};
use wasmtime_environ::component::{ComponentTypesBuilder, GlobalInitializer, InstantiateModule, Translator};
use wasmtime_environ::{ScopeVec, Tunables};

use super::error::LoadError;
use super::sections::sections;
use crate::limits::parts::{CORE_INSTANCES, MEMORIES, TABLES};

/// The size of a WebAssembly memory page, in bytes.
pub(super) const PAGE: u64 = 64 << 10;

/// The limits that a sandbox is sized for, which are the highest of any job type.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Capacity {
    /// In bytes.
    pub(crate) memory: u64,
    pub(crate) table_elements: u64,
}

impl Capacity {
    pub(crate) const UNLIMITED: Self = Self { memory: u64::MAX, table_elements: u64::MAX };

    /// Fails if the initial size of a memory or a table that `wasm` defines is too large.
    pub(crate) fn check_initial_sizes(self, wasm: &[u8]) -> Result<(), LoadError> {
        let mut pages = 0;
        let mut elements = 0;
        for payload in sections(wasm) {
            match payload? {
                Payload::MemorySection(memories) => {
                    for memory in memories {
                        pages = pages.max(memory?.initial);
                    }
                }
                Payload::TableSection(tables) => {
                    for table in tables {
                        elements = elements.max(table?.ty.initial);
                    }
                }
                _ => {}
            }
        }
        self.check(pages.saturating_mul(PAGE), elements)
    }

    /// Fails if a guest can't start with a memory of this many `bytes`, or a table of this many `elements`.
    pub(super) fn check(self, bytes: u64, elements: u64) -> Result<(), LoadError> {
        if bytes > self.memory {
            return Err(LoadError::Memory { minimum: bytes, limit: self.memory });
        }
        if elements > self.table_elements {
            return Err(LoadError::Table { minimum: elements, limit: self.table_elements });
        }
        Ok(())
    }
}

/// Fails if a valid component has too many memories, tables or core instances. This uses wasmtime's own plan for
/// instantiating it, which includes the adapters between its parts.
pub(super) fn check_parts(component: &[u8], features: WasmFeatures) -> Result<(), LoadError> {
    let tunables = Tunables::default_host();
    let scope = ScopeVec::new();
    let mut validator = Validator::new_with_features(features);
    let mut types = ComponentTypesBuilder::new(&validator);
    let translator = Translator::new(&tunables, &mut validator, &mut types, &scope);
    let (plan, modules) = translator.translate(component).map_err(LoadError::from_wasmtime)?;

    let mut instances = 0;
    let mut memories = 0;
    let mut tables = 0;
    for initializer in &plan.component.initializers {
        let GlobalInitializer::InstantiateModule(module, _) = initializer else { continue };
        instances += 1;
        if let InstantiateModule::Static(index, _) = module {
            memories += modules[*index].module.num_defined_memories();
            tables += modules[*index].module.num_defined_tables();
        }
    }

    // A program that is a core module is exported by its component, and instantiated later.
    for module in modules.values() {
        memories = memories.max(module.module.num_defined_memories());
        tables = tables.max(module.module.num_defined_tables());
    }

    for (what, count, limit) in
        [("memories", memories, MEMORIES), ("tables", tables, TABLES), ("core instances", instances, CORE_INSTANCES)]
    {
        if count > limit as usize {
            return Err(LoadError::TooManyParts { what: what.to_owned(), count, limit });
        }
    }
    Ok(())
}
