//! Runs this executable as a child process, either as a daemon to measure or as an external client.

use std::ffi::OsStr;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child as Process, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use tokio::sync::mpsc;

/// How long to wait for an expected line, or for the process to exit.
const TIMEOUT: Duration = Duration::from_secs(300);

/// How often to check whether the process has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A line from the process's stderr, and when it arrived.
type Line = (Instant, String);

/// A running process. Dropping this kills it.
pub(crate) struct ChildProcess {
    process: Process,
    lines: mpsc::UnboundedReceiver<Line>,
    /// The last line that was read, for error messages.
    last: String,
    started: Instant,
}

impl ChildProcess {
    /// Runs `jobq` with `args` in `dir`. `JOBQ_*` variables are removed, so only the settings in `dir` apply.
    pub(crate) fn start(dir: &Path, args: &[impl AsRef<OsStr>]) -> anyhow::Result<Self> {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg0("jobq").args(args).current_dir(dir).stdin(Stdio::null()).stdout(Stdio::null());
        for (name, _) in std::env::vars_os() {
            if name.as_encoded_bytes().starts_with(b"JOBQ_") {
                command.env_remove(name);
            }
        }

        let started = Instant::now();
        let mut process = command.stderr(Stdio::piped()).spawn().context("cannot start another jobq process")?;
        let stderr = process.stderr.take().context("the process has no stderr")?;

        let (sender, lines) = mpsc::unbounded_channel();
        std::thread::spawn(move || {
            for line in BufReader::new(stderr).lines().map_while(Result::ok) {
                if sender.send((Instant::now(), line)).is_err() {
                    break;
                }
            }
        });
        Ok(Self { process, lines, last: String::new(), started })
    }

    /// Waits until each text has appeared on the given number of lines. Returns the time from the start until then, for
    /// each text.
    ///
    /// # Errors
    /// Fails if the process exits first, or after a timeout.
    pub(crate) async fn await_lines<const N: usize>(
        &mut self,
        wanted: [(&str, usize); N],
    ) -> anyhow::Result<[Duration; N]> {
        let mut left = wanted;
        let mut times = [Duration::ZERO; N];
        let listen = async {
            while left.iter().any(|(_, count)| *count > 0) {
                let (at, line) = self.lines.recv().await?;
                for ((text, count), time) in left.iter_mut().zip(&mut times) {
                    if *count > 0 && line.contains(*text) {
                        *count -= 1;
                        *time = at - self.started;
                    }
                }
                self.last = line;
            }
            Some(())
        };
        match tokio::time::timeout(TIMEOUT, listen).await {
            Ok(Some(())) => Ok(times),
            _ => {
                let missing = left.iter().find(|(_, count)| *count > 0).map_or("", |(text, _)| text);
                Err(self.failure(&format!("did not print `{missing}`")))
            }
        }
    }

    pub(crate) fn pid(&self) -> u32 {
        self.process.id()
    }

    /// Sends SIGTERM and waits for the process to exit.
    pub(crate) async fn stop(mut self) -> anyhow::Result<()> {
        let pid = i32::try_from(self.process.id()).ok().and_then(rustix::process::Pid::from_raw);
        if let Some(pid) = pid {
            rustix::process::kill_process(pid, rustix::process::Signal::TERM)?;
        }
        self.end().await
    }

    /// Waits for the process to exit, and fails unless it succeeded.
    pub(crate) async fn end(&mut self) -> anyhow::Result<()> {
        let started = Instant::now();
        while started.elapsed() < TIMEOUT {
            match self.process.try_wait()? {
                Some(status) if status.success() => return Ok(()),
                Some(status) => return Err(self.failure(&format!("ended with {status}"))),
                None => tokio::time::sleep(POLL_INTERVAL).await,
            }
        }
        Err(self.failure("did not end"))
    }

    fn failure(&mut self, what: &str) -> anyhow::Error {
        while let Ok((_, line)) = self.lines.try_recv() {
            self.last = line;
        }
        let last = if self.last.is_empty() { "(nothing)" } else { &self.last };
        anyhow::anyhow!("another jobq process {what}; its last line was: {last}")
    }
}

impl Drop for ChildProcess {
    fn drop(&mut self) {
        // Errors are ignored, because the process may already have exited.
        _ = self.process.kill();
        _ = self.process.wait();
    }
}
