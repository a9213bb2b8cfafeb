//! Creates a core module's `/tmp` on first use, and swaps it in for the placeholder.

use std::sync::Arc;

use wasmtime_wasi::filesystem::{Descriptor, WasiFilesystemView as _};
use wasmtime_wasi::p1::wasi_snapshot_preview1::WasiSnapshotPreview1 as _;
use wasmtime_wasi::p2::bindings::filesystem::preopens::Host as _;
use wiggle::GuestMemory;

use crate::attempt::state::Host;
use crate::imports::files::tmp::TMP;

/// Creates `/tmp` if `fd` is its descriptor and hasn't been used yet.
pub(super) async fn prepare(host: &mut Host, fd: u32) -> wasmtime::Result<()> {
    if !host.builtin_dirs.take_unused_tmp(fd) {
        return Ok(());
    }
    let tmp = host.files.create_tmp(host.gate.job_type(), &host.limits).await?;
    // This makes wasmtime-wasi put the program's directories into the table, if it hasn't yet.
    host.preview1().fd_prestat_get(&mut GuestMemory::Unshared(&mut []), fd.into())?;
    let mut filesystem = host.preview1().filesystem();
    for (handle, guest) in filesystem.get_directories()? {
        let (Descriptor::Dir(empty), TMP) = (filesystem.table.delete(handle)?, guest.as_str()) else { continue };
        for resource in filesystem.table.iter_mut() {
            match resource.downcast_mut() {
                Some(Descriptor::Dir(dir)) if Arc::ptr_eq(&dir.dir, &empty.dir) => *dir = tmp.clone(),
                _ => {}
            }
        }
    }
    Ok(())
}
