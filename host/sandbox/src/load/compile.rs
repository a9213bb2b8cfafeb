//! Takes a `.wasm` file through every check that doesn't need its compiled code, and rewrites it for the compiler.
//!
//! The checks are much faster than compiling. A hostile file can crash the calling process.

use serde::{Deserialize, Serialize};
use wasmparser::{Parser, Payload, WasmFeatures};
use wasmtime::Engine;
use wasmtime::component::Component;

use super::capacity::{self, Capacity};
use super::componentize::componentize_with;
use super::error::LoadError;
use super::instrument::{instrument_from, without_code};
use super::link::is_standard_export;
use super::merge::merge;
use super::offsets::Origin;
use super::options::{LoadOptions, UnknownImports};
use super::plugin::Plugin;
use super::validate::validate;
use super::{core_program, flags, import_check};
use crate::engine::Sandbox;
use crate::typed::exports::{self, ExportError};

/// What a file must satisfy to be compiled.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Rules {
    pub(crate) unknown_imports: UnknownImports,
    pub(crate) export: Option<String>,
    /// A tenant's component must be synchronous, because wasmtime's scheduler is too new to expose to untrusted code.
    pub(crate) is_of_tenant: bool,
    pub(crate) capacity: Capacity,
}

impl Sandbox {
    /// Checks, compiles and links a `.wasm` file in this process, without a cache.
    ///
    /// Compiling has no limits here, and a hostile file can crash the process. Load untrusted files with a
    /// [child process](crate::plugins::Compiler).
    ///
    /// # Errors
    ///
    /// Fails if the file isn't a plugin that this host can run.
    pub fn load(&self, wasm: &[u8], options: impl Into<LoadOptions>) -> Result<Plugin, LoadError> {
        let options = options.into();
        let engine = self.engine(options.metering)?;
        let rewritten = check_and_rewrite(engine, wasm, &self.rules(&options, false))?;
        let component = Component::from_binary(engine, &rewritten).map_err(LoadError::from_wasmtime)?;
        self.link(&component, &componentize_with(wasm, options.unknown_imports)?, options)
    }

    pub(crate) fn rules(&self, options: &LoadOptions, is_of_tenant: bool) -> Rules {
        let export = options.export.clone();
        Rules { unknown_imports: options.unknown_imports, export, is_of_tenant, capacity: self.capacity() }
    }
}

/// Checks a `.wasm` file, and compiles it for `engine`.
pub(crate) fn precompile(engine: &Engine, wasm: &[u8], rules: &Rules) -> Result<Vec<u8>, LoadError> {
    engine.precompile_component(&check_and_rewrite(engine, wasm, rules)?).map_err(LoadError::from_wasmtime)
}

fn check_and_rewrite(engine: &Engine, wasm: &[u8], rules: &Rules) -> Result<Vec<u8>, LoadError> {
    let component = componentize_with(wasm, rules.unknown_imports)?;
    import_check::check_before_compiling(engine, &component, rules.unknown_imports)?;
    rules.capacity.check_initial_sizes(&component)?;

    let mut features = engine.get_wasm_features();
    if rules.is_of_tenant {
        features.remove(WasmFeatures::CM_ASYNC);
    }
    let origin = if Parser::is_core_wasm(wasm) { Origin::Module } else { Origin::Component };
    let instrumented = instrument_from(&component, origin)?;
    // wasmtime would report an invalid function only after it had compiled all the valid ones.
    validate(&instrumented, features)?;
    flags::check(&instrumented, features)?;

    let merged = merge(&instrumented, features).unwrap_or(instrumented);
    capacity::check_parts(&merged, features)?;
    check_export(engine, &merged, rules.export.as_deref())?;
    Ok(merged)
}

/// Checks the typed export that jobs would call, if there is one. Linking checks it again, with the same code.
fn check_export(engine: &Engine, component: &[u8], wanted: Option<&str>) -> Result<(), LoadError> {
    if core_program::carries_module(component) {
        return if wanted.is_some() { Err(ExportError::NotComponent.into()) } else { Ok(()) };
    }
    if wanted.is_none() && has_standard_export(component)? {
        return Ok(());
    }

    // wasmtime gives the types of a component only once it is compiled, which is quick if its functions are empty.
    let outline = Component::from_binary(engine, &without_code(component)?).map_err(LoadError::from_wasmtime)?;
    Ok(exports::check(&outline, wanted)?)
}

fn has_standard_export(component: &[u8]) -> Result<bool, LoadError> {
    let mut depth = 0;
    for payload in Parser::new(0).parse_all(component) {
        match payload? {
            Payload::Version { .. } => depth += 1,
            Payload::End(_) => depth -= 1,
            Payload::ComponentExportSection(exports) if depth == 1 => {
                for export in exports {
                    if is_standard_export(export?.name.name) {
                        return Ok(true);
                    }
                }
            }
            _ => {}
        }
    }
    Ok(false)
}
