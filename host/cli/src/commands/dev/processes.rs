//! Runs builds and workers so that they end when `jobq dev` does.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, ChildStdout, Command, ExitStatus, Output, Stdio};

use anyhow::Context as _;
use parking_lot::Mutex;
use rustix::process::{Pid, Signal, kill_process_group};

/// Starts processes, and lets another thread kill them.
#[derive(Default)]
pub(super) struct Processes(Mutex<State>);

#[derive(Default)]
struct State {
    /// The process group of each running command, which includes the processes that it has started.
    groups: Vec<Pid>,
    is_stopped: bool,
}

/// A running command. Bundlers and workers exit when their stdin closes, which also happens if this process is killed.
pub(super) struct Process<'a> {
    child: Child,
    owner: &'a Processes,
}

impl Processes {
    /// Starts `command`. Returns `None` once [`stop`](Self::stop) has been called.
    pub(super) fn start(&self, command: &mut Command) -> anyhow::Result<Option<Process<'_>>> {
        let mut state = self.0.lock();
        if state.is_stopped {
            return Ok(None);
        }
        let started = command.process_group(0).stdin(Stdio::piped()).spawn();
        let child = started.with_context(|| format!("cannot start `{}`", command.get_program().display()))?;
        state.groups.push(Pid::from_child(&child));
        Ok(Some(Process { child, owner: self }))
    }

    /// Runs `command` to its end, and captures its stdout. Returns `None` once [`stop`](Self::stop) has been called.
    pub(super) fn run(&self, command: &mut Command) -> anyhow::Result<Option<Output>> {
        let Some(mut process) = self.start(command.stdout(Stdio::piped()))? else { return Ok(None) };
        let mut stdout = Vec::new();
        if let Some(pipe) = process.stdout() {
            io::copy(pipe, &mut stdout).context("cannot read the output of the build")?;
        }
        let status = process.child.wait().context("cannot wait for the build")?;
        if self.is_stopped() { Ok(None) } else { Ok(Some(Output { status, stdout, stderr: Vec::new() })) }
    }

    /// Kills the running commands, and refuses further ones.
    pub(super) fn stop(&self) {
        let mut state = self.0.lock();
        state.is_stopped = true;
        for group in &state.groups {
            // This fails only if the command has just exited.
            _ = kill_process_group(*group, Signal::KILL);
        }
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.0.lock().is_stopped
    }
}

impl Process<'_> {
    pub(super) fn stdout(&mut self) -> Option<&mut ChildStdout> {
        self.child.stdout.as_mut()
    }

    pub(super) fn ask_to_exit(&mut self) {
        self.child.stdin = None;
    }

    /// Returns how the process has ended, if it has.
    pub(super) fn status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok().flatten()
    }
}

/// Asks the process to exit, waits until it has, and kills the processes that it has left behind.
impl Drop for Process<'_> {
    fn drop(&mut self) {
        // `wait` closes stdin first. It fails only if the process is gone already.
        _ = self.child.wait();
        let pid = Pid::from_child(&self.child);
        // This fails if there are none.
        _ = kill_process_group(pid, Signal::KILL);
        self.owner.0.lock().groups.retain(|group| *group != pid);
    }
}
