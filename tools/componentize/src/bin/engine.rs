//! engine GUEST_SDK_DIR IN OUT
//!
//! Converts IN, the core module of an engine, to the component OUT, and adds GUEST_SDK_DIR/memory.wat to it.

use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use wasi_preview1_component_adapter_provider as adapters;
use wit_component::{ComponentEncoder, StringEncoding};

fn main() -> Result<()> {
    let args: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let [guest_sdk, input, output] = &args[..] else {
        bail!("usage: engine GUEST_SDK_DIR IN OUT");
    };
    let component = ComponentEncoder::default()
        .module(&std::fs::read(input)?)?
        .adapter(adapters::WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME, adapters::WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER)?
        .adapter("memory", &memory_adapter(guest_sdk)?)?
        .validate(true)
        .encode()?;
    Ok(std::fs::write(output, component)?)
}

fn memory_adapter(guest_sdk: &Path) -> Result<Vec<u8>> {
    let mut resolve = wit_parser::Resolve::default();
    resolve.push_path(guest_sdk.join("engine.wit"))?;
    let package = resolve.push_str("adapter.wit", "package jobq:adapter; world adapter { export jobq:engine/memory; }")?;
    let world = resolve.select_world(&[package], Some("adapter"))?;
    let mut adapter = wat::parse_file(guest_sdk.join("memory.wat"))?;
    wit_component::embed_component_metadata(&mut adapter, &resolve, world, StringEncoding::UTF8)?;
    Ok(adapter)
}
