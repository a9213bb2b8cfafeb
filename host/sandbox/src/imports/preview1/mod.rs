//! `wasi_snapshot_preview1`, for core modules: wasmtime-wasi's implementation, wrapped in an attempt's limits.
//!
//! As with components, an empty root directory makes the guest's libc pass ungranted paths to the host, which logs
//! them.

mod abi;
pub(crate) mod builtin_dirs;
mod file_call;
mod file_functions;
mod lazy_tmp;
mod poll;
mod preopen;
mod renumber;
mod system_call;
mod unstable;

use wasmtime::{Caller, Engine, Linker};
use wasmtime_wasi::I32Exit;
use wasmtime_wasi::p1::add_to_linker_async;
use wiggle::GuestPtr;

pub(crate) use self::abi::PREVIEW1;
use self::abi::{errno, parts};
use super::{bounds, random};
use crate::attempt::state::Host;

/// Whether this host provides a core module's import. The allowlist of preview 1 also applies to `wasi_unstable`.
pub(crate) fn provides(module: &str, function: &str) -> bool {
    matches!(module, PREVIEW1 | unstable::UNSTABLE) && bounds::is_listed(PREVIEW1, function)
}

/// Builds the linker for programs that are core modules.
pub(crate) fn linker(engine: &Engine) -> wasmtime::Result<Linker<Host>> {
    let mut linker = Linker::new(engine);
    add_to_linker_async(&mut linker, Host::preview1)?;
    linker.allow_shadowing(true);

    // wasmtime-wasi traps on an exit status over 125, such as that of `exit(-1)`. This override can go when it accepts
    // any status: https://github.com/WebAssembly/WASI/issues/551
    linker.func_wrap(PREVIEW1, "proc_exit", |status: i32| -> wasmtime::Result<()> { Err(I32Exit(status).into()) })?;
    linker.func_wrap(PREVIEW1, "random_get", |mut caller: Caller<'_, Host>, buffer: u32, len: u32| {
        let (mut memory, _) = parts(&mut caller)?;
        memory.copy_from_slice(&random::bytes(len.into())?, GuestPtr::new((buffer, len)))?;
        wasmtime::Result::Ok(0)
    })?;
    linker.func_wrap_async(
        PREVIEW1,
        "poll_oneoff",
        |mut caller: Caller<'_, Host>, arguments: (u32, u32, u32, u32)| {
            Box::new(async move {
                let (mut memory, host) = parts(&mut caller)?;
                let call = host.begin_call("poll_oneoff");
                errno(call.run(poll::poll_oneoff(host, &mut memory, arguments)).await?)
            })
        },
    )?;

    file_functions::add_to_linker(&mut linker)?;
    unstable::add_to_linker(&mut linker)?;
    Ok(linker)
}
