//! `wasi_snapshot_preview1`, for programs that are core modules: wasmtime-wasi's implementation, with a record of what is denied.
//!
//! As for components, an empty root directory makes the program's library pass on the paths that are in no granted directory.
//! Here it has to be a real one, because wasmtime-wasi hands out the numbers of files and directories.

use wasmtime::{Caller, Engine, Extern, Linker};
use wasmtime_wasi::I32Exit;
use wasmtime_wasi::p1::{add_to_linker_async, wasi_snapshot_preview1 as wasi};
use wiggle::{GuestMemory, GuestPtr};

use crate::attempt::state::Host;
use crate::grants::DirGrant;
use crate::output::denials::Denials;

/// The name under which modules import it.
pub(crate) const PREVIEW1: &str = "wasi_snapshot_preview1";

/// The descriptor of the first directory. Those before it are stdin, stdout and stderr.
const FIRST_DIR: u32 = 3;

/// Bytes that the paths of one call may have together. They are copied into the host's memory.
const MAX_PATHS: usize = 64 << 10;

/// The error "no such file or directory".
const NOENT: i32 = 44;

/// The error "operation not permitted".
const PERM: i32 = 63;

/// Of the flags of `path_open`, those that create or truncate a file.
const CREATE_OR_TRUNCATE: i32 = 1 | 8;

/// Of the rights that `path_open` asks for, that to write.
const WRITE: i64 = 1 << 6;

/// A path in the arguments of a call.
#[derive(Clone, Copy)]
struct Path {
    /// The descriptor of the directory where it starts.
    dir: i32,
    address: i32,
    len: i32,
}

/// Tells `denials` the descriptors of the directories that a program starts with.
pub(crate) fn add_dirs(denials: &mut Denials, dirs: &[DirGrant], has_root: bool) {
    for (descriptor, dir) in (FIRST_DIR..).zip(dirs) {
        denials.add_dir(descriptor, &dir.guest, dirs);
    }
    if has_root {
        denials.add_root(FIRST_DIR + dirs.len() as u32);
    }
}

/// Replaces a function that takes paths: denied ones are recorded, the others are left to wasmtime-wasi.
macro_rules! watch {
    ($linker:ident, $function:ident($($name:ident: $type:ty),+), $changes:expr, $(($dir:ident, $address:ident, $len:ident)),+) => {
        $linker.func_wrap_async(
            PREVIEW1,
            stringify!($function),
            |mut caller: Caller<'_, Host>, ($($name,)+): ($($type,)+)| {
                Box::new(async move {
                    let paths = [$(Path { dir: $dir, address: $address, len: $len }),+];
                    let (mut memory, host) = parts(&mut caller)?;
                    if is_denied(&mut host.denials, &memory, &paths) {
                        return Ok(NOENT);
                    }
                    let error = wasi::$function(host.preview1(), &mut memory, $($name),+).await?;
                    if error == PERM && $changes {
                        record_changes(&mut host.denials, &memory, &paths);
                    }
                    wasmtime::Result::Ok(error)
                })
            },
        )?;
    };
}

