//! `wasi_unstable`, the version of WASI before preview 1, which programs from before 2020 import.
//!
//! It differs from preview 1 in four functions. They are translated here, and then have the same limits and grants as
//! in preview 1. wasmtime-wasi's own translation can't be used, because it would bypass both.

use wasmtime::{Caller, Linker};
use wasmtime_wasi::p0::types as old;
use wasmtime_wasi::p1::types::{Errno, Error, Filestat, Subscription, SubscriptionU, Whence};
use wiggle::{GuestMemory, GuestPtr, GuestType as _};

use super::abi::{PREVIEW1, errno, parts};
use super::poll::MAX_SUBSCRIPTIONS;
use super::{file_functions, poll};
use crate::attempt::state::Host;

/// The module name under which programs import this version.
pub(super) const UNSTABLE: &str = "wasi_unstable";

/// The guest address of a scratch buffer for a preview 1 `filestat`, which is too large for the program's own buffer.
const SCRATCH: u32 = 0;

/// Defines `wasi_unstable`. `linker` must already have preview 1, and allow shadowing.
pub(super) fn add_to_linker(linker: &mut Linker<Host>) -> wasmtime::Result<()> {
    linker.alias_module(PREVIEW1, UNSTABLE)?;
    linker.func_wrap_async(UNSTABLE, "fd_seek", |caller, arguments| Box::new(fd_seek(caller, arguments)))?;
    linker.func_wrap_async(UNSTABLE, "fd_filestat_get", |caller, arguments| {
        Box::new(fd_filestat_get(caller, arguments))
    })?;
    linker.func_wrap_async(UNSTABLE, "path_filestat_get", |caller, arguments| {
        Box::new(path_filestat_get(caller, arguments))
    })?;
    linker.func_wrap_async(UNSTABLE, "poll_oneoff", |mut caller: Caller<'_, Host>, arguments| {
        Box::new(async move {
            let (mut memory, host) = parts(&mut caller)?;
            let call = host.begin_call("poll_oneoff");
            errno(call.run(poll_oneoff(host, &mut memory, arguments)).await?)
        })
    })?;
    Ok(())
}

async fn fd_seek(
    mut caller: Caller<'_, Host>,
    (fd, offset, whence, out): (u32, u64, u32, u32),
) -> wasmtime::Result<i32> {
    let Ok(whence) = old::Whence::try_from(whence.cast_signed()) else { return Ok(Errno::Inval as i32) };
    let (mut memory, host) = parts(&mut caller)?;
    file_functions::fd_seek(host, &mut memory, (fd, offset, Whence::from(whence) as u32, out)).await
}

async fn fd_filestat_get(mut caller: Caller<'_, Host>, (fd, out): (u32, u32)) -> wasmtime::Result<i32> {
    let (mut memory, host) = parts(&mut caller)?;
    let saved = memory.to_vec(scratch())?;
    let code = file_functions::fd_filestat_get(host, &mut memory, (fd, SCRATCH)).await?;
    move_filestat(&mut memory, code, &saved, out)
}

async fn path_filestat_get(
    mut caller: Caller<'_, Host>,
    (dir, follow, path, len, out): (u32, u32, u32, u32, u32),
) -> wasmtime::Result<i32> {
    let (mut memory, host) = parts(&mut caller)?;
    let saved = memory.to_vec(scratch())?;
    let code = file_functions::path_filestat_get(host, &mut memory, (dir, follow, path, len, SCRATCH)).await?;
    move_filestat(&mut memory, code, &saved, out)
}

fn scratch() -> GuestPtr<[u8]> {
    GuestPtr::new((SCRATCH, Filestat::guest_size()))
}

/// If the errno `code` means success, moves the metadata from [`SCRATCH`] to `out`, and puts the `saved` bytes back.
fn move_filestat(memory: &mut GuestMemory<'_>, code: i32, saved: &[u8], out: u32) -> wasmtime::Result<i32> {
    if code == Errno::Success as i32 {
        let stat: Filestat = memory.read(GuestPtr::new(SCRATCH))?;
        memory.copy_from_slice(saved, scratch())?;
        memory.write(GuestPtr::new(out), old::Filestat::from(stat))?;
    }
    Ok(code)
}

/// Converts the subscriptions to preview 1 in place, and restores them after the call. They fit because preview 1's
/// subscriptions are smaller. Events are the same in both versions.
async fn poll_oneoff(
    host: &mut Host,
    memory: &mut GuestMemory<'_>,
    (address, events, count, out): (u32, u32, u32, u32),
) -> Result<(), Error> {
    if count > MAX_SUBSCRIPTIONS {
        return Err(Errno::Inval.into());
    }
    let bytes = GuestPtr::<[u8]>::new((address, count * old::Subscription::guest_size()));
    let saved = memory.to_vec(bytes)?;
    let result = match convert_subscriptions(memory, address, count) {
        Ok(()) => poll::poll_oneoff(host, memory, (address, events, count, out)).await,
        Err(error) => Err(error),
    };
    memory.copy_from_slice(&saved, bytes)?;
    result
}

fn convert_subscriptions(memory: &mut GuestMemory<'_>, address: u32, count: u32) -> Result<(), Error> {
    for index in 0..count {
        let old::Subscription { userdata, u } = memory.read(GuestPtr::new(address).add(index)?)?;
        let u = match u {
            old::SubscriptionU::Clock(clock) => SubscriptionU::Clock(clock.into()),
            old::SubscriptionU::FdRead(file) => SubscriptionU::FdRead(file.into()),
            old::SubscriptionU::FdWrite(file) => SubscriptionU::FdWrite(file.into()),
        };
        memory.write(GuestPtr::new(address).add(index)?, Subscription { userdata, u })?;
    }
    Ok(())
}
