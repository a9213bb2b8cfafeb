//! The life of a script: it is compiled, installed in a fresh instance, evaluated, and then handles jobs.

mod compile;
pub(crate) mod lines;
mod pause;
pub(crate) mod phase;
mod typescript;

use std::cell::OnceCell;

use rquickjs::convert::List;
use rquickjs::{CatchResultExt, Ctx, Function, Module, Object, Result};
use serde::{Deserialize, Serialize};

pub(crate) use self::compile::{LINK_CHECK, compile};
use self::lines::Lines;
use crate::bindings::exports::jobq::engine::script::{Effect, Variable};
use crate::bindings::jobq::handler::types::{DelayedRetry, Job, JobError};
use crate::runtime;

/// A compiled script, as the host keeps it.
#[derive(Serialize, Deserialize)]
struct Code<'a> {
    file_name: &'a str,
    bytecode: &'a [u8],
    lines: Lines,
}

thread_local! {
    static LINES: OnceCell<Lines> = const { OnceCell::new() };
}

pub(crate) fn install(mut code: Vec<u8>) {
    let ctx = runtime::ctx();
    let Code { file_name, bytecode, lines } = postcard::from_bytes(&code).expect("`compile` has returned the code");
    LINES.with(|cell| _ = cell.set(lines));
    if let Err(error) = install_module(&ctx, file_name, bytecode).catch(&ctx) {
        panic!("the script can't be installed: {error}");
    }
    // Freed memory is part of a snapshot too, unless it is zero.
    code.fill(0);
    std::hint::black_box(code);
}

fn install_module(ctx: &Ctx<'static>, file_name: &str, bytecode: &[u8]) -> Result<()> {
    // SAFETY: the host passes only what `compile` has returned. Other bytes could harm nothing but this instance.
    let module = unsafe { Module::load(ctx.clone(), bytecode) }?;
    runtime::postpone_collection(ctx);
    let meta = module.meta()?;
    let run = Function::new(ctx.clone(), move || {
        let (module, promise) = module.clone().eval()?;
        Ok::<_, rquickjs::Error>(List((module.namespace()?, promise)))
    })?;
    runtime::call(ctx, "install", (file_name, meta, run))
}

/// Returns the source file and line of a position in the installed script.
pub(crate) fn locate(line: u32, column: u32) -> Option<String> {
    LINES.with(|cell| cell.get()?.locate(line, column))
}

pub(crate) fn evaluate(variables: Vec<Variable>, now_ms: u64) -> std::result::Result<Option<Effect>, String> {
    let ctx = runtime::ctx();
    let variables: Vec<_> = variables.into_iter().map(|Variable { name, value }| List((name, value))).collect();

    phase::start_loading(now_ms);
    let evaluated = runtime::call::<_, Option<String>>(&ctx, "evaluate", (variables,)).catch(&ctx);
    let was_stopped = phase::is_stopped();
    let effect = phase::finish_loading();
    if !was_stopped && let Some(problem) = evaluated.map_err(|error| error.to_string())? {
        return Err(problem);
    }

    runtime::postpone_collection(&ctx);
    runtime::clear_report();
    Ok(effect)
}

pub(crate) fn handle(job: Job) -> std::result::Result<String, JobError> {
    let ctx = runtime::ctx();
    // The runtime turns every failure of the script into an answer, unless it has no memory left to do so.
    answer(&ctx, job).catch(&ctx).unwrap_or_else(|error| Err(JobError::Retry(error.to_string())))
}

fn answer(ctx: &Ctx<'static>, job: Job) -> Result<std::result::Result<String, JobError>> {
    let Job { id, job_type, payload, attempt, max_attempts } = job;
    let answer: rquickjs::Value = runtime::call(ctx, "handle", (id, job_type, payload, attempt, max_attempts))?;
    if let Some(result) = answer.as_string() {
        return result.to_string().map(Ok);
    }

    let error: Object = answer.get()?;
    let text = |object: &Object, key: &str| object.get::<_, rquickjs::String>(key)?.to_string_lossy();
    Ok(Err(match error.get::<_, String>("tag")?.as_str() {
        "fatal" => JobError::Fatal(text(&error, "val")?),
        "snooze" => JobError::Snooze(error.get("val")?),
        "retry-after" => {
            let delayed: Object = error.get("val")?;
            JobError::RetryAfter(DelayedRetry {
                message: text(&delayed, "message")?,
                after_ms: delayed.get("afterMs")?,
            })
        }
        _ => JobError::Retry(text(&error, "val")?),
    }))
}
