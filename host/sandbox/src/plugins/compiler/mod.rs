//! Compiles components, either in-process or in a child process, which isolates crashes and frees its memory on exit.

pub(crate) mod child;
pub(crate) mod request;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::PathBuf;
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::Arc;

use parking_lot::Mutex;
use rustix::fs::{MemfdFlags, memfd_create};
use rustix::process::Signal;
use thiserror::Error;

use self::request::{CompileLimits, CompileRequest, Functions, REFUSED, Refusal};
use super::cache::{Cache, Compiled};
use crate::{LoadError, Metering, Sandbox, componentize};

/// The maximum number of bytes of a compiler process's stderr to include in an error.
const MAX_STDERR: u64 = 16 << 10;

/// The minimum size of a component whose compiled functions are cached for later compilations. Smaller components
/// compile in a second or two anyway.
const MIN_COMPONENT_BYTES: u64 = 1 << 20;

/// The most threads on which one component is compiled.
const MAX_THREADS: usize = 4;

/// The exit status of a Rust program that panicked.
const PANICKED: i32 = 101;

/// What the standard library prints before it aborts because an allocation failed.
const ALLOCATION_FAILED: &str = "memory allocation of ";

/// Why a component can't be compiled.
#[derive(Debug, Error)]
pub enum CompileError {
    /// The component isn't valid.
    #[error(transparent)]
    Invalid(#[from] LoadError),
    /// The file is a core module that the child process couldn't convert to a component.
    #[error("{0}")]
    Unconvertible(String),
    /// Compiling needs more than this many bytes of memory.
    #[error(
        "compiling it needs more than {} of memory, which is the compiler's limit; add `compiler_memory = \"{}MiB\"` \
         under `[plugins]` in jobq.toml, and restart the daemon", bytesize::ByteSize::b(*.0).display().iec(), *.0 >> 19
    )]
    OutOfMemory(u64),
    /// Compiling needs more than this much CPU time.
    #[error(
        "compiling it takes more than {} of CPU time, which is the compiler's limit; add `compiler_cpu_time = \"{}\"` \
         under `[plugins]` in jobq.toml, and restart the daemon",
        jobq_duration::format(*.0), jobq_duration::format(*.0 * 2)
    )]
    TooSlow(std::time::Duration),
    /// The kernel or a user killed the process.
    #[error(
        "the process that compiled it was killed (SIGKILL), usually because the machine or the cgroup had no memory left; \
         to compile it again, copy or touch the file"
    )]
    Killed,
    /// The process was interrupted by SIGTERM, SIGINT or SIGHUP.
    #[error("the process that compiled it was interrupted (signal {0}); to compile it again, copy or touch the file")]
    Interrupted(i32),
    /// The compiler panicked, which is a bug in jobq or wasmtime.
    #[error("the compiler panicked; please report this bug: {0}")]
    Panicked(String),
    /// The compiler ended in another way.
    #[error("the process that compiled it {how}; please report this bug{}", after_colon(stderr_text))]
    Crashed {
        /// The exit status or signal, as a phrase such as "exited with status 3".
        how: String,
        /// The start of the process's stderr.
        stderr_text: String,
    },
    /// The process can't be started.
    #[error("cannot start `{}` to compile it: {source}", program.display())]
    NotStarted {
        /// The path of the compiler program.
        program: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// Sending the component to the process, or reading its output, failed.
    #[error("cannot exchange data with the process that compiles it: {0}")]
    Io(#[from] io::Error),
}

fn after_colon(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!(": {text}") }
}

/// Compiles components. Dropping it kills any running compiler processes.
#[derive(Debug)]
pub struct Compiler {
    /// The program to start for each component, or `None` to compile in this process.
    program: Option<Program>,
    children: Mutex<Children>,
}

#[derive(Debug)]
struct Program {
    path: PathBuf,
    args: Vec<OsString>,
    limits: CompileLimits,
}

/// The running compiler processes, by process id.
#[derive(Debug, Default)]
struct Children {
    running: BTreeMap<u32, Arc<Mutex<Child>>>,
    is_stopped: bool,
}

impl Compiler {
    /// Creates a compiler that runs in this process. A component that needs much memory to compile, or makes the
    /// compiler crash, takes this process down.
    pub fn in_process() -> Self {
        Self { program: None, children: Mutex::default() }
    }

    /// Creates a compiler that runs `program` with `args` for each component. The program must call
    /// [`compile_as_child`](super::compile_as_child), and must be built with the same version of this crate. It gets an
    /// empty environment, and the priority of the calling thread.
    pub fn child_process(
        program: impl Into<PathBuf>,
        args: impl IntoIterator<Item = impl Into<OsString>>,
        limits: CompileLimits,
    ) -> Self {
        let args = args.into_iter().map(Into::into).collect();
        Self { program: Some(Program { path: program.into(), args, limits }), children: Mutex::default() }
    }

    /// Compiles a component, or a module that can be adapted to one, for the engine of a sandbox.
    ///
    /// # Errors
    ///
    /// Fails if the component is invalid, or if the compiler exceeds a limit or crashes.
    pub(super) fn compile(
        &self,
        sandbox: &Sandbox,
        metering: Metering,
        component: &[u8],
        cache: &Cache,
    ) -> Result<Compiled, CompileError> {
        let Some(program) = &self.program else {
            let engine = sandbox.engine(metering).map_err(LoadError::from)?;
            let component = componentize(component)?;
            return Compiled::new(engine, &component).map_err(|error| LoadError::from_compile(&error).into());
        };

        let settings = sandbox.code_settings(metering).map_err(LoadError::from)?.clone();
        let len = component.len() as u64;
        let mut functions = None;
        if len >= MIN_COMPONENT_BYTES
            && let Some(dir) = cache.dir()
        {
            let settings = sandbox.settings_hash(metering).map_err(LoadError::from)?;
            functions = Some(Functions { dir: dir.to_path_buf(), settings });
        }
        let request = CompileRequest { settings, limits: program.limits.clone(), functions, len };
        self.compile_in_child(program, &request, component)
    }

