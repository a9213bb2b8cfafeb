//! How many memories, tables and core instances a plugin may have. The limits are fixed, because every slot of the
//! sandbox reserves address space for them. They leave room for a composition of eight parts in any language.

/// QuickJS has two memories, and other languages have one.
pub(crate) const MEMORIES: u32 = 16;

/// A part has two or three tables.
pub(crate) const TABLES: u32 = 32;

/// A part from componentize-py has 14 core instances, and wasmtime adds adapters between the parts.
pub(crate) const CORE_INSTANCES: u32 = 256;
