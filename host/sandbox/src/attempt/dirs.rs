//! Opens the granted directories at the start of an attempt.

use std::io;
use std::sync::Arc;

use wasmtime_wasi::{FsPerms, WasiCtxBuilder};

use super::outcome::GuestOutcome;
use crate::grants::DirGrant;
use crate::imports::files::builtin::Builtin;
use crate::imports::files::gate::{FileGate, Inode};
use crate::imports::files::system;
use crate::limits::Limits;
use crate::limits::host_shortage::is_shortage;

/// Opens the granted `dirs` and adds them to `wasi`. They are opened on the threads reserved for this job type's file
/// calls, so that a file system that hangs doesn't block other job types.
pub(super) async fn open_granted(
    files: &mut FileGate,
    mut wasi: WasiCtxBuilder,
    job_type: &str,
    dirs: &[DirGrant],
    limits: &Limits,
) -> Result<WasiCtxBuilder, GuestOutcome> {
    let failed =
        |error: io::Error| GuestOutcome::failed(format!("cannot open the directories granted by `dirs`: {error}"));
    files.use_threads_of(job_type).map_err(failed)?;

    let granted = dirs.to_vec();
    let shared = Arc::clone(&files.shared);
    let opening = files.threads.run(move || {
        let mut disks = Vec::new();
        // This comes first, so that a directory that is replaced in between counts as replaced.
        let inodes = inodes(&granted);
        for dir in &granted {
            let failed = |error| {
                cannot_open(&format!("the directory `{}` granted by `dirs` in jobq.toml", dir.host.display()), &error)
            };
            let permissions = if dir.write { FsPerms::ReadWrite } else { FsPerms::ReadOnly };
            wasi.preopened_dir(&dir.host, &dir.guest, permissions).map_err(failed)?;
            if dir.write
                && let Some(disk) = shared.disks.open(&dir.host).map_err(|error| failed(error.into()))?
            {
                disks.push(disk);
            }
        }
        Ok((wasi, disks, inodes, Builtin::beside(&granted), system::replaced_by(&granted)))
    });
    let (wasi, disks, inodes, builtin, replaced) = opening.await.map_err(failed).flatten()?;

    files.granted = inodes;
    files.builtin = builtin;
    files.replaced = replaced;
    if dirs.iter().any(|dir| dir.write) {
        files.allow_writes(limits, disks);
    }
    Ok(wasi)
}

/// Returns whether the paths of `dirs` still lead to the directories that a warm instance has open.
pub(super) async fn are_unchanged(files: &FileGate, dirs: &[DirGrant]) -> bool {
    if dirs.is_empty() {
        return true;
    }
    let dirs = dirs.to_vec();
    files.threads.run(move || inodes(&dirs)).await.is_ok_and(|inodes| inodes == files.granted)
}

fn inodes(dirs: &[DirGrant]) -> Vec<Inode> {
    dirs.iter().filter_map(|dir| Inode::at(&dir.host).ok()).collect()
}

pub(super) fn cannot_open(what: &str, error: &wasmtime::Error) -> GuestOutcome {
    let message = format!("cannot open {what}: {error:#}");
    if is_shortage(error.as_ref()) { GuestOutcome::HostShortage(message) } else { GuestOutcome::failed(message) }
}
