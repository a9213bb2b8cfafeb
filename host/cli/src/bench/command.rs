//! The progress line and the exit codes that `jobq bench` and `jobq-bench` share.

use std::process::ExitCode;

use super::error::BenchError;
use crate::context::{Context, Global};
use crate::exit::{self, Code, Failure};
use crate::print::log;
use crate::print::terminal::LiveLine;

/// Returns a callback that shows what is being measured, if stderr is a terminal.
pub fn progress() -> impl FnMut(&str) {
    let mut line = LiveLine::on_stderr();
    move |what| {
        if let Some(line) = &mut line {
            line.draw(what);
        }
    }
}

/// Runs a benchmark as the whole program, and prints its error as `jobq` would.
pub fn main(global: Global, benchmark: impl FnOnce(&Context) -> anyhow::Result<()>) -> ExitCode {
    log::start();
    match benchmark(&Context::new(global)) {
        Ok(()) => Code::Ok.into(),
        Err(error) => exit::report(&explain(error)).into(),
    }
}

/// Attaches an exit code and a hint to a [`BenchError`].
pub(crate) fn explain(error: anyhow::Error) -> anyhow::Error {
    match error.downcast::<BenchError>() {
        Ok(error) => failure(&error).into(),
        Err(other) => other,
    }
}

fn failure(error: &BenchError) -> Failure {
    let with = |code| Failure::new(code, error.to_string());
    match error {
        BenchError::Interrupted => with(Code::Interrupted),
        BenchError::NoWorkspace { .. } => with(Code::Usage).hint("choose an existing, writable directory with `--dir`"),
        BenchError::BrokenPlugin { .. } => with(Code::Problems),
        BenchError::FailingHandler { .. } => with(Code::Unexpected).hint("pass a different payload with `--payload`"),
        BenchError::Stalled(_) | BenchError::NotDeliveredOnce(_) => with(Code::Unexpected),
    }
}
