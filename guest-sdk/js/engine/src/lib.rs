//! The engine that runs JavaScript and TypeScript handlers. README.md explains how its parts fit together.

// `fs` needs the inode numbers of files, and more flags for opening them.
#![feature(wasi_ext)]

mod bindings;
mod date;
mod heap;
mod libc_hooks;
mod native;
mod runtime;
mod script;
mod upstream;

use std::io::{self, Read, Write};

use bindings::exports::jobq::engine::script::{self as script_exports, Effect, Plan, Variable};
use bindings::exports::jobq::handler::handler::{self as handler_exports, Job, JobError};
// The sources of wasm-rquickjs expect this path.
use upstream::internal;

struct Engine;

bindings::export!(Engine with_types_in bindings);

/// Compiles the runtime's bundle on stdin to bytecode on stdout. Only the build calls this.
#[unsafe(no_mangle)]
extern "C" fn precompile() {
    let bundle = io::read_to_string(io::stdin()).expect("the bundle is on stdin");
    let mut stdout = io::stdout();
    stdout.write_all(&runtime::precompile(bundle)).and_then(|()| stdout.flush()).expect("stdout is writable");
}

/// Starts the runtime, whose bytecode is on stdin. Only the build calls this, and saves the resulting memory.
#[unsafe(no_mangle)]
extern "C" fn initialize() {
    let mut bytecode = Vec::new();
    io::stdin().read_to_end(&mut bytecode).expect("the bytecode is on stdin");
    runtime::start(bytecode);
    heap::prepare_for_snapshot();
}

impl script_exports::Guest for Engine {
    fn compile(file_name: String, plan: Option<Plan>) -> Result<Vec<u8>, String> {
        script::compile(&file_name, plan)
    }

    fn install(code: Vec<u8>) {
        script::install(code);
    }

    fn evaluate(variables: Vec<Variable>, now_ms: u64) -> Result<Option<Effect>, String> {
        script::evaluate(variables, now_ms)
    }
}

impl handler_exports::Guest for Engine {
    fn handle(job: Job) -> Result<String, JobError> {
        script::handle(job)
    }
}
