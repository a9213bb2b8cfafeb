//! The entry point of the `jobq` binary.

use std::process::ExitCode;

use jobq::cli::Embedded;

fn main() -> ExitCode {
    jobq::cli::main(embedded())
}

/// `tools/release/build` builds the binary, runs it to build and compile the engines, and rebuilds it with the results embedded.
/// They are included in this crate so that no library has to be recompiled.
#[cfg(jobq_precompiled)]
fn embedded() -> Embedded {
    let native_code = include_bytes!(concat!(env!("JOBQ_PRECOMPILED"), "/native-code.br"));
    Embedded {
        precompiled: jobq::plugins::Precompiled::from_compressed_archive(native_code),
        python_engine: Some(include_bytes!(concat!(env!("JOBQ_PRECOMPILED"), "/python.wasm.br"))),
    }
}

#[cfg(not(jobq_precompiled))]
fn embedded() -> Embedded {
    Embedded::default()
}
