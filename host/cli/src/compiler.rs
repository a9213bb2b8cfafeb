//! The hidden commands that compile: `jobq compile-plugin`, which other commands start as a child process, and
//! `jobq precompile-engines`, which `tools/release/build` runs.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use jobq_config::Settings;
use jobq_sandbox::plugins::{Compiler, Precompiled, compile_as_child};
use tokio::signal::unix::{SignalKind, signal};

use crate::exit::Code;
use crate::sys;

pub(crate) const COMMAND: &str = "compile-plugin";
pub(crate) const PRECOMPILE_COMMAND: &str = "precompile-engines";

/// Returns a compiler that runs this executable as a child process.
pub(crate) fn child_process(settings: &Settings) -> Compiler {
    let program = sys::this_executable().unwrap_or(PathBuf::from("jobq"));
    Compiler::child_process(program, [COMMAND], settings.compile_limits.clone())
}

/// The entry point of the child process.
pub(crate) fn run(precompiled: Precompiled) -> ExitCode {
    ignore_signals();
    compile_as_child(precompiled).unwrap_or_else(|error| {
        eprintln!("{error}");
        Code::Unexpected.into()
    })
}

/// Writes the archive of [`Precompiled`] to stdout. The command's only argument is the target triple.
pub(crate) fn precompile_engines() -> ExitCode {
    let target = std::env::args().nth(2).unwrap_or_default();
    let written = Precompiled::create_archive(&target).and_then(|archive| Ok(io::stdout().write_all(&archive)?));
    match written {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error:#}");
            Code::Unexpected.into()
        }
    }
}

/// Ignores SIGINT, SIGTERM and SIGHUP, which a terminal or a service manager may send to the daemon and its children at
/// once. The daemon handles them, and this process exits when the daemon does.
fn ignore_signals() {
    let Ok(runtime) = tokio::runtime::Builder::new_current_thread().enable_all().build() else { return };
    let _entered = runtime.enter();
    for kind in [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()] {
        // tokio never removes a signal handler, so the listener can be dropped.
        _ = signal(kind);
    }
}
