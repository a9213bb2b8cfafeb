//! Programs that are core modules for WASI preview 1. They run directly, without being adapted to components.
//!
//! The preview 1 adapter keeps its state in pages that it adds to the program's memory, and the runtimes of Go and
//! TinyGo claim all of that memory for their heap (for TinyGo, see
//! <https://github.com/bytecodealliance/wasm-tools/pull/2243>). Such programs could be adapted once both runtimes leave
//! the adapter's pages alone.
//!
//! The compiler and the cache only handle components, so the module is wrapped in a *carrier*: a component that does
//! nothing but export the module.

use std::borrow::Cow;
use std::collections::BTreeMap;

use wasmparser::{Import, Parser, Payload};
use wasmtime::component::{self, Component};
use wasmtime::{ExternType, FuncType, ImportType, InstancePre, Linker, Module, Store};

use super::error::LoadError;
use super::options::UnknownImports;
use super::unknown_imports::trap_in_module;
use crate::attempt::state::Host;
use crate::imports::preview1;

/// The function that runs a program.
pub(crate) const START: &str = "_start";

/// The export name of the core module in a carrier, which is the component that `carry` wraps around the module.
const NAME: &str = "program";

/// The first bytes of a component.
const PREAMBLE: &[u8] = b"\0asm\x0d\0\x01\0";

/// The id of the component section that contains a core module.
const CORE_MODULE: u8 = 1;

/// The last bytes of a carrier. They encode an export section (id 11, 14 bytes long) with one entry, which exports the
/// core module (sort 0, 17) at index 0 as `program`.
const EXPORT: &[u8] = b"\x0b\x0e\x01\0\x07program\0\x11\0\0";

/// Wraps `module` in a carrier component.
///
/// A module inside a component can't import a name twice, but Go's modules do
/// (<https://github.com/golang/go/issues/60525>). Each repeat is made unique with capital letters: after `fd_write`
/// come `Fd_write`, `fD_write` and `FD_write`. [`link`] maps these names back. The renaming can go when no supported Go
/// version repeats an import.
pub(crate) fn carry(module: &[u8]) -> Vec<u8> {
    let mut component = Vec::with_capacity(PREAMBLE.len() + module.len() + EXPORT.len() + 6);
    component.extend(PREAMBLE);
    component.push(CORE_MODULE);

    // The section's length, as unsigned LEB128.
    let mut len = module.len();
    while len > 0x7f {
        component.push((len & 0x7f) as u8 | 0x80);
        len >>= 7;
    }
    component.push(len as u8);

    let start = component.len();
    component.extend(module);
    component.extend(EXPORT);

    let mut names = BTreeMap::new();
    for import in imports(module) {
        let repetition = names.entry((import.module, import.name)).or_insert(0_usize);
        let at = start + import.name.as_ptr().addr() - module.as_ptr().addr();
        capitalize(&mut component[at..at + import.name.len()], *repetition);
        *repetition += 1;
    }
    component
}

/// Returns the imports of a module, up to the first parse error.
fn imports(module: &[u8]) -> impl Iterator<Item = Import<'_>> {
    let sections = Parser::new(0).parse_all(module).map_while(Result::ok);
    let imports = sections.filter_map(|section| match section {
        Payload::ImportSection(imports) => Some(imports.into_imports().map_while(Result::ok)),
        _ => None,
    });
    imports.flatten()
}

/// Encodes `number` by changing letters of `name` to upper case: the nth lower-case letter becomes a capital if bit n
/// of `number` is set.
fn capitalize(name: &mut [u8], mut number: usize) {
    for letter in name.iter_mut().filter(|letter| letter.is_ascii_lowercase()) {
        if number & 1 == 1 {
            letter.make_ascii_uppercase();
        }
        number >>= 1;
    }
}

fn is_repeated(import: &ImportType<'_>) -> bool {
    import.name().bytes().any(|letter| letter.is_ascii_uppercase())
}

/// Whether this host provides `import`, which may be a duplicate that [`carry`] has renamed.
fn is_provided(import: &ImportType<'_>) -> bool {
    preview1::provides(import.module(), &import.name().to_ascii_lowercase())
}

