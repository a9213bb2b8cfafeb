//! Creates a core module's `/tmp` on first use, and swaps it in for the placeholder.

use std::sync::Arc;

use wasmtime_wasi::filesystem::{Descriptor, WasiFilesystemView as _};
use wasmtime_wasi::p1::wasi_snapshot_preview1::WasiSnapshotPreview1 as _;
use wasmtime_wasi::p2::bindings::filesystem::preopens::Host as _;
use wiggle::GuestMemory;

use crate::attempt::state::Host;
use crate::imports::files::tmp::TMP;

/// Creates the attempt's `/tmp` directory, if `fd` is the descriptor of `/tmp` and the guest is using it for the first
/// time.
pub(super) async fn prepare(host: &mut Host, fd: u32) -> wasmtime::Result<()> {
    if !host.builtin_dirs.take_unused_tmp(fd) {
        return Ok(());
    }
    let tmp = host.files.create_tmp(host.follow_ups.job_type(), &host.limits).await?;

    // wasmtime-wasi adds a program's directories to the handle table on the first call that uses a descriptor. Make
    // such a call, so that the placeholder is in the table.
    host.preview1().fd_prestat_get(&mut GuestMemory::Unshared(&mut []), fd.into())?;

    let mut filesystem = host.preview1().filesystem();
    for (handle, guest) in filesystem.get_directories()? {
        let descriptor = filesystem.table.delete(handle)?;
        if guest != TMP {
            continue;
        }
        let Descriptor::Dir(placeholder) = descriptor else { continue };
        for resource in filesystem.table.iter_mut() {
            if let Some(Descriptor::Dir(dir)) = resource.downcast_mut()
                && Arc::ptr_eq(&dir.dir, &placeholder.dir)
            {
                *dir = tmp.clone();
            }
        }
    }
    Ok(())
}
