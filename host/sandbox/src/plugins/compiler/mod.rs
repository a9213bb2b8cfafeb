//! Compiles components, either in-process or in a child process, which isolates crashes and frees its memory on exit.

mod budget;
pub(crate) mod child;
pub(crate) mod precompiled;
pub(crate) mod request;
pub(super) mod stop;

use std::ffi::OsString;
use std::fs::{File, Metadata};
use std::io::{self, Read, Seek, Write};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::PathBuf;
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::Signal;
use thiserror::Error;

use self::budget::Budget;
use self::request::{CompileLimits, CompileRequest, REFUSED, Refusal, Task};
use self::stop::Stop;
use super::cache::Cache;
use super::cache::code::Compiled;
use crate::load::compile::precompile;
use crate::{LoadError, LoadOptions, Sandbox};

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
    /// The compiled code is too large, or loading it takes too much memory.
    #[error("{0}")]
    OverBudget(String),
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
    TooSlow(Duration),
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
    /// The program's file has been replaced, so it may be another version of jobq.
    #[error("`{}` has been replaced since this process started; restart it to compile plugins", .0.display())]
    Replaced(PathBuf),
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

/// Compiles components.
#[derive(Clone, Debug)]
pub struct Compiler {
    /// The program to start for each component, or `None` to compile in this process.
    program: Option<Program>,
}

#[derive(Clone, Debug)]
struct Program {
    path: PathBuf,
    /// The file that `path` referred to when the compiler was created.
    original: Option<Metadata>,
    args: Vec<OsString>,
    limits: CompileLimits,
}

/// One component to compile.
pub(super) struct Compilation<'a> {
    /// A component, or a module that can be adapted to one.
    pub(super) wasm: &'a [u8],
    pub(super) options: &'a LoadOptions,
    /// Whether the file is a tenant's, and so must be synchronous.
    pub(super) is_of_tenant: bool,
    /// A limit on CPU time that applies if it is lower than the compiler's own.
    pub(super) max_cpu_time: Duration,
    /// Kills the compiler process if its result is no longer needed.
    pub(super) stop: &'a Stop,
}

impl Compiler {
    /// Creates a compiler that runs in this process. It has no limits and can't be stopped, so use it only for plugins
    /// that you trust.
    pub fn in_process() -> Self {
        Self { program: None }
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
        let path = program.into();
        Self { program: Some(Program { original: path.metadata().ok(), path, args, limits }) }
    }

    /// Compiles a component for the engine of a sandbox.
    ///
    /// # Errors
    ///
    /// Fails if the component is invalid, or if the compiler exceeds a limit or crashes.
    pub(super) fn compile(
        &self,
        compilation: &Compilation<'_>,
        sandbox: &Sandbox,
        cache: &Cache,
    ) -> Result<Compiled, CompileError> {
        self.compile_and_measure(compilation, sandbox, cache).map(|(compiled, _)| compiled)
    }

    /// Like [`compile`](Self::compile), but also returns the bytes of heap that loading the code takes. Only a child
    /// process can measure that, so it is 0 otherwise.
    pub(super) fn compile_and_measure(
        &self,
        compilation: &Compilation<'_>,
        sandbox: &Sandbox,
        cache: &Cache,
    ) -> Result<(Compiled, u64), CompileError> {
        let output = Compiled::empty_file()?;
        let mut heap = 0;
        match &self.program {
            Some(program) => heap = program.compile(compilation, sandbox, cache, &output)?,
            None => compile_in_process(compilation, sandbox, &output)?,
        }
        Ok((Compiled::from_compiler(output), heap))
    }
}

fn compile_in_process(compilation: &Compilation<'_>, sandbox: &Sandbox, mut output: &File) -> Result<(), CompileError> {
    let engine = sandbox.engine(compilation.options.metering).map_err(LoadError::from)?;
    let code = precompile(engine, compilation.wasm, &sandbox.rules(compilation.options, compilation.is_of_tenant))?;
    Ok(output.write_all(&code)?)
}

impl Program {
    /// Writes the compiled code to `output`, and checks that it is within its budget. Returns the bytes of heap that
    /// loading it takes.
    fn compile(
        &self,
        compilation: &Compilation<'_>,
        sandbox: &Sandbox,
        cache: &Cache,
        output: &File,
    ) -> Result<u64, CompileError> {
        let metering = compilation.options.metering;
        let rules = sandbox.rules(compilation.options, compilation.is_of_tenant);
        let len = compilation.wasm.len() as u64;
        let mut functions = None;
        if len >= MIN_COMPONENT_BYTES {
            functions = cache.functions(&sandbox.settings_hash(metering).map_err(LoadError::from)?);
        }

        let compile = CompileRequest {
            settings: sandbox.code_settings(metering).map_err(LoadError::from)?.clone(),
            limits: CompileLimits { cpu_time: self.limits.cpu_time.min(compilation.max_cpu_time), ..self.limits },
            budget: Budget::new(len, self.limits.memory),
            task: Task::Compile { len, rules, functions },
        };
        self.run(&compile, compilation.wasm, output, compilation.stop)?;
        let measure = CompileRequest { task: Task::Measure, ..compile };
        let heap = self.run(&measure, &[], output, compilation.stop)?;
        Ok(heap.parse().map_err(io::Error::other)?)
    }

    /// Runs the program, and returns what it has written to stderr.
    fn run(&self, request: &CompileRequest, input: &[u8], output: &File, stop: &Stop) -> Result<String, CompileError> {
        let (mut child, mut stdin) = self.start(output.try_clone()?)?;
        let stderr = child.stderr.take();
        let (stderr_text, status) = stop.supervise(child, || {
            // If sending fails, the process has already ended, and its exit status says why.
            _ = send(request, input, &mut stdin);
            stderr.map(read_start).transpose()
        });
        // Keep stdin open until now, because the child kills itself when it reads end-of-file.
        drop(stdin);

        let stderr_text = stderr_text?.unwrap_or_default();
        let status = status?;
        match status.code() {
            Some(0) => Ok(stderr_text),
            Some(code) if code == i32::from(REFUSED) => Err(refused(output, &request.limits)?),
            _ => Err(ended(status, &stderr_text, &request.limits)),
        }
    }

    /// Returns whether another program has taken this one's place. On macOS, every `cargo run` replaces the executable
    /// with a copy, which has another inode but the same size and modification time.
    fn is_replaced(&self) -> bool {
        let Some(original) = &self.original else { return false };
        let Ok(current) = self.path.metadata() else { return true };
        let is_copy = current.len() == original.len() && current.modified().ok() == original.modified().ok();
        current.ino() != original.ino() && !is_copy
    }

    fn start(&self, output: File) -> Result<(Child, ChildStdin), CompileError> {
        if self.is_replaced() {
            return Err(CompileError::Replaced(self.path.clone()));
        }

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

fn refused(mut output: &File, limits: &CompileLimits) -> io::Result<CompileError> {
    output.rewind()?;
    Ok(match serde_json::from_reader(io::BufReader::new(output))? {
        Refusal::Invalid(LoadError::HostOutOfMemory) => CompileError::OutOfMemory(limits.memory),
        Refusal::Invalid(error) => error.into(),
        Refusal::OverBudget(reason) => CompileError::OverBudget(reason),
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
