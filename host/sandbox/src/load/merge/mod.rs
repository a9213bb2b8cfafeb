//! Links the shared libraries of a component into one core module, so that it can be instantiated quickly.
//!
//! The Python and JavaScript toolchains leave each library in its own module, which adds its functions to an imported
//! table. wasmtime 48 fills an imported table on every instantiation, which takes longer than a small job. It fills a
//! table lazily only if the module defines the table itself. No upstream report is known. Merging can go when wasmtime
//! fills imported tables lazily too.
//!
//! The code keeps its interruption points, and wasmtime validates the result like any other component.

mod component;
mod module;
#[cfg(test)]
mod tests;

use std::ops::{Index, IndexMut};

use wasm_encoder::reencode;
use wasmparser::{ExternalKind, Parser, Payload, Validator, WasmFeatures};

/// The error for a component that uses its modules in a way that merging doesn't handle. No known linker produces such
/// a component. It is compiled without merging.
#[derive(Debug)]
struct Unsupported;

type Result<T> = std::result::Result<T, reencode::Error<Unsupported>>;

const UNSUPPORTED: reencode::Error<Unsupported> = reencode::Error::UserError(Unsupported);

/// Merges the core modules of a valid component. Returns `None` if it has no shared libraries or can't be merged.
pub(super) fn merge(wasm: &[u8], features: WasmFeatures) -> Option<Vec<u8>> {
    let has_section = |name: &str| {
        let mut payloads = Parser::new(0).parse_all(wasm).map_while(std::result::Result::ok);
        payloads.any(|payload| matches!(payload, Payload::CustomSection(section) if section.name() == name))
    };
    // Only shared libraries (`dylink.0`) are worth merging. A component with debug information is left alone, because
    // source lines are looked up by the original function indices and offsets.
    if !has_section("dylink.0") || has_section(".debug_line") {
        return None;
    }
    let merged = component::rewrite(wasm, 0).ok()?;
    // A merged module can exceed a validation limit that its parts don't, such as the number of tables.
    Validator::new_with_features(features).validate_all(&merged).ok()?;
    Some(merged)
}

/// A core function, table, memory, global or tag.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Item<'a> {
    /// A core function that the component itself defines with `canon`, by its index in the rewritten component.
    Canonical(u32),
    /// An export of a module instance. Instances are numbered in order of creation.
    Export { instance: usize, name: &'a str },
}

/// One value for each kind of item that a module can import or export: functions, tables, memories, globals and tags.
#[derive(Default)]
struct PerKind<T>([T; 5]);

fn position(kind: ExternalKind) -> usize {
    match kind {
        ExternalKind::Func | ExternalKind::FuncExact => 0,
        ExternalKind::Table => 1,
        ExternalKind::Memory => 2,
        ExternalKind::Global => 3,
        ExternalKind::Tag => 4,
    }
}

impl<T> Index<ExternalKind> for PerKind<T> {
    type Output = T;

    fn index(&self, kind: ExternalKind) -> &T {
        &self.0[position(kind)]
    }
}

impl<T> IndexMut<ExternalKind> for PerKind<T> {
    fn index_mut(&mut self, kind: ExternalKind) -> &mut T {
        &mut self.0[position(kind)]
    }
}

/// Allocates the next index in an index space that has `count` entries.
fn next_index(count: &mut u32) -> u32 {
    std::mem::replace(count, *count + 1)
}
