//! Turns the bytes of a file into a component: keeps a component as it is, converts a core module, refuses everything
//! else.
//!
//! A core module that uses interfaces of the component model gets an adapter from WASI preview 1 to 0.2. A program that
//! uses only preview 1 doesn't; see `core_program`.

use std::borrow::Cow;

use wasi_preview1_component_adapter_provider::{
    WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME, WASI_SNAPSHOT_PREVIEW1_COMMAND_ADAPTER, WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER,
};
use wasmparser::{Encoding, Import, Payload};
use wit_component::ComponentEncoder;

use super::core_program;
use super::core_program::START;
use super::error::LoadError;
use super::missing_imports::{MissingImports, shown};
use super::options::UnknownImports;
use super::sections::sections;
use crate::imports::bounds;

/// The maximum number of imports in a core module. The limit is needed because the daemon itself collects the imports,
/// before the module is validated.
const MAX_IMPORTS: usize = 10_000;

/// The error for a file that isn't WebAssembly quotes the start of the file. It quotes this many characters of a text
/// file, or this many bytes of a binary file.
const SHOWN: usize = 16;

/// Converts a `.wasm` file to a component. If you change the output, increment `code_settings::COMPONENTIZE`.
///
/// A hostile file can crash the calling process. Load untrusted files with a [child process](crate::plugins::Compiler).
///
/// # Errors
///
/// Fails if it is neither a component nor a core module that can become one.
pub fn componentize(wasm: &[u8]) -> Result<Cow<'_, [u8]>, LoadError> {
    componentize_with(wasm, UnknownImports::Refuse)
}

/// Like [`componentize`], but can accept a program that imports functions which jobq doesn't provide.
pub(crate) fn componentize_with(wasm: &[u8], unknown_imports: UnknownImports) -> Result<Cow<'_, [u8]>, LoadError> {
    convert(wasm, unknown_imports, |adapter| adapt(wasm, adapter).map(Cow::Owned))
}

/// Converts a `.wasm` file to a component, unless it is a core module that needs the WASI adapter. Such a module is
/// returned unchanged.
///
/// Adapting is left to the compiler process, because it decodes the module's WIT world, which can overflow the stack or
/// exhaust memory.
pub(crate) fn prepare(wasm: &[u8], unknown_imports: UnknownImports) -> Result<Cow<'_, [u8]>, LoadError> {
    convert(wasm, unknown_imports, |_| Ok(Cow::Borrowed(wasm)))
}

fn convert<'a>(
    wasm: &'a [u8],
    unknown_imports: UnknownImports,
    adapt: impl FnOnce(&[u8]) -> Result<Cow<'a, [u8]>, LoadError>,
) -> Result<Cow<'a, [u8]>, LoadError> {
    if !wasm.starts_with(b"\0asm") {
        return Err(not_wasm(wasm));
    }
    let Outline { kind, imports } = outline(wasm)?;
    match kind {
        FileKind::Component => Ok(Cow::Borrowed(wasm)),
        FileKind::World(adapter) => adapt(adapter).map_err(|error| {
            // Adapting failed, possibly because of imports that the host doesn't provide. If so, report those imports,
            // which is clearer than the encoder's error. Leave out the imports of the module's WIT world, whose module
            // names contain `:` or `$`, as in `wasi:io/poll`.
            let outside_world = imports.iter().filter(|import| !import.module.contains([':', '$']));
            let missing = MissingImports::of_module(outside_world).map(MissingImports::without_traps);
            missing.map_or(error, LoadError::MissingImports)
        }),
        FileKind::Program => match MissingImports::of_module(&imports) {
            Some(missing) if missing.prevents_loading(unknown_imports) => Err(lacking(missing, &imports)),
            _ => Ok(core_program::carry(wasm).into()),
        },
        FileKind::Library => {
            let missing = MissingImports::of_module(&imports).map(MissingImports::without_traps);
            Err(missing.map_or(LoadError::CoreModule, |missing| lacking(missing, &imports)))
        }
    }
}

