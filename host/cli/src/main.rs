//! The entry point of the `jobq` binary.

use std::process::ExitCode;

use jobq::plugins::Precompiled;

fn main() -> ExitCode {
    jobq::cli::main(precompiled())
}

/// `dist/build` builds the binary twice, and embeds in the second what the first has compiled. The code is included
/// here so that no library needs to be rebuilt.
#[cfg(jobq_precompiled)]
fn precompiled() -> Precompiled {
    Precompiled::from_compressed_archive(include_bytes!(env!("JOBQ_PRECOMPILED")))
}

#[cfg(not(jobq_precompiled))]
fn precompiled() -> Precompiled {
    Precompiled::default()
}
