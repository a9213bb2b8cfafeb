//! The entry point of the `jobq` binary.

use std::process::ExitCode;

use jobq::plugins::Precompiled;

fn main() -> ExitCode {
    jobq::cli::main(precompiled())
}

/// Returns the native code of the script engines. `dist/build` builds the binary, runs it to compile the engines, and
/// rebuilds it with that code embedded. The code is included in this crate so that no library has to be recompiled.
#[cfg(jobq_precompiled)]
fn precompiled() -> Precompiled {
    Precompiled::from_compressed_archive(include_bytes!(env!("JOBQ_PRECOMPILED")))
}

#[cfg(not(jobq_precompiled))]
fn precompiled() -> Precompiled {
    Precompiled::default()
}
