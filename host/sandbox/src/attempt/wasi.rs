//! The standard WASI context of one attempt, with exactly what its type is granted.

use std::sync::Arc;

use wasmtime_wasi::WasiCtxBuilder;
use wasmtime_wasi::p2::pipe::MemoryInputPipe;

use super::call::{Call, Kind};
use super::outcome::GuestOutcome;
use crate::command::Invocation;
use crate::command::path::Destination;
use crate::grants::Grants;
use crate::imports::files::zones::ZONEINFO;
use crate::output::denials::table_of;

/// The most bytes of payload that are read on the attempt's own thread to expand a command.
const MAX_INLINE_EXPANSION: usize = 64 << 10;

/// The environment variables that describe the job to a program.
const JOB_VARIABLES: [&str; 4] = ["JOBQ_JOB_ID", "JOBQ_JOB_TYPE", "JOBQ_ATTEMPT", "JOBQ_MAX_ATTEMPTS"];

/// The environment variable that gives a guest the W3C trace context of its job.
const TRACE_VARIABLE: &str = "TRACEPARENT";

/// The environment variable that tells a Go program where the time zones are. Under WASI, Go has no default for it.
const ZONES_VARIABLE: &str = "ZONEINFO";

/// Returns a context with the granted environment, and no network.
pub(crate) fn builder(kind: Kind, call: &Call, grants: &Grants) -> WasiCtxBuilder {
    let mut wasi = WasiCtxBuilder::new();
    wasi.allow_tcp(false).allow_udp(false);

    if let Some(trace_parent) = &call.trace_parent
        && !grants.env.contains_key(TRACE_VARIABLE)
    {
        wasi.env(TRACE_VARIABLE, trace_parent);
    }
    let is_program = kind == Kind::Program;
    if is_program && !grants.variables().any(|(name, _)| name == ZONES_VARIABLE) {
        wasi.env(ZONES_VARIABLE, ZONEINFO);
    }
    for (name, value) in grants.variables() {
        let is_set_by_host = is_program && JOB_VARIABLES.contains(&name);
        if !is_set_by_host {
            wasi.env(name, value);
        }
    }
    if is_program {
        let attempt = call.attempt.to_string();
        let max_attempts = call.max_attempts.to_string();
        for (name, value) in JOB_VARIABLES.iter().zip([&call.id, &call.job_type, &attempt, &max_attempts]) {
            wasi.env(name, value);
        }
    }
    wasi
}

/// Gives a program its arguments and stdin, taking the payload out of `call`. Returns its `stdout` file, if any.
pub(super) async fn add_command(
    wasi: &mut WasiCtxBuilder,
    kind: Kind,
    call: &mut Call,
    grants: &Grants,
) -> Result<Option<Destination>, GuestOutcome> {
    if kind != Kind::Program {
        return match call.command.program_setting() {
            Some(setting) if grants.is_deployed() => Err(GuestOutcome::failed(format!(
                "`{setting}` only applies to programs, but this code is a handler; deploy it without that setting"
            ))),
            Some(setting) => Err(GuestOutcome::failed(format!(
                "`{setting}` only applies to programs, but this plugin is a handler; remove it from `{}` in jobq.toml",
                table_of(&call.job_type)
            ))),
            None => Ok(None),
        };
    }

    let Invocation { args, stdin, stdout } = expand(call, grants).await?;
    wasi.args(&args).stdin(MemoryInputPipe::new(stdin));
    Ok(stdout)
}

/// Expands the command of `call`. Looking up fields in a large payload is slow, so that is done on a blocking thread.
async fn expand(call: &mut Call, grants: &Grants) -> Result<Invocation, GuestOutcome> {
    let payload = std::mem::take(&mut call.payload);
    let invocation = if payload.len().saturating_mul(call.command.lookups()) <= MAX_INLINE_EXPANSION {
        call.command.expand(&call.job_type, payload, &grants.dirs)
    } else {
        let command = Arc::clone(&call.command);
        let job_type = call.job_type.clone();
        let dirs = grants.dirs.clone();
        let expanding = tokio::task::spawn_blocking(move || command.expand(&job_type, payload, &dirs));
        expanding.await.map_err(|error| GuestOutcome::failed(format!("cannot expand its arguments: {error}")))?
    };
    invocation.map_err(|error| GuestOutcome::Fatal(error.to_string()))
}
