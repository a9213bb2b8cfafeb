//! The engine that runs JavaScript and TypeScript handlers. README.md explains how its parts fit together.

mod bindings;
mod libc_hooks;
mod native;
mod runtime;
mod script;
mod upstream;

use bindings::exports::jobq::engine::script::{self as script_exports, Effect, Position, Variable};
use bindings::exports::jobq::handler::handler::{self as handler_exports, Job, JobError};
// The sources of wasm-rquickjs expect this path.
use upstream::internal;

struct Engine;

bindings::export!(Engine with_types_in bindings);

/// Starts the runtime, whose bundle is on stdin. Only Wizer calls this, at build time.
#[unsafe(no_mangle)]
extern "C" fn initialize() {
    let bundle = std::io::read_to_string(std::io::stdin()).expect("the runtime's bundle is on stdin");
    runtime::start(bundle);
}

impl script_exports::Guest for Engine {
    fn compile(file_name: String, source: Vec<u8>, pause_at: Option<Position>) -> Result<Vec<u8>, String> {
        script::compile(&file_name, source, pause_at)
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
