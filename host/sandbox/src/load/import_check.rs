//! Checks the imports of a component, and does so before its code is compiled where possible.

use wasmparser::{Chunk, Parser, Payload};
use wasmtime::Engine;
use wasmtime::component::Component;

use super::error::LoadError;
use super::missing_imports::{MissingImports, UnknownImport};
use super::options::UnknownImports;
use super::unknown_imports::of_component;

/// The prefix of every interface name in the handler contract.
const CONTRACT: &str = "jobq:handler/";

/// The start of the version in the name of every `jobq:handler` interface that this host supports.
const SERVED: &str = "@0.1.";

/// Checks the imports that the component `wasm` declares before it creates any instance, which for known toolchains are
/// all of them. This takes milliseconds, whereas compiling can take minutes. Linking checks the imports again.
///
/// A hostile file can crash the calling process.
pub(crate) fn check_before_compiling(
    engine: &Engine,
    wasm: &[u8],
    unknown_imports: UnknownImports,
) -> Result<(), LoadError> {
    // If the declarations are invalid, compiling the whole component reports that.
    let Ok(declarations) = Component::from_binary(engine, &declarations(wasm)) else { return Ok(()) };
    check(&declarations, unknown_imports).map(drop)
}

/// Checks the versions of a component's interfaces, and its imports. Returns the imports that have to trap.
pub(super) fn check(component: &Component, unknown_imports: UnknownImports) -> Result<Vec<UnknownImport>, LoadError> {
    let engine = component.engine();
    let component_type = component.component_type();
    for (name, _) in component_type.imports(engine).chain(component_type.exports(engine)) {
        check_version(name)?;
    }

    let unknown = of_component(component)?;
    match MissingImports::of_component(&unknown) {
        Some(missing) if missing.prevents_loading(unknown_imports) => Err(LoadError::MissingImports(missing)),
        _ => Ok(unknown),
    }
}

fn check_version(name: &str) -> Result<(), LoadError> {
    if let Some(interface) = name.strip_prefix(CONTRACT)
        && let Some((_, version)) = interface.split_once('@')
        && !interface.contains(SERVED)
    {
        return Err(LoadError::Contract { wanted: format!("jobq:handler@{version}") });
    }
    Ok(())
}

/// Returns a component without code that has the leading types and imports of `wasm`. It stops at the first section
/// that can't be left out without shifting the indices that later imports use.
fn declarations(wasm: &[u8]) -> Vec<u8> {
    let mut declarations = Vec::new();
    let mut parser = Parser::new(0);
    let mut rest = wasm;
    while let Ok(Chunk::Parsed { consumed, payload }) = parser.parse(rest, true) {
        let mut len = consumed;
        match payload {
            Payload::Version { .. }
            | Payload::CoreTypeSection(_)
            | Payload::ComponentTypeSection(_)
            | Payload::ComponentImportSection(_)
            | Payload::ComponentAliasSection(_) => declarations.extend(&rest[..len]),
            Payload::CustomSection(_) => {}
            Payload::ModuleSection { unchecked_range, .. } => len += unchecked_range.len(),
            _ => break,
        }
        rest = rest.get(len..).unwrap_or_default();
    }
    declarations
}
