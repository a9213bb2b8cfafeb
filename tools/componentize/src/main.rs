//! componentize WIT_DIR IN OUT
//!
//! Converts IN, a core module in binary or text format, to the component OUT. A module that is not a program and declares
//! no world gets the world `job-handler` of WIT_DIR. If IN is already a component, it is only converted to binary format.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use wasi_preview1_component_adapter_provider as adapters;
use wit_component::{ComponentEncoder, StringEncoding};

fn main() -> Result<()> {
    let args: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let [wit, input, output] = &args[..] else {
        bail!("usage: componentize WIT_DIR IN OUT");
    };
    let component =
        component(wit, input).with_context(|| format!("failed to make a component of `{}`", input.display()))?;
    std::fs::write(output, component).with_context(|| format!("failed to write `{}`", output.display()))
}

fn component(wit: &Path, input: &Path) -> Result<Vec<u8>> {
    let mut wasm = wat::parse_file(input)?;
    if wasmparser::Parser::is_component(&wasm) {
        return Ok(wasm);
    }
    let module = Module::read(&wasm)?;
    if !module.has_world && !module.is_program {
        let mut resolve = wit_parser::Resolve::default();
        let (package, _) = resolve.push_path(wit)?;
        let world = resolve.select_world(&[package], Some("job-handler"))?;
        wit_component::embed_component_metadata(&mut wasm, &resolve, world, StringEncoding::UTF8)?;
    }
    let adapter = if module.is_program {
        adapters::WASI_SNAPSHOT_PREVIEW1_COMMAND_ADAPTER
    } else {
        adapters::WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER
    };
    ComponentEncoder::default()
        .module(&wasm)?
        .adapter(adapters::WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME, adapter)?
        .validate(true)
        .encode()
}

/// The properties of a core module that decide how it is converted.
#[derive(Default)]
struct Module {
    /// Whether wit-bindgen has embedded a world in the module.
    has_world: bool,
    /// Whether the module exports `_start`.
    is_program: bool,
}

impl Module {
    fn read(wasm: &[u8]) -> Result<Module> {
        use wasmparser::Payload;

        let mut module = Module::default();
        for payload in wasmparser::Parser::new(0).parse_all(wasm) {
            match payload? {
                Payload::CustomSection(section) => module.has_world |= section.name().starts_with("component-type"),
                Payload::ExportSection(exports) => {
                    for export in exports {
                        module.is_program |= export?.name == "_start";
                    }
                }
                _ => {}
            }
        }
        Ok(module)
    }
}
