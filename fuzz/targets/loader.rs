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
    let instrumented = instrument(&wasm).map_err(|error| LoadError::from_compile(&error))?;
    if wasmparser::validate(&wasm).is_ok() {
        wasmparser::validate(&instrumented).expect("instrumenting keeps a component valid");
    }
    // Compiling is far slower than the rest, and wasmtime has its own fuzzers, so only a sample is compiled and linked.
    if file.iter().fold(0, |sum, byte| sum ^ byte) < 4 {
        let component = Component::from_binary(SANDBOX.engine(Metering::Fuel)?, &instrumented);
        let component = component.map_err(|error| LoadError::from_compile(&error))?;
        SANDBOX.link(&component, &wasm, Metering::Fuel)?.contract();
    }
    Ok(())
}
