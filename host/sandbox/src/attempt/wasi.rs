//! The standard WASI context of one attempt, with exactly what its type is granted.

use std::sync::Arc;

use wasmtime_wasi::WasiCtxBuilder;
use wasmtime_wasi::p2::pipe::MemoryInputPipe;

use super::call::{Call, Kind};
use crate::attempt_handle::Source;
use crate::bindings::jobq::handler::types::Job;
use crate::grants::Grants;
use crate::output::Output;
use crate::output::sink::Sink;

/// The environment variables that describe the job to a program.
const JOB_VARIABLES: [&str; 4] = ["JOBQ_JOB_ID", "JOBQ_JOB_TYPE", "JOBQ_ATTEMPT", "JOBQ_MAX_ATTEMPTS"];

/// The environment variable by which programs pass on a trace.
const TRACE_VARIABLE: &str = "TRACEPARENT";

/// Everything but the directories: no arguments, no network, the granted environment, stdout and stderr to `output`.
/// A handler gets its job as an argument, which is returned; a program gets it through stdin and environment.
pub(crate) fn builder(kind: Kind, call: Call, grants: &Grants, output: &Arc<Output>) -> (WasiCtxBuilder, Option<Job>) {
    let mut wasi = WasiCtxBuilder::new();
    wasi.allow_tcp(false).allow_udp(false);
    wasi.stdout(Sink { output: Arc::clone(output), source: Source::Stdout });
    wasi.stderr(Sink { output: Arc::clone(output), source: Source::Stderr });
    let plain = grants.env.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let secret = grants.secrets.values().map(|(name, value)| (name, value.reveal()));
    let env = plain.chain(secret);
    if let Some(trace_parent) = call.trace_parent.as_ref().filter(|_| !grants.env.contains_key(TRACE_VARIABLE)) {
        wasi.env(TRACE_VARIABLE, trace_parent);
    }
    match kind {
        Kind::Handler => {
            set_env(&mut wasi, env);
            (wasi, Some(Job::from(call)))
        }
        Kind::Program => {
            set_env(&mut wasi, env.filter(|(name, _)| !JOB_VARIABLES.contains(name)));
            let (attempt, max_attempts) = (call.attempt.to_string(), call.max_attempts.to_string());
            for (name, value) in JOB_VARIABLES.iter().zip([&call.id, &call.job_type, &attempt, &max_attempts]) {
                wasi.env(name, value);
            }
            wasi.stdin(MemoryInputPipe::new(call.payload));
            (wasi, None)
        }
    }
}

fn set_env<'a>(wasi: &mut WasiCtxBuilder, env: impl Iterator<Item = (&'a str, &'a str)>) {
    for (name, value) in env {
        wasi.env(name, value);
    }
}