/// Whether a program imports any function of WASI.
pub(crate) fn uses_wasi(module: &Module) -> bool {
    module.imports().any(|import| is_provided(&import))
}

/// Returns the names of the WASI functions that a program imports, without repeats.
pub(crate) fn functions(module: &Module) -> Vec<String> {
    let once = module.imports().filter(|import| is_provided(import) && !is_repeated(import));
    once.map(|import| import.name().to_owned()).collect()
}

/// Whether the component `wasm` is a carrier, which does nothing but export a core module. Only a carrier may be
/// instantiated while loading, because instantiating any other component could run guest code.
pub(super) fn carries_module(wasm: &[u8]) -> bool {
    let Some(Ok(Payload::ModuleSection { unchecked_range, .. })) = Parser::new(0).parse_all(wasm).nth(1) else {
        return false;
    };
    wasm.get(unchecked_range.end..) == Some(EXPORT)
}

/// Returns the module inside a carrier, or `None` for any other component. `wasm` is what `component` was compiled
/// from.
pub(crate) fn carried(component: &Component, wasm: &[u8]) -> Result<Option<Module>, LoadError> {
    if !carries_module(wasm) {
        return Ok(None);
    }
    let engine = component.engine();
    let mut store = Store::new(engine, ());
    let instance = component::Linker::new(engine).instantiate(&mut store, component);
    let instance = instance.map_err(LoadError::from_wasmtime)?;
    Ok(instance.get_module(&mut store, NAME))
}

/// Checks the imports and exports of a program and links it. A repeated import, which `carry` renamed with capital
/// letters, is linked to the function with the original name.
pub(crate) fn link(
    linker: &Linker<Host>,
    module: &Module,
    unknown_imports: UnknownImports,
) -> Result<InstancePre<Host>, LoadError> {
    match module.get_export(START) {
        Some(ExternType::Func(start)) if takes_and_returns_nothing(&start) => {}
        _ => return Err(LoadError::WrongStart),
    }

    let mut linker = Cow::Borrowed(linker);
    for import in module.imports() {
        let name = import.name();
        if !is_provided(&import) && unknown_imports == UnknownImports::Trap {
            trap_in_module(linker.to_mut(), &import).map_err(|error| wrong_import(&error))?;
        } else if is_provided(&import) && is_repeated(&import) {
            // Aliasing fails if the linker doesn't define the original name, which `instantiate_pre` reports below.
            _ = linker.to_mut().alias(import.module(), &name.to_ascii_lowercase(), import.module(), name);
        }
    }

    let linked = linker.instantiate_pre(module).map_err(|error| wrong_import(&error))?;
    let has_memory = matches!(module.get_export("memory"), Some(ExternType::Memory(_)));
    if uses_wasi(module) && !has_memory {
        return Err(LoadError::HiddenMemory);
    }
    Ok(linked)
}

fn takes_and_returns_nothing(function: &FuncType) -> bool {
    function.params().len() == 0 && function.results().len() == 0
}

fn wrong_import(error: &wasmtime::Error) -> LoadError {
    let text = format!("{error:#}");
    let function = text.split_once("::").and_then(|(_, rest)| rest.split('`').next());
    let what = function.unwrap_or("a function").to_owned();
    LoadError::WrongProgramImport { what, reason: error.root_cause().to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_module_of_any_length_is_carried() {
        for padding in [0, 100, 1 << 14, 1 << 21] {
            let padding = "x".repeat(padding);
            let module = wat::parse_str(format!(r#"(module (func (export "_start")) (@custom "more" "{padding}"))"#));
            let component = carry(&module.unwrap());
            wasmparser::validate(&component).unwrap();
            assert!(carries_module(&component), "{}", component.len());
        }
    }

    #[test]
    fn a_component_that_would_run_code_is_not_taken_for_one_that_carries_a_module() {
        let module = wat::parse_str("(module (func $begin unreachable) (start $begin))").unwrap();
        let mut component = carry(&module);
        // An instance section that instantiates module 0 without arguments.
        let instance = b"\x02\x04\x01\0\0\0";
        component.splice(component.len() - EXPORT.len()..component.len() - EXPORT.len(), *instance);
        wasmparser::validate(&component).unwrap();
        assert!(!carries_module(&component));
    }
}
