//! Opens the granted directories at the start of an attempt.

use std::io;
use std::sync::Arc;

use wasmtime_wasi::{FsPerms, WasiCtxBuilder};

use super::outcome::GuestOutcome;
use crate::engine::Sandbox;
use crate::grants::DirGrant;
use crate::imports::files::gate::FileGate;
use crate::limits::Limits;
use crate::limits::host_shortage::is_shortage;
use crate::limits::write::WriteBudget;

/// Adds `dirs` to `wasi`. This runs on the job type's threads, because a file system can hang.
pub(super) async fn open_granted(
    sandbox: &Sandbox,
    mut wasi: WasiCtxBuilder,
    job_type: &str,
    dirs: &[DirGrant],
    limits: &Limits,
) -> Result<(WasiCtxBuilder, FileGate), GuestOutcome> {
    let failed =
        |error: io::Error| GuestOutcome::failed(format!("cannot open the directories granted by `dirs`: {error}"));
    let threads = sandbox.file_pools.of(job_type).map_err(failed)?;
    let (granted, all_disks) = (dirs.to_vec(), Arc::clone(&sandbox.disks));
    let opening = threads.run(move || {
        let mut disks = Vec::new();
        for dir in &granted {
            open(&mut wasi, dir)?;
            if dir.write {
                disks.extend(all_disks.open(&dir.host).map_err(|error| cannot_open(dir, &error.into()))?);
            }
        }
        Ok((wasi, disks))
    });
    let (wasi, disks) = opening.await.map_err(failed).flatten()?;
    let budget = || WriteBudget::new(limits.max_write as u64, limits.disk_reserve, disks, threads.clone());
    let budget = dirs.iter().any(|dir| dir.write).then(budget);
    Ok((wasi, FileGate::new(threads, budget)))
}

/// Adds `dir` to `wasi` on the current thread.
pub(super) fn open(wasi: &mut WasiCtxBuilder, dir: &DirGrant) -> Result<(), GuestOutcome> {
    let permissions = if dir.write { FsPerms::ReadWrite } else { FsPerms::ReadOnly };
    let opened = wasi.preopened_dir(&dir.host, &dir.guest, permissions);
    opened.map(drop).map_err(|error| cannot_open(dir, &error))
}

fn cannot_open(dir: &DirGrant, error: &wasmtime::Error) -> GuestOutcome {
    let dir = dir.host.display();
    let message = format!("cannot open the directory `{dir}` granted by `dirs` in jobq.toml: {error:#}");
    if is_shortage(error.as_ref()) { GuestOutcome::HostShortage(message) } else { GuestOutcome::failed(message) }
}
