//! Runs build commands so that they end when `jobq dev` does.

use std::os::unix::process::CommandExt as _;
use std::process::{Command, Output, Stdio};

use anyhow::Context as _;
use parking_lot::Mutex;
use rustix::process::{Pid, Signal, kill_process_group};

/// Runs one command at a time, and lets another thread stop it.
#[derive(Default)]
pub(super) struct Builds(Mutex<State>);

#[derive(Default)]
struct State {
    /// The process group of the running command, which includes the compilers that it has started.
    group: Option<Pid>,
    is_stopped: bool,
}

impl Builds {
    /// Runs `command` to its end, and captures its stdout. Returns `None` once [`stop`](Self::stop) has been called.
    pub(super) fn run(&self, command: &mut Command) -> anyhow::Result<Option<Output>> {
        let mut state = self.0.lock();
        if state.is_stopped {
            return Ok(None);
        }
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().context("cannot start the build")?;
        state.group = Some(Pid::from_child(&child));
        drop(state);

        // The bundler exits when its stdin closes, which also happens if this process is killed.
        let _stdin = child.stdin.take();
        let output = child.wait_with_output().context("cannot wait for the build")?;

        let mut state = self.0.lock();
        state.group = None;
        if state.is_stopped { Ok(None) } else { Ok(Some(output)) }
    }

    /// Kills the running command, and refuses further ones.
    pub(super) fn stop(&self) {
        let mut state = self.0.lock();
        state.is_stopped = true;
        if let Some(group) = state.group {
            // This fails only if the command has just exited.
            _ = kill_process_group(group, Signal::KILL);
        }
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.0.lock().is_stopped
    }
}
