//! The child process that compiles one component under resource limits.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::fd::AsFd;
use std::process::ExitCode;
use std::sync::Arc;

use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, Signal, getpid, kill_process, setrlimit};
use wasmtime::CacheStore;

use super::request::{CompileRequest, Functions, MAX_REQUEST, REFUSED, Refusal};
use crate::componentize;
use crate::load::instrument::precompile;
use crate::plugins::cache::function_store::FunctionStore;

/// Seconds between SIGXCPU and SIGKILL, once the CPU time is used up.
const BEFORE_KILL: u64 = 5;

/// Compiles the component on stdin and writes its code to stdout. This is `main` of the process that
/// [`Compiler::child_process`](crate::plugins::Compiler::child_process) starts. The process ends when its parent does.
///
/// # Errors
///
/// Fails if it can't read its input or write its output.
pub fn compile_as_child() -> io::Result<ExitCode> {
    // Ask the kernel to kill this process, rather than the daemon, if memory runs out.
    _ = fs::write("/proc/self/oom_score_adj", "1000");

    let mut input = BufReader::new(io::stdin());
    let mut line = String::new();
    input.by_ref().take(MAX_REQUEST).read_line(&mut line)?;
    let request: CompileRequest = serde_json::from_str(&line)?;
    apply_limits(&request)?;
    let mut component = vec![0; usize::try_from(request.len).map_err(io::Error::other)?];
    input.read_exact(&mut component)?;
    end_with_parent(input)?;

    // Write through a `File`, because `Stdout` is line-buffered and the output is binary.
    let mut output = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let component = match componentize(&component) {
        Ok(component) => component,
        Err(error) => return refuse(output, &Refusal::Unconvertible(error.to_string())),
    };

    let open = |functions: &Functions| FunctionStore::open(&functions.dir, &functions.settings).ok();
    let functions = request.functions.as_ref().and_then(open).map(Arc::new);
    let store = functions.clone().map(|functions| functions as Arc<dyn CacheStore>);
    match request.settings.compiler(store).and_then(|engine| precompile(&engine, &component)) {
        Ok(code) => {
            output.write_all(&code)?;
            if let Some(functions) = functions {
                // Failing to store the functions only slows down the next compilation.
                _ = functions.finish();
            }
            Ok(ExitCode::SUCCESS)
        }
        Err(error) => refuse(output, &refusal(&error)),
    }
}

fn refuse(output: File, refusal: &Refusal) -> io::Result<ExitCode> {
    serde_json::to_writer(output, refusal)?;
    Ok(ExitCode::from(REFUSED))
}

fn apply_limits(request: &CompileRequest) -> io::Result<()> {
    let limit =
        |resource, soft: u64, hard: u64| setrlimit(resource, Rlimit { current: Some(soft), maximum: Some(hard) });
    let memory = request.limits.memory;
    let cpu_time = request.limits.cpu_time.as_secs();
    limit(Resource::Data, memory, memory)?;
    limit(Resource::Cpu, cpu_time, cpu_time.saturating_add(BEFORE_KILL))?;
    limit(Resource::Core, 0, 0)?;
    Ok(())
}

/// Starts a thread that kills this process when its parent exits. The parent keeps stdin open, so end-of-file means
/// that the parent is gone.
fn end_with_parent(mut input: impl Read + Send + 'static) -> io::Result<()> {
    let wait = move || {
        _ = io::copy(&mut input, &mut io::sink());
        _ = kill_process(getpid(), Signal::KILL);
    };
    std::thread::Builder::new().name("parent".into()).stack_size(64 << 10).spawn(wait).map(drop)
}

fn refusal(error: &wasmtime::Error) -> Refusal {
    let is_reported = error.is::<wasmtime::OutOfMemory>();
    let is_errno = error.downcast_ref::<Errno>() == Some(&Errno::NOMEM);
    let is_io = error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::OutOfMemory);
    if is_reported || is_errno || is_io {
        return Refusal::OutOfMemory;
    }
    Refusal::Invalid { text: format!("{error:#}"), root_cause: error.root_cause().to_string() }
}
