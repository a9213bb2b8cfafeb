//! Lets `fd_renumber` restore a standard stream.
//!
//! Preview 1 has no `dup`, so a program such as Yosys redirects stdout by moving it to another descriptor, and later
//! moves it back. wasmtime-wasi refuses a closed target, so the program would lose the rest of its output.
//!
//! The refusal is deliberate (see <https://github.com/bytecodealliance/wasmtime/pull/13644>). This module can go only
//! if wasmtime-wasi accepts closed targets again.

use wasmtime_wasi::p1::WasiP1Ctx;
use wasmtime_wasi::p1::types::{Error, Fdflags, Lookupflags, Oflags, Rights};
use wasmtime_wasi::p1::wasi_snapshot_preview1::WasiSnapshotPreview1 as _;
use wiggle::{GuestMemory, GuestPtr};

use super::builtin_dirs::FIRST_DIR;

/// If `to` is a closed standard stream and `from` is open, opens a directory at descriptor `to`, so that `fd_renumber`
/// has an open target to replace.
pub(super) async fn occupy_target(wasi: &mut WasiP1Ctx, from: u32, to: u32) -> Result<(), Error> {
    let mut path = *b".";
    let memory = &mut GuestMemory::Unshared(&mut path);
    let path = GuestPtr::new((0, 1));
    if to >= FIRST_DIR || wasi.fd_fdstat_get(memory, to.into()).await.is_ok() {
        return Ok(());
    }
    wasi.fd_fdstat_get(memory, from.into()).await?;

    // Open directories until one gets the descriptor `to`. The loop ends because closed descriptors are reused before
    // new ones are assigned.
    let mut others = Vec::new();
    loop {
        wasi.set_hostcall_fuel(usize::MAX);
        let follow = Lookupflags::empty();
        let rights = Rights::empty();
        let fd = wasi
            .path_open(memory, FIRST_DIR.into(), follow, path, Oflags::DIRECTORY, rights, rights, Fdflags::empty())
            .await?;
        if fd == to.into() {
            break;
        }
        others.push(fd);
    }

    for other in others {
        wasi.fd_close(memory, other).await?;
    }
    Ok(())
}