/// Returns the error for a core module that has `missing` imports and no `component-type` section. If it imports from a
/// package that this host provides to components, the error says to embed its WIT.
fn lacking(missing: MissingImports, imports: &[Import<'_>]) -> LoadError {
    match imports.iter().find(|import| bounds::has_package_of(import.module)) {
        Some(import) => LoadError::NoWorld(shown(import.module)),
        None => LoadError::MissingImports(missing),
    }
}

struct Outline<'a> {
    kind: FileKind,
    /// The imports of the file if it is a core module. Empty for a component.
    imports: Vec<Import<'a>>,
}

enum FileKind {
    Component,
    /// A core module with the `component-type` section of wit-bindgen. The field is the WASI adapter that is needed to
    /// convert the module to a component.
    World(&'static [u8]),
    /// A core module with a main function.
    Program,
    /// A core module with neither a `component-type` section nor a main function.
    Library,
}

/// Determines the kind of file and collects a core module's imports. The whole file is parsed, so that a truncated file
/// is detected before anything is compiled.
fn outline(wasm: &[u8]) -> Result<Outline<'_>, LoadError> {
    let mut imports = Vec::new();
    let mut is_component = false;
    let mut has_world = false;
    let mut has_start = false;
    for (position, payload) in sections(wasm).enumerate() {
        match payload? {
            Payload::Version { encoding, .. } if position == 0 => is_component = encoding == Encoding::Component,
            Payload::CustomSection(section) => has_world |= section.name().starts_with("component-type"),
            Payload::ImportSection(section) if !is_component => {
                for import in section.into_imports() {
                    imports.push(import?);
                    if imports.len() > MAX_IMPORTS {
                        return Err(LoadError::TooLarge(format!("it has more than {MAX_IMPORTS} imports")));
                    }
                }
            }
            Payload::ExportSection(exports) if !is_component => {
                for export in exports {
                    has_start |= export?.name == START;
                }
            }
            _ => {}
        }
    }

    let kind = match (is_component, has_world, has_start) {
        (true, ..) => FileKind::Component,
        (false, true, false) => FileKind::World(WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER),
        (false, true, true) => FileKind::World(WASI_SNAPSHOT_PREVIEW1_COMMAND_ADAPTER),
        (false, false, true) => FileKind::Program,
        (false, false, false) => FileKind::Library,
    };
    Ok(Outline { kind, imports })
}

/// Converts a core module that has a `component-type` section to a component.
fn adapt(module: &[u8], adapter: &[u8]) -> Result<Vec<u8>, LoadError> {
    ComponentEncoder::default()
        .module(module)
        .and_then(|encoder| encoder.adapter(WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME, adapter))
        .and_then(|mut encoder| encoder.encode())
        .map_err(|error| LoadError::Encode(format!("{error:#}")))
}

/// Returns the error for a file that isn't WebAssembly, which says what the file seems to be instead.
fn not_wasm(bytes: &[u8]) -> LoadError {
    const NATIVE: [&[u8]; 5] = [b"\x7fELF", b"MZ", b"\xcf\xfa\xed\xfe", b"\xfe\xed\xfa\xcf", b"\xca\xfe\xba\xbe"];
    const WAT: [&str; 4] = ["(module", "(component", ";;", "(;"];
    if bytes.is_empty() {
        return LoadError::Empty;
    }
    if b"\0asm".starts_with(bytes) {
        return LoadError::Truncated;
    }
    if NATIVE.iter().any(|magic| bytes.starts_with(magic)) {
        return LoadError::Native;
    }
    match std::str::from_utf8(bytes) {
        Ok(text) if !text.contains('\0') => match text.trim_start() {
            text if WAT.iter().any(|start| text.starts_with(start)) => LoadError::Wat,
            text => LoadError::Text(text.chars().take(SHOWN).collect()),
        },
        _ => LoadError::NotWasm(hex::encode(&bytes[..bytes.len().min(SHOWN)])),
    }
}
