//! Any file either loads as a plugin or is refused with an error.

#![no_main]

use std::sync::LazyLock;

use jobq_sandbox::{LoadError, Metadata, Metering, Sandbox, SandboxOptions, componentize, instrument};
use wasmtime::component::Component;

static SANDBOX: LazyLock<Sandbox> =
    LazyLock::new(|| Sandbox::new(SandboxOptions { slots: 1, max_memory: 64 << 20 }).unwrap());

libfuzzer_sys::fuzz_target!(|file: &[u8]| {
    Metadata::of(file);
    if let Err(error) = load(file) {
        assert!(!error.to_string().is_empty());
    }
});

fn load(file: &[u8]) -> Result<(), LoadError> {
    let wasm = componentize(file)?;
    let engine = SANDBOX.engine(Metering::Fuel)?;
    let component = instrument(&wasm).and_then(|wasm| Component::from_binary(engine, &wasm));
    SANDBOX.link(&component.map_err(|error| LoadError::from_compile(&error))?, &wasm, Metering::Fuel)?.contract();
    Ok(())
}
