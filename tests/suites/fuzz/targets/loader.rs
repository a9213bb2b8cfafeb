//! Any file either loads as a plugin or is refused with an error.

#![no_main]

use std::sync::LazyLock;

use jobq_sandbox::{Form, LoadError, Metadata, Metering, Sandbox, SandboxOptions, componentize, instrument};
use wasmparser::{Parser, Payload};

static SANDBOX: LazyLock<Sandbox> =
    LazyLock::new(|| Sandbox::new(SandboxOptions { slots: 1, max_memory: 64 << 20, ..Default::default() }).unwrap());

libfuzzer_sys::fuzz_target!(|file: &[u8]| {
    if Metadata::of(file).is_some_and(|metadata| metadata.form == Form::CoreModule) && has_world(file) {
        return;
    }
    if let Err(error) = load(file) {
        assert!(!error.to_string().is_empty());
    }
});

/// wit-parser overflows the stack on some worlds, such as those whose packages form a cycle. The daemon survives that,
/// because it adapts such modules in the compiler process, but the fuzzer wouldn't.
fn has_world(file: &[u8]) -> bool {
    let mut sections = Parser::new(0).parse_all(file).map_while(Result::ok);
    sections.any(|section| matches!(section, Payload::CustomSection(it) if it.name().starts_with("component-type")))
}

fn load(file: &[u8]) -> Result<(), LoadError> {
    let wasm = componentize(file)?;
    let instrumented = instrument(&wasm)?;
    if wasmparser::validate(&wasm).is_ok() {
        wasmparser::validate(&instrumented).expect("instrumenting keeps a component valid");
    }
    // Compiling is far slower than the rest, and wasmtime has its own fuzzers, so only a sample is compiled and linked.
    if file.iter().fold(0, |sum, byte| sum ^ byte) < 4 {
        let plugin = SANDBOX.load(file, Metering::Fuel)?;
        plugin.contract();
        plugin.functions();
    }
    Ok(())
}
