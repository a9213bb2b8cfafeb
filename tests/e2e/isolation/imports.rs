//! Every function that the daemon links, read from wasmtime's own definitions and from `wit/`.

use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;

use jobq_harness::{repository, skip};
use serde_json::Value;
use wasmtime::{Engine, Linker, Store, ValType};
use wasmtime_wasi::WasiCtxBuilder;
use wit_parser::abi::{AbiVariant, WasmType};
use wit_parser::{Function, Resolve, WorldId, WorldItem};

const WORLD: &str = "package test:isolation;
world everything {
    include wasi:cli/imports@0.2.12;
    import wasi:http/outgoing-handler@0.2.12;
    include jobq:handler/job-handler@0.1.1;
}";

pub(super) struct Import {
    /// The import's identifier in the text format, such as `$fd_write` or `$descriptor.open-at`.
    pub(super) id: String,
    module: String,
    name: String,
    pub(super) params: Vec<&'static str>,
    pub(super) results: Vec<&'static str>,
    /// The function's WIT definition, or `None` for a preview 1 import.
    pub(super) function: Option<Function>,
}

impl Import {
    pub(super) fn declaration(&self) -> String {
        let Self { id, module, name, params, results, .. } = self;
        format!(
            r#"(import "{module}" "{name}" (func {id} (param {}) (result {})))"#,
            params.join(" "),
            results.join(" ")
        )
    }
}

pub(super) fn preview1() -> Vec<Import> {
    let engine = Engine::default();
    let mut linker = Linker::new(&engine);
    let mut store = Store::new(&engine, WasiCtxBuilder::new().build_p1());
    wasmtime_wasi::p1::add_to_linker_async(&mut linker, |wasi| wasi).unwrap();
    let mut items: Vec<_> =
        linker.iter(&mut store).map(|(module, name, item)| (module.to_owned(), name.to_owned(), item)).collect();
    items.sort_by(|one, other| one.1.cmp(&other.1));
    let imports = items.into_iter().map(|(module, name, item)| {
        let signature = item.ty(&store).unwrap_func().clone();
        let text = |ty: ValType| if ty.is_i64() { "i64" } else { "i32" };
        let params = signature.params().map(text).collect();
        let results = signature.results().map(text).collect();
        Import { id: format!("${name}"), module, name, params, results, function: None }
    });
    imports.collect()
}

pub(super) fn components() -> Vec<Import> {
    let (resolve, world) = world();
    let text = |ty: &WasmType| if matches!(ty, WasmType::I64 | WasmType::PointerOrI64) { "i64" } else { "i32" };
    let mut imports = Vec::new();
    for (key, item) in &resolve.worlds[*world].imports {
        let WorldItem::Interface { id, .. } = item else { continue };
        let interface = &resolve.interfaces[*id];
        for (name, function) in &interface.functions {
            let owner = function.kind.resource().map_or(&interface.name, |resource| &resolve.types[resource].name);
            let signature = resolve.wasm_signature(AbiVariant::GuestImport, function);
            imports.push(Import {
                id: format!("${}.{}", owner.as_ref().unwrap(), function.item_name()),
                module: resolve.name_world_key(key),
                name: name.clone(),
                params: signature.params.iter().map(text).collect(),
                results: signature.results.iter().map(text).collect(),
                function: Some(function.clone()),
            });
        }
    }
    imports
}

/// A handler's world with all imports.
pub(super) fn world() -> &'static (Resolve, WorldId) {
    static PARSED: OnceLock<(Resolve, WorldId)> = OnceLock::new();
    PARSED.get_or_init(|| {
        let mut resolve = Resolve::default();
        resolve.push_dir(wasi_definitions()).unwrap();
        resolve.push_dir(repository().join("wit")).unwrap();
        let package = resolve.push_str("everything.wit", WORLD).unwrap();
        let world = resolve.select_world(&[package], None).unwrap();
        (resolve, world)
    })
}

fn wasi_definitions() -> PathBuf {
    let mut cargo = Command::new(env!("CARGO"));
    cargo
        .args(["metadata", "--locked", "--format-version=1", "--filter-platform=host-tuple"])
        .current_dir(repository());
    let Ok(output) = cargo.output() else { skip("cannot run Cargo to locate wasmtime's WIT files") };
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: Value = serde_json::from_slice(&output.stdout).unwrap();
    let package =
        metadata["packages"].as_array().unwrap().iter().find(|package| package["name"] == "wasmtime-wasi-http");
    PathBuf::from(package.unwrap()["manifest_path"].as_str().unwrap()).with_file_name("wit")
}