    fn compile_in_child(
        &self,
        program: &Program,
        request: &CompileRequest,
        component: &[u8],
    ) -> Result<Compiled, CompileError> {
        let mut output = File::from(memfd_create("jobq-code", MemfdFlags::CLOEXEC).map_err(io::Error::from)?);
        let (mut child, mut stdin) = program.start(output.try_clone()?)?;
        let stderr = child.stderr.take();
        let id = child.id();
        let child = Arc::new(Mutex::new(child));
        self.children.lock().add(id, &child);

        // If sending fails, the process has already ended, and its exit status says why.
        _ = send(request, component, &mut stdin);
        let stderr_text = stderr.map(read_start).transpose()?.unwrap_or_default();
        let status = child.lock().wait();
        self.children.lock().running.remove(&id);
        drop(stdin);

        output.rewind()?;
        let status = status?;
        match status.code() {
            Some(0) => Ok(Compiled::InFile(output)),
            Some(code) if code == i32::from(REFUSED) => Err(refused(output, &request.limits)?),
            _ => Err(ended(status, &stderr_text, &request.limits)),
        }
    }

    /// Kills the running compiler processes, and any that are started later.
    pub(super) fn stop(&self) {
        let mut children = self.children.lock();
        children.is_stopped = true;
        for child in children.running.values() {
            // Skip a child whose mutex is locked. The mutex is held only while a thread waits for the child to exit,
            // and by then the child has closed its stderr and is about to exit anyway.
            if let Some(mut child) = child.try_lock() {
                _ = child.kill();
            }
        }
    }
}

impl Drop for Compiler {
    fn drop(&mut self) {
        self.stop();
    }
}

impl Children {
    fn add(&mut self, id: u32, child: &Arc<Mutex<Child>>) {
        self.running.insert(id, Arc::clone(child));
        if self.is_stopped {
            _ = child.lock().kill();
        }
    }
}

impl Program {
    fn start(&self, output: File) -> Result<(Child, ChildStdin), CompileError> {
        let not_started = |source| CompileError::NotStarted { program: self.path.clone(), source };
        let mut command = Command::new(&self.path);
        // The environment is cleared because it may contain secrets. The child gets its own process group so that
        // Ctrl-C reaches only the parent, and the child then exits with the parent.
        command.arg0("jobq").args(&self.args).env_clear().current_dir("/").process_group(0);
        if let Some(libraries) = std::env::var_os("LD_LIBRARY_PATH") {
            command.env("LD_LIBRARY_PATH", libraries);
        }
        let threads = std::thread::available_parallelism().map_or(1, |cores| cores.get().min(MAX_THREADS));
        command.env("RAYON_NUM_THREADS", threads.to_string());
        command.stdin(Stdio::piped()).stdout(output).stderr(Stdio::piped());
        let mut child = command.spawn().map_err(not_started)?;
        let stdin = child.stdin.take().ok_or_else(|| not_started(io::Error::other("it has no stdin")))?;
        Ok((child, stdin))
    }
}

fn send(request: &CompileRequest, component: &[u8], stdin: &mut ChildStdin) -> io::Result<()> {
    stdin.write_all(format!("{}\n", serde_json::to_string(request)?).as_bytes())?;
    stdin.write_all(component)
}

/// Returns the start of a compiler's stderr as one line. The rest is read and discarded, so that the compiler doesn't
/// block on a full pipe.
fn read_start(mut from: impl Read) -> io::Result<String> {
    let mut start = Vec::new();
    from.by_ref().take(MAX_STDERR).read_to_end(&mut start)?;
    io::copy(&mut from, &mut io::sink())?;
    let text = String::from_utf8_lossy(&start);
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("note: "));
    Ok(lines.collect::<Vec<_>>().join(" "))
}

fn refused(output: File, limits: &CompileLimits) -> io::Result<CompileError> {
    Ok(match serde_json::from_reader(io::BufReader::new(output))? {
        Refusal::OutOfMemory => CompileError::OutOfMemory(limits.memory),
        Refusal::Unconvertible(reason) => CompileError::Unconvertible(reason),
        Refusal::Invalid { text, root_cause } => LoadError::from_compile_text(&text, root_cause).into(),
    })
}

fn ended(status: ExitStatus, stderr_text: &str, limits: &CompileLimits) -> CompileError {
    let is = |signal: Signal| status.signal() == Some(signal.as_raw());
    if stderr_text.contains(ALLOCATION_FAILED) {
        CompileError::OutOfMemory(limits.memory)
    } else if is(Signal::XCPU) {
        CompileError::TooSlow(limits.cpu_time)
    } else if is(Signal::KILL) {
        CompileError::Killed
    } else if let Some(signal) = status.signal()
        && [Signal::TERM, Signal::INT, Signal::HUP].into_iter().any(is)
    {
        CompileError::Interrupted(signal)
    } else if status.code() == Some(PANICKED) {
        CompileError::Panicked(stderr_text.to_owned())
    } else {
        let how = match (status.code(), status.signal()) {
            (Some(code), _) => format!("exited with status {code}"),
            (None, signal) => format!("was terminated by signal {}", signal.unwrap_or_default()),
        };
        CompileError::Crashed { how, stderr_text: stderr_text.to_owned() }
    }
}
