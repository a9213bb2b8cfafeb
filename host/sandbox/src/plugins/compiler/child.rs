//! The child process that compiles one component under resource limits.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, Write};
use std::os::fd::AsFd;
use std::process::ExitCode;
use std::sync::Arc;

use rustix::process::{Resource, Rlimit, Signal, getpid, kill_process, setrlimit};
use wasmtime::CacheStore;

use super::budget::Budget;
use super::precompiled::Precompiled;
use super::request::{CompileRequest, MAX_REQUEST, REFUSED, Refusal, Task};
use crate::load::compile::{Rules, precompile};
use crate::plugins::cache::code::Compiled;
use crate::plugins::cache::function_store::{FunctionStore, Functions};
use crate::{CodeSettings, LoadError, sys};

/// Seconds between SIGXCPU and SIGKILL, once the CPU time is used up.
const BEFORE_KILL: u64 = 5;

/// Compiles the component on stdin and writes its code to stdout. This is `main` of the process that
/// [`Compiler::child_process`](crate::plugins::Compiler::child_process) starts. The process ends when its parent does.
/// If `precompiled` already has the code, nothing is compiled.
///
/// # Errors
///
/// Fails if it can't read its input or write its output.
pub fn compile_as_child(precompiled: Precompiled) -> io::Result<ExitCode> {
    let mut input = BufReader::new(io::stdin());
    let mut line = String::new();
    input.by_ref().take(MAX_REQUEST).read_line(&mut line)?;
    let request: CompileRequest = serde_json::from_str(&line)?;
    apply_limits(&request)?;

    // Write through a `File`, because `Stdout` is line-buffered and the output is binary.
    let mut output = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let CompileRequest { settings, budget, task, .. } = request;
    match task {
        Task::Compile { len, rules, functions } => {
            let mut component = vec![0; usize::try_from(len).map_err(io::Error::other)?];
            input.read_exact(&mut component)?;
            end_with_parent(input)?;
            let code = match precompiled.code(&component, &settings)? {
                Some(code) => Ok(code),
                None => compile(&component, &settings, &rules, functions, budget),
            };
            match code {
                Ok(code) => output.write_all(&code)?,
                Err(refusal) => return refuse(output, &refusal),
            }
        }
        Task::Measure => {
            end_with_parent(input)?;
            match measure(&Compiled::from_compiler(output.try_clone()?), &settings, budget) {
                Ok(heap) => writeln!(io::stderr(), "{heap}")?,
                Err(refusal) => return refuse(output, &refusal),
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn compile(
    wasm: &[u8],
    settings: &CodeSettings,
    rules: &Rules,
    functions: Option<Functions>,
    budget: Budget,
) -> Result<Vec<u8>, Refusal> {
    let functions = functions.and_then(|functions| FunctionStore::open(functions).ok()).map(Arc::new);
    let store = functions.clone().map(|functions| functions as Arc<dyn CacheStore>);
    let engine = settings.compiler(store).map_err(refusal)?;

    let code = precompile(&engine, wasm, rules).map_err(Refusal::Invalid)?;
    budget.check_code(code.len() as u64).map_err(over_budget)?;
    if let Some(functions) = functions {
        // Failing to store the functions only slows down the next compilation.
        _ = functions.finish();
    }
    Ok(code)
}

/// Loads `code` as the daemon would, and returns the bytes of memory that this takes. Refuses it if they are too many.
fn measure(code: &Compiled, settings: &CodeSettings, budget: Budget) -> Result<u64, Refusal> {
    let engine = settings.compiler(None).map_err(refusal)?;
    let before = sys::private_memory();
    let loaded = code.load_mapped(&engine).map_err(LoadError::from_wasmtime);
    let after = sys::private_memory();
    // Other errors are left to the daemon, which can explain them, or may succeed by copying the code.
    if matches!(loaded, Err(LoadError::HostOutOfMemory)) {
        return Err(Refusal::Invalid(LoadError::HostOutOfMemory));
    }
    let heap = after.saturating_sub(before);
    budget.check_memory(heap).map_err(over_budget)?;
    Ok(heap)
}

fn refuse(mut output: File, refusal: &Refusal) -> io::Result<ExitCode> {
    output.set_len(0)?;
    output.rewind()?;
    serde_json::to_writer(output, refusal)?;
    Ok(ExitCode::from(REFUSED))
}

fn apply_limits(request: &CompileRequest) -> io::Result<()> {
    let limit =
        |resource, soft: u64, hard: u64| setrlimit(resource, Rlimit { current: Some(soft), maximum: Some(hard) });
    let cpu_time = request.limits.cpu_time.as_secs();
    limit(Resource::Cpu, cpu_time, cpu_time.saturating_add(BEFORE_KILL))?;
    limit(Resource::Core, 0, 0)?;
    sys::limit_memory(request.limits.memory)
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

fn over_budget(reason: impl std::error::Error) -> Refusal {
    Refusal::OverBudget(reason.to_string())
}

fn refusal(error: wasmtime::Error) -> Refusal {
    Refusal::Invalid(LoadError::from_wasmtime(error))
}