/// Links all functions.
pub(crate) fn linker(engine: &Engine) -> wasmtime::Result<Linker<Host>> {
    let mut linker = Linker::new(engine);
    add_to_linker_async(&mut linker, Host::preview1)?;
    linker.allow_shadowing(true);
    // wasmtime-wasi traps for a status over 125, such as that of `exit(-1)`.
    linker.func_wrap(PREVIEW1, "proc_exit", |status: i32| -> wasmtime::Result<()> { Err(I32Exit(status).into()) })?;
    watch!(
        linker,
        path_open(dir: i32, follow: i32, path: i32, len: i32, how: i32, rights: i64, later: i64, flags: i32, opened: i32),
        how & CREATE_OR_TRUNCATE != 0 || rights & WRITE != 0,
        (dir, path, len)
    );
    watch!(linker, path_filestat_get(dir: i32, follow: i32, path: i32, len: i32, stat: i32), false, (dir, path, len));
    watch!(
        linker,
        path_filestat_set_times(dir: i32, follow: i32, path: i32, len: i32, accessed: i64, modified: i64, which: i32),
        true,
        (dir, path, len)
    );
    watch!(
        linker,
        path_readlink(dir: i32, path: i32, len: i32, to: i32, size: i32, read: i32),
        false,
        (dir, path, len)
    );
    watch!(linker, path_create_directory(dir: i32, path: i32, len: i32), true, (dir, path, len));
    watch!(linker, path_remove_directory(dir: i32, path: i32, len: i32), true, (dir, path, len));
    watch!(linker, path_unlink_file(dir: i32, path: i32, len: i32), true, (dir, path, len));
    watch!(linker, path_symlink(target: i32, size: i32, dir: i32, path: i32, len: i32), true, (dir, path, len));
    watch!(
        linker,
        path_link(old_dir: i32, follow: i32, old: i32, old_len: i32, dir: i32, path: i32, len: i32),
        true,
        (old_dir, old, old_len),
        (dir, path, len)
    );
    watch!(
        linker,
        path_rename(old_dir: i32, old: i32, old_len: i32, dir: i32, path: i32, len: i32),
        true,
        (old_dir, old, old_len),
        (dir, path, len)
    );
    linker.func_wrap_async(PREVIEW1, "fd_close", |mut caller: Caller<'_, Host>, (closed,): (i32,)| {
        Box::new(async move {
            let (mut memory, host) = parts(&mut caller)?;
            host.denials.remove_dir(closed.cast_unsigned());
            wasi::fd_close(host.preview1(), &mut memory, closed).await
        })
    })?;
    linker.func_wrap_async(PREVIEW1, "fd_renumber", |mut caller: Caller<'_, Host>, (from, to): (i32, i32)| {
        Box::new(async move {
            let (mut memory, host) = parts(&mut caller)?;
            host.denials.remove_dir(from.cast_unsigned());
            host.denials.remove_dir(to.cast_unsigned());
            wasi::fd_renumber(host.preview1(), &mut memory, from, to).await
        })
    })?;
    Ok(linker)
}

/// The memory of the program and the host's state for it.
fn parts<'a>(caller: &'a mut Caller<'_, Host>) -> wasmtime::Result<(GuestMemory<'a>, &'a mut Host)> {
    let Some(Extern::Memory(memory)) = caller.get_export("memory") else { wasmtime::bail!("it exports no memory") };
    let (bytes, host) = memory.data_and_store_mut(caller);
    wasi::WasiSnapshotPreview1::set_hostcall_fuel(host.preview1(), MAX_PATHS);
    Ok((GuestMemory::Unshared(bytes), host))
}

/// Whether one of the paths is in no granted directory. It is recorded.
fn is_denied(denials: &mut Denials, memory: &GuestMemory<'_>, paths: &[Path]) -> bool {
    let denied = paths.iter().find(|path| denials.is_root(path.dir.cast_unsigned()));
    if let Some(path) = denied {
        denials.deny_path(&path.text(memory));
    }
    denied.is_some()
}

/// Records changes that weren't permitted.
fn record_changes(denials: &mut Denials, memory: &GuestMemory<'_>, paths: &[Path]) {
    for path in paths {
        denials.deny_change(path.dir.cast_unsigned(), &path.text(memory));
    }
}

impl Path {
    /// The path itself, as far as it is text.
    fn text(self, memory: &GuestMemory<'_>) -> String {
        let len = self.len.cast_unsigned().min(MAX_PATHS as u32);
        let bytes = memory.as_cow(GuestPtr::new((self.address.cast_unsigned(), len)));
        bytes.map_or_else(|_| String::new(), |bytes| String::from_utf8_lossy(&bytes).into_owned())
    }
}
