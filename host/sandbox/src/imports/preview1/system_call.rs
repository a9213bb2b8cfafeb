//! A core module's calls on devices and time zones.
//!
//! Only wasmtime-wasi can create a preview 1 descriptor, and only from a directory that the program has open. For the
//! length of one call, the file's real directory therefore takes the place of the one that the program named. This is
//! safe because the program is suspended during the call, and the host supplies the path.

use wasmtime_wasi::p1::WasiP1Ctx;
use wasmtime_wasi::p1::types::{Errno, Error, Fd, Fdflags, Filestat, Lookupflags, Oflags, Rights};
use wasmtime_wasi::p1::wasi_snapshot_preview1::WasiSnapshotPreview1 as _;
use wiggle::{GuestMemory, GuestPtr};

use super::file_call::Effect;
use super::preopen;
use crate::attempt::state::Host;
use crate::imports::files::path::MAX_PATH;
use crate::imports::files::system::SystemFile;

/// Makes the call with this `effect` on `file`, which the program named relative to the descriptor `dir`.
pub(super) async fn call(
    host: &mut Host,
    memory: &mut GuestMemory<'_>,
    effect: Effect,
    dir: u32,
    file: &SystemFile,
) -> Result<(), Error> {
    let mount = host.files.dir(dir).ok_or(Errno::Badf)?.mount.clone();
    let named = preopen::find(host.preview1(), dir, &mount).map_err(Error::trap)?;
    let real = host.files.open_system_dir(host.attempt.follow_ups.job_type(), file).await;
    let real = real.map_err(|error| Error::trap(error.into()))?;

    let threads = host.files.threads.clone();
    preopen::replace(host.preview1(), &named, &real);
    let result = threads.scope(call_in_real_dir(host, memory, effect, dir.into(), file)).await;
    preopen::replace(host.preview1(), &real, &named);
    result
}

async fn call_in_real_dir(
    host: &mut Host,
    memory: &mut GuestMemory<'_>,
    effect: Effect,
    dir: Fd,
    file: &SystemFile,
) -> Result<(), Error> {
    match effect {
        Effect::Open { how, rights, out, .. } => {
            if how.contains(Oflags::CREAT | Oflags::EXCL) {
                return Err(Errno::Exist.into());
            }
            let fd = open(host.preview1(), dir, file, how & Oflags::DIRECTORY, rights).await?;
            host.files.opened_system_file(fd.into(), file);
            Ok(memory.write(out, fd.into())?)
        }
        Effect::Stat { out } => {
            let stat = stat(host.preview1(), dir, file).await?;
            Ok(memory.write(GuestPtr::new(out), stat)?)
        }
        // The only other call that reads a path is `path_readlink`, and no system file is a symbolic link.
        _ => {
            stat(host.preview1(), dir, file).await?;
            Err(Errno::Inval.into())
        }
    }
}

async fn open(wasi: &mut WasiP1Ctx, dir: Fd, file: &SystemFile, how: Oflags, rights: Rights) -> Result<Fd, Error> {
    let mut name = file.name().as_bytes().to_vec();
    let path = GuestPtr::new((0, u32::try_from(name.len())?));
    let memory = &mut GuestMemory::Unshared(&mut name);
    wasi.set_hostcall_fuel(MAX_PATH);
    wasi.path_open(memory, dir, Lookupflags::empty(), path, how, rights, rights, Fdflags::empty()).await
}

async fn stat(wasi: &mut WasiP1Ctx, dir: Fd, file: &SystemFile) -> Result<Filestat, Error> {
    let mut name = file.name().as_bytes().to_vec();
    let path = GuestPtr::new((0, u32::try_from(name.len())?));
    wasi.set_hostcall_fuel(MAX_PATH);
    wasi.path_filestat_get(&mut GuestMemory::Unshared(&mut name), dir, Lookupflags::empty(), path).await
}
